import NIOCore
import NIOEmbedded
import NIOTLS
import TLS
import Testing

/// A certificate authority for tests.
struct TestAuthority {
    let certificate: Certificate
    private let name: String
    private let key: PrivateKey

    /// - Parameter parent: The authority that signs its certificate. Without one, it is self-signed.
    init(_ name: String, signedBy parent: TestAuthority? = nil) throws {
        self.name = name
        key = try .generateP256()
        certificate = try CertificateTemplate(
            serial: .random, issuer: parent?.name ?? name, subject: name, validFrom: "700101000000Z",
            validTo: "99990101000000Z",
            extensions: [.basicConstraints("critical,CA:TRUE"), .keyUsage("critical,keyCertSign")]
        ).certificate(of: key, signedBy: parent?.key ?? key)
    }

    func identity(
        _ subject: String, purpose: String? = nil, validTo: String = "99990101000000Z", over: [Certificate] = []
    ) throws -> TLSContext.Identity {
        let own = try PrivateKey.generateP256()
        let template = CertificateTemplate(
            serial: .random, issuer: name, subject: subject, validFrom: "700101000000Z", validTo: validTo,
            extensions: purpose.map { [.extendedKeyUsage($0)] } ?? [])
        return TLSContext.Identity(chain: [try template.certificate(of: own, signedBy: key)] + over, key: own)
    }
}

/// The last handler of a channel, which records its events.
final class Log: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    var received: [UInt8] = []
    var errors: [String] = []
    var hasShaken = false
    /// Closes the channel during a read, after this number of bytes.
    var closesAfter: Int?

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received += Array(unwrapInboundIn(data).readableBytesView)
        if let closesAfter, received.count >= closesAfter { context.close(promise: nil) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case TLSUserEvent.handshakeCompleted = event { hasShaken = true }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { errors.append("\(error)") }
}

/// A client and a server whose network is an array of bytes that the test moves.
final class Pair {
    struct End {
        let channel: EmbeddedChannel
        let handler: TLSHandler
        let log = Log()

        init(_ context: TLSContext, serverName: String?) throws {
            handler = try TLSHandler(context, serverName: serverName)
            channel = EmbeddedChannel()
            try channel.pipeline.syncOperations.addHandlers(handler, log)
        }

        func connect() throws { try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait() }

        func send(_ bytes: [UInt8]) -> EventLoopFuture<Void> { channel.writeAndFlush(ByteBuffer(bytes: bytes)) }
    }

    let client: End
    let server: End

    init(client: TLSContext, server: TLSContext, serverName: String? = nil) throws {
        self.client = try End(client, serverName: serverName)
        self.server = try End(server, serverName: nil)
    }

    /// Both trust `authority`.
    convenience init(
        _ authority: TestAuthority, client: TLSContext.Identity? = nil, server: TLSContext.Identity? = nil
    ) throws {
        try self.init(
            client: TLSContext(
                .client, identity: client ?? authority.identity("client"), authorities: [authority.certificate]),
            server: TLSContext(
                .server, identity: server ?? authority.identity("server"), authorities: [authority.certificate]))
    }

    func connect() throws {
        try server.connect()
        try client.connect()
        move()
    }

    /// Passes data between both sides until there is no more.
    ///
    /// - Parameter most: Maximum number of bytes that arrive at once.
    func move(most: Int = .max) {
        var hasMoved = true
        while hasMoved {
            hasMoved = Self.move(client, server, most)
            if Self.move(server, client, most) { hasMoved = true }
        }
    }

    private static func move(_ from: End, _ to: End, _ most: Int) -> Bool {
        var hasMoved = false
        while var data = try? from.channel.readOutbound(as: ByteBuffer.self) {
            while let part = data.readSlice(length: min(most, data.readableBytes)), part.readableBytes > 0 {
                if to.channel.isActive { _ = try? to.channel.writeInbound(part) }
            }
            hasMoved = true
        }
        // A closed socket is the end of the stream for the other side.
        if !from.channel.isActive, to.channel.isActive { to.channel.pipeline.fireChannelInactive() }
        return hasMoved
    }
}
