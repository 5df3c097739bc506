import Glibc
import Synchronization

/// The end of the demonstration: Ctrl-C, SIGTERM, a closed terminal or the time limit, whichever comes first.
final class EndSignal: Sendable {
    /// Thrown by waits when the demonstration must end.
    struct Requested: Error {}

    private let deadline: ContinuousClock.Instant?

    init(seconds: Int?) {
        deadline = seconds.map { ContinuousClock.now + .seconds($0) }
        for number in [SIGINT, SIGTERM, SIGHUP] {
            signal(number) { _ in endWasAsked.store(true, ordering: .relaxed) }
        }
        // If the program that reads the output ends, writes fail instead.
        signal(SIGPIPE, SIG_IGN)
    }

    static func request() { endWasAsked.store(true, ordering: .relaxed) }

    var isRequested: Bool {
        endWasAsked.load(ordering: .relaxed) || deadline.map { ContinuousClock.now >= $0 } ?? false
    }

    /// Waits for `duration`. Throws ``Requested`` if the demonstration must end.
    func pause(_ duration: Duration) async throws {
        let wake = ContinuousClock.now + duration
        repeat {
            if isRequested { throw Requested() }
            try? await Task.sleep(for: min(.milliseconds(50), max(.zero, wake - ContinuousClock.now)))
        } while ContinuousClock.now < wake
    }
}

/// A signal handler may only set such a flag.
private let endWasAsked = Atomic(false)
