import Environment
import SupervisionCore
import Synchronization

/// Times of the last steps of a supervisor and of those below it. May be read from any thread.
final class Progress: Sendable {
    private struct State {
        var last: MonotonicInstant
        var below: [(instance: InstanceID, progress: Progress)] = []
    }

    private let state: Mutex<State>

    init(_ now: MonotonicInstant) {
        state = Mutex(State(last: now))
    }

    /// The last step of the supervisor that has been idle the longest in this tree.
    var oldest: MonotonicInstant {
        let (last, below) = state.withLock { ($0.last, $0.below) }
        return below.reduce(last) { min($0, $1.progress.oldest) }
    }

    func recordStep(at now: MonotonicInstant) {
        state.withLock { $0.last = now }
    }

    func watch(_ progress: Progress, as instance: InstanceID) {
        state.withLock { $0.below.append((instance, progress)) }
    }

    func ignore(_ instance: InstanceID) {
        state.withLock { $0.below.removeAll { $0.instance == instance } }
    }
}
