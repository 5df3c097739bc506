package import Environment
package import Model

package enum MembershipEvent: Sendable {
    /// The first event. Earlier ones are ignored, except ``seeds(_:)`` and ``restore(_:)``.
    case started
    /// Adds the members that the last run saved. Ignored after ``started``.
    case restore([SavedMember])
    /// The time of the last ``MembershipDirective/wake(at:)`` has come. Early or additional ticks are harmless.
    case tick
    /// `from` is the address for an answer.
    case datagram([UInt8], from: PeerAddress)
    /// A frame from a stream. To answer, pass `from` to ``MembershipDirective/frame(_:to:)``.
    case frame([UInt8], from: PeerAddress)
    /// A frame to that address could not be delivered.
    case unreachable(PeerAddress)
    /// Leave the cluster; ``MembershipDirective/left`` follows within ``MembershipSettings/leaveTime``.
    case leave
    /// Forget a dead or left member in the whole cluster. No effect on a present one.
    case forget(NodeID)
    /// Replaces the seeds; at most ``MembershipLimits/seeds`` are kept.
    case seeds([PeerAddress])
    /// If members are missing, asks whoever has this address, which may be that of a broadcast.
    case search(PeerAddress)
}

package enum MembershipDirective: Hashable, Sendable {
    /// At most ``MembershipLimits/datagramBytes`` bytes; may be lost, duplicated or late.
    case datagram([UInt8], to: PeerAddress)
    /// At most ``MembershipLimits/frameBytes`` bytes over a stream, which is opened if necessary.
    case frame([UInt8], to: PeerAddress)
    /// Send a ``MembershipEvent/tick`` then. Replaces every earlier request.
    case wake(at: MonotonicInstant)
    /// The state, address or identity of a member has changed, or it is no longer awaited. A new member is reported
    /// with its present state.
    case changed(Member)
    /// The piggyback of a member's ping or ack, 1 to ``MembershipLimits/piggybackBytes`` bytes.
    case piggyback([UInt8], from: NodeID)
    /// Store this soon, and pass it to the next start.
    case storeIncarnation(Incarnation)
    /// An older process at that address is alive with this node's id. This state machine has stopped; continue under a
    /// new node id.
    case cloned(PeerAddress)
    /// The leave was announced; this state machine has stopped.
    case left
    /// A problem that an operator should look at.
    case alarm(String)
}

/// Counted since start; for metrics and tests.
package struct MembershipCounts: Hashable, Sendable {
    /// Probes of present members.
    package internal(set) var probes: UInt64 = 0
    /// Probes without any answer.
    package internal(set) var failedProbes: UInt64 = 0
    /// Number of suspicions here, by own probes or by rumours, and number of members that were declared dead.
    package internal(set) var suspicions: UInt64 = 0
    package internal(set) var deaths: UInt64 = 0
    /// Number of rumours about this member that it refuted.
    package internal(set) var refutations: UInt64 = 0
    /// Datagrams and frames that could not be decoded.
    package internal(set) var malformed: UInt64 = 0
    /// Messages for an earlier run of this node, and late answers. They are ignored.
    package internal(set) var stale: UInt64 = 0
    /// Steps much later than requested.
    package internal(set) var late: UInt64 = 0
    /// Full states that were sent.
    package internal(set) var statesSent: UInt64 = 0
}
