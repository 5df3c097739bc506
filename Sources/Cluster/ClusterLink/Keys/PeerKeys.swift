import Environment
import KeySelection
import Model
import Synchronization

/// The ``KeySelector`` of one link, with real time and for any thread.
final class PeerKeys: Sendable {
    private let started = ContinuousClock.now
    private let choice: Mutex<KeySelector>

    init(_ ring: KeyRing) {
        choice = Mutex(KeySelector(ring.keys.map(\.id)))
    }

    private var now: MonotonicInstant {
        MonotonicInstant(nanoseconds: started.duration(to: .now).nanoseconds)
    }

    func install(_ ring: KeyRing) { choice.withLock { $0.install(ring.keys.map(\.id)) } }

    /// See ``KeySelector/setPeersWithFirstKey(_:)``.
    func update(peersWithPrimaryKey: [PeerAddress]) { choice.withLock { $0.setPeersWithFirstKey(peersWithPrimaryKey) } }

    /// See ``KeySelector/received(from:under:now:)``.
    func received(_ peer: PeerAddress, with key: UInt32) {
        choice.withLock { $0.received(from: peer, under: key, now: now) }
    }

    /// See ``KeySelector/lostStream(to:)``.
    func lost(_ peer: PeerAddress) { choice.withLock { $0.lostStream(to: peer) } }

    func forDatagrams(to peer: PeerAddress) -> [UInt32] {
        choice.withLock { $0.keysForDatagram(to: peer, now: now) }
    }

    func forStream(to peer: PeerAddress) -> UInt32 { choice.withLock { $0.keyForStream(to: peer, now: now) } }
}
