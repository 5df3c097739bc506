/// When a notifier makes its next attempt. Pure.
///
/// | after | the next attempt |
/// |---|---|
/// | a failure | after 1 s, doubling up to a minute. A new critical alarm does not wait for that |
/// | a `Retry-After` | not before then, but within an hour |
/// | a message that only some recipients have got | at once, with the next message. That one is repeated beside the others, for an hour |
package struct RetrySchedule: Sendable {
    private struct Partial {
        let since: Duration
        var failures = 0
        var retryAt = Duration.zero
    }

    private static let longestPause = Duration.seconds(60)
    /// A receiver may ask for more, but an alarm cannot wait for that.
    package static let longestWait = Duration.seconds(3600)

    private var failures = 0
    private var pausedUntil = Duration.zero
    private var requestedUntil = Duration.zero
    /// The critical alarm that was tried last.
    private var lastCritical: String?
    /// By the id of the message.
    private var partials: [String: Partial] = [:]

    package init() {}

    /// The ids of the messages that others may pass now.
    package func postponed(now: Duration) -> Set<String> { Set(partials.filter { $0.value.retryAt > now }.keys) }

    package func permits(_ delivery: Delivery, now: Duration) -> Bool {
        now >= requestedUntil && (now >= pausedUntil || delivery.isCritical && delivery.id != lastCritical)
    }

    package mutating func finished(_ delivery: Delivery) {
        failures = 0
        pausedUntil = .zero
        partials[delivery.id] = nil
    }

    package mutating func failed(_ delivery: Delivery, retryAfter: Duration?, now: Duration) {
        if delivery.isCritical { lastCritical = delivery.id }
        pausedUntil = now + Self.pause(after: failures)
        requestedUntil = now + min(retryAfter ?? .zero, Self.longestWait)
        failures += 1
    }

    /// Returns `false` if the other recipients are to be given up.
    package mutating func deliveredPartly(_ delivery: Delivery, now: Duration) -> Bool {
        // A later message about the same alarm replaces one without a word.
        partials = partials.filter { now - $0.value.retryAt < Self.longestWait }
        var partial = partials[delivery.id] ?? Partial(since: now)
        partial.retryAt = now + Self.pause(after: partial.failures)
        partial.failures += 1
        finished(delivery)
        guard now - partial.since < Self.longestWait else { return false }
        partials[delivery.id] = partial
        return true
    }

    private static func pause(after failures: Int) -> Duration { min(.seconds(1 << min(failures, 8)), longestPause) }
}
