package import Environment
import Model

/// The state of a sink's circuit breaker.
package enum BreakerState: String, Hashable, Sendable {
    /// Normal operation: up to ``UploadSettings/chunksInFlight`` sends at a time, with a pause after a failure.
    case closed
    /// After too many failures in a row. Nothing is sent until the pause is over.
    case open
    /// After the pause. One send at a time, until one is accepted.
    case halfOpen = "half-open"
}

/// A circuit breaker with exponential back-off and full jitter.
///
/// | state | accepted | refused | failed |
/// |---|---|---|---|
/// | closed | reset | - | pause; open at the limit |
/// | half-open | reset, close | next send | pause, open |
/// | open (an earlier send) | - | - | lengthen the pause if the sink requests it |
///
/// A deferred send counts as accepted, and is followed by a short pause.
///
/// The result of a send that began before the latest failure does not count, so that four sends which fail together are
/// one failure.
package struct Breaker: Hashable, Sendable {
    package private(set) var state = BreakerState.closed
    /// Failures in a row.
    private(set) var failures = 0
    private(set) var lastError: String?
    /// Why the sink has deferred the last send; `nil` if it has not.
    package private(set) var deferral: String?
    /// End of the pause; `nil` if there is none.
    package private(set) var retryAt: MonotonicInstant?
    /// Incremented with each failure. Each send keeps the epoch in which it began.
    private(set) var epoch: UInt64 = 0
    private(set) var probe: SendID?
    private(set) var isAlarmed = false
    /// End of the pause that the sink itself requested. A longer pause is this gateway's own back-off.
    private var requestedUntil: MonotonicInstant?
    /// When a peer's success last shortened a pause.
    private var shortenedAt: MonotonicInstant?

    private let settings: UploadSettings

    init(settings: UploadSettings) {
        self.settings = settings
    }

    /// `true` if a send may succeed: the breaker is not open, or its pause is over.
    package func isReachable(at now: MonotonicInstant) -> Bool { state != .open || retryAt.map { $0 <= now } ?? true }

    /// `true` if a send may begin now. Changes an open breaker to half-open when the pause is over.
    mutating func permits(at now: MonotonicInstant) -> Bool {
        if let retryAt, now < retryAt { return false }
        retryAt = nil
        if state == .open { state = .halfOpen }
        return state == .closed || probe == nil
    }

    mutating func began(_ id: SendID) {
        if state == .halfOpen { probe = id }
    }

    /// Records the end of a send, with any result.
    mutating func ended(_ id: SendID) {
        if probe == id { probe = nil }
    }

    /// Records an accepted send. Returns `true` if this ends an alarm.
    mutating func accepted(epoch sendEpoch: UInt64) -> Bool {
        guard sendEpoch == epoch else { return false }
        defer { isAlarmed = false }
        state = .closed
        failures = 0
        retryAt = nil
        probe = nil
        lastError = nil
        deferral = nil
        return isAlarmed
    }

    /// Records a send that a working sink has deferred. Returns `true` if this ends an alarm.
    mutating func deferred(_ reason: String, epoch sendEpoch: UInt64, now: MonotonicInstant) -> Bool {
        guard sendEpoch == epoch else { return false }
        let endsAlarm = accepted(epoch: sendEpoch)
        deferral = reason
        retryAt = now.advanced(by: SendOutcome.deferral)
        return endsAlarm
    }

    /// Shortens the pause after a peer has reached the sink, but not below the pause that the sink requested. This
    /// happens at most once per ``UploadSettings/backOffCap``, so that a gateway which alone cannot reach the sink
    /// tries only once more in this time.
    mutating func peerSucceeded(now: MonotonicInstant) {
        let soon = now.advanced(by: settings.pauseAfterPeerSuccess)
        let earliest = max(soon, requestedUntil ?? soon)
        guard state == .open, let until = retryAt, until > earliest else { return }
        if let last = shortenedAt, last.advanced(by: settings.backOffCap) > now { return }
        shortenedAt = now
        retryAt = earliest
    }

    /// Records a failure of the sink or the connection. Returns `true` if it should raise an alarm.
    mutating func failed(
        _ reason: String, retryAfter: Duration?, epoch sendEpoch: UInt64, opens: Bool = false,
        now: MonotonicInstant, using rng: inout some RandomNumberGenerator
    ) -> Bool {
        let asked = retryAfter.map { now.advanced(by: min(max($0, .zero), settings.retryAfterCap)) }
        if sendEpoch < epoch, !opens {
            if let asked {
                retryAt = max(retryAt ?? asked, asked)
                requestedUntil = max(requestedUntil ?? asked, asked)
            }
            return false
        }
        epoch += 1
        failures = min(failures + 1, 1_000_000)
        lastError = reason
        deferral = nil
        let ceiling = max(settings.backOffBase.doubled(failures - 1, upTo: settings.backOffCap).nanoseconds, 1)
        let jittered = now.advanced(by: .nanoseconds(Int64.random(in: 0..<ceiling, using: &rng)))
        retryAt = max(jittered, asked ?? jittered)
        requestedUntil = asked
        if opens || state == .halfOpen || failures >= settings.failuresToOpen { state = .open }
        // A single refused reading also opens the breaker for a moment, which needs no alarm.
        guard state == .open, failures > 1, !isAlarmed else { return false }
        isAlarmed = true
        return true
    }
}

extension TokenBucket {
    /// Limits the readings per second, averaged over one second. A chunk may exceed the limit, and the next one then
    /// waits.
    init(readingsPerSecond: Int) {
        let rate = Double(max(readingsPerSecond, 1))
        self.init(rate: rate, burst: rate)
    }
}
