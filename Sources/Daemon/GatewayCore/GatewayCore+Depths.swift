package import Membership
package import Model
import RingLog

/// The lengths of a core's queues.
package struct GatewayDepths: Hashable, Sendable {
    package let pending: Int
    package let backlog: Int
    package let tickets: Int
    package let changedProgress: Int
    package let deferredUpdates: Int
    package let undated: Int
    package let held: Int
}

extension GatewayCore {
    package var depths: GatewayDepths {
        GatewayDepths(
            pending: intake.pending.count, backlog: intake.backlog.count, tickets: intake.tickets.count,
            changedProgress: commits.changedProgress.count, deferredUpdates: commits.deferred.count,
            undated: holds.undated.count, held: holds.older.count)
    }
}

// The simulator reads these after every step, so they copy none of the large parts.
extension GatewayCore {
    package var node: NodeID? { cluster?.setup.node }
    package var incarnation: Incarnation? { cluster?.membership.incarnation }
    package var peers: [Member] { cluster?.membership.members ?? [] }
}
