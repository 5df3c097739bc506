import Posix

/// Who can reach a TCP port of this machine, by the kernel's list of sockets.
package enum ListeningPort: Sendable {
    case unused
    case loopbackOnly
    case network

    package init(_ port: Int) {
        let tables = ["tcp", "tcp6"].compactMap { try? File.readText("/proc/net/" + $0, limit: 16 << 20) }
        self.init(port, table: tables.joined(separator: "\n"))
    }

    /// - Parameter table: Lines of `/proc/net/tcp` and `tcp6`. `0100007F:075B` is 127.0.0.1:1883, and state `0A`
    ///   listens.
    package init(_ port: Int, table: String) {
        let addresses = table.split(separator: "\n").compactMap { line -> Substring? in
            let columns = line.split(separator: " ")
            guard columns.count > 3, columns[3] == "0A" else { return nil }
            let local = columns[1].split(separator: ":")
            return local.count == 2 && Int(local[1], radix: 16) == port ? local[0] : nil
        }
        self = addresses.isEmpty ? .unused : addresses.allSatisfy(Self.isLoopback) ? .loopbackOnly : .network
    }

    private static func isLoopback(_ address: Substring) -> Bool {
        let isIPv4 = address.count == 8 || address.hasPrefix("0000000000000000FFFF0000")
        return isIPv4 ? address.hasSuffix("7F") : address == "00000000000000000000000001000000"
    }
}
