package import Environment
package import GatewayCore
package import Membership
package import Model

extension GatewayCore {
    /// The member `peers` of ``StatusDocument``: the other gateways of the cluster as this one sees them, ascending by node. Empty for a gateway
    /// alone.
    package func writePeers(to json: inout JSONWriter, now: MonotonicInstant) {
        json.array { json in
            for member in cluster?.membership.members ?? [] where member.identity.features & ClusterFeature.visitor == 0
            {
                json.object { json in
                    json.member("name", member.identity.name)
                    json.member("node", member.node.description)
                    json.member("address", member.address.text)
                    json.member("state", member.shownState.word)
                    json.member("since_s", member.since.duration(to: now).components.seconds)
                    json.member("incarnation", Int64(clamping: member.incarnation.rawValue))
                    json.member("start", member.identity.start.description)
                    let version = member.identity.version
                    json.member("protocol", "\(version.major).\(version.minor)")
                    guard let health = cluster?.health(of: member.node) else { return }
                    json.member("durable", health.isDurable)
                    json.member("pending", Int64(clamping: health.pending))
                    json.member("held", Int64(clamping: health.held))
                    json.member("under_replicated", Int64(clamping: health.underReplicated))
                }
            }
        }
    }
}

extension Member {
    /// An awaited member is shown as suspect. Otherwise each restart would set off monitors that look for dead gateways.
    var shownState: MemberState { isAwaited ? .suspect : state }
}

extension MemberState {
    /// The name in documents and messages.
    package var word: String {
        switch self {
        case .alive: "alive"
        case .suspect: "suspect"
        case .dead: "dead"
        case .left, .forgotten: "left"
        }
    }
}
