import Posix

/// What the files of keepalived say of this board's set-up. The gateway's user may read them.
package struct InstalledAddress: Sendable {
    package static let keepalivedFile = "/etc/keepalived/keepalived.conf"

    /// The program that keepalived runs to read the lease.
    ///
    /// - Parameter folder: That of `covey.toml`.
    package static func checkFile(in folder: String) -> String { folder + "/site-address.sh" }

    private let check: String
    /// The one that keepalived watches.
    package let interface: String?

    package init(folder: String) {
        check = (try? File.readText(Self.checkFile(in: folder), limit: 4096)) ?? ""
        // The check of an earlier version does not name the interface.
        let keepalived = (try? File.readText(Self.keepalivedFile, limit: 1 << 20)) ?? ""
        let lines = "\(check)\n\(keepalived)".split(separator: "\n")
        interface =
            lines.lazy.compactMap { line -> String? in
                let words = line.split(whereSeparator: " #".contains)
                return words.count == 2 && words[0] == "interface" ? String(words[1]) : nil
            }.first
    }

    package func matches(_ setup: BrokerSetup) -> Bool { check.contains(setup.digest) }

    /// The interface that keepalived should watch; `nil` if none is in the network of the address.
    package func wantedInterface(for host: String) -> String? {
        let all = FoundInterface.all.filter { $0.isNeighbour(host) }
        let linked = all.filter(\.hasLink).map(\.name)
        let names = linked.isEmpty ? all.map(\.name) : linked
        return names.first { $0 == interface } ?? names.first
    }

    /// Set if keepalived watches another interface. It then never takes the address.
    package func interfaceFault(for host: String) -> String? {
        guard let interface, let wanted = wantedInterface(for: host), wanted != interface else { return nil }
        return
            "keepalived watches \(interface), but the site's network is at \(wanted), so this board cannot take \(host)"
    }

    /// Set if the board is in other networks only, as behind a new router.
    package static func networkFault(for host: String) -> String? {
        let all = FoundInterface.all
        // A link-local address is a stopgap until a DHCP server answers.
        let own = all.filter { $0.hasLink && !$0.isFloating && !$0.host.hasPrefix("169.254.") }.map(\.host)
        guard !own.isEmpty, !all.contains(where: { $0.isNeighbour(host) }) else { return nil }
        return "the site's virtual IP \(host) is in no network of this board, which has \(own.joined(separator: ", "))"
    }
}
