package import APIDocuments
package import ClusterLink
import Environment
package import GatewayCore
package import MDNS
import Membership
package import Model
import Replication

/// The link to peers, the copies of readings, and the messages and queries of the cluster.
///
/// A class for the same reason as ``StatusSnapshot``: it contains the whole core.
package final class ClusterSnapshot: Sendable {
    /// The state of mDNS discovery.
    package struct Discovery: Sendable {
        package var sighting = DiscoveryState()
        /// Announcements of this cluster, and of others.
        package var (own, foreign) = (0, 0)
        /// The reason why no gateways are found; `nil` while Avahi answers.
        package var failure: String?

        package init() {}
    }

    let core: GatewayCore
    let address: PeerAddress
    /// `nil` while the link does not run.
    let link: LinkCounts?
    /// The last error of the link; `nil` if there was none.
    let linkFailure: String?
    let departure: Departure
    /// `nil` if mDNS is switched off.
    let discovery: Discovery?
    /// A warning if this gateway's own certificate has expired or will expire soon.
    let certificateRemark: String?

    package init(
        core: GatewayCore, address: PeerAddress, link: LinkCounts?, linkFailure: String?, departure: Departure,
        discovery: Discovery?, certificateRemark: String?
    ) {
        self.core = core
        self.address = address
        self.link = link
        self.linkFailure = linkFailure
        self.departure = departure
        self.discovery = discovery
        self.certificateRemark = certificateRemark
    }

    /// The number of other gateways in each state, as this one sees them.
    var members: [(state: MemberState, count: Int)] {
        let members = core.cluster?.membership.members ?? []
        return [MemberState.alive, .suspect, .dead, .left].map { state in
            (state, members.count { $0.shownState == state })
        }
    }

    /// A gateway with another version sends again within this time.
    private static let otherVersionShown = Duration.seconds(120)
    /// Members that the reasons name. Further ones are counted.
    private static let reasonsForMembers = 3

    func conditions(now: MonotonicInstant) -> [Condition] {
        guard let cluster = core.cluster else { return [] }
        var conditions: [Condition] = []
        func add(_ kind: ConditionKind, _ text: String) { conditions.append(Condition(kind, "", text)) }
        switch departure {
        case .staying: break
        case .emptying, .leaving:
            add(
                .leavingCluster,
                "it leaves its cluster: \(core.readingsToHandOver) readings still need an upload or confirmed copies")
        case .left:
            add(
                .leavingCluster, "it has left its cluster and is idle: stop and disable it, or restart it to join again"
            )
            return conditions
        }
        if link == nil { add(.linkDown, "the link to the cluster is down" + (linkFailure.map { ": \($0)" } ?? "")) }
        if let failure = discovery?.failure { add(.mdnsFailing, "no gateways are found by mDNS: \(failure)") }
        if let other = cluster.otherVersion, other.at.duration(to: now) < Self.otherVersionShown {
            add(
                .protocolMismatch,
                "the gateway at \(other.address) speaks protocol \(other.major), this one "
                    + "\(cluster.setup.version.major): neither understands the other, upgrade the older one")
        }
        if let certificateRemark {
            add(.certificateExpiring, "\(certificateRemark); \(ConditionKind.certificateExpiring.remedy)")
        }
        for reason in cluster.keyReasons { add(.keyRotationStalled, reason) }
        let members = cluster.membership.members
        conditions += cluster.outdatedMembers.conditions(
            .protocolMismatch, limit: Self.reasonsForMembers, others: { "\($0) more gateways are too old: covey peers" }
        ) {
            Condition(.protocolMismatch, $0, "gateway \($0) is too old: it may switch relays without their protections")
        }
        let missing = members.filter { $0.state == .suspect || $0.state == .dead }
        conditions += missing.conditions(
            .peerMissing, limit: Self.reasonsForMembers,
            others: { "\($0) more gateways are suspect or dead: covey peers" }
        ) { absence(of: $0, now: now) }
        if let text = missingCopies(cluster, isMemberAwaited: missing.contains(where: \.isAwaited), now: now) {
            add(.copiesMissing, text)
        }
        for member in members where member.state == .alive && cluster.health(of: member.node)?.isDurable == false {
            let name = core.name(of: member.node)
            conditions.append(Condition(.peerNotDurable, name, "gateway \(name) keeps its readings only in memory"))
        }
        return conditions
    }

    /// Says why readings lack copies; `nil` if none does, apart from the newest ones and from back-fill.
    private func missingCopies(_ cluster: Cluster, isMemberAwaited: Bool, now: MonotonicInstant) -> String? {
        // An awaited member probably has its copies.
        guard !isMemberAwaited else { return nil }
        let replicator = cluster.replicator
        let late = replicator.lateReadings(now: now)
        let lacking = replicator.lackingGateways.readings
        if late > 0 {
            let names = replicator.stalledPeers.map { core.name(of: $0) }.joined(separator: ", ")
            return "\(late) readings are on fewer than \(replicator.copies) disks, as "
                + (names.isEmpty ? "copying does not keep up" : "copies are not stored by \(names)")
        }
        guard lacking > 0 else { return nil }
        let alive = cluster.membership.presentMembers
        return "\(lacking) readings are on fewer than \(replicator.targetCopies) disks, as only "
            + (alive == 1 ? "1 gateway is" : "\(alive) gateways are") + " alive"
    }

    private func absence(of member: Member, now: MonotonicInstant) -> Condition {
        let name = core.name(of: member.node)
        let time = Duration.seconds(max(member.since.duration(to: now).components.seconds, 0)).text
        let text =
            if member.isAwaited {
                "has not answered since this one started \(time) ago"
            } else if member.state == .suspect {
                "does not answer for \(time)"
            } else {
                "is dead for \(time): if it is gone permanently, run covey forget \(name)"
            }
        return Condition(.peerMissing, name, "gateway \(name) \(text)")
    }
}
