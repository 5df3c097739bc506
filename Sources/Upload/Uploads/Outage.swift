package import Environment
import Model

/// Follows the failures of a sink until this gateway or a peer delivers again.
///
/// Only a send of this gateway closes its ``Breaker``, and a standby may never send again. So an outage also ends when
/// a peer has delivered the readings of the last failed send. Other progress of peers proves nothing, as their filters
/// may have omitted those readings.
struct Outage: Sendable {
    enum Phase: Sendable {
        case none
        /// The readings of the last failed send still wait.
        case failing(LogID, Range<Offset>)
        /// They wait no more, and the outage is over at this time.
        case ending(MonotonicInstant)
        /// They wait no more, but another send began before that time. Its answer decides.
        case retrying
    }

    /// A gateway that alone cannot reach the sink tries again within this time after its pause, if it gets readings
    /// all the time. Its outage then lasts, and does not end with each delivery of a peer.
    static let retryTime = Duration.seconds(5)

    private(set) var phase = Phase.none
    /// Failures since any gateway has delivered.
    private(set) var failures = 0

    mutating func failed(_ log: LogID, _ range: Range<Offset>) {
        phase = .failing(log, range)
        failures += 1
    }

    mutating func end(at time: MonotonicInstant) {
        phase = .ending(time)
        failures = 0
    }

    mutating func awaitAnswer() { phase = .retrying }

    func isOver(at now: MonotonicInstant) -> Bool {
        if case .ending(let time) = phase { time <= now } else { false }
    }
}

extension UploadMachine {
    /// The state of the breaker, but closed once peers have ended the outage.
    package func availability(at now: MonotonicInstant) -> BreakerState {
        outage.isOver(at: now) ? .closed : breaker.state
    }

    /// `true` if readings wait here that neither this gateway nor a peer has delivered between two attempts.
    package var isStalled: Bool { breaker.isAlarmed && outage.failures > 1 }

    /// Follows each step.
    mutating func updateOutage(after event: UploadEvent, now: MonotonicInstant) {
        let afterRetry = max(now, breaker.retryAt ?? now).advanced(by: Outage.retryTime)
        switch outage.phase {
        case .none: break
        case .failing(let log, let range):
            guard logs[log]?.firstSendable(from: range.lowerBound).map(range.contains) != true else { return }
            guard logs[log]?.isRelayed == false else { return outage.end(at: hasWork ? afterRetry : now) }
            // Own readings also cease to wait when the ring evicts them. Newer ones are overdue then.
            if event.isReportOfPeer || !hasWork { outage.end(at: afterRetry) }
        case .ending(let time):
            guard now < time else { return }
            if breaker.probe == nil { outage.end(at: min(time, afterRetry)) } else { outage.awaitAnswer() }
        case .retrying:
            if breaker.probe == nil { outage.end(at: afterRetry) }
        }
    }
}

extension UploadEvent {
    fileprivate var isReportOfPeer: Bool {
        switch self {
        case .delivered, .refusedToPeer: true
        default: false
        }
    }
}
