package import Environment

/// The status of one child.
package struct ChildStatus: Hashable, Sendable {
    package enum State: String, Hashable, Sendable, CaseIterable {
        case running
        /// Between the end of one run and the start of the next, together with its group.
        case restarting
        /// Waiting for the end of the pause after its failure.
        case backingOff = "backing-off"
        /// Cancelled because it sent no heartbeat in time.
        case stuck
        /// Cancelled, not ended yet.
        case stopping
        case quarantined
        case stopped
        case finished
    }

    package let id: String
    package let kind: ChildPolicy.Kind
    package let state: State
    /// Time at which it entered this state.
    package let since: MonotonicInstant
    /// Runs after the first one.
    package let restarts: Int
    /// Number of runs that were cancelled because they were silent.
    package let stuck: Int
    /// Number of instances that were abandoned.
    package let abandoned: Int
    /// Number of abandoned instances that are still alive.
    package let abandonedAlive: Int
    /// Reason of the last failure or quarantine.
    package let lastFailure: String?
    /// It is `true` while the child waits after a failure that has followed its quarantine.
    package let hasRelapsed: Bool
    /// The run that is under way, if any.
    package let instance: InstanceID?
}
