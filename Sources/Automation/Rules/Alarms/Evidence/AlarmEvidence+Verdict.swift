import Catalogue
import Model

extension AlarmEvidence {
    /// Returns the state that the alarm should have at `time`.
    ///
    /// | announced | evidence | verdict |
    /// |---|---|---|
    /// | any | no reading for `silent`, while the gateway could hear | silent |
    /// | not normal | only a stored value | unchanged, except as in ``mayEndByHistory(_:at:)`` |
    /// | normal | beyond a limit for `hold`, as the ``HoldTimer`` counts it | beyond the limit |
    /// | beyond the limit | back by the hysteresis | normal |
    /// | silent | beyond a limit for `hold`, or within the hysteresis of the alarm from before the silence | beyond the limit |
    /// | silent | beyond a limit for less than `hold` | unchanged |
    /// | silent | within the limits | normal |
    ///
    /// - Parameter heardUntil: See ``Isolation/heardUntil``.
    mutating func verdict(
        _ rule: AlarmRule, _ values: CurrentValues, announced: AlarmState, at time: Duration, heardUntil: Duration
    ) -> AlarmState {
        if announced != .silent { wasBeyondLimit = announced == .beyondLimit }
        // A silence that is known does not end because this gateway cannot confirm it.
        let end = announced == .silent ? time : min(time, heardUntil) - deafTime
        if let silence = rule.silence, end - lastSignOfLife > silence { return .silent }
        let mayChange =
            switch announced {
            case .normal: true
            case .beyondLimit: !rule.lacksLimit && (isLive || mayEndByHistory(rule, at: time))
            case .silent: isLive
            }
        guard mayChange else { return announced }
        guard let number = compared(by: rule, values)?.number else {
            return announced == .beyondLimit && rule.hasThreshold ? .beyondLimit : .normal
        }
        if wasBeyondLimit, rule.isViolated(by: number, isActive: true) { return .beyondLimit }
        guard rule.isViolated(by: number, isActive: false), let violationTime = violationTime(at: time) else {
            return .normal
        }
        return violationTime >= rule.hold && !isCatchingUp(at: time) ? .beyondLimit : announced
    }

    /// `true` while a later reading than the compared one may be waiting.
    private func isCatchingUp(at time: Duration) -> Bool {
        if let catchesUpUntil, time < catchesUpUntil { return true }
        return !isLive && hold.gap != nil
    }

    /// `true` if the newest reading has arrived late, and may end the alarm. Some loggers are always late. The end of
    /// an alarm with a command may start a relay, and so needs a live reading.
    private func mayEndByHistory(_ rule: AlarmRule, at time: Duration) -> Bool {
        guard case .history = stored else { return false }
        return rule.command.isEmpty && rule.clearCommand.isEmpty && !isCatchingUp(at: time)
    }

    /// Returns the earliest time at which an alarm that is not active needs a verdict without a further reading; `nil`
    /// for never.
    func deadline(silence: Duration?, hold: Duration, now: Duration) -> Duration? {
        if missed != nil || wasBeyondLimit { return now }
        return self.hold.start.map { $0 + hold }.orEarlier(silence.map { lastSignOfLife + deafTime + $0 })
    }

    /// Returns for how long the value is known to have been beyond its limit; `nil` if it is not.
    func violationTime(at time: Duration) -> Duration? { hold.elapsed(at: time) }

    /// Returns the time from the first sign of an alarm in this state until it was due.
    func onset(of state: AlarmState, by rule: AlarmRule) -> ClosedRange<Duration> {
        if state == .silent { return lastSignOfLife...lastSignOfLife + (rule.silence ?? .zero) }
        let start = hold.start ?? heardAt
        return start...start + rule.hold
    }

    /// Returns a phrase such as `is 1.5 °C, below 2`. For a stored value it adds the age.
    func detail(of value: Compared?, _ rule: AlarmRule, isBeyond: Bool, now: Duration) -> String {
        let unit = rule.unit(ofSeriesIn: source.series.unit)
        let word = value?.value.flatMap { rule.word(for: $0, states: states) }
        let text = rule.detail(of: value.map { ($0.number, unit) }, word: word, isBeyond: isBeyond)
        guard let value else { return text }
        switch stored {
        case nil: return text
        case .inRing(hasKnownAge: false): return text + " (a stored value of unknown age)"
        case .retained: return text + " (a retained value)"
        case .inRing, .history: return text + " (measured \((now - value.time).wholeUnits.text) ago)"
        }
    }

    /// Returns the compared value for a notification.
    func measurement(of value: Compared, _ rule: AlarmRule) -> AlarmChange.Measurement {
        let time: Duration? =
            switch stored {
            case .inRing(hasKnownAge: false), .retained: nil
            case .inRing, .history, nil: value.time
            }
        // Receivers get the series' own number, whichever state the rule names.
        let number = value.value?.number(comparedWith: []) ?? value.number
        return AlarmChange.Measurement(value: number, unit: rule.unit(ofSeriesIn: source.series.unit), time: time)
    }

    /// Returns once a recent violation that the holder may have missed.
    mutating func takeMissed(now: Duration) -> Missed? {
        missed.take().flatMap { now - $0.endedAt < RuleTiming.missedViolationMemory ? $0 : nil }
    }
}
