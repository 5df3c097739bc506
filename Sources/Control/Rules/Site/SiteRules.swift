package import Duties
package import Model

/// The alarms, notifications and relays of a cluster, and the derived series of a site, on one of its gateways. Pure.
///
/// In a site, a gateway sends the readings that its rules match to all others, so each has the timers, windows and inputs of every
/// rule. Only the holder of a rule's duty acts: it compares what it knows with the replicated ``RuleLedger``, and announces the
/// differences. A takeover, a restart and the end of a partition are thus all the same case.
///
/// Without a site, each gateway detects the alarms of its own readings with an ``AlarmMachine``. All that follows is the same.
package struct SiteRules: Sendable {
    package enum Event: Sendable {
        case rules(SiteRuleSet)
        /// Readings that this gateway has stored.
        case stored([SiteReading])
        /// Stored readings whose age is not known. Controls do not get them.
        case delayed([SiteReading])
        /// Stored readings of the quality `bad`. Only controls get them.
        case bad([SiteReading])
        /// Without a site: the changes of this gateway's ``AlarmMachine``.
        case detected([AlarmChange])
        /// Without a site: the metrics of this gateway's alarms whose series it no longer has.
        case ended(Set<String>)
        /// What a ``Backlog`` has found.
        case history([AlarmChange])
        /// The conditions of this gateway. Send them about every ten seconds.
        case conditions([Condition])
        /// The texts of the keys that controls name, by `BUCKET/KEY`.
        case setpoints([String: String])
        case relay(String, RelayReport)
        /// The command of ``Directive/command(_:for:)`` is done.
        case commanded(RuleLedger.EntryID)
        case order(RuleOrder)
        /// Readings of a gateway that sends none, from the copies of its log.
        case copied([SiteReading])
        /// Earlier readings. They name the series to watch, and give inputs and totals, but raise no alarm.
        case recalled([SiteReading])
        /// Alarms with these metrics were active before the gateway became part of a site. Send it after `recalled`.
        case inherited(Set<String>)
        case message([UInt8], from: String)
        /// An attempt to deliver a notification follows. Store ``saved`` before it, if ``revision`` has changed.
        case sending(RuleLedger.EntryID)
        /// A notification was delivered, or is given up.
        case finished(RuleLedger.EntryID)
        /// Send it about four times a second, and when duties have changed.
        case tick
    }

    package enum Directive: Sendable {
        case send([UInt8], to: String)
        /// Store it. Its notifications are in the ledger.
        case alarm(AlarmChange)
        /// Send device, verb and argument as a command, at most once. Report success if there is an entry.
        case command([String], for: RuleLedger.EntryID?)
        /// Store ``SiteRules/saved``, and then send the state to a relay of this gateway, without a claim.
        case switchRelay(String, isOn: Bool)
        /// A line for the audit trail of a relay, and who is behind it.
        case audit(device: String, String, source: String)
        /// Why the order of this step was not carried out.
        case refuse(String)
        case derived(Series, Double)
    }

    /// The alarms of one rule.
    struct Watch: Sendable {
        var alarm: SiteRuleSet.Alarm
        let since: Duration
        var evidence: [AlarmEvidence] = []
        var places: [String: Int] = [:]
    }

    struct Match: Sendable {
        let duties: [DutyID]
        /// For each control that has the series, an id like that of a duty.
        let controls: [DutyID]
        /// `true` if all its rules only ask for silence, so that four readings a second are enough for peers.
        let isThinned: Bool
        var sentAt: Duration?
    }

    /// The view of the duties, the time and the output of one step.
    struct Step {
        let duties: DutyMachine
        let now: Duration
        let wall: Milliseconds
        let isClockTrusted: Bool
        var directives: [Directive] = []
    }

    package internal(set) var isOverLimit = false
    /// `true` while the state does not fit a message to a peer.
    package internal(set) var isTooLarge = false
    /// Notifications that this gateway has dropped, as too many waited or their notifier was removed.
    package internal(set) var lostNotifications: UInt64 = 0
    package internal(set) var ignoredMessages = 0
    /// Increases with each change of the alarms or notifications in ``saved``.
    package internal(set) var revision: UInt64 = 0

    let name: String
    let run: UInt64
    var rules = SiteRuleSet()
    var watches: [Watch] = []
    var derivations: [SiteDerivation] = []
    var ledger = RuleLedger()
    var index = LedgerIndex(RuleLedger())
    var removed: Set<RuleLedger.EntryID> = []
    /// The entries of these alarms from before that id go with the next commit.
    var endedAlarms: [AlarmKey: RuleLedger.EntryID] = [:]
    var firstSeen: [RuleLedger.EntryID: Duration] = [:]
    var stampedRevision: UInt64?
    /// `true` until the alarms from before the site are taken over.
    var mayInherit: Bool
    /// When each of this gateway's faults was last among its conditions.
    var faultsSeen: [RuleLedger.EntryID: Duration] = [:]
    /// For each notifier, the notification that this gateway is delivering.
    var attempts: [DutyID: Attempt] = [:]
    var relays = RelayBoard()
    var totals: [DutyID: EnergyTotal] = [:]
    /// Duties that this gateway had earlier in this run.
    var formerDuties: Set<DutyID> = []
    var exchange = StateExchange()
    private var matches: [SiteSeries: Match] = [:]

    /// - Parameters:
    ///   - run: Random.
    ///   - saved: ``saved`` of an earlier run. Other bytes are ignored and counted.
    package init(name: String, run: UInt64, saved: [UInt8]?) {
        self.name = name
        self.run = run
        mayInherit = saved == nil
        if let saved { restore(saved) }
    }

    package mutating func step(
        _ event: Event, duties: DutyMachine, now: Duration, wall: Milliseconds, isClockTrusted: Bool = true
    ) -> [Directive] {
        var step = Step(duties: duties, now: now, wall: wall, isClockTrusted: isClockTrusted)
        exchange.setPeers(duties.presentPeers, now: now)
        let earlier = revision
        handle(event, &step)
        commit()
        stampEntries(now: now)
        switch event {
        // These come thousands of times a second.
        case .stored, .delayed, .message: if revision != earlier || relays.hasInput { steerRelays(&step) }
        default: steerRelays(&step)
        }
        commit()
        sendState(&step)
        return step.directives
    }

    private mutating func handle(_ event: Event, _ step: inout Step) {
        switch event {
        case .rules(let new): setRules(new, step)
        case .stored(let readings): observeAndForward(readings, &step) { $0.duties + $0.controls }
        case .delayed(let readings): observeAndForward(readings, &step) { $0.duties }
        case .bad(let readings):
            observeAndForward(readings.map { SiteReading($0.source, .text("bad"), at: $0.time) }, &step) { $0.controls }
        case .copied(let readings):
            for reading in readings {
                let match = match(reading.source)
                observe(reading, for: match.duties + match.controls, &step)
            }
        case .recalled(let readings): for reading in readings { recall(reading, now: step.now) }
        case .inherited(let metrics): if Swift.exchange(&mayInherit, with: false) { inherit(metrics, step) }
        case .detected(let changes): for change in changes { adopt(change, &step) }
        case .ended(let metrics): endOwn(metrics, &step)
        case .history(let changes): for change in changes { tellHistory(change, step) }
        case .conditions(let conditions): recordFaults(conditions, step)
        case .setpoints(let texts): relays.setpoints = texts
        case .relay(let device, let report): receive(report, of: device, step)
        case .commanded(let id): confirm([id], step)
        case .order(let order): if let refusal = perform(order, step) { step.directives.append(.refuse(refusal)) }
        case .message(let bytes, let peer):
            do { try receive(bytes, from: peer, &step) } catch { ignoredMessages += 1 }
        case .sending(let id): recordSending(id, step)
        case .finished(let id): recordFinished(id, step)
        case .tick:
            derive(&step)
            guard isInformed(step.duties) else { return }
            evaluateAlarms(&step)
            commit()
            tendAlarms(step)
            tellFaults(step)
            reviewNotifications(step)
            correctLastWords(step)
        }
    }

    // MARK: Questions

    /// `true` once this gateway has learned what its peers know.
    package func isInformed(_ duties: DutyMachine) -> Bool { !duties.isLearning && !exchange.isWaiting }

    /// The series of which rules have got readings, also from gateways whose logs this one has no copy of.
    package var heardSeries: Set<Series> {
        var sources = watches.flatMap(\.evidence).filter(\.hasReading).map(\.source)
        sources += derivations.flatMap(\.sources)
        sources += relays.controllers.flatMap(\.inputs).map(\.source)
        return Set(sources.map(\.series))
    }

    /// Derived series with an input that several boards have.
    package var ambiguousInputs: [(name: String, input: String)] {
        derivations.compactMap { derivation in derivation.ambiguousInput.map { (derivation.rule.name, $0) } }
    }

    // MARK: Rules

    private mutating func setRules(_ new: SiteRuleSet, _ step: Step) {
        let now = step.now
        formerDuties.formUnion(rules.alarms.map(\.duty) + rules.notifiers.map(\.duty))
        setRelays(of: new, step)
        rules = new
        matches = [:]
        isOverLimit = false
        // The alarms of a gateway that joins or leaves a site are raised anew from their stored states.
        let own = index.alarms.filter { $0.entry.author == name && ($0.content.key.owner == nil) != new.isSite }
        for alarm in own { end(alarm.content.key) }
        mayInherit = mayInherit || !new.isSite || !own.isEmpty
        watches = (new.isSite ? new.alarms : []).map { alarm in
            let old = watches.first { $0.alarm.duty == alarm.duty && $0.alarm.rule.watchesSame(as: alarm.rule) }
            var watch = Watch(alarm: alarm, since: old?.since ?? now)
            guard let old else { return watch }
            for var evidence in old.evidence where new.exists(evidence.source) {
                if old.alarm.rule != alarm.rule { evidence.adapt(to: alarm.rule, from: old.alarm.rule, now: now) }
                watch.places[evidence.source.description] = watch.evidence.count
                watch.evidence.append(evidence)
            }
            return watch
        }
        derivations = new.derived.map { duty, rule in
            var derivation = derivations.first { $0.duty == duty } ?? SiteDerivation(rule, duty: duty, now: now)
            derivation.setRule(rule, now: now)
            derivation.keepOrigins(where: new.exists)
            return derivation
        }
        exchange.markChanged()
    }

    private mutating func match(_ source: SiteSeries) -> Match {
        if let known = matches[source] { return known }
        let series = source.series
        let alarms = series.device == .alarms ? [] : watches.map(\.alarm).filter { $0.rule.series.matches(series) }
        let derived = rules.derived.filter { $0.rule.inputs.contains(series.description) }
        let controls = rules.controls.filter { $0.series == series.description }
        let match = Match(
            duties: alarms.map(\.duty) + derived.map(\.duty), controls: controls.map(\.id),
            isThinned: derived.isEmpty && controls.isEmpty && !alarms.contains(where: \.rule.hasThreshold))
        if matches.count < Limits.series { matches[source] = match }
        return match
    }

    // MARK: Readings

    private mutating func observeAndForward(
        _ readings: [SiteReading], _ step: inout Step, to select: (Match) -> [DutyID]
    ) {
        var forwarded: [(SiteReading, [DutyID])] = []
        for reading in readings {
            let match = match(reading.source)
            let duties = select(match)
            guard !duties.isEmpty else { continue }
            observe(reading, for: duties, &step)
            if match.isThinned {
                if let sentAt = match.sentAt, reading.time - sentAt < .milliseconds(250) { continue }
                matches[reading.source]?.sentAt = reading.time
            }
            forwarded.append((reading, duties))
        }
        if rules.isSite { send(forwarded, &step) }
    }

    /// - Parameter duties: The rules of the gateway that has stored the reading. A rule does not watch gateways that lack it.
    mutating func observe(_ reading: SiteReading, for duties: [DutyID], _ step: inout Step) {
        for index in watches.indices where duties.contains(watches[index].alarm.duty) {
            let alarm = watches[index].alarm
            guard step.now - reading.time <= alarm.rule.maximumAge, alarm.rule.series.matches(reading.source.series),
                let place = place(of: reading.source, in: index, now: step.now)
            else { continue }
            let isTold = self.index.alarm(AlarmKey(duty: alarm.duty, subject: reading.source.description)) != nil
            watches[index].evidence[place].observe(reading, by: alarm.rule, isTold: isTold, now: step.now)
            if decides(alarm.duty, step) { evaluate(place, in: index, &step) }
        }
        for index in relays.controllers.indices where duties.contains(relays.controllers[index].id) {
            relays.controllers[index].observe(reading)
            relays.hasInput = true
        }
        for index in derivations.indices where duties.contains(derivations[index].duty) {
            derivations[index].observe(reading)
        }
    }

    private mutating func recall(_ reading: SiteReading, now: Duration) {
        let duties = match(reading.source).duties
        for index in watches.indices where duties.contains(watches[index].alarm.duty) && rules.exists(reading.source) {
            _ = place(of: reading.source, in: index, now: now)
        }
        for index in derivations.indices {
            let (duty, rule) = (derivations[index].duty, derivations[index].rule)
            if duties.contains(duty), rules.exists(reading.source), !derivations[index].has(reading.source) {
                derivations[index].observe(reading)
            }
            guard rule.function == .energy, reading.source.series.device == .derived,
                reading.source.series.metric == rule.name, let value = reading.value.asNumber
            else { continue }
            // Stored readings may be later than the saved total, and a total from before the site has no other record.
            // Whatever its age, a reading is at most the imported energy. It is rounded, so small gains prove nothing.
            let known = totals[duty] ?? EnergyTotal()
            guard value - known.imported > 1e-5 || -value - known.exported > 1e-5 else { continue }
            setTotal(known.merged(with: EnergyTotal(imported: value, exported: -value)), of: duty, now: now)
        }
    }

    /// The index of a series' evidence, which is added if it is new; `nil` if there is no room.
    mutating func place(of source: SiteSeries, in watch: Int, now: Duration) -> Int? {
        if let place = watches[watch].places[source.description] { return place }
        guard watches.reduce(0, { $0 + $1.evidence.count }) < AlarmMachine.limit else {
            isOverLimit = true
            return nil
        }
        watches[watch].places[source.description] = watches[watch].evidence.count
        watches[watch].evidence.append(AlarmEvidence(source, now: now))
        return watches[watch].evidence.count - 1
    }

    func decides(_ duty: DutyID, _ step: Step) -> Bool { step.duties.holds(duty) && !exchange.isWaiting }

    // MARK: Derived series

    private mutating func derive(_ step: inout Step) {
        for index in derivations.indices {
            let duty = derivations[index].duty
            guard let (series, value) = derivations[index].tick(now: step.now), decides(duty, step) else { continue }
            guard derivations[index].rule.function == .energy else {
                step.directives.append(.derived(series, value))
                continue
            }
            var total = totals[duty] ?? EnergyTotal()
            total.add(derivations[index].drainEnergy(now: step.now))
            if totals.updateValue(total, forKey: duty) != total { exchange.markChanged() }
            step.directives.append(.derived(series, total.value))
        }
    }

    /// A total of another gateway includes the energy that this one has counted meanwhile.
    mutating func setTotal(_ total: EnergyTotal, of duty: DutyID, now: Duration) {
        guard let index = derivations.firstIndex(where: { $0.duty == duty }) else { return }
        if totals.updateValue(total, forKey: duty) != total { _ = derivations[index].drainEnergy(now: now) }
    }
}
