import Catalogue
import Duties
import Model

/// One `[[alarm]]` with its alarms, one for each series that it matches. It asks who owns an alarm, lets the alarm
/// evaluate itself, and passes a change to the ``AlarmAnnouncer``.
///
/// Invariant: each series has at most one alarm.
struct AlarmGroup: Sendable {
    let duty: DutyID
    private(set) var rule: AlarmRule
    /// Since when this gateway has had the rule.
    let since: Duration
    private(set) var conditions = AlarmConditions()
    private(set) var alarms: [Alarm] = []
    /// The place of each alarm, by the subject of its key.
    private var places: [String: Int] = [:]
    /// `true` if time alone changes its conditions or its values.
    let followsTime: Bool
    /// `true` if it needs a condition or a limit from a bucket, which may be missing.
    private let mayLackInput: Bool
    private var agenda: AlarmAgenda = AlarmAgenda()
    /// `nil` if the rule has a window, which needs each reading.
    private var calm: AlarmEvidence.CalmLimits?

    /// - Parameters:
    ///   - old: The group whose timers and windows go on; `nil` for a new rule.
    ///   - hasOtherScope: `true` if the gateway has just joined or left a site.
    init(
        _ configured: RuleSet.Alarm, continuing old: AlarmGroup?, hasOtherScope: Bool, _ values: CurrentValues,
        _ step: Step
    ) {
        duty = configured.duty
        rule = configured.rule
        since = old?.since ?? step.now
        followsTime = rule.hasConditions || rule.aggregate.followsTime
        mayLackInput = rule.hasConditions || !rule.limitKeys.isEmpty
        calm = AlarmEvidence.CalmLimits(rule)
        guard let old else { return }
        if rule.hasConditions { conditions = old.conditions }
        for var alarm in old.alarms where rule.matches(alarm.evidence.source.series) {
            let source = hasOtherScope ? step.inPresentScope(alarm.evidence.source) : alarm.evidence.source
            let key = key(of: source, step)
            guard step.rules.exists(source) || !key.isCommon && key.owner != step.name, places[key.subject] == nil
            else { continue }
            let states = step.rules.states(of: source)
            // Where the values have got another meaning, the alarm begins anew with the current one.
            guard old.rule.state == rule.state, rule.state == nil || states == alarm.evidence.states else { continue }
            alarm.evidence.source = source
            alarm.evidence.states = states
            alarm.evidence.followCorrections(step)
            if old.rule != rule { alarm.evidence.adapt(to: rule, from: old.rule, values, now: step.now) }
            add(Alarm(key, ruleName: rule.name, evidence: alarm.evidence, step.rules))
        }
    }

    var isConsistent: Bool { places.count == alarms.count }

    /// Returns `false` if this gateway can decide none of its alarms.
    func isOwned(_ step: Step) -> Bool { !step.rules.isSite || step.decides(duty) }

    // MARK: Its alarms

    /// Returns `true` if the rule applies to the series.
    func matches(_ source: SiteSeries, _ step: Step) -> Bool {
        rule.matches(source.series) && (rule.namesRelaySeries || !step.isOfRelay(source.series))
    }

    /// Returns the key that this gateway gives to an alarm of the rule.
    ///
    /// - Parameter source: `nil` for the alarm that no series matches.
    func key(of source: SiteSeries?, _ step: Step) -> AlarmKey {
        let isCommon = step.rules.commonDuty(of: duty, for: source) != nil
        return AlarmKey(
            duty: duty, subject: source.map(step.rules.subject) ?? rule.absence,
            owner: isCommon ? nil : source?.board ?? step.name
        )
    }

    /// Returns the place of the alarm with this subject; `nil` if there is none.
    func place(of subject: String) -> Int? { places[subject] }

    /// Adds the alarm of a further series, and returns its place.
    @discardableResult
    mutating func add(_ alarm: Alarm) -> Int {
        assert(places[alarm.key.subject] == nil, "\(alarm.metric) is added twice")
        places[alarm.key.subject] = alarms.count
        agenda.watch(alarms.count)
        alarms.append(alarm)
        return alarms.count - 1
    }

    /// Changes the alarm at a place. The closure also gets the rule.
    mutating func update(_ place: Int, _ change: (inout Alarm, AlarmRule) -> Void) {
        agenda.watch(place)
        change(&alarms[place], rule)
    }

    /// Changes each alarm. The closure also gets the rule.
    mutating func updateAll(_ change: (inout Alarm, AlarmRule) -> Void) {
        agenda.watchAll()
        for place in alarms.indices { change(&alarms[place], rule) }
    }

    /// Adopts a rule that differs only in the limits which it reads from a bucket.
    mutating func setLimits(of new: AlarmRule, _ values: CurrentValues, now: Duration) {
        guard new != rule else { return }
        let old = exchange(&rule, with: new)
        calm = AlarmEvidence.CalmLimits(new)
        updateAll { alarm, rule in alarm.evidence.adapt(to: rule, from: old, values, now: now) }
    }

    // MARK: Readings

    /// Returns `true` if the reading has only moved the time of a calm alarm. Nearly all readings take this way.
    mutating func observeCalm(_ reading: Observation, number: Double, subject: String, now: Duration) -> Bool {
        guard let calm, let place = places[subject],
            alarms[place].evidence.observeCalm(reading, number: number, calm, now: now)
        else { return false }
        if let silence = calm.silence { agenda.add(deadline: reading.time + silence) }
        return true
    }

    /// Gives a reading that is not history to the alarm at a place, and evaluates that if it can be done at once.
    ///
    /// - Parameter isCurrent: `false` for a confirmation of a value that is no longer the current one.
    mutating func observe(
        _ reading: Observation, _ change: ValueChange, at place: Int, isCurrent: Bool, _ values: CurrentValues,
        _ announcer: inout AlarmAnnouncer, _ step: inout Step
    ) {
        guard alarms[place].evidence.accepts(reading, after: change.previous, now: step.now) else { return }
        agenda.watch(place)
        if reading.kind.isConfirmation {
            if reading.kind == .repeated { alarms[place].evidence.repeated(at: reading.time) }
            if isCurrent { alarms[place].confirm(reading, after: change.previous, by: rule, step) }
            return
        }
        // The value of a condition may come later in the same message, so a rule with conditions waits for the tick.
        let decidesNow = step.decides(alarms[place]) && !rule.hasConditions
        // A verdict for the time of an old reading would end the silence that has followed that reading.
        let precedesSilence =
            alarms[place].evidence.isRecalled(reading, now: step.now)
            && alarms[place].announcedState(under: rule, step) == .silent
        let mayBeMissed = !decidesNow && !step.facts.index.isActive(alarms[place].key)
        alarms[place].evidence.observe(reading, change, by: rule, mayBeMissed: mayBeMissed, step)
        guard decidesNow, let due = Self.deadline(of: &alarms[place], by: rule, announcer, step),
            due <= max(step.now, reading.time)
        else { return }
        evaluate(place, at: precedesSilence ? step.now : reading.time, values, &announcer, &step)
    }

    // MARK: Time

    /// Updates the conditions, and moves the windows that follow their values through time.
    mutating func advance(_ values: CurrentValues, _ step: Step) {
        if rule.hasConditions {
            let wasDisarmed = conditions.isDisarmed
            conditions.update(rule, age: step.now - since, values, step)
            // Readings from a time in which the alarm was disarmed must not count. For example, the water that a pump
            // has drawn is not a leak.
            if wasDisarmed, rule.window != nil { updateAll { alarm, _ in alarm.evidence.clearWindow() } }
        }
        guard rule.aggregate.followsTime else { return }
        updateAll { alarm, rule in alarm.evidence.advance(to: step.now, by: rule, step) }
    }

    /// Evaluates the alarms that are due. Returns the earliest time at which one needs a verdict without a further
    /// reading; `nil` for never.
    mutating func evaluateDueAlarms(_ values: CurrentValues, _ announcer: inout AlarmAnnouncer, _ step: inout Step)
        -> Duration?
    {
        var earliest = followsTime ? step.now : nil
        for place in agenda.takePlaces(among: alarms.indices, revision: step.facts.revision, now: step.now) {
            guard let due = Self.deadline(of: &alarms[place], by: rule, announcer, step) else { continue }
            guard due <= step.now else {
                agenda.add(deadline: due)
                continue
            }
            agenda.watch(place)
            guard step.rules.isSite || step.decides(alarms[place]) else { continue }
            earliest = earliest.orEarlier(due)
            evaluate(place, at: step.now, values, &announcer, &step)
        }
        earliest = earliest.orEarlier(agenda.calmUntil)
        return alarms.isEmpty ? earliest.orEarlier(evaluateAbsence(&announcer, &step)) : earliest
    }

    /// - Parameter alarm: It stays unchanged. Without `inout`, each tick would copy every alarm.
    private static func deadline(of alarm: inout Alarm, by rule: AlarmRule, _ announcer: AlarmAnnouncer, _ step: Step)
        -> Duration?
    {
        let isActive = step.facts.index.isActive(alarm.key) || announcer.isStored(alarm.metric)
        return isActive ? step.now : alarm.evidence.deadline(silence: rule.silence, hold: rule.hold, now: step.now)
    }

    /// Returns why the rule may miss an alarm; `nil` if it has all its limits and conditions.
    func problem(_ step: Step) -> RuleProblem? {
        guard mayLackInput else { return nil }
        let thresholds = rule.limitKeys.map(Threshold.state) + rule.unless.map(\.threshold)
        if let problem = thresholds.lazy.compactMap({ $0.problem(in: step.setpoints) }).first {
            return RuleProblem(rule.name, .alarmLacksLimit(problem))
        }
        let isEarly = step.awaitsFirstReading(since: since, for: rule.maximumAge, unless: .alarmUnable, rule.name)
        return conditions.unknownCondition(isEarly: isEarly).map { RuleProblem(rule.name, .alarmLacksCondition($0)) }
    }

    // MARK: Verdicts

    /// Compares the verdict of an alarm with the fact set, and announces the difference.
    private mutating func evaluate(
        _ place: Int, at time: Duration, _ values: CurrentValues, _ announcer: inout AlarmAnnouncer, _ step: inout Step
    ) {
        assert(step.decides(alarms[place]), "alarm \(rule.name) is evaluated by a gateway that does not own it")
        if let missed = alarms[place].takeMissedBeginning(rule, &conditions, step) {
            announcer.raise(missed, alarms[place].key, of: alarms[place].evidence.source, as: .beyondLimit, &step)
        }
        let announced = alarms[place].announcedState(under: rule, step)
        let verdict = alarms[place].verdict(rule, &conditions, announced: announced, at: time, values, step)
        if verdict != announced {
            announce(verdict, after: announced, of: alarms[place], values, &announcer, &step)
        } else if step.index.alarm(alarms[place].key)?.isCommandWaiting == true, alarms[place].evidence.isLive {
            announcer.sendWaitingCommand(of: alarms[place].key, by: rule, &step)
        }
    }

    private func announce(
        _ state: AlarmState, after announced: AlarmState, of alarm: Alarm, _ values: CurrentValues,
        _ announcer: inout AlarmAnnouncer,
        _ step: inout Step
    ) {
        let source = alarm.evidence.source
        let lacksInput =
            source.series.device == .derived && announcer.incompleteResults.contains(source.series.metric)
        var change = alarm.change(to: state, rule, conditions, lacksInput: lacksInput, values, step)
        let grouping = SilenceGrouping(silence: rule.silence ?? .zero)
        switch state {
        case .normal:
            if announced == .silent, !conditions.isDisarmed {
                change.gatherTime = grouping.waitAtEnd(of: alarm.key, step)
            }
            return announcer.clear(change, alarm.key, &step)
        case .silent:
            let others = alarms.prefix(SilenceGrouping.searchLimit).map(\.evidence)
            change.gatherTime = grouping.waitAtBeginning(for: others, now: step.now)
        case .beyondLimit: break
        }
        if announced == .normal, alarm.mayBeOutdated(step) { step.provisional.add(alarm: alarm.key) }
        announcer.raise(change, alarm.key, of: source, as: state, &step)
    }

    // MARK: The alarm that no series matches

    /// Raises the alarm that no series has matched a rule with `silent`. Returns the time at which that is due.
    private mutating func evaluateAbsence(_ announcer: inout AlarmAnnouncer, _ step: inout Step) -> Duration? {
        guard let silence = rule.silence, !rule.hasRetiredSeries else { return nil }
        let due = since + silence
        let key = key(of: nil, step)
        guard step.isolation.heardUntil > due, step.index.alarm(key) == nil,
            conditions.admits(since...due, by: rule, at: step.now)
        else { return due }
        let detail = "no sensor matching \(rule.series.pattern) has reported"
        let change = AlarmChange(rule: rule, series: key.subject, isActive: true, detail: detail)
        announcer.raise(change, key, of: nil, as: .silent, &step)
        return due
    }

    /// The end of that alarm; `nil` while it lasts.
    var endOfAbsence: AlarmChange? {
        let detail: String
        if rule.silence == nil || rule.hasRetiredSeries {
            detail = "\(rule.series.pattern) is not watched for silence any more"
        } else if !alarms.isEmpty {
            detail = "a sensor matching \(rule.series.pattern) now reports"
        } else if let cause = conditions.disarmingCause {
            detail = "\(rule.series.pattern) \(cause)"
        } else {
            return nil
        }
        return AlarmChange(rule: rule, series: rule.absence, isActive: false, detail: detail)
    }
}
