/// Decides when the dead man's timer of a relay that is on is renewed.
///
/// A renewal is an `on`, and would start a relay whose report of off was lost. So the relay is asked first. One that
/// does not answer gets the renewal all the same, as not every device can be asked.
struct TimerRenewal: Sendable {
    enum Action {
        case ask
        case renew
    }

    /// Within one period of the timer. Two may be lost, and a takeover needs time.
    private static let renewals = 4
    private static let answerTime = Duration.seconds(1)

    private var renewedAt: Duration?
    private var askedAt: Duration?
    private var reportedOnAt: Duration?

    /// - Parameter time: `nil` if the relay may lack its timer.
    mutating func setRenewed(at time: Duration?) {
        renewedAt = time
        askedAt = nil
    }

    /// Returns `true` if the report means that the timer has run out, as nothing has confirmed the relay for long.
    mutating func report(isOn: Bool, timer: Duration?, now: Duration) -> Bool {
        let earlier = exchange(&reportedOnAt, with: isOn ? now : nil)
        guard !isOn, let earlier, let timer else { return false }
        return now - earlier >= timer / 2
    }

    /// Call it only while the relay is on, and may stay so.
    mutating func step(timer: Duration, now: Duration) -> Action? {
        guard renewedAt.map({ now - $0 >= timer / Self.renewals }) != false else { return nil }
        let patience = min(Self.answerTime, timer / 8)
        let isConfirmed = reportedOnAt.map { now - $0 <= patience } == true
        guard isConfirmed || askedAt.map({ now - $0 >= patience }) == true else {
            guard askedAt == nil else { return nil }
            askedAt = now
            return .ask
        }
        setRenewed(at: now)
        return .renew
    }
}
