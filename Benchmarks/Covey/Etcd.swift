import Glibc
import TestKit

/// Three members of Debian's etcd on the loopback interface, with TLS between them, as gateways have it.
struct EtcdCluster {
    let ports: [Int]
    private let processes: [ChildProcess]

    init(in folder: String) async throws {
        ports = try (0..<3).map { _ in try MosquittoBroker.freePort() }
        let peers = try ports.map { _ in "https://127.0.0.1:\(try MosquittoBroker.freePort())" }
        let cluster = peers.enumerated().map { "etcd\($0)=\($1)" }.joined(separator: ",")
        processes = try ports.enumerated().map { index, port in
            let options = [
                "name=etcd\(index)", "data-dir=\(folder)/etcd\(index)", "initial-cluster=\(cluster)", "peer-auto-tls",
                "listen-peer-urls=\(peers[index])", "initial-advertise-peer-urls=\(peers[index])",
                "listen-client-urls=http://127.0.0.1:\(port)", "advertise-client-urls=http://127.0.0.1:\(port)",
            ]
            let wrapper = MosquittoBroker.killWithParent
            return try ChildProcess(wrapper[0], wrapper.dropFirst() + ["/usr/bin/etcd"] + options.map { "--" + $0 })
        }
        for process in processes where await !process.waitForLog(containing: "ready to serve client requests") {
            throw ChildFailure(description: "etcd (package etcd-server) ended: \(process.log.suffix(5))")
        }
    }

    func end() async { for process in processes { await process.kill() } }
}

/// Just enough gRPC for puts and reads, one at a time. etcd's JSON gateway would add its own time to etcd's.
final class EtcdConnection {
    private enum Kind: UInt8 {
        case data = 0
        case headers = 1
        case settings = 4
        case ping = 6
        case windowUpdate = 8
    }

    private let socket: Descriptor
    private var stream = 1
    private var input: [UInt8] = []

    init(port: Int) throws {
        socket = try RawSocket.connected(to: port)
        var on: Int32 = 1
        setsockopt(socket.number, Int32(IPPROTO_TCP), TCP_NODELAY, &on, 4)
        RawSocket.write(
            Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + frame(.settings, [])
                + frame(.windowUpdate, bigEndian(1 << 30)), to: socket)
    }

    /// A put, or without a value a linearizable read. Texts have at most 127 bytes.
    func perform(key: String, value: String?) throws {
        let fields = [
            (":method", "POST"), (":scheme", "http"), (":path", "/etcdserverpb.KV/" + (value == nil ? "Range" : "Put")),
            (":authority", "etcd"), ("content-type", "application/grpc"), ("te", "trailers"),
        ]
        let head = frame(.headers, flags: 4, stream: stream, fields.flatMap { [0] + counted($0) + counted($1) })
        var message = [0x0A] + counted(key)
        if let value { message += [0x12] + counted(value) }
        RawSocket.write(
            head + frame(.data, flags: 1, stream: stream, [0] + bigEndian(message.count) + message), to: socket)
        stream += 2
        var hasResult = false
        while true {
            let header = try read(9)
            let payload = try read(Int(header[1]) << 8 | Int(header[2]))
            switch (Kind(rawValue: header[3]), header[4] & 1) {
            case (.data, _): hasResult = true
            case (.headers, 1):
                if hasResult { return } else { throw ChildFailure(description: "etcd refused the request") }
            case (.settings, 0): RawSocket.write(frame(.settings, flags: 1, []), to: socket)
            case (.ping, 0): RawSocket.write(frame(.ping, flags: 1, payload), to: socket)
            default: break
            }
        }
    }

    private func read(_ count: Int) throws -> [UInt8] {
        while input.count < count { input += try RawSocket.read(from: socket) }
        defer { input.removeFirst(count) }
        return Array(input.prefix(count))
    }

    private func frame(_ kind: Kind, flags: UInt8 = 0, stream: Int = 0, _ payload: [UInt8]) -> [UInt8] {
        [Array(bigEndian(payload.count).dropFirst()), [kind.rawValue, flags], bigEndian(stream), payload].flatMap(
            \.self)
    }

    private func bigEndian(_ number: Int) -> [UInt8] { withUnsafeBytes(of: UInt32(number).bigEndian, Array.init) }
    private func counted(_ text: String) -> [UInt8] { [UInt8(text.utf8.count)] + text.utf8 }
}
