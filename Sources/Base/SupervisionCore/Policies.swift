/// The children that are restarted after one of them has failed.
package enum Strategy: String, Hashable, Sendable {
    /// Only the child that failed is started again.
    case oneForOne = "one_for_one"
    /// All children are stopped, last first, and started again in order.
    case oneForAll = "one_for_all"
    /// The child that failed and those that were added after it are stopped, last first, and started again in order.
    case restForOne = "rest_for_one"
}

/// The condition for restarting a child that has ended.
package enum Restart: String, Hashable, Sendable {
    /// Always; a plain return counts as a failure.
    case permanent
    /// After a failure only. A group restart (`one_for_all`, `rest_for_one`) restarts it even if it had finished.
    case transient
    /// Never. The child is removed when it has ended, for whatever reason.
    case temporary
}

/// The restart intensity: restarts that are allowed in a sliding window of time.
package struct Intensity: Hashable, Sendable {
    /// Restarts that are allowed within one period, 0 or more. One more exceeds the intensity.
    package let restarts: Int
    /// Length of the sliding window; more than zero.
    package let period: Duration

    package init(restarts: Int = 5, period: Duration = .seconds(60)) {
        precondition(restarts >= 0 && period > .zero, "intensity of \(restarts) restarts in \(period)")
        self.restarts = restarts
        self.period = period
    }
}

/// The consequence if a child exceeds its intensity or has too many abandoned instances.
package enum Exceeded: Hashable, Sendable {
    /// The supervisor stops all its children and fails, so that its parent's strategy applies. Restarts are counted
    /// together for all children of the supervisor that escalate.
    case escalate
    /// Only this child stops. Its siblings are not affected, whatever the strategy. It is released by hand, or after
    /// the cool-down if there is one. Restarts are counted for this child alone.
    case quarantine(coolDown: Duration?)
}

/// The requirement that a child sends heartbeats.
package struct Heartbeat: Hashable, Sendable {
    /// A child that is silent for this long is stuck and is cancelled. More than zero.
    package let deadline: Duration
    /// Time for a stuck child to end after its cancellation. After it the child is abandoned and replaced.
    package let grace: Duration

    package init(deadline: Duration, grace: Duration = .seconds(1)) {
        precondition(deadline > .zero && grace >= .zero, "heartbeat deadline \(deadline), grace \(grace)")
        self.deadline = deadline
        self.grace = grace
    }
}

/// The order in which children are stopped.
package enum StopOrder: Hashable, Sendable {
    /// Last one first. Each child is stopped only after the next one has ended or was abandoned, so deadlines add up.
    case reverse
    /// All at once: for children that do not depend on each other. The longest deadline counts.
    case together
}

/// The policy of a supervisor for all its children.
package struct SupervisorPolicy: Hashable, Sendable {
    package let strategy: Strategy
    /// Shared by all children whose ``ChildPolicy/exceeded`` is `escalate`.
    package let intensity: Intensity
    package let stopOrder: StopOrder
    /// Limit for the children at one time; more are refused. Discovered children could otherwise grow without end.
    package let maximumChildren: Int
    /// Limit for the abandoned instances that are alive under this supervisor, because each holds memory and perhaps a
    /// thread. At this number a child that is abandoned is not replaced: its ``ChildPolicy/exceeded`` applies.
    package let maximumAbandoned: Int
    /// A supervisor without other work wakes at this interval, to show that it is alive.
    package let progressInterval: Duration

    package init(
        strategy: Strategy = .oneForOne, intensity: Intensity = Intensity(), stopOrder: StopOrder = .reverse,
        maximumChildren: Int = 64, maximumAbandoned: Int = 64, progressInterval: Duration = .seconds(5)
    ) {
        precondition(
            maximumChildren > 0 && maximumAbandoned > 0 && progressInterval > .zero,
            "\(maximumChildren) children, \(maximumAbandoned) abandoned, progress every \(progressInterval)")
        self.strategy = strategy
        self.intensity = intensity
        self.stopOrder = stopOrder
        self.maximumChildren = maximumChildren
        self.maximumAbandoned = maximumAbandoned
        self.progressInterval = progressInterval
    }
}

/// The policy for one child. Only the shell can start its work.
package struct ChildPolicy: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case worker, supervisor
    }

    /// Unique among its siblings.
    package let id: String
    package let kind: Kind
    package let restart: Restart
    package let exceeded: Exceeded
    /// Used only if ``exceeded`` is `quarantine`.
    package let intensity: Intensity
    package let backoff: Backoff
    /// Time for a cancelled child to end before it is abandoned. `nil` for no limit: for children whose own stop is
    /// bounded (supervisors).
    package let shutdownDeadline: Duration?
    /// `nil` if the child sends no heartbeats. It is then never considered stuck.
    package let heartbeat: Heartbeat?
    /// Limit for the abandoned instances of this child that are alive at once, 1 or more. Reaching it counts as
    /// exceeding the intensity.
    package let abandonedLimit: Int
    /// If set, the child is not started but begins in quarantine, until it is released by hand.
    package let quarantineReason: String?

    package init(
        id: String, kind: Kind = .worker, restart: Restart = .permanent, exceeded: Exceeded = .escalate,
        intensity: Intensity = Intensity(), backoff: Backoff = Backoff(), shutdownDeadline: Duration? = .seconds(1),
        heartbeat: Heartbeat? = nil, abandonedLimit: Int = 2, quarantineReason: String? = nil
    ) {
        precondition(!id.isEmpty && abandonedLimit > 0, "child `\(id)`, \(abandonedLimit) abandoned")
        self.id = id
        self.kind = kind
        self.restart = restart
        self.exceeded = exceeded
        self.intensity = intensity
        self.backoff = backoff
        self.shutdownDeadline = shutdownDeadline
        self.heartbeat = heartbeat
        self.abandonedLimit = abandonedLimit
        self.quarantineReason = quarantineReason
    }
}
