import Membership
package import Model
import Replication
import RingLog

/// The gateways whose readings a ring holds. The API shows the owner beside each reading.
package struct LogOwners: Sendable {
    package struct Owner: Hashable, Sendable {
        package let node: NodeID
        /// The gateway's name; empty if it is not known here any more.
        package let name: String

        package init(node: NodeID, name: String) {
            self.node = node
            self.name = name
        }
    }

    /// Of every log that is not named in `others`.
    package let own: Owner
    private let others: [LogID: Owner]
    private let members: [Owner]
    private var former: [NodeID: String] = [:]

    init(own: Owner, others: [LogID: Owner], members: [Owner]) {
        self.own = own
        self.others = others
        self.members = members
    }

    /// The owner with that node id, also if its readings are not in this ring.
    package subscript(_ node: NodeID) -> Owner {
        if node == own.node { return own }
        let known = members.first { $0.node == node } ?? others.values.first { $0.node == node }
        return named(known ?? Owner(node: node, name: ""))
    }

    /// The same, with the names of gateways that the cluster has forgotten.
    package func naming(_ former: [NodeID: String]) -> LogOwners {
        var owners = self
        owners.former = former
        return owners
    }

    private func named(_ owner: Owner) -> Owner {
        owner.name.isEmpty ? Owner(node: owner.node, name: former[owner.node] ?? "") : owner
    }

    /// The gateways that were members.
    package var forgotten: [Owner] {
        former.filter { node, _ in !all.contains { $0.node == node } }.map { Owner(node: $0.key, name: $0.value) }
    }

    /// This gateway and all other members.
    package var all: [Owner] { [own] + members }

    package subscript(_ log: LogID) -> Owner { others[log].map(named) ?? own }
}

extension GatewayCore {
    /// The owners of all logs that this ring holds. Logs that were written here under a former node id keep that id.
    ///
    /// - Parameters:
    ///   - node: The id of this gateway, used if it is in no cluster.
    ///   - name: The name of this gateway.
    package func owners(node: NodeID, name: String) -> LogOwners {
        let own = LogOwners.Owner(node: cluster?.node ?? node, name: name)
        var others: [LogID: LogOwners.Owner] = [:]
        for log in ring.logs.map(\.log) {
            if let former = cluster?.formerNodes[log] { others[log] = LogOwners.Owner(node: former, name: name) }
        }
        for copy in ring.copies {
            // Damage left this copy without a name. Its owner is unknown, and not this gateway.
            guard let owner = copy.node else {
                others[copy.log] = LogOwners.Owner(node: NodeID(high: 0, low: 0), name: "")
                continue
            }
            if owner == own.node { continue }
            let known = cluster?.membership.member(owner)?.identity.name
            let former = cluster?.formerNodes.contains(owner) ?? false ? name : ""
            others[copy.log] = LogOwners.Owner(node: owner, name: known ?? former)
        }
        let members = (cluster?.membership.members ?? []).map {
            LogOwners.Owner(node: $0.identity.node, name: $0.identity.name)
        }
        return LogOwners(own: own, others: others, members: members)
    }

    /// Readings that the cluster would lose with this disk: a required sink lacks them, and too few other gateways hold
    /// them.
    package var heldHereAlone: UInt64 {
        guard let cluster else { return 0 }
        return cluster.replicator.heldOnlyHere(
            besides: { cluster.coordinator.completedRanges($0) ?? OffsetRanges() },
            claimed: { cluster.coordinator.completedRanges($0, claimedBy: $1) })
    }
}
