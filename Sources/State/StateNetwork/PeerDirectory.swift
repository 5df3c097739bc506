import ClusterLink
import Model
import StateRuntime
import Synchronization
import Threads

/// The IP addresses of the peers, and when a failed one may be tried again.
final class PeerDirectory: Sendable {
    private struct Peer {
        /// `nil` if the peer was given by its IP address.
        let name: (host: String, port: Int)?
        /// The first one is in use.
        var addresses: [PeerAddress]
        var needsLookup = true
        var isInLookup = false
        var retryAt = Duration.zero
    }

    static let lookupInterval = Duration.seconds(2)
    /// Without this pause, each message to a dead peer would open a connection.
    private static let retryInterval = Duration.milliseconds(250)

    private let peers: Mutex<[String: Peer]>

    init(_ settings: [String: (host: String, port: Int)]) {
        peers = Mutex(
            settings.mapValues { place in
                PeerAddress(ip: place.host, port: place.port).map { Peer(name: nil, addresses: [$0]) }
                    ?? Peer(name: place, addresses: [])
            })
    }

    var resolvedPeers: [String] { peers.withLock { $0.filter { !$0.value.addresses.isEmpty }.map(\.key) } }

    /// `nil` if messages to the peer are to be dropped at present.
    func address(of peer: String) -> PeerAddress? {
        peers.withLock { $0[peer].flatMap { $0.retryAt <= TickTimer.now ? $0.addresses.first : nil } }
    }

    /// A peer that has just started gets its answers at once.
    func received(from peer: String) { peers.withLock { $0[peer]?.retryAt = .zero } }

    /// Moves on to the next address of the peers that use this one, and returns their names.
    func lost(_ address: PeerAddress) -> [String] {
        peers.withLock { peers in
            let affected = peers.filter { $0.value.addresses.first == address }
            for (name, var peer) in affected {
                peer.addresses.append(peer.addresses.removeFirst())
                peer.needsLookup = true
                peer.retryAt = TickTimer.now + Self.retryInterval
                peers[name] = peer
            }
            return Array(affected.keys)
        }
    }

    /// Looks up the host names without a working address, each on a thread, as a lookup may block for many seconds.
    func lookUpMissing(then finished: @escaping @Sendable (_ peer: String, _ problem: String?) -> Void) {
        let due = peers.withLock { peers in
            let due = peers.compactMapValues { $0.needsLookup && !$0.isInLookup ? $0.name : nil }
            for name in due.keys { peers[name]?.isInLookup = true }
            return due
        }
        for (peer, (host, port)) in due {
            do {
                try Thread.start("state-dns") { [self] in
                    switch PeerAddress.resolve(host, port: port) {
                    case .success(let found):
                        finishLookup(of: peer, found: found)
                        finished(peer, nil)
                    case .failure(let error):
                        finishLookup(of: peer, found: [])
                        finished(peer, "\(host): \(error)")
                    }
                }
            } catch {
                finishLookup(of: peer, found: [])
                finished(peer, "\(host): \(error)")
            }
        }
    }

    private func finishLookup(of name: String, found: [PeerAddress]) {
        peers.withLock { peers in
            peers[name]?.isInLookup = false
            peers[name]?.needsLookup = found.isEmpty
            guard !found.isEmpty, Set(found) != Set(peers[name]?.addresses ?? []) else { return }
            // By default, a replica with a host name listens only on IPv4.
            peers[name]?.addresses = found.filter { !$0.text.hasPrefix("[") } + found.filter { $0.text.hasPrefix("[") }
        }
    }
}
