import Glibc
import Posix

/// The machines that have a connection to the site's address at this board. A gateway without peers asks them for a sign of life,
/// as slow sensors may send nothing for minutes.
struct AddressClients {
    /// Of the clients, so many are asked at a time.
    private static let askedLimit = 3
    /// The state `ESTABLISHED` in the kernel's table.
    private static let established = "01"

    /// In the byte order of the network, as the kernel lists them.
    private var clients: [(host: UInt32, port: UInt16)] = []
    private var attempts: [Int32] = []

    var isEmpty: Bool { clients.isEmpty }

    mutating func read(host: String, port: Int) {
        let address = inet_addr(host)
        let own = FoundInterface.all.map { inet_addr($0.host) }
        let lines = ["tcp", "tcp6"].flatMap { table in
            ((try? File.readText("/proc/self/net/" + table, limit: 4 << 20)) ?? "").split(separator: "\n")
        }
        clients = lines.compactMap { line in
            let fields = line.split(separator: " ", maxSplits: 4)
            guard fields.count > 3, fields[3] == Self.established, let local = Self.endpoint(fields[1]),
                local.host == address, local.port == port, let remote = Self.endpoint(fields[2]),
                !own.contains(remote.host)
            else { return nil }
            return remote
        }
    }

    /// `HOST:PORT` in hexadecimal digits. An IPv6 socket has an IPv4 address in its last eight.
    private static func endpoint(_ text: Substring) -> (host: UInt32, port: UInt16)? {
        let parts = text.split(separator: ":")
        guard parts.count == 2, let host = UInt32(parts[0].suffix(8), radix: 16), let port = UInt16(parts[1], radix: 16)
        else { return nil }
        return (host, port)
    }

    /// Begins connections to the ports that some clients send from. Nothing listens there, and the refusal is their answer.
    mutating func ask() {
        attempts += clients.shuffled().prefix(Self.askedLimit).compactMap { client in
            let descriptor = socket(
                AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
            guard descriptor >= 0 else { return nil }
            var target = sockaddr_in()
            target.sin_family = sa_family_t(AF_INET)
            target.sin_port = client.port.bigEndian
            target.sin_addr.s_addr = client.host
            // Its result is read later.
            _ = withUnsafePointer(to: unsafeBitCast(target, to: sockaddr.self)) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
            return descriptor
        }
    }

    /// Ends the attempts. Returns `true` if a client has answered one.
    mutating func takeAnswer() -> Bool {
        let answers = exchange(&attempts, with: []).map { descriptor in
            defer { close(descriptor) }
            var error: Int32 = 0
            var size = socklen_t(MemoryLayout<Int32>.size)
            return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == ECONNREFUSED
        }
        return answers.contains(true)
    }
}
