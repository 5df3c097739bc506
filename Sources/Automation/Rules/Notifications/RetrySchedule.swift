import Model

/// When a notifier makes its next attempt. Pure.
///
/// | after | the next attempt |
/// |---|---|
/// | a failure | after 1 s, doubling up to a minute, or to 20 s for a recent alarm. A new critical one does not wait |
/// | a `Retry-After` | not before then, but within an hour |
/// | a message that only some recipients have got | at once, with the next message |
///
/// The fact set takes such a message for delivered, so that it counts for the budget, and nobody gets it twice. It is
/// repeated from here for the other recipients, until an hour has passed or a later message replaces it.
package struct RetrySchedule: Sendable {
    private struct Partial {
        let delivery: Delivery
        let since: Duration
        var failures = 0
        var retryAt = Duration.zero
    }

    private static let longestPause = Duration.seconds(60)
    /// Nothing tells a gateway that its link is back, so the pause is also the delay of an alarm after an outage.
    private static let longestQuickPause: Duration = .seconds(20)
    /// A receiver may ask for more, but an alarm cannot wait for that.
    package static let longestWait = Duration.seconds(3600)

    private static let longestCheckPause = Duration.seconds(300)
    private static let mostPartials = 32

    private var failures = 0
    private var failedAt: Duration?
    private var requestedUntil = Duration.zero
    /// The critical alarm that was tried last.
    private var lastCritical: String?
    /// The messages that only some of their recipients have got, the oldest first.
    private var partials: [Partial] = []

    private var serverChecks = 0
    private var serverCheckAt = Duration.zero

    package init() {}

    /// Returns `true` if it is time to ask whether a captive portal has ended. That happens less and less often after
    /// each message.
    package mutating func beginServerCheck(now: Duration) -> Bool {
        guard now >= serverCheckAt else { return false }
        serverCheckAt = now + Duration.seconds(2).doubled(serverChecks, upTo: Self.longestCheckPause)
        serverChecks += 1
        return true
    }

    /// The number of messages that some recipients still lack.
    package var partialCount: Int { partials.count }

    /// Returns a message that is due for its remaining recipients. Send it if no new message waits.
    package func duePartial(now: Duration) -> Delivery? { partials.first { $0.retryAt <= now }?.delivery }

    package func permits(_ delivery: Delivery, now: Duration) -> Bool {
        guard now >= requestedUntil else { return false }
        guard let failedAt, !delivery.isCritical || delivery.id == lastCritical else { return true }
        let limit = delivery.needsQuickRetry ? Self.longestQuickPause : Self.longestPause
        return now - failedAt >= min(Self.pause(after: failures - 1), limit)
    }

    /// Returns the number of earlier messages that it replaces, which are given up.
    package mutating func finished(_ delivery: Delivery) -> Int {
        failures = 0
        failedAt = nil
        serverChecks = 0
        serverCheckAt = .zero
        partials.removeAll { $0.delivery.id == delivery.id }
        let before = partials.count
        partials.removeAll { delivery.replaces($0.delivery) }
        return before - partials.count
    }

    package mutating func failed(_ delivery: Delivery, retryAfter: Duration?, now: Duration) {
        if delivery.isCritical { lastCritical = delivery.id }
        failedAt = now
        requestedUntil = now + min(retryAfter ?? .zero, Self.longestWait)
        failures += 1
    }

    /// Returns the number of messages that are given up, which may include this one.
    package mutating func deliveredPartly(_ delivery: Delivery, now: Duration) -> Int {
        var partial = partials.first { $0.delivery.id == delivery.id } ?? Partial(delivery: delivery, since: now)
        partial.retryAt = now + Self.pause(after: partial.failures)
        partial.failures += 1
        let replaced = finished(delivery)
        guard now - partial.since < Self.longestWait, partials.count < Self.mostPartials else { return replaced + 1 }
        partials.append(partial)
        return replaced
    }

    private static func pause(after failures: Int) -> Duration {
        Duration.seconds(1).doubled(failures, upTo: longestPause)
    }
}
