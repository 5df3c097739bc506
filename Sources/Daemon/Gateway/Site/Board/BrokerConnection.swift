import Posix

/// A connection of another machine to a port of this board, from the kernel's tables. Only IPv4 is considered.
struct BrokerConnection {
    /// The state `ESTABLISHED`.
    private static let established = "01"
    /// The beginning of an IPv4 address of an IPv6 socket.
    private static let mapped = "0000000000000000FFFF0000"

    let localHost: String
    let remoteHost: String
    let remotePort: UInt16

    /// As mosquitto writes it.
    var remote: String { "\(remoteHost):\(remotePort)" }

    static func all(port: Int) -> [BrokerConnection] {
        let own = FoundInterface.all.map(\.host)
        return ["tcp", "tcp6"].flatMap { name in
            let table = (try? File.readText("/proc/self/net/" + name, limit: 4 << 20)) ?? ""
            return all(port: port, in: table, ownHosts: own)
        }
    }

    /// - Parameter table: The text of `/proc/net/tcp` or `tcp6`.
    static func all(port: Int, in table: String, ownHosts: [String]) -> [BrokerConnection] {
        table.split(separator: "\n").compactMap { line in
            let fields = line.split(separator: " ", maxSplits: 4)
            guard fields.count > 3, fields[3] == established, let local = endpoint(fields[1]), local.port == port,
                let remote = endpoint(fields[2]), !ownHosts.contains(remote.host)
            else { return nil }
            // The board's own connection to the virtual IP stays in the table when that address has moved away.
            guard remote.host != local.host else { return nil }
            return BrokerConnection(localHost: local.host, remoteHost: remote.host, remotePort: remote.port)
        }
    }

    /// Reads `HOST:PORT` in hexadecimal digits.
    private static func endpoint(_ text: Substring) -> (host: String, port: UInt16)? {
        let parts = text.trimmingPrefix(mapped).split(separator: ":")
        guard parts.count == 2, parts[0].count == 8, let host = UInt32(parts[0], radix: 16),
            let port = UInt16(parts[1], radix: 16)
        else { return nil }
        return (FoundInterface.dottedText(of: host), port)
    }
}
