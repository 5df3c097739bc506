package import APIDocuments
package import Environment
package import GatewayCore
package import Membership
import Model

extension GatewayCore {
    /// The other gateways of the cluster as this one sees them, ascending by node. Empty for a gateway alone.
    package func peerDocuments(now: MonotonicInstant) -> [PeerDocument] {
        let members = cluster?.membership.members ?? []
        return members.filter { $0.identity.features & ClusterFeature.visitor == 0 }.map { member in
            var peer = PeerDocument()
            peer.name = member.identity.name
            peer.node = member.node.description
            peer.address = member.address.text
            peer.state = PeerState(member.shownState)
            peer.since = Int(member.since.duration(to: now).components.seconds)
            peer.incarnation = Int(clamping: member.incarnation.rawValue)
            peer.start = member.identity.start.description
            peer.protocolVersion = "\(member.identity.version.major).\(member.identity.version.minor)"
            guard let health = cluster?.health(of: member.node) else { return peer }
            peer.isDurable = health.isDurable
            peer.pending = Int(clamping: health.pending)
            peer.held = Int(clamping: health.held)
            peer.underReplicated = Int(clamping: health.underReplicated)
            return peer
        }
    }
}

extension Member {
    /// An awaited member is shown as suspect. Otherwise each restart would set off monitors that look for dead
    /// gateways.
    var shownState: MemberState { isAwaited ? .suspect : state }
}

extension MemberState {
    /// The name in documents and messages.
    package var word: String { PeerState(self).rawValue }
}

extension PeerState {
    package init(_ state: MemberState) {
        self =
            switch state {
            case .alive: .alive
            case .suspect: .suspect
            case .dead: .dead
            case .left, .forgotten: .left
            }
    }
}
