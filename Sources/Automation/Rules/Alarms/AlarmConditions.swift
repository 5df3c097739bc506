import Model

/// Applies `when`, `schedule` and `unless` to the alarms of one rule.
///
/// | situation | a new alarm | an active alarm |
/// |---|---|---|
/// | `when` is false, or it is outside the schedule | none; `hold` and `silent` count from the end of that | ends |
/// | `when` is unknown | none, and that is a fault; the time does not count towards `hold` | stays |
/// | `unless` is true, or was within `unless_after` | waits, at most for `unless_for` | stays |
/// | `unless` is unknown, or the time is | begins; after a start, `unless` has 15 s for its first value | stays |
///
/// The elapsed times of `unless` and `unless_after` are not saved, so a restart resets them.
struct AlarmConditions: Sendable {
    private enum State {
        case armed
        case disarmed(cause: String)
        case unknown(Evaluation.Unknown)
    }

    /// After a start, a defrost relay has reported within this time.
    private static let reportTime = Duration.seconds(15)
    private static let gapLimit = 32

    private var state = State.armed
    /// The end of the last time in which it was disarmed. An unknown condition must not restart `hold` again and again.
    private var armedAt: Duration?
    /// The last times in which `when` was unknown.
    private var gaps: [ClosedRange<Duration>] = []
    /// The last time in which `unless` was true, until the update that has found it false.
    private var suppression: ClosedRange<Duration>?
    private var isUnlessTrue = false
    /// `true` shortly after a start, while `unless` has had no value yet.
    private var awaitsUnless = false
    /// `true` if an unknown condition has held an alarm back since the last update.
    private var isHiding = false

    /// Compares the conditions with the current values. Call it at each tick.
    ///
    /// - Parameter age: For how long this gateway has had the rule.
    mutating func update(_ rule: AlarmRule, age: Duration, _ values: CurrentValues, _ step: Step) {
        let when = Evaluation(rule.when, declaredAge: rule.declaredAge, for: nil, values, step)
        isHiding = false
        if isDisarmed { armedAt = step.now }
        let wasUnknown = isUnknown
        if wasUnknown, let gap = gaps.popLast() { gaps.append(gap.lowerBound...step.now) }
        if step.siteTime.isTrusted, rule.schedule?.contains(step.wall) == false {
            state = .disarmed(cause: "is outside the alarm's schedule")
        } else if let failed = when.failed {
            state = .disarmed(cause: "is watched only when \(failed)")
        } else {
            state = when.unknown.map(State.unknown) ?? .armed
        }
        if isUnknown, !wasUnknown { gaps = gaps.suffix(Self.gapLimit - 1) + [step.now...step.now] }
        let wasTrue = isUnlessTrue
        let unless = Evaluation(rule.unless, declaredAge: rule.declaredAge, for: nil, values, step)
        isUnlessTrue = !rule.unless.isEmpty && unless.isTrue
        awaitsUnless =
            age < min(Self.reportTime, rule.longestSuppression) && unless.failed == nil
            && unless.unknown?.isUnseen == true
        if wasTrue, let start = suppression?.lowerBound {
            suppression = start...step.now
        } else if isUnlessTrue {
            suppression = step.now...step.now
        }
    }

    /// The detail of an alarm that ends by its conditions; `nil` if they end none.
    var disarmingCause: String? { if case .disarmed(let cause) = state { cause } else { nil } }

    /// `true` while `when` is false, or the time is outside the schedule.
    var isDisarmed: Bool { disarmingCause != nil }

    private var isUnknown: Bool { if case .unknown = state { true } else { false } }

    /// `true` for a reading from the time in which the alarm was disarmed, if a gap has followed: the flow of a pump
    /// that has stopped unseen. A sensor that sends only changes is believed after the length of that gap.
    func isOutdated(readingOf heardAt: Duration, by rule: AlarmRule, at time: Duration) -> Bool {
        guard !isUnknown, let gap = gaps.last, gap.lowerBound == armedAt else { return false }
        return heardAt < gap.lowerBound && time - gap.upperBound < min(rule.maximumAge, gap.upperBound - gap.lowerBound)
    }

    /// Returns the part of the time since `onset` that counts towards `hold`.
    func armedTime(since onset: Duration, at time: Duration) -> Duration {
        let start = max(onset, armedAt ?? onset)
        return isDisarmed ? .zero : time - start - unknownTime(since: start)
    }

    private func unknownTime(since start: Duration) -> Duration {
        gaps.reduce(.zero) { $0 + max(.zero, $1.upperBound - max($1.lowerBound, start)) }
    }

    /// Returns `true` if an alarm may begin.
    ///
    /// - Parameter onset: The time from its first sign until it was due without conditions.
    mutating func admits(_ onset: ClosedRange<Duration>, by rule: AlarmRule, at time: Duration) -> Bool {
        let delay = onset.upperBound - onset.lowerBound
        if let armedAt, time - armedAt < delay { return false }
        switch state {
        case .disarmed: return false
        case .unknown:
            isHiding = true
            return false
        case .armed where awaitsUnless: return false
        case .armed:
            if !gaps.isEmpty, delay > .zero, armedTime(since: onset.lowerBound, at: time) < delay { return false }
            guard let suppression, isUnlessTrue || time - suppression.upperBound < rule.suppressionAfter else {
                return true
            }
            // A condition that goes on and off must not hide the alarm for longer either.
            return time - min(suppression.lowerBound, onset.upperBound) >= rule.longestSuppression
        }
    }

    /// Returns `true` if a violation that is over may still be announced. One that has ended with the message that arms
    /// the alarm does not count.
    mutating func admits(_ missed: AlarmEvidence.Missed, by rule: AlarmRule) -> Bool {
        !isOutdated(readingOf: missed.heardAt, by: rule, at: missed.endedAt)
            && admits(missed.since...missed.since + rule.hold, by: rule, at: missed.endedAt - .milliseconds(1))
    }

    /// Returns the condition of `when` that may make the rule miss an alarm; `nil` if there is none.
    ///
    /// - Parameter isEarly: `true` while the first reading of a series may still be on its way.
    func unknownCondition(isEarly: Bool) -> Evaluation.Unknown? {
        guard case .unknown(let unknown) = state else { return nil }
        let isStillAwaited = isEarly && unknown.isUnseen && !isHiding
        return isStillAwaited ? nil : unknown
    }
}
