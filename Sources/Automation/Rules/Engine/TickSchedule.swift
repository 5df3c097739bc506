import Environment
import Model

/// Decides when the rules need their next tick: after an event, at a deadline, and often enough to notice a suspension.
struct TickSchedule: Sendable {
    private static let shortestPause = Duration.milliseconds(250)

    private var last = Duration.zero
    private(set) var next = Duration.zero

    mutating func ticked(at now: Duration, deadline: Duration?) {
        last = now
        // At a multiple, it shares its wake-up with the other periodic work.
        let multiple = MonotonicInstant(uptime: now).nextMultiple(of: RuleTiming.longestTickPause)
        let latest: Duration = .nanoseconds(multiple.nanoseconds)
        next = max(now + Self.shortestPause, min(deadline ?? latest, latest))
    }

    /// The next tick draws its consequences, and finds the new deadline.
    mutating func noteEvent() { next = last + Self.shortestPause }
}

extension Duration? {
    /// The earlier of two optional times; `nil` if both are `nil`.
    func orEarlier(_ other: Duration?) -> Duration? {
        guard let self, let other else { return self ?? other }
        return Swift.min(self, other)
    }
}
