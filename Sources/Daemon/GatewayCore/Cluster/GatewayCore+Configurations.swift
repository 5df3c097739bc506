import Environment
import GossipState
import Membership
package import Model

/// What the cluster has of the configurations of its gateways.
package struct ConfigurationView: Hashable, Sendable {
    /// This gateway.
    package let own: NodeID
    /// Others that are alive or suspect.
    package let present: [NodeID]
    /// Others that have left for good.
    package let left: [NodeID]
    /// The latest published copy of each gateway.
    package let copies: [ConfigurationCopy]

    package init(own: NodeID, present: [NodeID], left: [NodeID], copies: [ConfigurationCopy]) {
        self.own = own
        self.present = present
        self.left = left
        self.copies = copies
    }
}

extension Cluster {
    package var configurationView: ConfigurationView {
        ConfigurationView(
            own: node, present: membership.presentNodes.filter { $0 != node },
            left: membership.members.filter { $0.state == .left }.map(\.node),
            copies: ConfigurationCopy.latest(in: gossip.ownEntries(ClusterSpace.configurations)))
    }
}

/// The entries by which this gateway publishes configurations.
struct PublishedConfigurations: Sendable {
    private(set) var entries: [(name: StateName, value: [UInt8])] = []

    /// Returns the entries to publish, and those to withdraw.
    mutating func set(_ copies: [ConfigurationCopy]) -> (new: [(name: StateName, value: [UInt8])], old: [StateName]) {
        let before = entries
        entries = copies.flatMap(\.entries)
        let new = entries.filter { entry in !before.contains { $0.name == entry.name && $0.value == entry.value } }
        let old = before.map(\.name).filter { name in !entries.contains { $0.name == name } }
        return (new, old)
    }
}

extension GatewayCore {
    mutating func publishConfigurations(_ copies: [ConfigurationCopy], now: MonotonicInstant) {
        guard let entries = cluster?.configurations.set(copies) else { return }
        for (name, value) in entries.new { publish(value, as: name, now: now) }
        for name in entries.old { withdraw(name, now: now) }
    }

    /// Publishes all entries again, as the gossiped state begins anew when the gateway joins again.
    mutating func publishConfigurationsAgain(now: MonotonicInstant) {
        for (name, value) in cluster?.configurations.entries ?? [] { publish(value, as: name, now: now) }
    }
}
