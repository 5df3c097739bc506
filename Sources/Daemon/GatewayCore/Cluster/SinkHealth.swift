package import Environment
import Membership
import Model
import Replication
package import Uploads

/// A peer's report that its readings do not reach a sink.
struct PeerStall: Sendable {
    /// If only that peer lacks its uplink, another gateway takes its upload over within this time.
    static let takeoverTime = Duration.seconds(10)

    let sink: SinkID
    let reportedAt: MonotonicInstant
}

/// Whether the cluster delivers to a sink. A peer withdraws its report when any gateway has delivered its readings.
package struct SinkHealth: Sendable {
    package let state: BreakerState
    package let error: String?
    /// The gateway that has found the fault; `nil` for this one.
    package let peer: String?
}

extension GatewayCore {
    package func health(of sink: SinkState, now: MonotonicInstant) -> SinkHealth {
        let own = sink.machine.snapshot(now: now)
        guard own.breaker == .closed, let peer = stalledPeer(at: sink, now: now) else {
            return SinkHealth(state: own.breaker, error: own.lastError, peer: nil)
        }
        return SinkHealth(state: .open, error: "gateway \(peer) cannot deliver its readings", peer: peer)
    }

    private func stalledPeer(at sink: SinkState, now: MonotonicInstant) -> String? {
        guard let cluster, let index = sinks.firstIndex(where: { $0.name == sink.name }) else { return nil }
        return cluster.membership.presentNodes.filter { node in
            cluster.peerStalls[node, default: []].contains {
                $0.sink == cluster.setup.sinks[index] && $0.reportedAt.duration(to: now) >= PeerStall.takeoverTime
            }
        }.map { name(of: $0) }.min()
    }

    mutating func noteStalls(among statuses: [SinkStatus], of peer: NodeID, now: MonotonicInstant) {
        guard peer != cluster?.node else { return }
        let known = cluster?.peerStalls[peer] ?? []
        let stalls = statuses.filter(\.isStalled).map { status in
            known.first { $0.sink == status.sink } ?? PeerStall(sink: status.sink, reportedAt: now)
        }
        cluster?.peerStalls[peer] = stalls.isEmpty ? nil : stalls
    }
}
