import Console
import ControlClient
import GatewaySite
import Glibc
import Posix
import Settings
package import TOMLConfiguration

/// Sets up Debian's mosquitto and keepalived for the site's address, as root.
package struct AddressInstaller {
    package static let command = "sudo covey init --address"
    private static let mosquittoFolder = BrokerFiles.mosquittoFolder
    private static let keepalivedFile = BrokerSetup.keepalivedFile
    private static let dropInFolder = "/etc/systemd/system/keepalived.service.d"
    private static let dropInFile = dropInFolder + "/covey.conf"

    private let configuration: GatewayConfiguration

    /// - Parameter configuration: With the site file.
    package init(_ configuration: GatewayConfiguration) { self.configuration = configuration }

    /// Throws if the board does not allow the set-up. Changes nothing. Returns the network interface.
    @discardableResult
    package static func check(_ address: SiteConfiguration.Address) throws -> String {
        let missing = ["mosquitto", "keepalived"].filter { access("/usr/sbin/" + $0, X_OK) != 0 }
        guard missing.isEmpty else {
            throw Failure(
                .unhealthy, "the site's address needs more: sudo apt install \(missing.joined(separator: " "))")
        }
        if let text = try? File.readText(keepalivedFile, limit: 1 << 20), !text.isEmpty,
            !text.hasPrefix(AddressFiles.mark)
        {
            throw Failure(.unhealthy, "\(keepalivedFile) was not written by Covey, and is not replaced: move it away")
        }
        let included = File.names(in: mosquittoFolder + "/conf.d").filter { $0.hasSuffix(".conf") }.map {
            "\(mosquittoFolder)/conf.d/\($0)"
        }
        let own = [BrokerFiles.site.settingsFile, BrokerFiles.board.settingsFile]
        for path in [mosquittoFolder + "/mosquitto.conf"] + included where !own.contains(path) {
            guard let line = conflict(in: (try? File.readText(path, limit: 1 << 20)) ?? "", port: address.port) else {
                continue
            }
            throw Failure(.unhealthy, "\(path) has `\(line)`, which conflicts with the site's broker: remove that line")
        }
        let interfaces = FoundInterface.all
        guard !interfaces.contains(where: { $0.host == address.host && !$0.isFloating }) else {
            throw Failure(
                .unhealthy, "\(address.host) is this board's own address: give the site one that no machine has")
        }
        guard let interface = interfaces.first(where: { $0.isNeighbour(address.host) }) else {
            let own = interfaces.filter { !$0.host.hasPrefix("127.") }.map(\.host).joined(separator: ", ")
            throw Failure(
                .unhealthy,
                "the site's address \(address.host) is in no network of this board, which has \(own.isEmpty ? "none" : own)"
            )
        }
        return interface.name
    }

    /// The first line with which mosquitto would not start, or would not apply the passwords.
    static func conflict(in text: String, port: Int) -> String? {
        text.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace) }.first { words in
            guard words.count > 1 else { return false }
            switch words[0] {
            case "listener", "port": return words[1] == "\(port)"
            case "password_file", "acl_file": return true
            case "allow_anonymous", "per_listener_settings": return words[1] == "true"
            default: return false
            }
        }?.joined(separator: " ")
    }

    /// `true` if some machine has the address: it accepts a connection, or refuses it.
    package static func isInUse(_ address: SiteConfiguration.Address) -> Bool {
        do {
            _ = try SocketConnection(host: address.host, port: address.port, timeout: .seconds(2))
            return true
        } catch {
            if case .refused(ECONNREFUSED) = error { return true } else { return false }
        }
    }

    /// Writes the files and restarts both services. Without an address it removes the files.
    package func install() throws {
        guard let address = configuration.site?.address else { return try uninstall() }
        let interface = try Self.check(address)
        // An address in covey.toml has no site file that would bring passwords.
        for (login, path) in address.passwordFiles
        where access(path, F_OK) != 0 && path.hasPrefix(configuration.folder + "/") {
            let earlier = try? File.readText(login.boardPasswordFile(in: configuration.folder), limit: 4096)
            try SystemChange.write(earlier ?? generatePassword() + "\n", to: path, mode: 0o640, group: "covey")
        }
        let setup: BrokerSetup?
        do { setup = try BrokerSetup(configuration) } catch { throw Failure(.unhealthy, "\(error)") }
        guard let setup else { return }
        let files = AddressFiles(setup, interface: interface)
        // With its old files, so that it removes the old address.
        try SystemChange.run("systemctl stop keepalived")
        let broker = BrokerFiles.site
        try broker.write(passwords: files.passwords)
        try broker.write(private: files.accessList, to: broker.accessFile)
        try SystemChange.write(files.mosquitto(folder: broker.folder), to: broker.settingsFile, mode: 0o644)
        BrokerFiles.board.setAside()
        try SystemChange.write(files.keepalived(user: "covey"), to: Self.keepalivedFile, mode: 0o644)
        mkdir(Self.dropInFolder, 0o755)
        try SystemChange.write(files.dropIn, to: Self.dropInFile, mode: 0o644)
        try SystemChange.write(files.check, to: setup.checkFile, mode: 0o750, group: "covey")
        // A board may lose its power right after this command.
        sync()
        try SystemChange.run("systemctl daemon-reload && systemctl enable --quiet mosquitto keepalived")
        for service in ["mosquitto", "keepalived"] {
            try SystemChange.run("systemctl restart \(service)", advice: "journalctl -u \(service) shows why")
        }
    }

    private func uninstall() throws {
        guard (try? File.readText(Self.keepalivedFile, limit: 1 << 20))?.hasPrefix(AddressFiles.mark) ?? false else {
            throw Failure(.usage, "the site has no `address`: add one to [site], and apply the site file")
        }
        try SystemChange.run("systemctl disable --quiet --now keepalived")
        BrokerFiles.site.remove()
        for path in [Self.keepalivedFile, Self.dropInFile, configuration.folder + "/site-address.sh"] { unlink(path) }
        try SystemChange.run("systemctl daemon-reload && systemctl try-restart mosquitto")
    }
}
