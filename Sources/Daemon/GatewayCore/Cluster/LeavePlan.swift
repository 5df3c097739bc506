// Pure.
package import Environment
import Membership
package import Model
import Replication

/// Decides when a gateway that leaves its cluster for good may go on to the next step.
///
/// | stage | next stage | condition |
/// |---|---|---|
/// | emptying | announcing | all readings of its sources are durable, the cluster loses none with this disk, and optional uploads and copies are complete or stalled |
/// | announcing | closing | peers have the announcement, or ``announcementTimeout`` has passed, as the link may be down |
/// | closing | left | ``closingDelay`` has passed, so that the last messages are sent |
///
/// The caller stops all sources before the first step, and sends ``GatewayEvent/prepareToLeave`` before each step of
/// the first stage. A crash ends the plan: the next start is an ordinary one.
package struct LeavePlan: Hashable, Sendable {
    package enum Stage: Hashable, Sendable {
        case emptying
        case announcing(until: MonotonicInstant)
        case closing(until: MonotonicInstant)
        case left
    }

    package enum Action: Hashable, Sendable {
        /// Peers upload the rest.
        case stopUploads
        /// Step the core with ``GatewayEvent/leave``.
        case announce
        case stopLink
    }

    /// Time without progress after which optional uploads and copies are given up, as they may never complete.
    package static let optionalUploadTimeout = Duration.seconds(30)
    package static let announcementTimeout = Duration.seconds(10)
    package static let closingDelay = Duration.seconds(1)
    /// Time between two calls of ``step(isEmpty:optional:optionalCopies:isAnnounced:now:)``.
    package static let interval = Duration.milliseconds(250)

    package private(set) var stage = Stage.emptying
    /// The smallest backlog of optional uploads and copies so far, and when it was reached.
    private var leastOptional = UInt64.max
    private var progressAt = MonotonicInstant(nanoseconds: 0)

    package init() {}

    /// - Parameters:
    ///   - isEmpty: ``GatewayCore/isDispensable``. Used in the first stage only.
    ///   - optional: ``GatewayCore/optionalBacklogs``. Used in the first stage only.
    ///   - optionalCopies: ``GatewayCore/optionalCopies``. Used in the first stage only.
    ///   - isAnnounced: `true` once the core has returned ``GatewayDirective/left``.
    /// - Returns: The actions to perform now, in this order.
    package mutating func step(
        isEmpty: Bool, optional: [OptionalBacklog], optionalCopies: UInt64, isAnnounced: Bool, now: MonotonicInstant
    ) -> [Action] {
        switch stage {
        case .emptying:
            let backlog = optional.reduce(optionalCopies) { $0 + $1.readings }
            if backlog < leastOptional { (leastOptional, progressAt) = (backlog, now) }
            guard isEmpty, backlog == 0 || progressAt.advanced(by: Self.optionalUploadTimeout) <= now else { return [] }
            stage = .announcing(until: now.advanced(by: Self.announcementTimeout))
            return [.stopUploads, .announce]
        case .announcing(let end):
            if isAnnounced || end <= now { stage = .closing(until: now.advanced(by: Self.closingDelay)) }
            return []
        case .closing(let end):
            guard end <= now else { return [] }
            stage = .left
            return [.stopLink]
        case .left: return []
        }
    }
}

/// Readings that an upload which no gateway requires will not get if this gateway leaves now.
package struct OptionalBacklog: Sendable {
    package let upload: String
    package let logs: [(log: LogName, ranges: OffsetRanges)]

    package var readings: UInt64 { logs.reduce(0) { $0 + $1.ranges.readings } }
}

extension GatewayCore {
    /// One for each optional upload that has such readings.
    package var optionalBacklogs: [OptionalBacklog] {
        guard let cluster else { return [] }
        return zip(sinks, cluster.setup.sinks).compactMap { upload, sink in
            guard !cluster.coordinator.required.contains(sink) else { return nil }
            let logs = cluster.coordinator.pendingOnlyHere(for: sink)
            return logs.isEmpty ? nil : OptionalBacklog(upload: upload.name, logs: logs)
        }
    }

    /// Readings with too few copies while a peer is alive and no gateway requires a sink. Peers may never fetch them:
    /// they do not fetch again what has expired or made room there.
    package var optionalCopies: UInt64 {
        guard let cluster, !cluster.replicator.areSinksRequired, peers.contains(where: { $0.state == .alive }) else {
            return 0
        }
        return heldHereAlone
    }

    /// `true` if the cluster loses no readings with this gateway's disk, except for ``optionalCopies``.
    package var isDispensable: Bool { isQuiet && heldHereAlone == optionalCopies && unconfirmedCopies.isEmpty }

    /// The readings that keep this gateway from leaving: those with too few copies, or else those whose copies no peer
    /// has confirmed yet.
    package var readingsToHandOver: UInt64 {
        let alone = heldHereAlone
        return alone > 0 ? alone : unconfirmedCopies.reduce(0) { $0 + $1.ranges.readings }
    }

    /// Has peers confirm their copies, once their claims show enough of them.
    mutating func prepareToLeave(now: MonotonicInstant) {
        guard heldHereAlone == optionalCopies else { return stepReplication(.forgetConfirmations, now: now) }
        stepReplication(.confirmCopies(unconfirmedCopies.map(\.log)), now: now)
    }

    private var unconfirmedCopies: [(log: LogName, ranges: OffsetRanges)] {
        guard let cluster, cluster.replicator.areSinksRequired else { return [] }
        return cluster.replicator.unconfirmedRanges(
            besides: { cluster.coordinator.completedRanges($0) ?? OffsetRanges() },
            claimed: { cluster.coordinator.completedRanges($0, claimedBy: $1) })
    }
}
