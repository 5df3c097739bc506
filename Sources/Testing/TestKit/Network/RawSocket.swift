import Glibc

/// Plain sockets on the loopback interface.
package enum RawSocket {
    /// A port of the loopback on which nothing listens.
    package static func closedPort() throws -> Int { try unresponsiveListener().port }

    /// - Parameter own: The source address, any of 127.0.0.0/8.
    package static func connected(to port: Int, from own: String? = nil) throws -> Descriptor {
        let descriptor = Descriptor(socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0))
        if let own, withAddress(0, of: own, { bind(descriptor.number, $0, $1) }) != 0 {
            throw ChildFailure("bind \(own)", errno)
        }
        let result = withAddress(port) { connect(descriptor.number, $0, $1) }
        guard result == 0 else { throw ChildFailure(description: "connect: \(String(cString: strerror(errno)))") }
        return descriptor
    }

    /// Returns a listener that accepts nothing: connections stay in its backlog.
    package static func unresponsiveListener() throws -> (listener: Descriptor, port: Int) {
        let port = try MosquittoBroker.freePort()
        let descriptor = Descriptor(socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0))
        let result = withAddress(port) { bind(descriptor.number, $0, $1) }
        guard result == 0, listen(descriptor.number, 128) == 0 else { throw ChildFailure(description: "no listener") }
        return (descriptor, port)
    }

    package static func sendDatagram(
        _ bytes: [UInt8], from socket: Descriptor, to port: Int, of address: String = "127.0.0.1"
    ) {
        _ = withAddress(port, of: address) { sendto(socket.number, bytes, bytes.count, 0, $0, $1) }
    }

    package static func datagramSocket() -> Descriptor {
        Descriptor(socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0))
    }

    /// Returns when the other side has closed.
    package static func waitForEnd(of socket: Descriptor) async {
        await onThread {
            var buffer = [UInt8](repeating: 0, count: 4096)
            while recv(socket.number, &buffer, buffer.count, 0) > 0 {}
        }
    }

    /// Waits for some bytes. Throws at the end of the connection.
    package static func read(from socket: Descriptor) throws(ChildFailure) -> [UInt8] {
        var count = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: 16_384) { buffer, filled in
            count = recv(socket.number, buffer.baseAddress, buffer.count, 0)
            filled = max(count, 0)
        }
        guard count > 0 else { throw ChildFailure("read", count == 0 ? ECONNRESET : errno) }
        return bytes
    }

    package static func write(_ bytes: [UInt8], to socket: Descriptor) {
        _ = send(socket.number, bytes, bytes.count, Int32(MSG_NOSIGNAL))
    }

    static func withAddress<Answer>(
        _ port: Int, of host: String = "127.0.0.1", _ body: (UnsafePointer<sockaddr>, socklen_t) -> Answer
    ) -> Answer {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = inet_addr(host)
        return withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
    }
}
