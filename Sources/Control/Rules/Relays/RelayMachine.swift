import Duties
import Model

/// Steers each relay that this gateway switches: its own, and the shared ones whose duty it holds.
///
/// | stage | where | changes the ledger |
/// |---|---|---|
/// | update protections, overrides and turns | ``RelayGuard``, ``Demands``, ``Controls`` | yes |
/// | gather what each wants | ``RelayRequests`` | no |
/// | choose the state; commands ask here too | ``RelayDecision/decide(_:)`` | no |
/// | find what it must wait for | ``gate(for:_:at:_:)`` | no |
/// | record runs and demands | ``RelayRequests/record(_:_:)`` | yes |
/// | send it until it is confirmed | ``RelayDrive`` | yes |
///
/// Invariant: a shared relay gets a state only from the holder of its duty, and only after that has the states of its
/// peers.
struct RelayMachine: Sendable {
    /// All gateways have a new site file within this time.
    private static let spreadTime = Duration.seconds(5)

    private(set) var problems: [RuleProblem] = []
    /// Those of the last steering.
    private(set) var presentPeers: [String] = []
    /// These three have one element for each relay.
    private(set) var drives: [RelayDrive] = []
    private var guards: [RelayGuard] = []
    private var series: [RelaySeries] = []
    private var controls = Controls()
    private var switchings = Switchings()
    private var unserved = UnservedDemands()
    /// The records of ``RelayNames`` that were last checked. A peer may bring older ones of this gateway.
    private var checkedNames: [RuleLedger.EntryID] = []
    /// Since when a peer has had other protections for each relay, or another group of relays.
    private var differences: [String: Duration] = [:]

    /// `true` if this run has entered at most one state for each relay, and one run for each control.
    func isConsistent(_ index: LedgerIndex, run: UInt64) -> Bool {
        let relays = index.relays.filter { $0.entry.id.origin == run }.map(\.content.device)
        let runs = index.phases.filter { $0.entry.id.origin == run }.map { [$0.content.control, $0.content.device] }
        return Set(relays).count == relays.count && Set(runs).count == runs.count && drives.allSatisfy(\.isConsistent)
    }

    // MARK: Events

    mutating func setRules(after old: RuleSet, _ step: inout Step) {
        let new = step.rules
        RelayNames.update(&step)
        controls.setRules(after: old, &step)
        let earlier = (drives: exchange(&drives, with: []), guards: exchange(&guards, with: []))
        for relay in new.relays {
            let place = relay.place(among: old.relays)
            if place == nil { RelayRemoval.cancel(for: relay, &step) }
            let last = step.index.state(of: relay, at: step.name)
            var drive = place.map { earlier.drives[$0] } ?? RelayDrive(relay, lastReport: last?.reported, now: step.now)
            var protector = place.map { earlier.guards[$0] } ?? RelayGuard(relay, last: last, step)
            drive.relay = relay
            protector.setRelay(relay, now: step.now)
            drives.append(drive)
            guards.append(protector)
        }
        series = new.relays.map { relay in
            series.first { $0.series.device.rawValue == relay.device } ?? RelaySeries(relay.device)
        }
    }

    mutating func receive(_ report: RelayReport, of device: String, _ step: inout Step) {
        guard let place = place(of: device) else { return }
        drives[place].receive(report, now: step.now)
        guards[place].receive(report, &step)
        let relay = drives[place].relay
        switch report {
        case .state where relay.isShared: step.recordAnswer(at: step.now, isDevice: true)
        case .commanded:
            // A person's command supersedes what is only repeated.
            step.remove(switchings.all(of: relay, step).map(\.entry))
            let demands = (step.index.claims + step.index.releases).filter {
                Demands.applies($0.content, to: relay, step)
            }
            Demands.confirm(demands.map(\.entry.id), &step)
        default: break
        }
    }

    /// A gateway that does not reach a shared relay passes its duty on.
    ///
    /// - Parameter obstacles: Why nothing can be sent, by device.
    mutating func setReadiness(_ obstacles: [String: String], _ step: inout Step) {
        for relay in step.rules.relays {
            receive(.notReadyReason(obstacles[relay.device]), of: relay.device, &step)
            if relay.isShared {
                step.directives.append(.duties(.attempt(relay.duty, hasReached: obstacles[relay.device] == nil)))
            }
        }
    }

    /// Returns why a plain command must not be sent; `nil` if it may.
    ///
    /// - Parameter level: `nil` for a verb whose effect is not known. It counts as a change.
    mutating func permit(_ device: String, level: Bool?, _ values: CurrentValues, _ step: Step) -> String? {
        guard let place = place(of: device) else { return "its protections are not loaded yet" }
        let relay = drives[place].relay
        // Overrides and trips are in the ledger, so any gateway knows them.
        guard relay.protections.isEmpty || step.isInformed && step.switches(relay) else {
            return "its protections are passing to another gateway; try again"
        }
        let partners = partners(of: place, step)
        // A control forbids no command, but undoes it.
        let facts = RelayRequests(guards[place], partners: partners, runs: [], values, step).facts
        if level ?? (guards[place].times.level != true), let decision = RelayDecision.decide(facts),
            decision.forbidsStart
        {
            if case .protection(let stop) = decision.cause { return "it stays off, as " + stop.text }
            guard let rest = Demands.activeOverride(of: relay, step)?.rest else {
                return "it stays off for " + decision.cause.text
            }
            return
                "an override holds it off for another \(rest.roundedUpToSeconds.wholeUnits.text) (covey override \(device) --undo)"
        }
        return relay.protections.isEmpty ? nil : guards[place].permit(level, partners: partners, step)
    }

    // MARK: Steering

    /// Returns the news of the relays' own series that rules need.
    mutating func steer(_ values: CurrentValues, _ step: inout Step) -> [RuleInput] {
        // A returning gateway may have demands that the others have ended.
        guard step.isInformed else { return [] }
        if checkedNames != step.index.names.records.map(\.entry.id) {
            RelayNames.update(&step)
            checkedNames = step.index.names.records.map(\.entry.id)
        }
        problems = []
        presentPeers = step.duties.presentPeers
        let ofPeers = guards.compactMap { $0.problemOfPeers(step) }
        differences = Dictionary(ofPeers.map { ($0.subject, differences[$0.subject] ?? step.now) }) { $1 }
        let own = drives.indices.filter { step.switches(drives[$0].relay) }
        for place in drives.indices where !own.contains(place) { follow(place, values, &step) }
        for place in own { update(place, values, &step) }
        let runs = controls.runs(among: own.map { candidate($0, step) }, values, &step)
        var waiting: [String: String] = [:]
        // A pump that has failed stops before its partner starts.
        for place in own.filter({ guards[$0].stopCause != nil }) + own.filter({ guards[$0].stopCause == nil }) {
            guard steer(place, runs, values, &step)?.waitsForPartner == true else { continue }
            for partner in drives[place].relay.protections.interlock { waiting[partner] = drives[place].relay.device }
        }
        for place in guards.indices { guards[place].waitingPartner = waiting[guards[place].relay.device] }
        problems += ofPeers
        problems += RelayRemoval.review(&step)
        problems += unserved.serve(&step)
        problems += controls.problems(step)
        removeStaleEntries(&step)
        return own.compactMap { series[$0].step(level: guards[$0].times.level, &step) }
    }

    private func removeStaleEntries(_ step: inout Step) {
        let claims = Set(step.index.claims.map(\.entry.id))
        step.remove(step.index.confirmations.filter { !claims.contains($0.content) }.map(\.entry))
        let states = step.index.relays.filter { entry, state in
            entry.author == step.name ? place(of: state.device) == nil : step.isDead(entry.author)
        }
        step.remove(states.map(\.entry))
        for state in states where state.entry.author == step.name { RelayRemoval.complete(state, &step) }
        let records = step.index.records.filter { entry, record in
            entry.author == step.name && !record.kind.isOfRemoval && place(of: record.device) == nil
                && step.offerers(of: record.device).isEmpty
        }
        step.remove(records.map(\.entry))
        switchings.removeThoseOfFormerRelays(&step)
    }

    private func place(of device: String) -> Int? { drives.firstIndex { $0.relay.device == device } }

    /// The guards of the interlocked relays that this gateway switches.
    private func partners(of place: Int, _ step: Step) -> [RelayGuard] {
        drives[place].relay.protections.interlock.compactMap { self.place(of: $0) }.map { guards[$0] }.filter {
            step.switches($0.relay)
        }
    }

    private mutating func follow(_ place: Int, _ values: CurrentValues, _ step: inout Step) {
        let states = stateAtPeers(of: drives[place].relay, step)
        guards[place].follow(states, values, step)
        series[place].leaveToPeer()
        perform(drives[place].follow(states, now: step.now), at: place, for: nil, controls: [], &step)
        if let problem = drives[place].problem(now: step.now) { problems.append(problem) }
        show(nil, of: drives[place].relay, &step)
    }

    private mutating func update(_ place: Int, _ values: CurrentValues, _ step: inout Step) {
        let relay = drives[place].relay
        guards[place].update(values, &step)
        Demands.expireOverrides(of: relay, &step)
        switchings.reconcile(&drives[place], &step)
        let hasExpired = guards[place].consumeExpiry()
        if hasExpired { drives[place].forgetConfirmedState() }
        // An alarm that does not maintain its state leaves the relay to people, but not to a power cut or a timer.
        if let level = drives[place].position.takeLostLevel() ?? (hasExpired ? true : nil) {
            Demands.unconfirm(Demands.claims(on: relay, step).filter { $0.content.isOn == level }, &step)
            step.ledger.commit()
        }
    }

    /// Returns what holds the wanted state back.
    private mutating func steer(_ place: Int, _ runs: [ControlRun], _ values: CurrentValues, _ step: inout Step)
        -> RelayHold?
    {
        let requests = RelayRequests(guards[place], partners: partners(of: place, step), runs: runs, values, step)
        let decision = RelayDecision.decide(requests.facts)
        var goal: RelayDrive.Goal?
        let isPursued: Bool = decision != nil && !requests.facts.awaitsOwnRecovery
        if let decision, isPursued, let gate = gate(for: decision, requests, at: place, step) {
            goal = requests.goal(for: decision, gate: gate, step)
        }
        let ofRequests = requests.record(decision, &step)
        guards[place].isWantedOff = decision?.isOn == false
        let actions = drives[place].pursue(
            goal, run: step.run, hasNetwork: step.isolation.isInTouch, now: step.now)
        perform(actions, at: place, for: decision, controls: requests.runningControls(under: decision), &step)
        askAndRenew(place, after: actions, &step)
        let isDoubted = isPursued && goal == nil
        report(
            decision, at: place, obstacle: isDoubted ? .held(.peerMayKnowBetter) : drives[place].obstacle, ofRequests,
            &step)
        return drives[place].obstacle == nil ? nil : goal?.gate.hold
    }

    /// Returns `nil` if the state must not be pursued yet, as a peer may know better.
    private func gate(for decision: RelayDecision, _ requests: RelayRequests, at place: Int, _ step: Step) -> RelayDrive
        .Gate?
    {
        // Only this board may have missed the sensor, while a peer runs the relay rightly.
        if case .protection(.unknownRequirement) = decision.cause, holdForPeers(place, step) != nil { return nil }
        // An `off` would hide that the device has begun a new day while it was out of reach.
        if case .protection(.trip(TripKind.energyLimitCause, _)) = decision.cause, guards[place].times.level == nil {
            return .afterQuestion
        }
        if decision.isForced { return .open }
        let protector = guards[place]
        let relay = protector.relay
        let bases = requests.supporters(of: decision).map(\.basis)
        let isDoubted = bases.allSatisfy {
            if case .controlValue(let time) = $0 { step.isolation.mayLackValues(after: time) } else { false }
        }
        if relay.isShared, decision.isOn != relay.safeLevel, !bases.isEmpty, isDoubted { return nil }
        let mayOnlyStayOn = protector.usesKeptValue || !bases.isEmpty && bases.allSatisfy { $0 == .keptValue }
        if decision.isOn, mayOnlyStayOn {
            guard !protector.times.stays(true) else { return .unlessReported }
            return .held(.needsReportOrCurrentValue(hasEverReported: protector.times.returnedAt != nil))
        }
        let hold = protector.hold(isOn: decision.isOn, partners: partners(of: place, step), step)
        if let hold = hold ?? holdForPeers(place, step) { return .held(hold) }
        // While a site file spreads, a second holder may stop the relay at the same moment.
        if decision.isOn, !protector.times.stays(true), let since = differences[relay.device],
            step.now - since < Self.spreadTime
        {
            return .held(.peerMayKnowBetter)
        }
        if decision.isOn, relay.protections.minimumOff > .zero, protector.times.stays(true) { return .unlessReported }
        return !bases.isEmpty && requests.runs.contains(where: \.awaitsReport) ? .afterQuestion : .open
    }

    private mutating func askAndRenew(_ place: Int, after actions: [RelayDrive.Action], _ step: inout Step) {
        let device = drives[place].relay.device
        if guards[place].scheduleQuestion(now: step.now), !actions.contains(where: \.reachesRelay) {
            step.directives.append(.askRelay(device))
        }
        switch drives[place].mayRenewTimer ? guards[place].renewTimer(now: step.now) : nil {
        case .ask: step.directives.append(.askRelay(device))
        case .renew: step.directives.append(.renewTimer(device))
        case nil: break
        }
    }

    /// Puts the result into words, for people and for peers.
    private mutating func report(
        _ decision: RelayDecision?, at place: Int, obstacle: RelayObstacle?, _ ofRequests: [RuleProblem],
        _ step: inout Step
    ) {
        let relay = drives[place].relay
        if let decision, case .override = decision.cause {
            problems.append(RuleProblem(relay.device, .relayOverridden(isOn: decision.isOn, obstacle)))
        }
        let replacement = Rotation.reviewReplacement(of: relay, level: guards[place].times.level, &step)
        problems += ofRequests + guards[place].problems(step)
        if let problem = drives[place].problem(now: step.now) ?? replacement { problems.append(problem) }
        let state = RelayState(
            device: relay.device, wanted: decision?.isOn, reason: decision?.cause.text,
            reported: drives[place].reported,
            obstacle: obstacle?.text)
        show(state, of: relay, &step)
    }

    /// A board whose cable returns often reaches a shared relay before its peers, and must not undo what they have
    /// switched.
    private func holdForPeers(_ place: Int, _ step: Step) -> RelayHold? {
        guard drives[place].relay.isShared, let time = drives[place].returnedAt,
            step.isolation.expectsPeers(afterReturnAt: time)
        else { return nil }
        return .peerMayKnowBetter
    }

    /// - Parameter controls: Those whose runs the state is part of.
    private mutating func perform(
        _ actions: [RelayDrive.Action], at place: Int, for decision: RelayDecision?, controls: [String],
        _ step: inout Step
    ) {
        let relay = drives[place].relay
        for action in actions {
            switch action {
            case .send(let isOn):
                precondition(isOn == decision?.isOn, "relay \(relay.device) gets a state that was not decided")
                if drives[place].position.offSince == nil { Controls.resumeRuns(of: controls, on: relay, &step) }
                switchings.record(relay, to: decision, isConfirmed: false, &step)
                guards[place].send(isOn: isOn, now: step.now)
                if decision?.isForced == true {
                    step.directives.append(.switchRelay(relay.device, isOn: false, isForced: true))
                } else {
                    step.durableDirectives.append(.switchRelay(relay.device, isOn: isOn, isForced: false))
                }
            case .ask: step.directives.append(.askRelay(relay.device))
            case .audit(let line): step.directives.append(.audit(line))
            case .confirm(let ids):
                switchings.record(relay, to: decision, isConfirmed: true, &step)
                Demands.confirm(ids, &step)
            }
        }
    }

    /// - Parameter state: `nil` if a peer switches the relay.
    private func show(_ state: RelayState?, of relay: Relay, _ step: inout Step) {
        let shown = step.index.relays.filter { $0.entry.author == step.name && $0.content.device == relay.device }
        guard shown.map(\.content) != [state].compactMap(\.self) else { return }
        step.remove(shown.map(\.entry))
        if let state { step.add(.relay(state)) }
    }

    private func stateAtPeers(of relay: Relay, _ step: Step) -> [RelayState] {
        step.index.relays.filter { entry, state in
            state.device == relay.device && entry.author != step.name && step.isPresent(entry.author)
        }.map(\.content)
    }

    private func candidate(_ place: Int, _ step: Step) -> Rotation.Candidate {
        let relay = drives[place].relay
        let times = guards[place].times
        var state: Rotation.Candidate.State = drives[place].isFaulty(now: step.now) ? .notFollowing : .available
        if guards[place].stopCause != nil || Demands.activeOverride(of: relay, step)?.isOn == false { state = .keptOff }
        return Rotation.Candidate(
            relay: relay, state: state, level: times.level,
            timeInReach: times.level == nil ? .zero : step.now - (times.returnedAt ?? step.now),
            foundOnAt: guards[place].foundOnAt(now: step.now), position: drives[place].position)
    }
}

extension RelayDrive.Action {
    /// `true` if the relay will answer it with its state.
    fileprivate var reachesRelay: Bool {
        switch self {
        case .send, .ask: true
        case .audit, .confirm: false
        }
    }
}
