import Console
import Gateway
import Posix

/// What keeps a board from a part in the site's address.
struct AddressConflicts {
    let host: String
    let port: Int
    var system = BoardSystem()

    /// Throws the first. Changes nothing.
    ///
    /// - Parameter isInstalled: `true` if keepalived has this address already. Its files are then kept up to date also
    ///   while the board is in another network, or in none.
    func check(isInstalled: Bool = false) throws {
        let missing = ["mosquitto", "keepalived"].filter { !system.has("/usr/sbin/" + $0) }
        guard missing.isEmpty else {
            throw Failure(
                .unhealthy, "the site's virtual IP needs more: sudo apt install \(missing.joined(separator: " "))")
        }
        // The other files have Covey's name, so stray text in them is damage.
        if case let path = InstalledAddress.keepalivedFile, system.read(path)?.hasPrefix(AddressFiles.mark) == false {
            throw Failure(.unhealthy, "\(path) was not written by Covey, and is not replaced: move it away")
        }
        let folder = BrokerFiles.mosquittoFolder
        let included = File.names(in: system.place(of: folder + "/conf.d")).filter { $0.hasSuffix(".conf") }.map {
            "\(folder)/conf.d/\($0)"
        }
        let own = [BrokerFiles.site.settingsFile, BrokerFiles.board.settingsFile]
        for path in [folder + "/mosquitto.conf"] + included where !own.contains(path) {
            guard let line = Self.conflict(in: system.read(path) ?? "", port: port) else { continue }
            throw Failure(.unhealthy, "\(path) has `\(line)`, which conflicts with the site's broker: remove that line")
        }
        let isOwn = FoundInterface.all.contains { $0.host == host && !$0.isFloating }
        guard !isOwn, !FoundInterface.defaultRoutes.contains(where: { $0.router == host }) else {
            let advice = isOwn ? ", or first give this board another one" : ""
            throw Failure(
                .unhealthy,
                "\(host) is \(isOwn ? "this board's own address" : "the router"): "
                    + "give the site an address that no machine has" + advice)
        }
        guard isInstalled || system.isInNetwork(host) else {
            let fault = InstalledAddress.networkFault(for: host)
            throw Failure(
                .unhealthy, fault ?? "this board has no network, so it cannot have the site's virtual IP \(host)")
        }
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
}
