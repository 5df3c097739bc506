package import Environment

/// One run of one child: unique within its supervisor, never reused.
package struct InstanceID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    package static func < (left: InstanceID, right: InstanceID) -> Bool { left.rawValue < right.rawValue }
}

/// The end of an instance.
package enum Exit: Hashable, Sendable {
    /// Its work returned.
    case finished
    /// Its work threw or could not start. The text is the reason, on one line.
    case failed(String)
}

/// An input of the core.
package enum Event: Hashable, Sendable {
    /// Start the children in order. Sent once.
    case start
    /// An instance ended. Also sent for an abandoned one.
    case exited(InstanceID, Exit)
    /// ``SupervisorCore/nextDeadline`` has come. `beats` has the times of the last heartbeats, at least for the
    /// instances from ``SupervisorCore/awaitedBeats(at:)``.
    case timer(beats: [InstanceID: MonotonicInstant])
    /// Add a child after all others. It starts at once if the supervisor runs.
    case add(ChildPolicy)
    /// Stop and remove a child.
    case remove(String)
    /// Start a quarantined child again.
    case release(String)
    /// Stop and quarantine a child.
    case quarantine(String, reason: String)
    /// Stop all children and end.
    case stop
}

/// An action of the shell. Directives must be performed in their order.
package enum Directive: Hashable, Sendable {
    /// Start a run of the child. `attempt` counts its runs from 1.
    case start(InstanceID, child: String, attempt: Int)
    /// Cancel the instance, so that it ends.
    case cancel(InstanceID)
    /// Stop waiting for the instance. Its end must still be sent as an event, whenever it comes.
    case abandon(InstanceID)
    /// The child was removed. Everything that belongs to it can be released.
    case forget(child: String)
    /// Send this event to the observers.
    case report(SupervisionEvent)
    /// The event was refused.
    case refuse(ChildRefusal)
    /// The supervisor has ended, and only abandoned instances are left. Only reports may follow.
    case end(Outcome)
}

/// The reason why a supervisor refused an event.
package enum ChildRefusal: Error, Hashable, Sendable {
    /// It has a child of this name.
    case duplicate(String)
    /// It has as many children as its policy allows.
    case full(limit: Int)
    /// It has no child of this name.
    case unknown(String)
    /// The child is not in quarantine.
    case notQuarantined(String)
    /// Too many abandoned instances of the child are still alive.
    case abandonedAlive(String, count: Int)
    /// It is stopping or has ended.
    case notRunning
}

extension ChildRefusal: CustomStringConvertible {
    package var description: String {
        switch self {
        case .duplicate(let id): "there is a child named `\(id)` already"
        case .full(let limit): "there are \(limit) children, the limit"
        case .unknown(let id): "there is no child named `\(id)`"
        case .notQuarantined(let id): "`\(id)` is not in quarantine"
        case .abandonedAlive(let id, let count): "\(count) abandoned instances of `\(id)` are still alive"
        case .notRunning: "the supervisor is stopping or has ended"
        }
    }
}

/// The end of a supervisor.
package enum Outcome: Hashable, Sendable {
    /// It was stopped.
    case stopped
    /// A child exceeded the restart intensity.
    case escalated(reason: String)
}
