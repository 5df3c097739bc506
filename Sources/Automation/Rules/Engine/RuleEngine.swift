package import Duties
package import Model

/// The alarms, controls, derived series, relays and notifications of one gateway. Pure.
///
/// A step passes one event through these machines, which share the replicated ``FactSet``:
///
///     devices, ring, peers ─▶ CurrentValues ─┬▶ AlarmMachine ─▶ Demands ─▶ RelayMachine
///                                            ├▶ DerivationMachine             ▲
///                                            └────────────────────────────────┘
///     RuleProblem ─▶ FaultRecorder ─▶ FaultMachine ─┬▶ Outbox ─▶ NotificationQueue
///                                     AlarmMachine ─┘
///
/// `RuleEngine+Inputs.swift` begins the way of a value, and `RuleEngine+Faults.swift` describes that of a fault.
///
/// Gateways send each other the readings that any rule reads, so each can take over any duty.
package struct RuleEngine: Sendable {
    /// Messages that could not be read.
    package internal(set) var ignoredMessages = 0
    /// `true` if the state of an earlier run could not be read.
    package let hasLostSavedState: Bool

    let name: String
    let run: UInt64
    var rules = RuleSet()
    var facts: FactReplica
    var observer = Observer()
    var interests = Interests()
    var values = CurrentValues()
    private var questions = SensorQuestions()
    var alarms: AlarmMachine
    var derivation: DerivationMachine
    var relays = RelayMachine()
    var faultRecorder = FaultRecorder()
    var faults = FaultMachine()
    var outbox = Outbox()
    var exchange = StateExchange()
    var clock = SiteClock()
    var clockProblems: [RuleProblem] = []
    /// The alarms that get only words. Finding them reads all values, so only a fault check does that.
    var alarmsWithoutNumbers: [RuleProblem] = []
    /// `true` while the state does not fit a message to a peer.
    var isStateTooLarge = false
    /// When each series that is only watched for silence was last sent to peers.
    var thinnedAt: [SiteSeries: Duration] = [:]
    /// `true` if a relay may need another state because of a value of this step.
    var hasNewValues = false
    private var setpoints: [String: String] = [:]
    private var lastNotifications = LastNotifications()
    var historyReader = HistoryReader()
    private(set) var startedAt: Duration?
    private var ticks = TickSchedule()
    private(set) var isolationDetector = IsolationDetector()
    private var provisional = ProvisionalEntries()
    /// The value of ``Isolation/isInTouch`` that the duties have last got.
    private var wasInTouch: Bool = true
    private(set) var saving: SaveMachine
    /// The timers of the alarms that each save includes, and when they were taken.
    private(set) var timers: (saved: SavedTimers, takenAt: Duration?)
    private var hasNewTimers: Bool = false
    private var formerDuties: Set<DutyID> = []
    private var devicesWithOwnSwitched: Set<DeviceID> = []

    /// - Parameters:
    ///   - run: Random.
    ///   - saved: What an earlier run has saved.
    package init(name: String, run: UInt64, saved: [UInt8]?) {
        assert(RuleTiming.fitsDuties, "the durations of the rules do not fit those of the duties")
        self.name = name
        self.run = run
        facts = FactReplica(of: name)
        var reader = ByteReader(saved ?? [])
        let state = try? SavedRules(from: &reader)
        hasLostSavedState = saved != nil && state == nil
        if let state {
            facts.merge(state.facts)
            facts.merge((try? EntryAge.list(from: &reader)) ?? [], now: .zero)
        }
        let restored = state == nil ? nil : try? SavedTimers(from: &reader)
        timers = (restored ?? SavedTimers(), nil)
        alarms = AlarmMachine(hasFacts: state != nil, timers: timers.saved)
        values.silences = DeviceSilences(restoring: timers.saved.devices)
        derivation = DerivationMachine(totals: state?.totals ?? [])
        saving = SaveMachine(saved: saved, revision: facts.revision)
    }

    package mutating func step(_ event: Event, duties: DutyMachine, at timestamp: Timestamp) -> [Directive] {
        let now = timestamp.sinceBoot
        exchange.setPeers(duties.presentPeers, now: now)
        let change = isolationDetector.advance(
            to: now, duties, hasCommonSeries: rules.isSite || rules.sharesBroker,
            hasInformedPeer: exchange.hasInformedPeer)
        startedAt = startedAt ?? now
        if let suspendedAt = change.suspendedAt {
            resume(suspendedAt: suspendedAt, hasPeers: !duties.presentPeers.isEmpty, now: now)
        }
        let before = (all: facts.revision, own: facts.ownRevision, totals: derivation.revision)
        var step = Step(
            name: name, run: run, duties: duties, timestamp: timestamp, siteTime: siteTime(timestamp),
            now: now, rules: rules, setpoints: setpoints, formerDuties: formerDuties,
            devicesWithOwnSwitched: devicesWithOwnSwitched,
            isolationDetector: isolationDetector, isolation: isolationDetector.isolation(at: now),
            provisional: provisional, awaitsPeer: exchange.isWaiting,
            facts: Swift.exchange(&facts, with: FactReplica(of: name)))
        ProvisionalEntries.withdraw(after: change, &step)
        handle(event, &step)
        step.facts.commit()
        step.facts.stampEntries(now: now)
        if Swift.exchange(&hasNewValues, with: false) || step.facts.revision != before.all || !event.isFrequent {
            receive(relays.steer(values, &step), &step)
            step.facts.commit()
            step.facts.stampEntries(now: now)
        }
        rules = step.rules
        setpoints = step.setpoints
        formerDuties = step.formerDuties
        devicesWithOwnSwitched = step.devicesWithOwnSwitched
        isolationDetector = step.isolationDetector
        provisional = step.provisional
        facts = step.facts
        if facts.ownRevision != before.own
            || derivation.revision != before.totals && (rules.isSite || rules.sharesBroker)
        {
            exchange.markChanged()
        }
        saving.cancelSwitchings(reversedBy: step.directives + step.durableDirectives)
        var directives = step.directives
        if !step.readings.isEmpty {
            directives.append(.store(step.readings, isUrgent: step.readings.contains { $0.series.device == .alarms }))
        }
        directives += stateMessages(after: step) + save(after: event, for: step.durableDirectives, now: now)
        if case .tick = event { ticks.ticked(at: now, deadline: deadline(after: step)) } else { ticks.noteEvent() }
        return directives
    }

    private mutating func resume(suspendedAt: Duration, hasPeers: Bool, now: Duration) {
        alarms.pauseHolds(where: { _ in true }, now: suspendedAt)
        alarms.pauseHolds(where: { _ in false }, now: now)
        values.noteSuspension(until: now)
        // Otherwise a peer can tell what has happened meanwhile.
        guard !hasPeers else { return }
        derivation.skip(suspendedAt..<now, values)
        alarms.discountSilence(by: now - suspendedAt)
    }

    /// When ``Event/tick`` is due, as time since the boot. Each step may change it.
    package var nextTick: Duration { ticks.next }

    /// The earliest time at which something can change without an event; `nil` for never.
    private func deadline(after step: Step) -> Duration? {
        let hasLostPeers = step.duties.presentPeers.isEmpty && !step.duties.knownPeers.isEmpty && !rules.isIdle
        let waitsForPeers = hasLostPeers || !step.isInformed || exchange.isThrottled(now: step.now)
        let waitsForDisk = saving.durableRevision != facts.revision
        // These states have many timers, and are not worth a deadline for each.
        if waitsForPeers || waitsForDisk || facts.index.hasTimedEntries || observer.hasOpenBurst { return step.now }
        return alarms.deadline.orEarlier(derivation.deadline).orEarlier(relays.deadline(values, step))
    }

    func siteTime(_ timestamp: Timestamp) -> Timestamp { rules.isSite ? clock.corrected(timestamp) : timestamp }

    private mutating func handle(_ event: Event, _ step: inout Step) {
        switch event {
        case .rules(let new, let ring): setRules(new, ring, &step)
        case .nextRelays(let next): RelayRemoval.begin(keeping: next, &step)
        case .inputs(let inputs): receive(includingSiblings(inputs, step.rules), &step)
        case .ring(let ring): read(includingSiblings(ring, step.rules), &step)
        case .history(let requests): historyReader.receive(requests, &alarms, &values, &step)
        case .faultCheck(let conditions, let hasLeftCluster):
            checkFaults(beside: conditions, hasLeftCluster: hasLeftCluster, &step)
            takeTimers(step)
        case .setpoints(let texts): setSetpoints(texts, &step)
        case .relay(let device, let report): relays.receive(report, of: device, &step)
        case .readiness(let obstacles): relays.setReadiness(obstacles, &step)
        case .order(let order, let ticket, let author):
            step.author = author
            if let refusal = perform(order, &step) {
                step.directives.append(.answer(ticket: ticket, refusal: refusal))
            } else if case .command = order {
                // A permission changes nothing in the fact set, and would be out of date after a wait.
                step.directives.append(.answer(ticket: ticket, refusal: nil))
            } else {
                step.durableDirectives.append(.answer(ticket: ticket, refusal: nil))
            }
            step.author = nil
        case .message(let bytes, let peer): receive(bytes, from: peer, &step)
        case .sending(let delivery, let ticket):
            lastNotifications.recordSending(delivery.ids, &step)
            // Its alarm must get its `cleared` after any power cut.
            if saving.maySaveAtOnce(now: step.now) {
                step.durableDirectives.append(.answer(ticket: ticket, refusal: nil))
            } else {
                step.directives.append(.answer(ticket: ticket, refusal: nil))
            }
        case .responded(let delivery, let notifier, let responder):
            UnconfirmedMessages(of: notifier, step.index).record(delivery, answeredBy: responder, &step)
        case .finished(let delivery, let isDelivered):
            let notifications = lastNotifications.recordFinished(delivery.ids, &step)
            if isDelivered { Outbox.recordDelivered(notifications, &step) }
        case .answered: step.recordAnswer(at: step.now, isDevice: false)
        case .saved(let revision): saving.saved(revision: revision)
        case .tick: tick(&step)
        }
    }

    private mutating func setRules(_ new: RuleSet, _ ring: RingSnapshot, _ step: inout Step) {
        let old = Swift.exchange(&step.rules, with: new)
        step.rules.readLimits(from: step.setpoints, after: old)
        step.formerDuties.formUnion(old.alarms.map(\.duty) + old.notifiers.map(\.duty))
        interests.setRules(new)
        questions.noteNewRules()
        values.firstValuesDueAt = (startedAt ?? step.now) + (new.isInCrashLoop ? .zero : RuleTiming.answerTime)
        exchange.setOwnDigest(new.adjustmentDigest, waitingUntil: values.firstValuesDueAt)
        values.isSite = new.isSite
        values.traits = { new.traits(of: $0) }
        let ring = includingSiblings(ring, new)
        observer.setRules(step.rules, now: step.now)
        step.devicesWithOwnSwitched = RelaySeries.devicesWithOwnMetric(in: ring, step)
        relays.setRules(after: old, &step)
        derivation.setRules(values, step)
        if new.isSite, !old.isSite { values.assignBoards { [name] in new.isOfSite($0) ? nil : name } }
        values.inherit(new.replacedInputs(after: old))
        values.keepSeries { $0.board == nil || new.isSite && new.exists($0) }
        forgetUnreadValues(step.rules)
        let recalled = observer.recalled(from: ring, gateway: name, at: step.timestamp)
        alarms.setRules(recalled: recalled.map(\.source), stored: ring.ownAlarms, wasSite: old.isSite, values, &step)
        recall(from: ring, step)
        historyReader.noteStart(ring, step)
        exchange.markChanged()
    }

    private mutating func setSetpoints(_ texts: [String: String], _ step: inout Step) {
        let old = step.rules
        step.setpoints = texts
        step.rules.readLimits(from: texts, after: old)
        observer.setLimits(step.rules)
        alarms.setLimits(values, step)
    }

    /// - Parameter isFinal: `true` at a stop.
    func runningTimers(isFinal: Bool, _ index: FactIndex, _ isolation: Isolation, at timestamp: Timestamp)
        -> SavedTimers
    {
        var running = alarms.timers(of: name, isFinal: isFinal, values, index, isolation, at: timestamp)
        running.devices = values.silences.saved(isFinal: isFinal)
        return running
    }

    /// Takes the timers of the alarms for the next save, if they have changed enough.
    private mutating func takeTimers(_ step: Step) {
        let running = runningTimers(isFinal: false, step.index, step.isolation, at: step.timestamp)
        guard !running.isSame(as: timers.saved) else { return }
        let length = running.shortestLength.orEarlier(timers.saved.shortestLength)
        let pause = length.map { $0 / SavedTimers.savesPerLength } ?? SaveMachine.longestPause(limit: nil)
        if let takenAt = timers.takenAt, step.now - takenAt < pause { return }
        timers = (running, step.now)
        hasNewTimers = true
    }

    /// Takes the timers at once if a saved hold has ended. After a power cut, the next violation would continue it.
    private mutating func replaceEndedHolds(_ step: Step) {
        guard timers.saved.holds.contains(where: { alarms.hasEnded(hold: $0, now: step.now) }) else { return }
        timers.takenAt = nil
        takeTimers(step)
    }

    private mutating func tick(_ step: inout Step) {
        let (current, history) = observer.tick(now: step.now)
        for change in history { AlarmHandling.notifyHistory(change, &step) }
        observeAndForward(current, &step)
        let ended = derivation.tick(values, &step)
        alarms.announcer.incompleteResults = Set(derivation.problems.map(\.subject))
        for rule in ended { endResult(of: rule, &step) }
        clockProblems = clock.problems(at: step.timestamp, of: name, presentPeers: step.duties.presentPeers)
        if wasInTouch != step.isolation.isInTouch {
            wasInTouch = step.isolation.isInTouch
            step.directives.append(.duties(.cutOff(!wasInTouch)))
        }
        alarms.tick(values, &step)
        replaceEndedHolds(step)
        historyReader.requestNext(&alarms, &step)
        guard step.isInformed else { return }
        questions.tick(values, &step)
        AlarmHandling.tick(alarms, values, &step)
        let diagnosis = diagnosis(step.rules, step.isolation, step.index)
        faults.tick(faultRecorder, diagnosis, &step)
        outbox.review(&step)
        LastNotifications.correct(&step)
    }

    /// Returns why it cannot be done; `nil` for success.
    private mutating func perform(_ order: RuleOrder, _ step: inout Step) -> OrderRefusal? {
        let invalid = OrderRefusal.invalid
        switch order {
        case .acknowledge(let pattern): return AlarmHandling.acknowledge(pattern, &step).map(invalid)
        case .silence(let pattern, let length): return AlarmHandling.silence(pattern, for: length, &step).map(invalid)
        case .override(let device, let isOn, let length):
            if isOn, let cause = Demands.protection(of: device, step) { return .protected(cause) }
            return Demands.override(device, isOn: isOn, for: length, &step).map(invalid)
        case .endOverride(let device): return Demands.endOverride(of: device, &step).map(invalid)
        case .reset(let device): return Demands.reset(device, &step).map(invalid)
        case .command(let device, let isOn):
            return relays.permit(device, level: isOn, values, step).map(OrderRefusal.protected)
        }
    }

    /// The state that is saved and sent to peers.
    var savedRules: SavedRules { SavedRules(facts: facts.set, totals: derivation.totals(rules)) }

    /// - Parameter margin: The time until the next save. It counts as used, so that no series of power cuts extends a
    ///   run.
    func stateForDisk(now: Duration, margin: Duration, timers: SavedTimers) -> [UInt8] {
        var bytes = savedRules.encoded
        let ages = facts.ages(now: now, margin: margin)
        if !ages.isEmpty || !timers.isEmpty { bytes.append(ages: ages) }
        if !timers.isEmpty { timers.write(to: &bytes) }
        return bytes
    }

    /// The shortest of the limits that are running out; `nil` if there is none.
    var shortestLimit: Duration? {
        let index = facts.index
        let runs = index.phases.compactMap { rules.limit(of: $0.content) }
        return (runs + index.overrides.map(\.content.length) + index.silences.map(\.content.length)).min()
    }

    private mutating func save(after event: Event, for waiting: [Directive], now: Duration) -> [Directive] {
        let isDue =
            switch event {
            case .tick: hasNewTimers || saving.isDue(revision: facts.revision, limit: shortestLimit, now: now)
            case .finished: saving.maySaveAtOnce(now: now)
            default: false
            }
        var directives: [Directive] = []
        if isDue || !waiting.isEmpty && !saving.hasRequested(facts.revision) {
            let limit = shortestLimit
            let state = stateForDisk(now: now, margin: SaveMachine.longestPause(limit: limit), timers: timers.saved)
            let changesWithTime =
                Swift.exchange(&hasNewTimers, with: false) || rules.isSite || rules.sharesBroker || limit != nil
            if let save = saving.save(state, revision: facts.revision, changesWithTime: changesWithTime, now: now) {
                directives.append(save)
            }
        }
        return directives + saving.release(adding: waiting, now: now)
    }
}

extension RuleEngine.Event {
    /// `true` for the events that may come thousands of times a second.
    fileprivate var isFrequent: Bool {
        switch self {
        case .inputs, .message: true
        default: false
        }
    }
}
