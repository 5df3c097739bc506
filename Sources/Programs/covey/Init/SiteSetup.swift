import APIDocuments
import Commissioning
import Console
import APIClient
import Gateway
import Glibc
import Model
import Posix
import Settings
import SiteVersions
import TOMLConfiguration

/// `covey init --site`, `--join` and `--address`.
struct SiteSetup {
    /// The file to write.
    let path: String
    let name: String?
    let force: Bool

    private let report = SetupReport()

    init(path: String, name: String?, force: Bool) {
        self.path = path
        self.name = name
        self.force = force
    }

    /// Makes this board the first of a site.
    func begin(with file: String) throws {
        var board = try SiteBoard(path: path, name: name, force: force)
        let given = try Self.text(ofSiteFile: file)
        let move = try board.planMove(
            to: given, attachments: Attachments(folder: Paths.folder(of: absolutePath(file))))
        let usesOtherServers = board.usesOtherServers(than: move.replacedBroker)
        try board.adopt(move)
        let local = try board.planned
        // Other programs may rely on the present names.
        let isNewSite = !board.isInCluster && !usesOtherServers && !StoredSite(local).hasVersions
        let sharing = isNewSite ? SiteBundle.sharingBackend(move.siteText) : nil
        let text = sharing ?? move.siteText
        let bundle = try Self.load(text, of: file, after: move, local: local)
        let installation = MoveInstallation(
            move: move, path: path, local: local, siteName: file, siteText: bundle.text, files: bundle.files)
        if move.changesFiles { try installation.check() }
        if let address = bundle.configuration.site?.address { try check(address, for: local) }
        try move.attachments.copyToFolder()
        try installation.recordFiles()
        if text != given { _ = try SetupFile(path: file).write(text) }
        try installation.describe()
        if sharing != nil {
            try report.say(
                "added shared_backend = true to \(file), which keeps this site's data apart from that of other sites at the same broker or database"
            )
        }
        try install(installation, bundle, on: board)
        guard ServiceCommand.canStart(path) else { return }
        try setUpAddress(onlyIfAny: true)
        try report.say("next: sudo covey invite prints the command that adds a board")
    }

    /// Makes a single board a site with the board's name, so that its topics and rows stay as they are.
    func convert(_ single: SiteBoard, address: String?) throws {
        var board = single
        let stored = try StoredConfiguration(path: path)
        let text = try board.makeSiteFile(from: stored.texts.site, address: address)
        let move = try board.planMove(
            to: text, attachments: Attachments(folder: nil, takenNames: stored.siteFiles))
        try board.adopt(move)
        let local = try board.planned
        var places = move.attachments.sources
        for kept in stored.siteFiles { places[kept] = Paths.keptAttachment }
        let bundle: SiteBundle
        do {
            bundle = try SiteBundle(path: path, known: stored.siteFiles, contents: move.siteText, places: places)
        } catch {
            throw SiteChange.report(error.errors.map { MoveInstallation.text(of: $0, in: move) })
        }
        let installation = MoveInstallation(
            move: move, path: path, local: local, siteName: "the site file", siteText: bundle.text,
            files: bundle.files.merging(single.brokerPasswords) { named, _ in named })
        try installation.check()
        if let address = bundle.configuration.site?.address { try check(address, for: stored.local ?? local) }
        try installation.recordFiles()
        try installation.describe()
        try installation.atRestart.run { try write(board, nil) }
        if ServiceCommand.canStart(path) { try setUpAddress(onlyIfAny: true) }
    }

    private static func text(ofSiteFile file: String) throws -> String {
        do { return String(decoding: try SettingsFile(path: file).bytes, as: UTF8.self) } catch {
            throw SiteChange.report(error.lines)
        }
    }

    /// Checks the new text of the site file. An error that the file had before is reported with its line there.
    private static func load(_ text: String, of file: String, after move: EntryMove, local: GatewayConfiguration) throws
        -> SiteBundle
    {
        do { return try SiteBundle(path: file, local: local, contents: text, places: move.attachments.sources) } catch {
            var own: [Diagnostic] = []
            do throws(ConfigurationErrors) { _ = try SiteBundle(path: file, local: local) } catch { own = error.errors }
            throw SiteChange.report(
                error.errors.map { fault in
                    own.first { $0.message == fault.message }?.text(path: file)
                        ?? MoveInstallation.text(of: fault, in: move)
                })
        }
    }

    private func check(_ address: SiteConfiguration.Address, for local: GatewayConfiguration) throws {
        guard ServiceCommand.canStart(path) else { return }
        try AddressInstaller.check(address)
        let isOurs = SiteStore.resolution(of: local).configuration.site?.address?.host == address.host
        guard isOurs || !AddressInstaller.isInUse(address.host, port: address.port) else {
            throw Failure(
                .unhealthy,
                "another machine has \(address.host): choose a free address outside the DHCP pool, or join that site with covey init --join"
            )
        }
    }

    /// Writes `covey.toml`, and gives the gateway the site file.
    private func install(_ installation: MoveInstallation, _ bundle: SiteBundle, on board: SiteBoard) throws {
        let local = installation.local
        let change = SiteChange(client: DaemonClient(path: local.api.socket))
        let canStart = ServiceCommand.canStart(path)
        let move = installation.move
        if move.changesFiles, canStart, board.isInCluster, move.replacedBroker == nil, ServiceCommand.isRunning {
            try installation.apply(through: change)
            return try write(board, nil)
        }
        // Without the service, the file may be meant for another machine, or a gateway of a cluster may be running.
        let mayStore = canStart || !board.isInCluster && access(local.gateway.dataDirectory, W_OK) == 0
        if move.changesFiles, mayStore { return try installation.atRestart.run { try write(board, nil) } }
        try write(board, nil)
        guard canStart else {
            return try report.say("then: covey site apply \(bundle.path) --socket \(local.api.socket)")
        }
        try change.apply(bundle, advises: false)
    }

    /// - Parameter code: `-` for standard input.
    func join(_ code: String) throws {
        let board = try SiteBoard(path: path, name: name, force: force)
        // The whole line of covey invite may be given.
        let text = code == "-" ? readLine() ?? "" : code
        let welcome = try board.redeem(String(text.split(separator: "--join").last ?? ""))
        let planned = try board.planned
        if !SiteStore.open(of: planned, \.headers).isEmpty {
            if ServiceCommand.canStart(path) { ServiceCommand.stop() }
            do { try SiteStore.open(of: planned) { try $0.moveAside() } } catch {
                throw Failure(.unhealthy, "\(error)")
            }
        }
        try write(board, welcome)
        guard ServiceCommand.canStart(path) else { return }
        try meet([], as: board.name, expectsSiteFile: welcome.hasSiteFile)
    }

    /// Waits until the service has met its peers and has their site file, and then sets up the address.
    ///
    /// - Parameter peers: Addresses of gateways that its configuration may not name.
    func meet(_ peers: [String], as name: String, expectsSiteFile: Bool) throws {
        let client = DaemonClient(path: try loadConfiguration().api.socket)
        if !peers.isEmpty {
            _ = try client.post(
                "/v1/join?" + peers.prefix(8).map { "address=" + percentEncoded($0) }.joined(separator: "&"),
                as: JoinDocument.self)
        }
        var metAt: ContinuousClock.Instant?
        let site = try SiteChange(client: client).wait(for: "the other gateways") { site in
            guard site.hasPeer else { return false }
            if let newest = site.newest { return site.hasAnswered(to: newest) }
            // Peers announce their site files as soon as they have met.
            let since = metAt ?? .now
            metAt = since
            return !expectsSiteFile && since.duration(to: .now) > .seconds(6)
        }
        if site.hasPeer, site.lagging.contains(name), try giveUpBroker() {
            return try meet(peers, as: name, expectsSiteFile: expectsSiteFile)
        }
        try report.table(site.gateways)
        guard site.hasPeer, !expectsSiteFile || site.newest != nil else {
            throw Failure(
                .unhealthy,
                "no gateway has answered yet: sudo covey doctor shows why. Once one has, run \(AddressInstaller.command)"
            )
        }
        guard !site.lagging.contains(name) else {
            throw Failure(
                .unhealthy,
                "this gateway cannot use the site file: remove the cause, and run \(AddressInstaller.command)")
        }
        try setUpAddress(onlyIfAny: true)
    }

    /// Restarts the gateway without the board's own broker. Returns `false` if the site does not provide that.
    private func giveUpBroker() throws -> Bool {
        var board = try SiteBoard(path: path, name: nil, force: false)
        let site = SiteStore.open(of: try board.planned) { $0.resolve(.empty).configuration }
        do {
            guard try board.giveUpBroker(for: site) else { return false }
        } catch let failure as Failure {
            throw Failure(
                .unhealthy, "\(failure.message): sudo covey site move gives them to the site, and ends the set-up")
        }
        try report.say("the site provides this board's broker, so its [[broker]] and devices are removed from \(path)")
        try write(board, nil)
        return true
    }

    private func write(_ board: SiteBoard, _ welcome: Welcome?) throws {
        let old = try board.write(welcome)
        try report.say(
            "wrote \(path) for gateway \(board.name)" + (old.map { "; the old contents are in \($0)" } ?? ""))
        try report.start(path)
    }

    private func loadConfiguration() throws -> GatewayConfiguration {
        switch GatewayConfiguration.load(path: path) {
        case .success(let local): return local
        case .failure(let faults): throw Failure(.unhealthy, faults.lines.joined(separator: "; "))
        }
    }

    /// - Parameter onlyIfAny: `true` does nothing for a site without an address.
    func setUpAddress(onlyIfAny: Bool = false) throws {
        guard ServiceCommand.canStart(path) else {
            throw Failure(
                .usage, "--address changes mosquitto and keepalived: run it with sudo on a machine with covey.service")
        }
        let local = try loadConfiguration()
        let resolution = SiteStore.resolution(of: local)
        if let fault = resolution.fault {
            throw Failure(.unhealthy, "nothing was changed, as the newest site file does not fit: \(fault)")
        }
        let configuration = resolution.configuration
        guard configuration.site?.address != nil || !onlyIfAny else { return }
        do { try AddressInstaller(configuration).install() } catch let failure as Failure where onlyIfAny {
            throw Failure(failure.code, "\(failure.message); then run \(AddressInstaller.command)")
        }
        guard let address = configuration.site?.address else {
            return try report.say(
                "the site has no address any more: keepalived is stopped, and mosquitto has its earlier settings; "
                    + "\(LocalBroker.command) admits sensors again")
        }
        let site = try SiteChange(client: DaemonClient(path: local.api.socket)).wait(for: "the virtual IP") {
            ($0.holders.count == 1 || $0.awaitsPacket) && !$0.site.needsSetup
        }
        guard site.holders.count == 1 || site.awaitsPacket else {
            throw Failure(
                .unhealthy,
                "\(site.holders.isEmpty ? "no board has" : "several boards have") \(address.host): sudo covey doctor shows why"
            )
        }
        let holder =
            site.holders.first.map { "\($0) has the virtual IP" }
            ?? "this board has received nothing from the network yet, and takes the virtual IP when a sensor looks for it"
        try report.say("mosquitto and keepalived are set up; \(holder)")
        try report.say(
            "sensors: host \(address.host), port \(address.port), user \(try BrokerSetup.read(configuration)?.sensors[0].name ?? "sensor"); sudo covey init --sensors prints what to enter, with the password"
        )
    }
}
