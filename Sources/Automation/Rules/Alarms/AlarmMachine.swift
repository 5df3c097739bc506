import Catalogue
import Duties
import Model

/// Keeps the alarms of all rules. Every gateway collects their evidence. The *owner* of an alarm compares its verdict
/// with the fact set, and announces the difference. A takeover, a restart and the end of a partition are thus one case.
///
/// | question | where |
/// |---|---|
/// | Which alarms get a reading? | `AlarmMachine+Evidence.swift` |
/// | Which state should one alarm have? | ``Alarm``, with its ``AlarmEvidence`` and the ``AlarmConditions`` of its rule |
/// | Who owns it? | `RuleSet+Scope.swift` |
/// | When is it evaluated? | ``AlarmGroup`` |
/// | What follows from a change? | ``AlarmAnnouncer`` |
///
/// Invariant: there are at most ``AlarmRule/alarmLimit`` alarms.
struct AlarmMachine: Sendable {
    /// One group for each rule, in the order of the configuration.
    var groups: [AlarmGroup] = []
    var announcer = AlarmAnnouncer()
    /// `true` if a series has got no alarm because of the limit.
    private(set) var isOverLimit: Bool = false
    /// The rules that may miss an alarm, as the last tick has found.
    private(set) var problems: [RuleProblem] = []
    /// The earliest time at which a verdict can change without an event, as the last tick has found; `nil` for never.
    private(set) var deadline: Duration?
    /// `true` until the alarms of the ring have replaced a missing fact set.
    private var mayInherit: Bool
    /// The timers of the last process, until their alarms exist.
    private var savedTimers: SavedTimers

    /// - Parameter hasFacts: `false` if no earlier process has left a fact set.
    init(hasFacts: Bool, timers: SavedTimers) {
        mayInherit = !hasFacts
        savedTimers = timers
    }

    // MARK: Views

    private var count: Int { groups.reduce(0) { $0 + $1.alarms.count } }

    var isConsistent: Bool { count <= AlarmRule.alarmLimit && groups.allSatisfy(\.isConsistent) }

    /// The series of which alarms have got readings.
    var heardSeries: [Series] {
        groups.flatMap { $0.alarms.compactMap { $0.evidence.hasReading ? $0.evidence.source.series : nil } }
    }

    /// Returns the rules that this gateway decides, unless their conditions disarm them.
    func armedRules(_ step: Step) -> [AlarmRule] {
        groups.filter { $0.isOwned(step) && !$0.conditions.isDisarmed }.map(\.rule)
    }

    /// Returns the running timers of the alarms that are not active, so that they can be saved.
    ///
    /// - Parameter isFinal: `true` at a stop, which also saves the timers that have only just begun.
    func timers(
        of gateway: String, isFinal: Bool, _ values: CurrentValues, _ index: FactIndex, _ isolation: Isolation,
        at timestamp: Timestamp
    )
        -> SavedTimers
    {
        var timers = SavedTimers()
        for group in groups {
            for alarm in group.alarms where index.alarm(alarm.key) == nil && [nil, gateway].contains(alarm.key.owner) {
                alarm.addTimers(
                    to: &timers, group.rule, group.conditions, isFinal: isFinal, values, isolation, at: timestamp)
            }
        }
        return timers
    }

    /// Returns `true` if the violation of a saved hold is over, although another one may have begun. A hold of the last
    /// process has not ended while it waits for its first value.
    func hasEnded(hold: SavedTimer, now: Duration) -> Bool {
        guard let group = groups.first(where: { $0.duty == hold.duty }),
            let place = group.place(of: hold.subject)
        else { return false }
        let evidence = group.alarms[place].evidence
        return evidence.savedHold == nil && (evidence.violationTime(at: now) ?? .zero) < hold.elapsed
    }

    /// Returns the evidence of each common series, to be sent to the peers.
    func evidence(_ values: CurrentValues, _ step: Step) -> [(duty: DutyID, evidence: [EvidenceReport])] {
        groups.map { group in
            let reports = group.alarms.filter(\.key.isCommon).map {
                $0.evidence.report(
                    by: group.rule, values, heardUntil: step.heardUntil($0.evidence.source), now: step.now)
            }
            return (group.duty, reports)
        }
    }

    // MARK: Rules

    /// Adopts new rules. The alarms of a rule that keeps its series go on with their timers, also under a new name.
    ///
    /// - Parameters:
    ///   - recalled: The series in the ring. They are watched from now on.
    ///   - stored: The metrics of the alarms that are active by the ring.
    ///   - wasSite: `true` if the former rules were those of a site.
    mutating func setRules(
        recalled: [SiteSeries], stored: Set<String>, wasSite: Bool, _ values: CurrentValues, _ step: inout Step
    ) {
        announcer.restore(stored: stored)
        isOverLimit = false
        let earlier = exchange(&groups, with: [])
        announcer.newNames = announcer.newNames.filter { duty, _ in
            step.index.alarms.contains { $0.content.key.duty == duty }
        }
        announcer.formerEscalations = Dictionary(earlier.map { ($0.duty, $0.rule.escalation) }) { $1 }
        let removed = earlier.filter { old in !step.rules.alarms.contains { $0.duty == old.duty } }
        for new in step.rules.alarms {
            var predecessor = earlier.first { $0.duty == new.duty && $0.rule.watchesSame(as: new.rule) }
            if predecessor == nil, let renamed = removed.first(where: { $0.rule.isRenamed(to: new.rule) }) {
                announcer.newNames[renamed.duty] = new.rule.name
                predecessor = renamed
            }
            groups.append(
                AlarmGroup(new, continuing: predecessor, hasOtherScope: wasSite != step.rules.isSite, values, step))
        }
        watch(recalled, step)
        followScope(&step)
        if exchange(&mayInherit, with: false) { inheritAlarms(&step) }
    }

    /// Adopts the limits that have changed in a bucket.
    mutating func setLimits(_ values: CurrentValues, _ step: Step) {
        assert(groups.map(\.duty) == step.rules.alarms.map(\.duty), "the alarms differ from those of the rules")
        for (index, new) in zip(groups.indices, step.rules.alarms) {
            groups[index].setLimits(of: new.rule, values, now: step.now)
        }
    }

    /// Adds the alarms of these series, so that their silence counts from now on.
    mutating func watch(_ sources: [SiteSeries], _ step: Step) {
        for index in groups.indices {
            for source in sources where groups[index].matches(source, step) && step.rules.exists(source) {
                _ = place(of: source, in: index, step)
            }
        }
    }

    /// Returns the place of a series' alarm in a group. A new alarm is added; the result is `nil` if there is no room.
    mutating func place(of source: SiteSeries, in index: Int, _ step: Step) -> Int? {
        let subject = step.rules.subject(of: source)
        if let place = groups[index].place(of: subject) { return place }
        guard count < AlarmRule.alarmLimit else {
            isOverLimit = true
            return nil
        }
        let rule = groups[index].rule
        let key = groups[index].key(of: source, step)
        var evidence = AlarmEvidence(source, states: step.rules.states(of: source), now: step.now)
        evidence.resume(savedTimers.remove(of: subject, duty: key.duty), by: rule)
        return groups[index].add(Alarm(key, ruleName: rule.name, evidence: evidence, step.rules))
    }

    /// Continues the active alarms of series that have become common or private, or have got another name.
    private mutating func followScope(_ step: inout Step) {
        for (entry, active) in step.index.alarms
        where (active.key.owner ?? entry.author) == step.name || step.decides(active) {
            guard let group = groups.first(where: { $0.duty == active.key.duty }) else { continue }
            let isAbsence = active.key.subject == group.rule.absence
            let former = isAbsence ? nil : active.source ?? SiteSeries(description: active.key.subject, board: nil)
            let source =
                active.key.isCommon && step.rules.isSite ? former : former.map(step.inPresentScope)
            let key = group.key(of: source, step)
            guard key != active.key, [nil, step.name].contains(key.owner), source.map(step.rules.exists) ?? isAbsence
            else { continue }
            announcer.move(active.key, to: key, of: source, &step)
        }
    }

    /// Enters the alarms that only the ring has. People have got them, and their commands were sent.
    private func inheritAlarms(_ step: inout Step) {
        for group in groups {
            for alarm in group.alarms where [nil, step.name].contains(alarm.evidence.source.board) {
                let source = alarm.evidence.source
                let formerMetric = AlarmRule.metric(name: group.rule.name, subject: source.series.description)
                guard announcer.isStored(formerMetric), step.index.alarm(alarm.key) == nil else { continue }
                announcer.resume(alarm.key, of: source, by: group.rule, &step)
            }
        }
    }

    // MARK: Time

    /// Evaluates the alarms that are due, and ends those that nothing watches any more.
    mutating func tick(_ values: CurrentValues, _ step: inout Step) {
        for index in groups.indices where groups[index].followsTime { groups[index].advance(values, step) }
        deadline = nil
        guard step.isInformed || !step.rules.isSite else { return }
        for (entry, active) in step.index.alarms { review(active, raisedBy: entry.author, &step) }
        for index in groups.indices where groups[index].isOwned(step) {
            deadline = deadline.orEarlier(groups[index].evaluateDueAlarms(values, &announcer, &step))
        }
        step.facts.commit()
        announcer.endStoredAlarms(&step)
        problems = groups.indices.compactMap { groups[$0].isOwned(step) ? groups[$0].problem(step) : nil }
    }

    /// Ends an active alarm whose gateway, rule or device is gone. If this gateway has not seen its series yet, it
    /// watches that from now on.
    private mutating func review(_ active: ActiveAlarm, raisedBy author: String, _ step: inout Step) {
        let key = active.key
        if let owner = key.owner, owner != step.name {
            let members = step.duties.knownPeers
            let wasRemoved = !members.isEmpty && !members.contains(owner)
            if wasRemoved, step.isInformed, step.isResponsible(for: owner) { announcer.clearUnwatched(active, &step) }
            return
        }
        guard !key.isCommon || step.isInformed else { return }
        guard let index = groups.firstIndex(where: { $0.duty == key.duty }) else {
            // A peer may still have the rule.
            if !key.isCommon || step.isAbandoned(key.duty, of: author) { announcer.clearUnwatched(active, &step) }
            return
        }
        guard groups[index].key(of: active.source, step).isCommon == key.isCommon else {
            // It is of a device that this gateway does not share with its peers, or no longer has.
            let isOwn = author == step.name || !step.duties.knownPeers.contains(author)
            if isOwn { announcer.clearUnwatched(active, &step) }
            return
        }
        guard step.decides(active), groups[index].place(of: key.subject) == nil else { return }
        if case let renamed = groups[index].key(of: active.source, step), active.source != nil, renamed != key {
            return announcer.move(key, to: renamed, of: active.source, &step)
        }
        if key.subject == groups[index].rule.absence {
            if let end = groups[index].endOfAbsence { announcer.clear(end, key, &step) }
        } else if let source = active.source, groups[index].matches(source, step), step.rules.exists(source) {
            _ = place(of: source, in: index, step)
        } else {
            announcer.clearUnwatched(active, &step)
        }
    }
}
