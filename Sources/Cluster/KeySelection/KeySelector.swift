// Pure.
package import Environment
package import Model

/// Selects the keys for each peer while this gateway has several. A peer may not have the first one yet, or may return
/// with an old one.
///
/// | peer | datagrams | streams |
/// |---|---|---|
/// | has reported that it has the first key | the first | the first |
/// | has used the first key within ``memory`` | the first | the first |
/// | has used another key within ``memory`` | that one, and every ``retryInterval`` the first one too | that one |
/// | none of these | one under each key | the next key after each lost stream |
///
/// Without the attempts with the first key, two peers could wait for each other to use it. A peer with both keys may
/// therefore receive a datagram twice. With a single key there is nothing to select.
package struct KeySelector: Sendable {
    /// A peer that is silent for longer may be back with another key.
    package static let memory = Duration.seconds(60)
    /// The time between two attempts to reach a peer with the first key.
    package static let retryInterval = Duration.seconds(2)
    /// Peers whose keys are remembered. With more, all are forgotten, which costs some datagrams.
    package static let maxPeers = 4096
    /// The keys that are remembered of one peer: as many as a gateway can have.
    private static let maxKeys = 8

    /// The preferred key comes first. Never empty.
    private var keys: [UInt32]
    private var peersWithFirstKey: Set<PeerAddress> = []
    /// When each key was last used by a peer.
    private var used: [PeerAddress: [UInt32: MonotonicInstant]] = [:]
    private var lostStreams: [PeerAddress: Int] = [:]
    /// When the first key was tried with peers that use another.
    private var tried: [PeerAddress: MonotonicInstant] = [:]

    /// - Parameter keys: Ids of at least one key. The first one is preferred.
    package init(_ keys: [UInt32]) {
        precondition(!keys.isEmpty, "a link without a key")
        self.keys = keys
    }

    package mutating func install(_ keys: [UInt32]) {
        precondition(!keys.isEmpty, "a link without a key")
        self.keys = keys
        lostStreams = [:]
        tried = [:]
    }

    /// These peers have the first key on their disks.
    package mutating func setPeersWithFirstKey(_ peers: [PeerAddress]) { peersWithFirstKey = Set(peers) }

    /// An authenticated message of `peer` has arrived, encrypted with that key.
    package mutating func received(from peer: PeerAddress, under key: UInt32, now: MonotonicInstant) {
        if used.count >= Self.maxPeers, used[peer] == nil { used = [:] }
        // Forgets keys that no longer exist.
        if used[peer]?.count ?? 0 >= Self.maxKeys { used[peer] = [:] }
        used[peer, default: [:]][key] = now
    }

    /// A stream to `peer` broke, perhaps because it does not have the key.
    package mutating func lostStream(to peer: PeerAddress) {
        guard keys.count > 1 else { return }
        if lostStreams.count >= Self.maxPeers { lostStreams = [:] }
        lostStreams[peer, default: 0] += 1
    }

    /// The keys for a datagram to `peer`, which is sent once with each.
    package mutating func keysForDatagram(to peer: PeerAddress, now: MonotonicInstant) -> [UInt32] {
        guard let key = key(of: peer, now: now) else { return keys }
        guard key != keys[0], tried[peer].map({ $0.advanced(by: Self.retryInterval) < now }) ?? true else {
            return [key]
        }
        if tried.count >= Self.maxPeers { tried = [:] }
        tried[peer] = now
        return [keys[0], key]
    }

    package func keyForStream(to peer: PeerAddress, now: MonotonicInstant) -> UInt32 {
        key(of: peer, now: now) ?? keys[lostStreams[peer, default: 0] % keys.count]
    }

    private func key(of peer: PeerAddress, now: MonotonicInstant) -> UInt32? {
        if keys.count == 1 || peersWithFirstKey.contains(peer) { return keys[0] }
        guard let used = used[peer] else { return nil }
        return keys.first { key in used[key].map { $0.advanced(by: Self.memory) > now } ?? false }
    }
}
