package import Environment
import Synchronization

/// The context of one run of a child. It may be used from any thread.
package final class ChildContext: Sendable {
    /// Names from the root supervisor down to this child.
    package let path: [String]
    /// Counts the child's runs under this supervisor from 1.
    package let attempt: Int
    /// The supervisor that started this run, for children that add siblings.
    package let supervisor: Supervisor
    package let clock: any Clock
    private let beat: Atomic<Int64>
    private let cancelled = Atomic(false)

    init(path: [String], attempt: Int, supervisor: Supervisor, clock: any Clock) {
        self.path = path
        self.attempt = attempt
        self.supervisor = supervisor
        self.clock = clock
        beat = Atomic(clock.now.nanoseconds)
    }

    package var id: String { path[path.count - 1] }

    /// Reports that the child is alive. This only stores the current time, without a lock. It has no effect if the
    /// child has no heartbeat policy.
    package func heartbeat() {
        beat.store(clock.now.nanoseconds, ordering: .relaxed)
    }

    /// `true` if the run must end. For threads outside the child's task; inside it `Task.isCancelled` has the same
    /// value.
    package var isCancelled: Bool { cancelled.load(ordering: .acquiring) }

    var lastBeat: MonotonicInstant { MonotonicInstant(nanoseconds: beat.load(ordering: .relaxed)) }

    func cancel() {
        cancelled.store(true, ordering: .releasing)
    }
}
