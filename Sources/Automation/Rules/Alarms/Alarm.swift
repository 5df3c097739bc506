import Catalogue
import Duties
import Model

/// One rule applied to one series. It evaluates itself, whichever gateway owns it.
struct Alarm: Sendable {
    let key: AlarmKey
    /// The metric under which the device `(alarms)` stores the state of this alarm.
    let metric: String
    /// The duty whose holder decides it; `nil` for a private series.
    let commonDuty: DutyID?
    var evidence: AlarmEvidence

    init(_ key: AlarmKey, ruleName: String, evidence: AlarmEvidence, _ rules: RuleSet) {
        self.key = key
        commonDuty = rules.commonDuty(of: key.duty, for: evidence.source)
        self.evidence = evidence
        metric = AlarmRule.metric(name: ruleName, subject: key.subject)
    }

    /// Returns the state that the fact set has for the alarm.
    func announcedState(under rule: AlarmRule, _ step: Step) -> AlarmState {
        guard let active = step.index.alarm(key) else { return .normal }
        // Without a site, earlier versions saved neither the series nor the cause. Only their silences have no value.
        let isOldSilence = active.source == nil && active.message.value == nil && rule.silence != nil
        return active.isSilence || isOldSilence ? .silent : .beyondLimit
    }

    /// Returns the state that the alarm should have at `time`: that of its evidence, as far as the conditions of its
    /// rule admit it.
    mutating func verdict(
        _ rule: AlarmRule, _ conditions: inout AlarmConditions, announced: AlarmState, at time: Duration,
        _ values: CurrentValues, _ step: Step
    ) -> AlarmState {
        let heardUntil = step.heardUntil(evidence.source)
        let verdict = evidence.verdict(rule, values, announced: announced, at: time, heardUntil: heardUntil)
        guard rule.hasConditions, verdict != .normal else { return verdict }
        if conditions.isDisarmed { return .normal }
        if verdict == .beyondLimit, conditions.isOutdated(readingOf: evidence.lastSignOfLife, by: rule, at: time) {
            return announced
        }
        if verdict == announced { return verdict }
        return conditions.admits(evidence.onset(of: verdict, by: rule), by: rule, at: time) ? verdict : announced
    }

    /// Returns the beginning of a violation that is already over, and that no gateway has announced. It is returned
    /// once.
    mutating func takeMissedBeginning(_ rule: AlarmRule, _ conditions: inout AlarmConditions, _ step: Step)
        -> AlarmChange?
    {
        guard let missed = evidence.takeMissed(now: step.now), step.index.alarm(key) == nil,
            conditions.admits(missed, by: rule)
        else { return nil }
        return AlarmChange(
            rule: rule, series: key.subject, isActive: true, detail: missed.detail, measurement: missed.measurement,
            title: title(step))
    }

    /// Returns the change to a new state, as people get it.
    ///
    /// - Parameter lacksInput: `true` if the series is derived, and lacks one of its inputs. That may be the probe
    ///   which has raised the alarm.
    func change(
        to state: AlarmState, _ rule: AlarmRule, _ conditions: AlarmConditions, lacksInput: Bool,
        _ values: CurrentValues, _ step: Step
    ) -> AlarmChange {
        let value = state == .silent ? nil : evidence.compared(by: rule, values)
        var detail: String
        if state == .silent {
            detail = "is silent for \(rule.silence?.text ?? "")"
        } else {
            detail =
                conditions.disarmingCause
                ?? evidence.detail(of: value, rule, isBeyond: state == .beyondLimit, now: step.now)
        }
        if lacksInput { detail += ", and lacks an input" }
        return AlarmChange(
            rule: rule, series: key.subject, isActive: state != .normal, detail: detail,
            measurement: value.map { evidence.measurement(of: $0, rule) }, title: title(step),
            isFromStoredValue: state == .beyondLimit && evidence.stored != nil)
    }

    private func title(_ step: Step) -> String? {
        step.rules.catalogue.title(of: evidence.source.series, on: evidence.source.board)
    }

    /// Returns `true` if the alarm rests on readings from before this board may have lost its network.
    func mayBeOutdated(_ step: Step) -> Bool {
        !step.isOfThisBoard(evidence.source) && step.isolation.mayLackValues(after: evidence.heardAt)
    }

    /// Gets a sign that the current value still holds. The next tick draws the verdict.
    mutating func confirm(_ current: Observation, after previous: Observation?, by rule: AlarmRule, _ step: Step) {
        guard rule.hasThreshold else { return }
        evidence.confirm(current, after: previous, by: rule, mayBeMissed: step.index.alarm(key) == nil, step)
    }

    /// Adds the running timers of an alarm that is not active. The time in which `when` or a schedule has disarmed it
    /// is left out.
    ///
    /// - Parameter isFinal: `true` at a stop. Otherwise only the timers count that have come so far that a write is
    ///   worth its wear: a sound sensor is always in some silence.
    func addTimers(
        to timers: inout SavedTimers, _ rule: AlarmRule, _ conditions: AlarmConditions, isFinal: Bool,
        _ values: CurrentValues, _ isolation: Isolation, at timestamp: Timestamp
    ) {
        let now = timestamp.sinceBoot

        func timer(_ time: Duration, of length: Duration, from least: Duration) -> SavedTimer? {
            let elapsed = min(conditions.armedTime(since: now - time, at: now), length)
            guard elapsed > least else { return nil }
            timers.shortestLength = timers.shortestLength.orEarlier(length)
            return SavedTimer(duty: key.duty, subject: key.subject, elapsed: elapsed, savedAt: timestamp.wall)
        }

        if evidence.isRingOutdated(for: rule, values) {
            timers.outdatedValues.append(
                SavedTimer(duty: key.duty, subject: key.subject, elapsed: .zero, savedAt: timestamp.wall))
        }
        let shortestHold = isFinal ? .zero : rule.hold / SavedTimers.savesPerLength
        let running = evidence.violationTime(at: now).flatMap {
            timer($0, of: rule.hold, from: shortestHold)
        }
        if let hold = running ?? evidence.savedHold { timers.holds.append(hold) }
        guard let length = rule.silence else { return }
        let shortestSilence = max(isFinal ? .zero : length / 2, SavedTimers.shortestSilence)
        let quietTime = evidence.quietTime(heardUntil: isolation.heardUntil)
        if let silence = timer(quietTime, of: length, from: shortestSilence) { timers.silences.append(silence) }
    }
}
