import Model

/// Pauses before restarts, which double with each failure in a row.
package struct Backoff: Hashable, Sendable {
    package enum Jitter: Hashable, Sendable {
        /// Exactly the computed pause: for tests.
        case none
        /// Random between zero and the computed pause, so that children that failed together do not restart together.
        case full
    }

    /// Upper bound of the first pause; zero or more.
    package let initial: Duration
    /// No pause is longer.
    package let maximum: Duration
    package let jitter: Jitter
    /// After a run of at least this length, the next pause is ``initial`` again.
    package let stableAfter: Duration

    package init(
        initial: Duration = .milliseconds(100), maximum: Duration = .seconds(30),
        jitter: Jitter = .full, stableAfter: Duration = .seconds(60)
    ) {
        precondition(
            initial >= .zero && maximum >= initial && stableAfter >= .zero,
            "back-off from \(initial) to \(maximum), stable after \(stableAfter)")
        self.initial = initial
        self.maximum = maximum
        self.jitter = jitter
        self.stableAfter = stableAfter
    }

    /// The longest pause after `failures` earlier failures in a row.
    package func ceiling(after failures: Int) -> Duration { initial.doubled(failures, upTo: maximum) }

    /// The pause to make after `failures` earlier failures in a row.
    package func pause(after failures: Int, using rng: inout some RandomNumberGenerator) -> Duration {
        let ceiling = ceiling(after: failures)
        switch jitter {
        case .none: return ceiling
        case .full: return .nanoseconds(Int64.random(in: 0...ceiling.nanoseconds, using: &rng))
        }
    }
}
