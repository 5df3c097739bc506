import Model

/// Limits a rate, and permits a burst after a pause. It starts full, and may go into debt.
package struct TokenBucket: Hashable, Sendable {
    private let rate: Double
    private let burst: Double
    private var tokens: Double
    private var filledAt: MonotonicInstant?

    /// - Parameter rate: Tokens for each second, above 0.
    package init(rate: Double, burst: Double) {
        self.rate = rate
        self.burst = burst
        tokens = burst
    }

    /// Takes `count` tokens; `false` if there are too few. More than the burst pass when the bucket is full.
    package mutating func take(_ count: Int, now: MonotonicInstant) -> Bool {
        refill(now)
        guard tokens >= min(Double(count), burst) else { return false }
        spend(count)
        return true
    }

    /// The time at which the bucket is out of debt; `nil` if it is.
    package mutating func waitUntil(_ now: MonotonicInstant) -> MonotonicInstant? {
        refill(now)
        return tokens > 0 ? nil : now.advanced(by: .nanoseconds(Int64((-tokens / rate * 1e9).rounded(.up)) + 1))
    }

    /// Takes `count` tokens, also if there are too few.
    package mutating func spend(_ count: Int) { tokens -= Double(count) }

    private mutating func refill(_ now: MonotonicInstant) {
        if let filledAt, filledAt < now { tokens = min(burst, tokens + filledAt.duration(to: now).inSeconds * rate) }
        filledAt = max(filledAt ?? now, now)
    }
}
