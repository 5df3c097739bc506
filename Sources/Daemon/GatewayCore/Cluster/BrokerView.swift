import Environment
import GossipState
import Membership
package import Model

/// The part of the cluster's state that concerns brokers which several gateways read: the members, and what each reads.
package struct BrokerView: Hashable, Sendable {
    /// This gateway.
    package let own: NodeID
    /// Others that are alive or suspect, ascending.
    package let present: [NodeID]
    /// Names of the other members, ascending.
    package let names: [String]
    /// Groups of other members with the same name and address: one board that has returned with another card.
    package let twins: [[NodeID]]
    /// A member has seen this gateway's node id at two addresses, so the pages of others may come seconds late.
    package let wasChallenged: Bool
    /// Pages of others, ascending by broker, node and page.
    package let entries: [Entry]
    /// `false` while this gateway's ring is not writable.
    package let canStore: Bool

    package struct Entry: Hashable, Sendable {
        package let broker: UInt64
        package let node: NodeID
        package let page: [UInt8]
    }
}

/// News of such brokers.
package enum BrokerNews: Sendable {
    case view(BrokerView)
    /// From a present member.
    case message([UInt8], from: NodeID)
    /// Messages to that member may have been lost.
    case lost(NodeID)
}

/// The pages that this gateway publishes of the brokers that it reads. The cluster carries them and does not interpret
/// them.
package struct ServedBrokers: Sendable {
    /// Each page fits an entry of the gossiped state.
    package private(set) var pages: [(broker: UInt64, pages: [[UInt8]])] = []

    /// Replaces the pages of a broker; none mean that this gateway does not read it. Returns the entries to publish,
    /// and those to withdraw.
    mutating func set(_ pages: [[UInt8]], of broker: UInt64) -> (new: [(StateName, [UInt8])], old: [StateName]) {
        let before = self.pages.first { $0.broker == broker }?.pages.count ?? 0
        self.pages.removeAll { $0.broker == broker }
        if !pages.isEmpty { self.pages.append((broker, pages)) }
        let new = pages.enumerated().map { (Self.name(broker, $0), $1) }
        return (new, (pages.count..<max(before, pages.count)).map { Self.name(broker, $0) })
    }

    /// 8 bytes of the broker, and one of the page.
    private static func name(_ broker: UInt64, _ page: Int) -> StateName {
        var key: [UInt8] = []
        key.append(fixed: broker)
        key.append(UInt8(truncatingIfNeeded: page))
        return StateName(ClusterSpace.brokers, key)
    }
}

extension Cluster {
    fileprivate func brokerView(canStore: Bool) -> BrokerView {
        var entries: [BrokerView.Entry] = []
        for entry in gossip.ownEntries(ClusterSpace.brokers) where entry.node != node {
            var reader = ByteReader(entry.key, 0..<entry.key.count)
            guard entry.key.count == 9, let broker = try? reader.fixed(UInt64.self) else { continue }
            entries.append(BrokerView.Entry(broker: broker, node: entry.node, page: entry.value))
        }
        return BrokerView(
            own: node, present: announcedMembers.alive.filter { $0 != node },
            names: membership.members.map(\.identity.name).sorted(), twins: twins,
            wasChallenged: membership.wasChallenged, entries: entries, canStore: canStore)
    }

    private var twins: [[NodeID]] {
        struct Board: Hashable {
            let name: String
            let address: PeerAddress
        }
        var groups: [[NodeID]] = []
        var places: [Board: Int] = [:]
        for member in membership.members {
            let board = Board(name: member.identity.name, address: member.address)
            if let place = places[board] {
                groups[place].append(member.node)
            } else {
                places[board] = groups.count
                groups.append([member.node])
            }
        }
        return groups.filter { $0.count > 1 }
    }
}

extension GatewayCore {
    /// `nil` without a cluster.
    package var brokerView: BrokerView? { cluster?.brokerView(canStore: !isMemoryOnly) }

    /// Publishes the pages of a broker that this gateway reads.
    mutating func serve(_ broker: UInt64, _ pages: [[UInt8]], now: MonotonicInstant) {
        guard let entries = cluster?.servedBrokers.set(pages, of: broker) else { return }
        for (name, page) in entries.new { publish(page, as: name, now: now) }
        for name in entries.old { withdraw(name, now: now) }
        // Gossip to random members may miss one for longer than a gateway waits before it reads.
        guard cluster?.stage.hasStarted ?? false else { return }
        for peer in cluster?.announcedMembers.alive ?? []
        where peer != cluster?.node && cluster?.pushes.contains(peer) == false {
            cluster?.pushes.append(peer)
        }
    }

    /// Publishes all pages again, as the gossiped state begins anew when the gateway joins again.
    mutating func serveAgain(now: MonotonicInstant) {
        for (broker, pages) in cluster?.servedBrokers.pages ?? [] { serve(broker, pages, now: now) }
    }

    mutating func sendBrokerView() {
        if let view = brokerView { directives.append(.brokers(.view(view))) }
    }
}
