import NIOEmbedded
import TLS
import Testing

/// Certificates that users may have. Releases must not change which of them are accepted.
@Suite("A peer's certificate")
struct TrustTests {
    private func expect(
        _ pair: Pair, isAccepted: Bool, _ comment: Comment, sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        try pair.connect()
        _ = pair.client.send([1])
        pair.move()
        #expect(pair.server.log.received == (isAccepted ? [1] : []), comment, sourceLocation: sourceLocation)
        #expect(pair.server.channel.isActive == isAccepted, comment, sourceLocation: sourceLocation)
    }

    @Test("is accepted for any purpose", arguments: ["serverAuth", "clientAuth", "emailProtection"])
    func purposes(purpose: String) throws {
        let authority = try TestAuthority("authority")
        let identity = try authority.identity("either", purpose: purpose)
        try expect(Pair(authority, client: identity, server: identity), isAccepted: true, "\(purpose)")
    }

    @Test("is accepted if only the intermediate authority is known")
    func partialChain() throws {
        let root = try TestAuthority("root")
        let middle = try TestAuthority("middle", signedBy: root)
        try expect(Pair(middle), isAccepted: true, "the middle alone")
        // The root alone is enough if the chain contains the intermediate authority.
        let identity = try middle.identity("client", over: [middle.certificate])
        try expect(Pair(root, client: identity), isAccepted: true, "the whole chain")
        try expect(Pair(root, client: middle.identity("client")), isAccepted: false, "a gap in the chain")
    }

    @Test("is refused if it is missing, has expired, or was signed by another authority")
    func refused() throws {
        let authority = try TestAuthority("authority")
        let server = try TLSContext(
            .server, identity: authority.identity("server"), authorities: [authority.certificate])
        let nobody = try Pair(client: TLSContext(.client, identity: nil, authorities: nil), server: server)
        try expect(nobody, isAccepted: false, "no certificate")
        let expired = try Pair(authority, client: authority.identity("late", validTo: "200101000000Z"))
        try expect(expired, isAccepted: false, "expired")
        #expect(expired.server.log.errors == ["untrusted certificate: CN=late"])
        // Another authority with the same name.
        let other = try TestAuthority("authority")
        let stranger = try Pair(authority, client: other.identity("stranger"))
        try expect(stranger, isAccepted: false, "another authority")
        #expect(stranger.server.log.errors == ["untrusted certificate: CN=stranger"])
        #expect(stranger.client.log.errors.first?.contains("alert") ?? false)
    }

    @Test("is refused by the client, too, which names it in its error")
    func refusedByClient() throws {
        let authority = try TestAuthority("authority")
        let pair = try Pair(authority, server: TestAuthority("other").identity("impostor"))
        try expect(pair, isAccepted: false, "another authority")
        #expect(pair.client.log.errors == ["untrusted certificate: CN=impostor"])
        #expect(!pair.client.log.hasShaken)
    }
}
