import Catalogue
import Duties
import Model

/// Decides when alarms begin and end. Every gateway collects the evidence. The *owner* of an alarm compares it with the
/// ledger, and announces the difference. A takeover, a restart and the end of a partition are thus the same case.
///
/// In a site, the owner is the holder of the rule's duty. Otherwise it is the gateway that stores the series.
///
/// Invariant: there are at most ``AlarmRule/alarmLimit`` alarms, and one for each rule and series.
struct AlarmMachine: Sendable {
    private struct Alarm: Sendable {
        let key: AlarmKey
        /// In the device `(alarms)`.
        let metric: String
        var evidence: AlarmEvidence
        /// Without a site: since when the ring has it as active, and the ledger does not.
        var missingSince: Duration?
    }

    /// The alarms of one rule.
    private struct Watch: Sendable {
        let duty: DutyID
        var rule: AlarmRule
        let since: Duration
        var conditions = AlarmConditions()
        var alarms: [Alarm] = []
        /// By the subject of the key.
        var places: [String: Int] = [:]
        /// `true` if time alone changes its conditions or its values.
        let followsTime: Bool
        /// `true` if it needs a condition or a key, which may be missing.
        let mayBeUnable: Bool

        init(duty: DutyID, rule: AlarmRule, since: Duration) {
            self.duty = duty
            self.rule = rule
            self.since = since
            followsTime = rule.hasConditions || rule.aggregate.followsTime
            mayBeUnable = rule.hasConditions || !rule.limitKeys.isEmpty
        }
    }

    /// A gateway that returns gets the newest readings of its peers within this time.
    private static let copyTime = Duration.seconds(15)

    private(set) var isOverLimit = false
    /// Those of the rules that may miss an alarm.
    private(set) var problems: [RuleProblem] = []
    /// The earliest time at which a verdict can change without an event, as the last tick has found; `nil` for never.
    private(set) var deadline: Duration?
    /// Without a site: the metrics of the alarms that peers have stored as active.
    var peerAlarms: Set<String> = []
    /// The names of the derived series that lack an input. It may be the probe that has raised an alarm.
    var incompleteResults: Set<String> = []
    private var watches: [Watch] = []
    private var announcer = AlarmAnnouncer()
    /// `true` until the alarms from before the site are taken over.
    private var mayInherit: Bool
    /// The timers of the last process, until their alarms exist.
    private var savedTimers: SavedTimers

    /// - Parameter hasLedger: `false` if no earlier process has left one.
    init(hasLedger: Bool, timers: SavedTimers) {
        mayInherit = !hasLedger
        savedTimers = timers
    }

    private var count: Int { watches.reduce(0) { $0 + $1.alarms.count } }

    var isConsistent: Bool {
        count <= AlarmRule.alarmLimit && watches.allSatisfy { $0.places.count == $0.alarms.count }
    }

    /// The series of which alarms have got readings.
    var heardSeries: [Series] { watches.flatMap(\.alarms).filter(\.evidence.hasReading).map(\.evidence.source.series) }

    /// The rules that this gateway decides, unless their conditions disarm them.
    func armedRules(_ step: Step) -> [AlarmRule] {
        watches.indices.filter { owns($0, step) && watches[$0].conditions.disarmingCause == nil }.map {
            watches[$0].rule
        }
    }

    /// Returns the running timers of the alarms that are not active. The time in which `when` or a schedule has
    /// disarmed an alarm is left out.
    ///
    /// - Parameter isFinal: `true` at a stop. Otherwise only the timers count that have come so far that a write is
    ///   worth its wear: a sound sensor is always in some silence.
    func timers(isFinal: Bool, _ index: LedgerIndex, _ isolation: Isolation, at stamp: Stamp) -> SavedTimers {
        let now: Duration = stamp.sinceBoot
        var timers: SavedTimers = SavedTimers()
        for watch in watches {
            for alarm in watch.alarms where index.alarm(alarm.key) == nil && alarm.evidence.reader != .peer {
                func timer(_ time: Duration, of length: Duration, from least: Duration) -> SavedTimer? {
                    let elapsed: Duration = min(watch.conditions.armedTime(since: now - time, at: now), length)
                    guard elapsed > least else { return nil }
                    timers.shortestLength = timers.shortestLength.orEarlier(length)
                    return SavedTimer(
                        duty: watch.duty, subject: alarm.key.subject, elapsed: elapsed, savedAt: stamp.wall)
                }
                if alarm.evidence.isRingOutdated(for: watch.rule) {
                    timers.outdatedValues.append(
                        SavedTimer(duty: watch.duty, subject: alarm.key.subject, elapsed: .zero, savedAt: stamp.wall))
                }
                let hold: Duration = watch.rule.hold
                let running: SavedTimer? = alarm.evidence.violationTime(at: now).flatMap {
                    timer($0, of: hold, from: isFinal ? .zero : hold / SavedTimers.savesPerLength)
                }
                if let saved: SavedTimer = running ?? alarm.evidence.savedHold { timers.holds.append(saved) }
                guard let silence: Duration = watch.rule.silence else { continue }
                let quietTime: Duration = alarm.evidence.quietTime(heardUntil: isolation.heardUntil)
                let shortest: Duration = max(isFinal ? .zero : silence / 2, SavedTimers.shortestSilence)
                if let saved = timer(quietTime, of: silence, from: shortest) { timers.silences.append(saved) }
            }
        }
        return timers
    }

    /// For peers.
    func evidence(_ step: Step) -> [(duty: DutyID, evidence: [AlarmEvidence])] {
        watches.map { watch in
            let all = watch.alarms.map(\.evidence)
            return (watch.duty, all.map { $0.including(deafnessSince: step.heardUntil($0.source), now: step.now) })
        }
    }

    // MARK: Rules

    /// Alarms of a rule that keeps its series go on with their timers, also under a new name.
    ///
    /// - Parameters:
    ///   - recalled: The series in the ring. They are watched from now on.
    ///   - stored: The alarms that are active by the ring.
    mutating func setRules(recalled: [SiteSeries], stored: Set<String>, wasSite: Bool, _ step: inout Step) {
        let isSite = step.rules.isSite
        announcer.restore(stored: stored)
        // The alarms of a gateway that joins or leaves a site are entered anew from their stored states.
        let own = step.index.alarms.filter { $0.entry.author == step.name && ($0.content.key.owner == nil) != isSite }
        for alarm in own { step.ledger.end(alarm.content.key) }
        mayInherit = mayInherit || !isSite || !own.isEmpty
        isOverLimit = false
        let earlier = exchange(&watches, with: [])
        announcer.newNames = announcer.newNames.filter { old in
            step.index.alarms.contains { $0.content.key.duty == old.key }
        }
        announcer.formerEscalations = Dictionary(earlier.map { ($0.duty, $0.rule.escalation) }) { $1 }
        for (index, alarm) in step.rules.alarms.enumerated() {
            let same = earlier.first { $0.duty == alarm.duty && $0.rule.watchesSame(as: alarm.rule) }
            let renamed = earlier.first { old in
                same == nil && old.rule.isRenamed(to: alarm.rule) && !step.rules.alarms.contains { $0.duty == old.duty }
            }
            if let renamed { announcer.newNames[renamed.duty] = alarm.rule.name }
            let old = wasSite == isSite ? same ?? renamed : nil
            var watch = Watch(duty: alarm.duty, rule: alarm.rule, since: old?.since ?? step.now)
            if let old, alarm.rule.hasConditions { watch.conditions = old.conditions }
            for var kept in old?.alarms ?? [] where alarm.rule.matches(kept.evidence.source.series) {
                guard kept.evidence.reader == .peer || step.rules.exists(kept.evidence.source) else { continue }
                kept.evidence.followCorrections(step)
                if let old, old.rule != alarm.rule {
                    kept.evidence.adapt(to: alarm.rule, from: old.rule, now: step.now)
                }
                if renamed != nil {
                    let key = AlarmKey(duty: alarm.duty, subject: kept.key.subject, owner: kept.key.owner)
                    kept = Alarm(
                        key: key, metric: AlarmRule.metric(name: alarm.rule.name, subject: key.subject),
                        evidence: kept.evidence)
                }
                watch.places[kept.key.subject] = watch.alarms.count
                watch.alarms.append(kept)
            }
            watches.insert(watch, at: index)
        }
        watch(recalled, step)
        if isSite, exchange(&mayInherit, with: false) { inherit(&step) }
    }

    /// Adopts the limits that have changed in a bucket.
    mutating func setLimits(_ step: Step) {
        for (index, alarm) in zip(watches.indices, step.rules.alarms) where watches[index].rule != alarm.rule {
            let old = exchange(&watches[index].rule, with: alarm.rule)
            for place in watches[index].alarms.indices {
                watches[index].alarms[place].evidence.adapt(to: alarm.rule, from: old, now: step.now)
            }
        }
    }

    /// Begins to count the silence of these series.
    mutating func watch(_ sources: [SiteSeries], _ step: Step) {
        for index in watches.indices {
            for source in sources where matches(source, index, step) && step.rules.exists(source) {
                _ = place(of: source, in: index, step)
            }
        }
    }

    /// A pattern such as `pump/*` means the sensors of a relay, and not its on/off series.
    private func matches(_ source: SiteSeries, _ watch: Int, _ step: Step) -> Bool {
        let rule = watches[watch].rule
        return rule.matches(source.series)
            && (!step.isOfRelay(source.series) || rule.series.pattern.hasSuffix(RelaySeries.metric))
    }

    /// The index of a series' alarm, which is added if it is new; `nil` if there is no room.
    private mutating func place(of source: SiteSeries, in watch: Int, _ step: Step) -> Int? {
        let subject = source.description
        if let place = watches[watch].places[subject] { return place }
        guard count < AlarmRule.alarmLimit else {
            isOverLimit = true
            return nil
        }
        let metric = AlarmRule.metric(name: watches[watch].rule.name, subject: subject)
        watches[watch].places[subject] = watches[watch].alarms.count
        var evidence = AlarmEvidence(source, now: step.now)
        evidence.resume(savedTimers.remove(of: subject, duty: watches[watch].duty), by: watches[watch].rule)
        watches[watch].alarms.append(Alarm(key: key(subject, watch, step), metric: metric, evidence: evidence))
        return watches[watch].alarms.count - 1
    }

    private func key(_ subject: String, _ watch: Int, _ step: Step) -> AlarmKey {
        AlarmKey(duty: watches[watch].duty, subject: subject, owner: step.rules.isSite ? nil : step.name)
    }

    /// People were told of these before the gateway joined the site, and their commands were sent.
    private mutating func inherit(_ step: inout Step) {
        for watch in watches {
            for alarm in watch.alarms where [nil, step.name].contains(alarm.evidence.source.board) {
                let source = alarm.evidence.source
                guard announcer.isStored(AlarmRule.metric(name: watch.rule.name, subject: source.series.description)),
                    step.index.alarm(alarm.key) == nil
                else { continue }
                announcer.resume(alarm.key, of: source, by: watch.rule, notifies: false, &step)
            }
        }
    }

    // MARK: Evidence

    /// - Parameters:
    ///   - duties: Those of the rules that match the series.
    ///   - isCurrent: `false` for a confirmation of a value that is no longer the current one.
    mutating func observe(_ reading: Observation, for duties: [DutyID], isCurrent: Bool, _ step: inout Step) {
        let isHandedOver = !step.rules.isSite && reading.origin == .peer
        if reading.kind.isConfirmation || reading.kind == .ended { follow(reading, for: duties) }
        if reading.kind == .ended { loseValue(of: reading.source, at: reading.time) }
        guard isHandedOver || reading.kind != .ended else { return }
        for index in watches.indices where duties.contains(watches[index].duty) {
            let rule = watches[index].rule
            if step.isOfRelay(reading.series), !matches(reading.source, index, step) { continue }
            guard isHandedOver || reading.kind.isConfirmation || step.now - reading.time <= rule.maximumAge else {
                observeHistory(reading, for: [watches[index].duty], step)
                continue
            }
            guard let place = place(of: reading.source, in: index, step),
                watches[index].alarms[place].evidence.accepts(reading, now: step.now)
            else { continue }
            let key = watches[index].alarms[place].key
            guard !reading.kind.isConfirmation else {
                if reading.kind == .repeated { watches[index].alarms[place].evidence.repeated(at: reading.time) }
                if isCurrent { confirm(reading, at: place, in: index, step) }
                continue
            }
            guard !isHandedOver else {
                watches[index].alarms[place].evidence.handOver(reading)
                watches[index].alarms[place].missingSince = nil
                announcer.handOver(key, metric: watches[index].alarms[place].metric, &step)
                continue
            }
            if watches[index].alarms[place].evidence.reader == .peer {
                let isActive = peerAlarms.contains(watches[index].alarms[place].metric)
                watches[index].alarms[place].evidence.reader = isActive ? .successor : .thisGateway
            }
            // The value of a condition may come later in the same message, so that the next tick decides.
            let decides = owns(index, step) && !rule.hasConditions
            // A verdict for the time of that reading would end the silence that has followed it.
            let precedesSilence: Bool =
                watches[index].alarms[place].evidence.isRecalled(reading, now: step.now)
                && step.index.alarm(key)?.state(under: rule) == .silent
            watches[index].alarms[place].evidence.observe(
                reading, by: rule, mayBeMissed: !decides && step.index.alarm(key) == nil, step)
            if decides { evaluate(place, in: index, at: precedesSilence ? step.now : reading.time, &step) }
        }
    }

    /// The next tick draws the verdict.
    private mutating func confirm(_ current: Observation, at place: Int, in watch: Int, _ step: Step) {
        let rule: AlarmRule = watches[watch].rule
        guard rule.hasThreshold, watches[watch].alarms[place].evidence.reader != .peer else { return }
        let isActive: Bool = step.index.alarm(watches[watch].alarms[place].key) != nil
        watches[watch].alarms[place].evidence.confirm(current, by: rule, mayBeMissed: !isActive, step)
    }

    /// Gets a reading that is too old to be current, or that waits for the end of its burst.
    mutating func observeHistory(_ reading: Observation, for duties: [DutyID], _ step: Step) {
        for index in watches.indices where duties.contains(watches[index].duty) && watches[index].rule.hasThreshold {
            guard matches(reading.source, index, step), let place = place(of: reading.source, in: index, step) else {
                continue
            }
            watches[index].alarms[place].evidence.observeHistory(reading, by: watches[index].rule, step)
        }
    }

    /// Gives the alarms that have had no reading their current values, or else the stored ones.
    ///
    /// - Parameters:
    ///   - stored: The newest value of each series in the ring.
    ///   - startedAt: The start of this process.
    mutating func recall(_ stored: [Observation], _ values: CurrentValues, startedAt: Duration, _ step: Step) {
        let bySubject: [String: Observation] = Dictionary(stored.map { ($0.source.description, $0) }) { $1 }
        let failed: Set<String> = Set(step.index.faults.compactMap(\.content.failure).filter(\.isOfSensor).map(\.name))
        // A GPIO line is read again within a second.
        let earliest: Duration = max(startedAt + RuleTiming.catchUpTime, step.now + .seconds(2))
        for index in watches.indices {
            let rule: AlarmRule = watches[index].rule
            for (place, alarm) in watches[index].alarms.enumerated() where !alarm.evidence.hasReading {
                let source: SiteSeries = alarm.evidence.source
                if var newest: Observation = bySubject[alarm.key.subject] {
                    if failed.contains(source.series.description) { newest.kind = .ended }
                    watches[index].alarms[place].evidence.recall(newest, by: rule, notBefore: earliest, step)
                }
                guard let current: Observation = values[source]?.current else { continue }
                if current.kind == .ended {
                    watches[index].alarms[place].evidence.loseValue(at: step.now, by: rule)
                } else if step.now - current.time <= rule.maximumAge, step.rules.isSite || current.origin != .peer {
                    confirm(current, at: place, in: index, step)
                }
            }
        }
    }

    /// Returns the request for the stored readings of the next window that lacks them; `nil` if none does.
    ///
    /// - Parameter downtime: See ``HistoryRequest/Refill/downtime``.
    mutating func nextRefill(downtime: ClosedRange<Duration>?, _ step: Step) -> HistoryRequest? {
        for index in watches.indices {
            let rule: AlarmRule = watches[index].rule
            guard rule.window != nil, let place = watches[index].alarms.firstIndex(where: \.evidence.needsRefill) else {
                continue
            }
            watches[index].alarms[place].evidence.needsRefill = false
            let alarm: Alarm = watches[index].alarms[place]
            let refill: HistoryRequest.Refill = HistoryRequest.Refill(
                alarm.key, rule: rule, window: AlarmWindow(rule, on: alarm.evidence.source, step), downtime: downtime)
            guard let span: Duration = rule.armedPartOfWindow(before: step.wall) else { continue }
            return HistoryRequest(alarm.evidence.source, for: .window(refill), span: span, at: step.stamp)
        }
        return nil
    }

    mutating func adopt(_ refill: HistoryRequest.Refill, _ step: Step) {
        guard let index = watches.firstIndex(where: { $0.duty == refill.key.duty }),
            watches[index].rule.hasSameWindow(as: refill.rule), let place = watches[index].places[refill.key.subject]
        else { return }
        watches[index].alarms[place].evidence.adopt(refill, by: watches[index].rule, step)
    }

    private mutating func follow(_ news: Observation, for duties: [DutyID]) {
        for index in watches.indices
        where watches[index].rule.aggregate.followsTime && duties.contains(watches[index].duty) {
            guard let place = watches[index].places[news.source.description] else { continue }
            watches[index].alarms[place].evidence.follow(news)
        }
    }

    mutating func loseValue(of source: SiteSeries, at time: Duration) {
        let subject = source.description
        for index in watches.indices {
            guard let place = watches[index].places[subject] else { continue }
            watches[index].alarms[place].evidence.loseValue(at: time, by: watches[index].rule)
        }
    }

    mutating func noteRetained(_ value: Value, of source: SiteSeries, _ step: Step) {
        let subject: String = source.description
        for index in watches.indices {
            guard let place: Int = watches[index].places[subject] else { continue }
            watches[index].alarms[place].evidence.noteRetained(value, by: watches[index].rule, step)
        }
    }

    /// Gets a retained value that differs from the newest reading.
    mutating func observeRetained(_ retained: Observation, for duties: [DutyID], _ step: Step) {
        for index in watches.indices where duties.contains(watches[index].duty) && watches[index].rule.hasThreshold {
            guard matches(retained.source, index, step), let place: Int = place(of: retained.source, in: index, step)
            else { continue }
            watches[index].alarms[place].evidence.observeRetained(retained, by: watches[index].rule, step)
        }
    }

    mutating func pauseHolds(where isUnreachable: (SiteSeries) -> Bool, now: Duration) {
        for index in watches.indices {
            for place in watches[index].alarms.indices {
                if isUnreachable(watches[index].alarms[place].evidence.source) {
                    watches[index].alarms[place].evidence.becameUnreachable(at: now, by: watches[index].rule)
                } else {
                    watches[index].alarms[place].evidence.becameReachable(at: now)
                }
            }
        }
    }

    /// Adds the evidence of a peer of the site.
    mutating func merge(_ lists: [(duty: DutyID, evidence: [AlarmEvidence])], _ step: Step) {
        for (duty, evidence) in lists {
            guard let index = watches.firstIndex(where: { $0.duty == duty }) else { continue }
            for other in evidence where matches(other.source, index, step) && step.rules.exists(other.source) {
                guard let place = place(of: other.source, in: index, step) else { continue }
                watches[index].alarms[place].evidence.merge(
                    other, by: watches[index].rule, heardUntil: step.heardUntil(other.source), now: step.now)
            }
        }
    }

    /// The gateway could not listen for this time.
    mutating func discountSilence(by time: Duration) {
        for index in watches.indices {
            for place in watches[index].alarms.indices {
                watches[index].alarms[place].evidence.discountSilence(by: time)
            }
        }
    }

    /// An alarm that a merge has changed shows that its holder has seen what this gateway has seen.
    mutating func ledgerMerged(from earlier: LedgerIndex, _ step: Step) {
        for index in watches.indices {
            for (place, alarm) in watches[index].alarms.enumerated() where alarm.evidence.missed != nil {
                guard step.index.alarm(alarm.key) != earlier.alarm(alarm.key) else { continue }
                watches[index].alarms[place].evidence.missed = nil
            }
        }
    }

    // MARK: Verdicts

    private func owns(_ watch: Int, _ step: Step) -> Bool { !step.rules.isSite || step.decides(watches[watch].duty) }

    mutating func tick(_ values: CurrentValues, _ step: inout Step) {
        for index in watches.indices where watches[index].followsTime {
            let rule = watches[index].rule
            if rule.hasConditions { updateConditions(index, values, step) }
            guard rule.aggregate.followsTime else { continue }
            for place in watches[index].alarms.indices {
                watches[index].alarms[place].evidence.advance(to: step.now, by: rule, step)
            }
        }
        deadline = nil
        guard step.isInformed || !step.rules.isSite else { return }
        for (entry, alarm) in step.index.alarms { checkSubject(of: alarm, raisedBy: entry.author, &step) }
        for watch in watches.indices where owns(watch, step) {
            evaluateDueAlarms(of: watch, &step)
            if watches[watch].alarms.isEmpty { checkAbsence(watch, &step) }
        }
        step.ledger.commit()
        announcer.endStoredAlarms(&step) { [watches] in
            watches.flatMap { $0.alarms.lazy.filter { $0.missingSince != nil }.map(\.metric) }
        }
        problems = watches.indices.filter { watches[$0].mayBeUnable && owns($0, step) }.compactMap {
            problem(of: watches[$0], step)
        }
    }

    private mutating func evaluateDueAlarms(of watch: Int, _ step: inout Step) {
        if watches[watch].followsTime { deadline = step.now }
        for place in watches[watch].alarms.indices {
            guard let due = deadline(of: place, in: watch, step) else { continue }
            deadline = deadline.orEarlier(due)
            if due <= step.now { evaluate(place, in: watch, at: step.now, &step) }
        }
    }

    private func deadline(of place: Int, in watch: Int, _ step: Step) -> Duration? {
        let mayBeActive =
            step.ledger.index.alarm(watches[watch].alarms[place].key) != nil
            || announcer.isStored(watches[watch].alarms[place].metric)
            || watches[watch].alarms[place].missingSince != nil
        if mayBeActive { return step.now }
        return watches[watch].alarms[place].evidence.deadline(
            silence: watches[watch].rule.silence, hold: watches[watch].rule.hold, now: step.now)
    }

    private mutating func updateConditions(_ watch: Int, _ values: CurrentValues, _ step: Step) {
        let rule = watches[watch].rule
        let wasDisarmed = watches[watch].conditions.disarmingCause != nil
        let age = step.now - watches[watch].since
        watches[watch].conditions.update(rule, age: age, values, step)
        // What a pump has drawn is no leak.
        guard wasDisarmed, rule.window != nil else { return }
        for place in watches[watch].alarms.indices { watches[watch].alarms[place].evidence.clearWindow() }
    }

    private func problem(of watch: Watch, _ step: Step) -> RuleProblem? {
        let rule = watch.rule
        let thresholds = rule.limitKeys.map(Threshold.state) + rule.unless.map(\.threshold)
        if let problem = thresholds.lazy.compactMap({ $0.problem(in: step.setpoints) }).first {
            return RuleProblem(rule.name, .alarmLacksLimit(problem))
        }
        let isEarly = step.awaitsFirstReading(since: watch.since, for: rule.maximumAge, unless: .alarmUnable, rule.name)
        return watch.conditions.unknownCondition(isEarly: isEarly).map {
            RuleProblem(rule.name, .alarmLacksCondition($0))
        }
    }

    private mutating func evaluate(_ place: Int, in watch: Int, at time: Duration, _ step: inout Step) {
        let reader = watches[watch].alarms[place].evidence.reader
        guard reader != .peer else { return }
        watches[watch].alarms[place].evidence.reader = .thisGateway
        let rule = watches[watch].rule
        let key = watches[watch].alarms[place].key
        let source = watches[watch].alarms[place].evidence.source
        if let missed = watches[watch].alarms[place].evidence.takeMissed(now: step.now), step.index.alarm(key) == nil,
            watches[watch].conditions.admits(missed, by: rule)
        {
            let change = AlarmChange(
                rule: rule, series: key.subject, isActive: true, detail: missed.detail, measurement: missed.measurement,
                title: step.rules.catalogue.title(of: source.series, on: source.board))
            announcer.raise(change, key, of: source, as: .beyondLimit, &step)
        }
        guard step.rules.isSite || reconcileWithRing(place, in: watch, at: time, &step) else { return }
        // The former reader may be dead, and what its command has switched on must still be switched off.
        let announced = reader == .successor ? .beyondLimit : step.index.alarm(key)?.state(under: rule) ?? .normal
        let verdict = verdict(place, in: watch, announced: announced, at: time, step)
        guard verdict != announced || reader == .successor else {
            if step.index.alarm(key)?.isCommandWaiting == true, watches[watch].alarms[place].evidence.isLive {
                announcer.sendWaitingCommand(of: key, by: rule, &step)
            }
            return
        }
        let evidence = watches[watch].alarms[place].evidence
        var detail =
            verdict == .silent
            ? "is silent for \(rule.silence?.text ?? "")"
            : watches[watch].conditions.disarmingCause
                ?? evidence.detail(rule, isBeyond: verdict == .beyondLimit, now: step.now)
        if source.series.device == .derived, incompleteResults.contains(source.series.metric) {
            detail += ", and lacks an input"
        }
        var change = AlarmChange(
            rule: rule, series: key.subject, isActive: verdict != .normal, detail: detail,
            measurement: verdict == .silent ? nil : evidence.measurement(rule),
            title: step.rules.catalogue.title(of: source.series, on: source.board))
        change.isFromStoredValue = verdict == .beyondLimit && evidence.stored != nil
        let grouping = SilenceGrouping(silence: rule.silence ?? .zero)
        if verdict == .silent {
            let others = watches[watch].alarms.prefix(SilenceGrouping.searchLimit).map(\.evidence)
            change.gatherTime = grouping.waitAtBeginning(for: others, now: step.now)
        } else if verdict == .normal, announced == .silent, watches[watch].conditions.disarmingCause == nil {
            change.gatherTime = grouping.waitAtEnd(of: key, step)
        }
        if verdict == .normal {
            announcer.clear(change, key, &step)
        } else {
            let isGuess =
                announced == .normal && source.board != step.name
                && step.isolation.mayLackValues(after: evidence.heardAt)
            if isGuess { step.provisional.add(alarm: key) }
            announcer.raise(change, key, of: source, as: verdict, &step)
        }
    }

    /// That of the evidence, as far as the conditions of the rule admit it.
    private mutating func verdict(_ place: Int, in watch: Int, announced: AlarmState, at time: Duration, _ step: Step)
        -> AlarmState
    {
        let rule = watches[watch].rule
        let heardUntil = step.heardUntil(watches[watch].alarms[place].evidence.source)
        let verdict = watches[watch].alarms[place].evidence.verdict(
            rule, announced: announced, at: time, heardUntil: heardUntil)
        guard rule.hasConditions, verdict != .normal else { return verdict }
        guard watches[watch].conditions.disarmingCause == nil else { return .normal }
        let heardAt = watches[watch].alarms[place].evidence.lastSignOfLife
        if verdict == .beyondLimit, watches[watch].conditions.isOutdated(readingOf: heardAt, by: rule, at: time) {
            return announced
        }
        let onset = watches[watch].alarms[place].evidence.onset(of: verdict, by: rule)
        return verdict == announced || watches[watch].conditions.admits(onset, by: rule, at: time) ? verdict : announced
    }

    /// Settles an alarm that is active only by the ring: a peer has taken this gateway for dead, or a power cut has
    /// come between the ring and the ledger. Returns `false` while the peer may turn out to have read the series
    /// meanwhile.
    private mutating func reconcileWithRing(_ place: Int, in watch: Int, at time: Duration, _ step: inout Step) -> Bool
    {
        let since = watches[watch].alarms[place].missingSince.take() ?? step.now
        guard announcer.isStored(watches[watch].alarms[place].metric),
            step.index.alarm(watches[watch].alarms[place].key) == nil
        else { return true }
        var alarm = watches[watch].alarms[place]
        let hasNews = alarm.evidence.hasReading && alarm.evidence.heardAt >= since
        guard hasNews || step.duties.knownPeers.isEmpty || step.now - since >= Self.copyTime else {
            watches[watch].alarms[place].missingSince = since
            return false
        }
        let rule = watches[watch].rule
        if alarm.evidence.verdict(rule, announced: .beyondLimit, at: time, heardUntil: time) == .normal {
            announcer.handOver(alarm.key, metric: alarm.metric, &step)
        } else {
            announcer.resume(alarm.key, of: alarm.evidence.source, by: rule, notifies: true, &step)
        }
        return true
    }

    /// Raises the alarm that no series has matched a rule with `silent`.
    private mutating func checkAbsence(_ watch: Int, _ step: inout Step) {
        let rule = watches[watch].rule
        guard let silence = rule.silence, !rule.hasRetiredSeries else { return }
        deadline = deadline.orEarlier(watches[watch].since + silence)
        guard step.isolation.heardUntil - watches[watch].since > silence else { return }
        let key = key(rule.absence, watch, step)
        let onset = watches[watch].since...watches[watch].since + silence
        guard step.index.alarm(key) == nil, watches[watch].conditions.admits(onset, by: rule, at: step.now) else {
            return
        }
        let detail = "no sensor matching \(rule.series.pattern) has reported"
        announcer.raise(
            AlarmChange(rule: rule, series: key.subject, isActive: true, detail: detail), key, of: nil, as: .silent,
            &step)
    }

    /// Ends an alarm whose rule, device or gateway is gone, and watches the series of one that this gateway has not
    /// seen.
    private mutating func checkSubject(of alarm: ActiveAlarm, raisedBy author: String, _ step: inout Step) {
        let key = alarm.key
        if let owner = key.owner, owner != step.name {
            let known = step.duties.knownPeers
            if step.isInformed, !known.isEmpty, !known.contains(owner), step.isResponsible(for: owner) {
                announcer.clearUnwatched(alarm, &step)
            }
            return
        }
        let isOfThisScope = (key.owner == nil) == step.rules.isSite
        guard isOfThisScope, let watch = watches.firstIndex(where: { $0.duty == key.duty }) else {
            if key.owner != nil || step.isInformed && step.isAbandoned(key.duty, of: author) {
                announcer.clearUnwatched(alarm, &step)
            }
            return
        }
        guard owns(watch, step), watches[watch].places[key.subject] == nil else { return }
        let rule = watches[watch].rule
        if key.subject == rule.absence {
            let detail: String
            if rule.silence == nil || rule.hasRetiredSeries {
                detail = "\(rule.series.pattern) is not watched for silence any more"
            } else if !watches[watch].alarms.isEmpty {
                detail = "a sensor matching \(rule.series.pattern) now reports"
            } else if let cause = watches[watch].conditions.disarmingCause {
                detail = "\(rule.series.pattern) \(cause)"
            } else {
                return
            }
            announcer.clear(AlarmChange(rule: rule, series: key.subject, isActive: false, detail: detail), key, &step)
        } else if let source = alarm.source, matches(source, watch, step), step.rules.exists(source) {
            _ = place(of: source, in: watch, step)
        } else {
            announcer.clearUnwatched(alarm, &step)
        }
    }
}

extension ActiveAlarm {
    /// Without a site, earlier versions saved neither the series nor the cause. Only their silences have no value.
    fileprivate func state(under rule: AlarmRule) -> AlarmState {
        isSilence || source == nil && message.value == nil && rule.silence != nil ? .silent : .beyondLimit
    }
}
