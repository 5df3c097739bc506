import Model
import NIOCore
import NIOPosix
import NIOTLS
import TLS
import TestKit

@testable import ClusterLink

/// A TLS peer that sends exactly the bytes that a test selects.
final class RawPeer: Sendable {
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    /// Connects to a link with the given TLS settings.
    func call(_ port: Int, _ tls: TLSContext) async throws -> any Channel {
        try await ClientBootstrap(group: group)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(try TLSHandler(tls), NonReader())
                }
            }
            .connect(host: "127.0.0.1", port: port).get()
    }

    /// Accepts connections, completes the handshake, and then reads nothing.
    func listen(_ tls: TLSContext) async throws -> Int {
        let channel = try await ServerBootstrap(group: group)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(try TLSHandler(tls), NonReader())
                }
            }
            .bind(host: "127.0.0.1", port: try MosquittoBroker.freePort()).get()
        return channel.localAddress?.port ?? 0
    }

    func stop() async { try? await group.shutdownGracefully() }

    /// A message with its length, as on a stream.
    static func framed(_ bytes: [UInt8]) -> [UInt8] {
        (0..<4).map { UInt8(truncatingIfNeeded: bytes.count >> (24 - 8 * $0)) } + bytes
    }

    static let hello = StreamHello(
        node: Known.node, start: Known.start, address: PeerAddress("127.0.0.1:9")!
    ).bytes

    /// Stops reading after the handshake.
    private final class NonReader: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if case TLSUserEvent.handshakeCompleted = event, context.channel.parent != nil {
                context.channel.setOption(.autoRead, value: false).whenFailure { _ in }
            }
            context.fireUserInboundEventTriggered(event)
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }
}

extension Channel {
    func send(_ bytes: [UInt8]) { writeAndFlush(ByteBuffer(bytes: bytes), promise: nil) }
}
