import Console
import APIClient
import Drivers
package import Gateway
import Glibc
import Model
import Posix
import Settings
package import TOMLConfiguration

/// The `covey.toml` of a board that begins a site or joins one. It keeps what the file has, and adds `[cluster]`.
package struct SiteBoard {
    private let file: SetupFile
    private let path: String
    /// The file without what a site needs.
    private var kept: String
    private var configuration: GatewayConfiguration

    /// - Parameters:
    ///   - name: That of the gateway; `nil` for the one that it has.
    ///   - force: `true` replaces what the file has.
    package init(path: String, name: String?, force: Bool) throws {
        self.path = path
        file = SetupFile(path: path)
        try file.checkReplaceable(force: true)
        var plan = SetupPlan()
        plan.gateway = name
        plan.describeNewBoard()
        let keepsFile = !force && file.hasSettings
        var text = keepsFile ? try File.readText(path, limit: ConfigurationLoader.sizeLimit) : plan.text
        if keepsFile, let name, try Self.load(text, path).gateway.name != name {
            text = ConfigurationText(text).text(namingGateway: name)
            guard (try? Self.load(text, path)) != nil else {
                throw Failure(.usage, "\(path) has [gateway]: set `name` there, or replace the file with --force")
            }
        }
        kept = text
        configuration = try Self.load(text, path)
    }

    /// Reads the file of a running gateway. It is kept even if it is as installed, because its devices are in use.
    package init(running path: String) throws {
        self.path = path
        file = SetupFile(path: path)
        try file.checkWritable()
        kept = try StoredConfiguration.text(at: path)
        configuration = try Self.load(kept, path)
    }

    package var name: String { configuration.gateway.name }
    package var isInCluster: Bool { configuration.cluster != nil }

    /// `true` if the board has an upload, or a broker besides the named one.
    package func usesOtherServers(than broker: String?) -> Bool {
        !configuration.uploads.isEmpty || configuration.brokers.contains { $0.name != broker }
    }

    /// The port of the broker on this board, which its sensors lose with it; `nil` if it has none.
    package var ownBrokerPort: Int? {
        configuration.brokers.first { $0.address.isLoopback && $0.siteAddress == nil }?.address.port
    }

    /// Returns the site file with which this board's names stay as they are, and gives up its own `[site]` for that.
    /// Writes nothing.
    ///
    /// - Parameter stored: The site file that the board has already.
    package mutating func makeSiteFile(from stored: String?, address: String?) throws -> String {
        var own = ConfigurationText(kept)
        var site = ConfigurationText(stored ?? "")
        let position = own.positions(of: "site").first
        if site.positions(of: "site").isEmpty {
            site.insert([position.map(own.copy) ?? ConfigurationText("[site]").tables[1]], before: nil)
        }
        if let position { own.remove(at: position, keepsComments: false) }
        guard position != nil || configuration.site == nil, !site.tables[0].has("site"),
            let table = site.positions(of: "site").first
        else { throw Failure(.usage, "nothing was changed: write `site` as a table [site], with sudo covey edit") }
        if !site.tables[table].has("name") { site.tables[table].set("name", to: TOMLText.quoted(name)) }
        if let address {
            site.tables[table].set("address", to: TOMLText.quoted(address))
            if let port = ownBrokerPort, port != LocalBroker.port { site.tables[table].set("port", to: "\(port)") }
        }
        // The name of the host may change, and the site has it now.
        kept =
            configuration.gateway.name == Paths.hostName && !own.tables[0].has("gateway")
            ? own.text(namingGateway: name) : own.text
        return site.text
    }

    /// The passwords of an `address` in `covey.toml`, as files of a site file.
    package var brokerPasswords: [String: [UInt8]] {
        (configuration.site?.address?.passwordFiles ?? [:]).reduce(into: [:]) { files, password in
            files[password.key.attachment] = try? File.read(password.value, limit: 4096)
        }
    }

    /// Plans the move of the entries that any board can run to a site file. Changes nothing.
    package func planMove(to siteText: String, attachments: Attachments) throws -> EntryMove {
        try EntryMove(local: kept, at: path, site: siteText, attachments: attachments)
    }

    /// Gives up the entries that have moved. Writes nothing.
    package mutating func adopt(_ move: EntryMove) throws {
        kept = move.localText
        // Its entries may name those of the site file, which only a gateway with [cluster] can have.
        _ = try planned
    }

    /// Removes the board's own broker and its devices, if the site that it has joined provides them. Writes nothing.
    ///
    /// - Returns: `false` if the site does not provide a broker that the board has.
    package mutating func giveUpBroker(for site: GatewayConfiguration) throws -> Bool {
        var text = ConfigurationText(kept)
        guard
            let handover = BrokerHandover(
                local: configuration, text: text, port: site.site?.address?.port, siteDevices: site.devices)
        else { return false }
        let hasOnlyInstalledDevice = configuration.devices.filter { $0.mqtt != nil } == file.installed?.devices
        let losesSeries = handover.missing.contains { configuration.devices[$0].mqtt?.onlyDescribes != true }
        guard hasOnlyInstalledDevice || !losesSeries && handover.conflicts.isEmpty else {
            throw Failure(.usage, "the site provides this board's broker, but not all of its devices")
        }
        let brokers = zip(text.positions(of: "broker"), configuration.brokers)
            .filter { $1.name == handover.broker }.map(\.0)
        let devices = text.positions(of: "device")
        for position in brokers + (handover.provided + handover.missing).map({ devices[$0] }) {
            text.remove(at: position, keepsComments: true)
        }
        guard let rest = try? Self.load(text.text, path) else {
            throw Failure(.usage, "the site provides this board's broker, which other entries of \(path) need")
        }
        kept = text.text
        configuration = rest
        return true
    }

    private var keyFile: String { configuration.cluster?.keyFile ?? configuration.folder + "/cluster.key" }

    private static func load(_ text: String, _ path: String) throws -> GatewayConfiguration {
        switch GatewayConfiguration.load(text: text, path: path, files: .note) {
        case .success(let configuration): return configuration
        case .failure(let faults): throw Failure(.usage, faults.lines.joined(separator: "; "))
        }
    }

    private func text(seeds: [String]) -> String {
        guard configuration.cluster == nil else { return kept }
        var text = kept + "\n[cluster]\nkey_file = \(TOMLText.quoted(keyFile))\n"
        if !seeds.isEmpty { text += "seeds = \(TOMLText.array(seeds.map(TOMLText.quoted)))\n" }
        // With it, boards find each other again after all of them have got other addresses.
        if access("/run/avahi-daemon/socket", F_OK) == 0 { text += "mdns = true\n" }
        return text
    }

    /// The configuration that ``write(_:)`` leaves.
    package var planned: GatewayConfiguration { get throws { try Self.load(text(seeds: []), path) } }

    /// Writes the configuration and the key.
    ///
    /// - Parameter welcome: `nil` for the first board, which gets a new key unless it has one.
    /// - Returns: The path of the old configuration, if there was one.
    package func write(_ welcome: Welcome?) throws -> String? {
        let usesKey = configuration.cluster == nil || configuration.cluster?.keyFile != nil
        if welcome != nil || usesKey && access(keyFile, F_OK) != 0 {
            let key = (0..<32).map { _ in UInt8.random(in: .min ... .max) }
            try SetupFile(path: keyFile).write(secret: welcome?.keys ?? key.hexText + "\n")
        }
        let text = text(seeds: welcome?.seeds ?? [])
        return (try? File.readText(path, limit: ConfigurationLoader.sizeLimit)) == text ? nil : try file.write(text)
    }

    /// Redeems a code at its issuer. Changes nothing on this board.
    package func redeem(_ text: String) throws -> Welcome {
        guard let code = JoinCode(text) else {
            throw Failure(
                .usage, "the join token is mistyped or incomplete: compare it with what covey invite has printed")
        }
        guard configuration.cluster == nil else {
            throw Failure(
                .usage,
                "\(path) has [cluster] already; --force replaces the file, and this gateway joins the other cluster")
        }
        let connection: SocketConnection
        do {
            connection = try SocketConnection(host: code.issuer.host, port: code.issuer.port, timeout: .seconds(10))
        } catch .refused(ECONNREFUSED) {
            throw Failure(
                .unhealthy,
                "the join token has expired, or the gateway at \(code.issuer.host) has restarted: run sudo covey invite there"
            )
        } catch {
            throw Failure(
                .unhealthy,
                "the gateway at \(code.issuer) cannot be reached: check the network, and that port in its firewall")
        }
        let request = JoinRequest(code, gateway: name)
        let answer = try DaemonClient(connection, name: "\(code.issuer)").exchange("POST", "/", body: request.body)
        if let failure = answer.failure { throw Failure(.unhealthy, printable(failure.message)) }
        guard let welcome = request.welcome(in: answer.bytes) else {
            throw Failure(
                .unhealthy, "the answer of \(code.issuer) is not from the gateway that has issued the join token")
        }
        return welcome
    }
}
