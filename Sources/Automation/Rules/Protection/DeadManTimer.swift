import Model

/// Decides when the dead man's timer of a relay that is on is renewed, and notices when it has run out.
///
/// A renewal is an `on`, and would start a relay whose report of off was lost. So the relay is asked first. One that
/// does not answer gets the renewal all the same, as not every device can be asked. A custom relay without a rule gets
/// no renewals after a restart, so its timer then runs out.
struct DeadManTimer: Sendable {
    enum Action {
        case ask
        case renew
    }

    /// Two renewals may be lost, and a takeover needs time.
    private static let renewalsPerPeriod: Int = 4
    /// The longest wait for the answer before a renewal.
    private static let answerTime: Duration = .seconds(1)

    /// When the timer was last restarted; `nil` if the relay may lack its timer.
    private var renewedAt: Duration?
    private var askedAt: Duration?
    /// The time of the last report, if that has said `on`.
    private var reportedOnAt: Duration?
    /// The timer from before an edit, and the time until which it may still run in the device.
    private var former: (length: Duration, until: Duration)?
    private var hasExpired: Bool = false
    /// The length of the ``DefaultTimer``; `nil` unless that is wanted.
    var defaultLength: Duration? { didSet { if oldValue == nil, defaultLength != nil { forgetRenewal() } } }

    /// Records an edit of the timer's length.
    mutating func changeLength(from old: Duration?, to new: Duration?, now: Duration) {
        if let old, old != new { former = (old, now + old) }
    }

    /// Records that the rules have sent `on`, which starts the timer anew.
    mutating func noteRenewal(now: Duration) {
        renewedAt = now
        askedAt = nil
    }

    /// Records that the relay may be on without its timer, so that a renewal is due.
    mutating func forgetRenewal() {
        renewedAt = nil
        askedAt = nil
    }

    /// Forgets the state of the timer. Call it at each step while a peer switches the relay.
    mutating func leaveToPeer() {
        forgetRenewal()
        hasExpired = false
        defaultLength = nil
    }

    /// - Parameter known: The knowledge from before this report.
    mutating func receiveState(isOn: Bool, _ known: RelayKnowledge, now: Duration) {
        let wasStartedByOthers = isOn && !known.isOnOrStarting
        if wasStartedByOthers { forgetRenewal() }
        let lastOnReport = exchange(&reportedOnAt, with: isOn ? now : nil)
        let isUnexpectedStop = !isOn && known.unanswered?.isOn != false
        guard isUnexpectedStop, let lastOnReport, let length = known.relay.protections.deadManTimer ?? defaultLength
        else { return }
        // Renewals have answers, so a long time without a report means that they have not arrived.
        if now - lastOnReport >= length / 2 { hasExpired = true }
    }

    /// Returns `true` once after the timer has switched the relay off.
    mutating func takeExpiry() -> Bool { exchange(&hasExpired, with: false) }

    /// Returns when the next renewal is due; `nil` if the relay is not on, or has no timer.
    func deadline(_ known: RelayKnowledge, now: Duration) -> Duration? {
        guard known.level == true, let length = length(for: known.relay, now: now) else { return nil }
        return renewedAt.map { $0 + length / Self.renewalsPerPeriod } ?? now
    }

    /// Returns the shortest timer that may be running in the device.
    private func length(for relay: Relay, now: Duration) -> Duration? {
        declaredLength(for: relay, now: now).orEarlier(defaultLength)
    }

    /// Returns the shortest timer that each `on` restarts.
    func declaredLength(for relay: Relay, now: Duration) -> Duration? {
        relay.protections.deadManTimer.orEarlier(former.flatMap { now < $0.until ? $0.length : nil })
    }

    /// Returns the message that is due. Call it only while the relay may stay on.
    mutating func step(_ known: RelayKnowledge, now: Duration) -> Action? {
        guard let length = length(for: known.relay, now: now) else { return nil }
        let isStopping = known.unanswered?.isOn == false && !known.isAnswerOverdue(now: now)
        guard known.hasLink, known.level == true, !isStopping, !known.isCatchingUp(now: now) else { return nil }
        if let renewedAt, now - renewedAt < length / Self.renewalsPerPeriod { return nil }
        let patience = min(Self.answerTime, length / (2 * Self.renewalsPerPeriod))
        let isConfirmedOn = reportedOnAt.map { now - $0 <= patience } == true
        let hasWaitedEnough = askedAt.map { now - $0 >= patience } == true
        if isConfirmedOn || hasWaitedEnough {
            noteRenewal(now: now)
            return .renew
        }
        guard askedAt == nil else { return nil }
        askedAt = now
        return .ask
    }
}
