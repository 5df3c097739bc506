import NIOCore
import Synchronization

/// The streams that peers opened, with the key of their certificate (`nil` for configured certificates). A stream ends
/// when its key is removed.
final class InboundStreams: Sendable {
    private let streams = Mutex<[ObjectIdentifier: (key: UInt32?, channel: any Channel)]>([:])

    /// Adds a stream until its channel is closed.
    func enter(_ channel: any Channel, key: UInt32?) {
        let id = ObjectIdentifier(channel)
        streams.withLock { $0[id] = (key, channel) }
        channel.closeFuture.whenComplete { [self] _ in streams.withLock { $0[id] = nil } }
    }

    /// Closes the streams of keys that are not in `ring`.
    func end(besides ring: KeyRing) {
        end { key in key.map { ring.key($0) == nil } ?? false }
    }

    func endAll() { end { _ in true } }

    private func end(where isOver: (UInt32?) -> Bool) {
        let over = streams.withLock { streams in streams.values.filter { isOver($0.key) }.map(\.channel) }
        for channel in over { channel.close(promise: nil) }
    }
}
