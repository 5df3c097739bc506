import NIOCore
import NIOEmbedded
import TLS
import Testing

@Suite("A TLS connection")
struct HandlerTests {
    private func pair() throws -> Pair { try Pair(TestAuthority("authority")) }

    @Test("carries messages of any size in both directions, in pieces of any size", arguments: [1, 7, 5000, Int.max])
    func carries(most: Int) throws {
        let pair = try pair()
        // Written before the connection exists, so it waits for the handshake.
        try pair.server.connect()
        let early = pair.client.send([1, 2, 3])
        try pair.client.connect()
        pair.move(most: most)
        try early.wait()
        #expect(pair.server.log.received == [1, 2, 3])
        let sizes = most == 1 ? [0, 1, 2000] : [0, 1, 16 << 10, 200_000, (16 << 10) + 1]
        let messages = sizes.enumerated().map { [UInt8](repeating: UInt8($0.offset), count: $0.element) }
        for message in messages {
            let writes = [pair.client.send(message), pair.server.send(message)]
            pair.move(most: most)
            for write in writes { try write.wait() }
        }
        #expect(pair.server.log.received == [1, 2, 3] + messages.flatMap(\.self))
        #expect(pair.client.log.received == messages.flatMap(\.self))
        #expect(pair.client.log.errors.isEmpty && pair.server.log.errors.isEmpty)
    }

    @Test("delivers data that was sent right before a close, and both sides end without an error")
    func lastMessage() throws {
        let pair = try pair()
        try pair.connect()
        let write = pair.client.send([9])
        let closed = pair.client.channel.close()
        pair.move()
        try write.wait()
        try closed.wait()
        #expect(pair.server.log.received == [9])
        #expect(!pair.client.channel.isActive && !pair.server.channel.isActive)
        #expect(pair.client.log.errors.isEmpty && pair.server.log.errors.isEmpty)
    }

    @Test("delivers nothing more after one side has closed it during a read")
    func closesWhileReading() throws {
        let pair = try pair()
        try pair.connect()
        pair.server.log.closesAfter = 1
        for _ in 0..<10 { _ = pair.client.send([UInt8](repeating: 1, count: 40_000)) }
        pair.move()
        #expect(pair.server.log.received.count < 100_000)
        #expect(!pair.server.channel.isActive && !pair.client.channel.isActive)
        #expect(pair.client.log.errors.isEmpty && pair.server.log.errors.isEmpty)
    }

    @Test("closes after half a second if the other side does not answer")
    func closeTimeout() throws {
        let pair = try pair()
        try pair.connect()
        let first = pair.client.channel.close()
        let second = pair.client.channel.close()
        pair.client.channel.embeddedEventLoop.advanceTime(by: .milliseconds(499))
        #expect(pair.client.channel.isActive)
        pair.client.channel.embeddedEventLoop.advanceTime(by: .milliseconds(1))
        #expect(!pair.client.channel.isActive)
        try first.wait()
        try second.wait()
        #expect(throws: ChannelError.self) { try pair.client.send([1]).wait() }
    }

    @Test("reports an end without a close_notify, and if it was during the handshake")
    func uncleanShutdown() throws {
        let pair = try pair()
        try pair.server.connect()
        pair.server.channel.pipeline.fireChannelInactive()
        #expect(pair.server.log.errors == ["the connection ended during the TLS handshake"])
        let other = try self.pair()
        try other.connect()
        other.server.channel.pipeline.fireChannelInactive()
        #expect(other.server.log.errors == ["the connection ended without a TLS close_notify"])
    }

    @Test("to a peer without TLS ends with an error, and waiting writes fail")
    func noise() throws {
        let pair = try pair()
        try pair.server.connect()
        let write = pair.server.send([1])
        _ = try? pair.server.channel.writeInbound(ByteBuffer(string: "GET / HTTP/1.1\r\nHost: covey\r\n\r\n"))
        #expect(pair.server.log.errors.count == 1)
        #expect(!pair.server.channel.isActive)
        #expect(throws: TLSError.self) { try write.wait() }
    }

    @Test("with a changed bit ends with an error, and no forged data is delivered")
    func forgery() throws {
        let pair = try pair()
        try pair.connect()
        _ = pair.client.send([UInt8](repeating: 5, count: 100))
        var data = try #require(try pair.client.channel.readOutbound(as: ByteBuffer.self))
        data.setInteger(data.getInteger(at: 50, as: UInt8.self)! ^ 1, at: 50)
        _ = try? pair.server.channel.writeInbound(data)
        #expect(pair.server.log.received.isEmpty)
        #expect(pair.server.log.errors.count == 1 && !pair.server.channel.isActive)
        pair.move()
        #expect(pair.client.log.errors.first?.contains("alert") ?? false, "\(pair.client.log.errors)")
    }

    @Test("uses the certificate for the name that the client requests, or the default one")
    func serverNames() throws {
        let authority = try TestAuthority("authority")
        let other = try authority.identity("second")
        let server = try TLSContext(
            .server, identity: authority.identity("first"), authorities: nil,
            identitiesByServerName: ["k1.covey": other])
        let client = try TLSContext(.client, identity: nil, authorities: [authority.certificate])
        for (name, expected) in [("k1.covey", "CN=second"), ("k2.covey", "CN=first"), (nil, "CN=first")] {
            let pair = try Pair(client: client, server: server, serverName: name)
            try pair.connect()
            #expect(pair.client.handler.peerCertificate?.subject == expected)
        }
    }
}
