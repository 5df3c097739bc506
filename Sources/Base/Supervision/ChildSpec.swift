package import SupervisionCore

/// The thread on which a child's work runs.
package enum Placement: Hashable, Sendable {
    /// The shared pool: for work that awaits and never blocks its thread.
    case pool
    /// A thread of its own for as long as the run lives: for work that may block (C calls, blocking reads, long loops).
    /// Only the child's task and its structured child tasks run there; a `Task { … }` that it starts runs on the pool.
    /// An actor that the child awaits also runs there meanwhile, so the child must not block while one of its child
    /// tasks awaits an actor.
    case ownThread
}

/// The work of a child, and the policy by which its supervisor starts, restarts and stops it.
package struct ChildSpec: Sendable {
    enum Work: Sendable {
        /// The child has no run.
        case none
        case task(Placement, @Sendable (ChildContext) async throws -> Void)
        case supervisor(SupervisorPolicy, @Sendable () -> [ChildSpec])
    }

    package let policy: ChildPolicy
    let work: Work

    package var id: String { policy.id }

    var isPassive: Bool { if case .none = work { true } else { false } }

    /// A worker whose whole run is `start`. The run ends by returning or throwing, and must end when its task is
    /// cancelled.
    ///
    /// - Parameters:
    ///   - id: unique among its siblings.
    ///   - heartbeat: if set, the work must call ``ChildContext/heartbeat()`` more often than the deadline.
    ///   - shutdownDeadline: time to end after the cancellation. After it the run is abandoned.
    ///   - intensity: counted for this child alone. Only used if `exceeded` is `quarantine`.
    ///   - abandonedLimit: abandoned runs (with `ownThread`: leaked threads) that may be alive at once. Reaching it
    ///     counts as exceeding the intensity.
    ///   - quarantined: if set, the child begins in quarantine for this reason, until it is released by hand.
    package init(
        _ id: String, restart: Restart = .permanent, placement: Placement = .pool, heartbeat: Heartbeat? = nil,
        shutdownDeadline: Duration = .seconds(1), backoff: Backoff = Backoff(), exceeded: Exceeded = .escalate,
        intensity: Intensity = Intensity(), abandonedLimit: Int = 2, quarantined reason: String? = nil,
        start: @escaping @Sendable (ChildContext) async throws -> Void
    ) {
        policy = ChildPolicy(
            id: id, kind: .worker, restart: restart, exceeded: exceeded, intensity: intensity, backoff: backoff,
            shutdownDeadline: shutdownDeadline, heartbeat: heartbeat, abandonedLimit: abandonedLimit,
            quarantineReason: reason)
        work = .task(placement, start)
    }

    /// A child without a run of its own, because others do its work. It exists until it is removed, and costs no task.
    /// It causes no events, and counts against no limit.
    package static func passive(_ id: String) -> ChildSpec {
        ChildSpec(policy: ChildPolicy(id: id, kind: .worker), work: .none)
    }

    /// A supervisor below this one. `children` is called at each of its starts, so that it can return the current set;
    /// children that were added at run time are lost when it restarts. It has no deadline to stop, because its children
    /// have theirs.
    package static func supervisor(
        _ id: String, policy: SupervisorPolicy = SupervisorPolicy(), restart: Restart = .permanent,
        backoff: Backoff = Backoff(), exceeded: Exceeded = .escalate, intensity: Intensity = Intensity(),
        children: @escaping @Sendable () -> [ChildSpec]
    ) -> ChildSpec {
        ChildSpec(
            policy: ChildPolicy(
                id: id, kind: .supervisor, restart: restart, exceeded: exceeded, intensity: intensity,
                backoff: backoff, shutdownDeadline: nil),
            work: .supervisor(policy, children))
    }

    private init(policy: ChildPolicy, work: Work) {
        self.policy = policy
        self.work = work
    }
}
