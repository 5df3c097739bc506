import Glibc
import NIOCore
import NIOPosix

/// Sends on the socket of a datagram channel, from any thread.
///
/// SwiftNIO closes a channel after most failed writes, such as those without a route or against a firewall. Here a
/// failure costs only its datagram.
final class DatagramSender: Sendable {
    let usesIPv6: Bool
    /// A duplicate, which stays valid when the channel is closed.
    private let descriptor: Int32

    private init(descriptor: Int32, usesIPv6: Bool) {
        self.descriptor = descriptor
        self.usesIPv6 = usesIPv6
    }

    deinit { close(descriptor) }

    static func make(for channel: any Channel) -> EventLoopFuture<DatagramSender> {
        channel.eventLoop.submit {
            let duplicate = try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
                of: NIOBSDSocket.Handle.self
            ) {
                fcntl($0, F_DUPFD_CLOEXEC, 0)
            }
            guard let duplicate, duplicate >= 0 else { throw LinkError("cannot open a further file for UDP") }
            return DatagramSender(descriptor: duplicate, usesIPv6: channel.localAddress?.protocol == .inet6)
        }
    }

    /// Returns `false` if the datagram is not sent. Does not block.
    func send(_ bytes: [UInt8], to address: SocketAddress) -> Bool {
        address.withSockAddr { sendto(descriptor, bytes, bytes.count, 0, $0, socklen_t($1)) } == bytes.count
    }
}
