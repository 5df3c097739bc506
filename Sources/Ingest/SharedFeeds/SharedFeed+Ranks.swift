// Pure.
import Environment
package import Model
import Replication

/// The owner of each topic. All gateways compute the same weights, so they agree as soon as they have the same members
/// and announcements.
extension SharedFeed {
    enum Verdict {
        case process
        case standBy
        /// Not decided yet: the message must be offered again.
        case wait
    }

    /// Who processes a stamped message.
    enum Owner {
        case thisGateway
        /// Another gateway, or this one once the others have handed over.
        case peer
        /// No gateway reads the route now.
        case nobody
    }

    func owner(of message: SharedMessage) -> Owner {
        guard isDiscoveryComplete else { return .peer }
        if case .serving = phase, verdict(message.route, message.topic) == .process { return .thisGateway }
        return hasServer(of: message.route) ? .peer : .nobody
    }

    /// - Parameter keptAt: The time since which the message is in memory; `nil` if it has just arrived.
    func verdict(_ route: RouteID, _ topic: UInt64, keptAt: MonotonicInstant? = nil) -> Verdict {
        guard isDiscoveryComplete else { return .wait }
        let others = ranks(route, topic, at: keptAt)
        switch phase {
        case .disconnected: return others.isEmpty ? .process : .standBy
        case .joining:
            guard others.isEmpty else { return .standBy }
            // Others that only listen may have the route too, and their routes are not known until they announce them.
            guard let keptAt else { return .wait }
            guard isFirst(route, topic, amongListenersSince: keptAt) else { return .standBy }
            // Without companions this gateway announces itself in this very step.
            return hasReadingPeers ? .process : .wait
        case .serving:
            let own = ownRank(route, topic)
            guard others.allSatisfy({ own > $0 }), !isLeftToPeer(route) else { return .standBy }
            guard isConfirmed else { return .wait }
            // Waiting for a claim would stop all routes and new subscriptions, for seconds if a peer has just died.
            return isClaiming(route) ? .standBy : .process
        }
    }

    /// Number of gateways that rank before this one; 0 for the owner. A peer without the route may have removed it too,
    /// and still remember the message.
    func rank(_ message: SharedMessage) -> Int {
        let route = message.route
        let topic = message.topic
        let own = ownRank(route, topic)
        return peers.count {
            isPresent($0.node) && rank(of: $0.node, role(of: $0, route) ?? .former, route, topic) > own
        }
    }

    /// The present owner of a topic, as far as this gateway can see; `nil` if there is none.
    package func owner(_ route: RouteID, _ topic: UInt64) -> NodeID? {
        var candidates = ranks(route, topic)
        if case .serving = phase { candidates.append(ownRank(route, topic)) }
        return candidates.max()?.node
    }

    enum Role: Comparable {
        /// The gateway has removed the route, and still has messages of it.
        case former
        case backup
        case primary
    }

    /// The place of a gateway in the order for one topic; the greatest is the owner.
    struct Rank: Comparable {
        let role: Role
        let weight: UInt64
        /// Breaks ties, so that the order is total.
        let node: NodeID

        static func < (left: Rank, right: Rank) -> Bool {
            (left.role, left.weight, left.node) < (right.role, right.weight, right.node)
        }
    }

    func rank(of node: NodeID, _ role: Role, _ route: RouteID, _ topic: UInt64) -> Rank {
        Rank(role: role, weight: rendezvous(route.rawValue, topic, node: node), node: node)
    }

    func ownRank(_ route: RouteID, _ topic: UInt64) -> Rank {
        rank(of: node, !reads(route) ? .former : routes.backup.holds(route) ? .backup : .primary, route, topic)
    }

    /// The ranks of present peers that read the route, and had announced themselves at `moment` already.
    func ranks(_ route: RouteID, _ topic: UInt64, at moment: MonotonicInstant? = nil) -> [Rank] {
        peers.compactMap { peer in
            guard moment.map({ peer.since <= $0 }) ?? true, let role = role(of: peer, route) else { return nil }
            return rank(of: peer.node, role, route, topic)
        }
    }

    /// `nil` if the peer is not present, or does not read the route.
    func role(of peer: Peer, _ route: RouteID) -> Role? {
        guard isPresent(peer.node) else { return nil }
        if peer.isPrimary(for: route) { return .primary }
        return peer.entry.routes.backup.holds(route) ? .backup : nil
    }

    func reads(_ route: RouteID) -> Bool { routes.contains(route) }

    /// `true` if a present peer reads the route.
    func hasServer(of route: RouteID) -> Bool { peers.contains { role(of: $0, route) != nil } }

    func isPresent(_ node: NodeID) -> Bool { present.contains(node) }

    /// `true` for present peers that read at least one of this gateway's routes.
    func readsSameRoutes(_ peer: Peer) -> Bool {
        guard isPresent(peer.node) else { return false }
        let theirs = peer.entry.routes
        return routes.primary.contains(where: theirs.contains) || routes.backup.contains(where: theirs.contains)
    }

    var hasReadingPeers: Bool { peers.contains { readsSameRoutes($0) } }

    /// Present peers that read at least one of this gateway's routes.
    package var readingPeers: [NodeID] { peers.filter { readsSameRoutes($0) }.map(\.node) }
}
