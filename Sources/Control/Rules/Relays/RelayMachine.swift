import Duties
import Model

/// Steers each relay that this gateway switches: its own, and the shared ones whose duty it holds.
///
///     Controller ─▶ Rotation ─▶ ControlRun ─┐
///                                  Demands ─┼▶ RelayDecision ─▶ RelayDrive
///                               RelayGuard ─┴───────────────────────┘
///
/// Invariant: a shared relay gets a state only from the holder of its duty, and only after that has the states of its
/// peers.
struct RelayMachine: Sendable {
    private(set) var conditions: [Condition] = []
    /// Those of the last steering.
    private(set) var presentPeers: [String] = []
    /// These three have one element for each relay.
    private var drives: [RelayDrive] = []
    private var guards: [RelayGuard] = []
    private var series: [RelaySeries] = []
    private var controls = Controls()
    private var switchings = Switchings()
    private var unserved = UnservedDemands()

    /// `true` if this run has entered at most one state for each relay, and one run for each control.
    static func isConsistent(_ index: LedgerIndex, run: UInt64) -> Bool {
        let relays = index.relays.filter { $0.entry.id.origin == run }.map(\.content.device)
        let runs = index.phases.filter { $0.entry.id.origin == run }.map { [$0.content.control, $0.content.device] }
        return Set(relays).count == relays.count && Set(runs).count == runs.count
    }

    // MARK: Events

    mutating func setRules(after old: RuleSet, _ step: inout Step) {
        let new = step.rules
        controls.setRules(after: old, &step)
        guards = new.relays.map { relay in
            var kept = guards.first { $0.relay.device == relay.device } ?? RelayGuard(relay, now: step.now)
            kept.relay = relay
            return kept
        }
        series = new.relays.map { relay in
            series.first { $0.series.device.rawValue == relay.device } ?? RelaySeries(relay.device)
        }
        drives = new.relays.map { relay in
            let last = step.index.relays.last {
                $0.content.device == relay.device && (relay.isShared || $0.entry.author == step.name)
            }
            var drive =
                drives.first { $0.relay.device == relay.device }
                ?? RelayDrive(relay, lastReport: last?.content.reported, now: step.now)
            drive.relay = relay
            return drive
        }
    }

    mutating func receive(_ report: RelayReport, of device: String, _ step: inout Step) {
        guard let place = place(of: device) else { return }
        drives[place].receive(report, now: step.now)
        guards[place].receive(report, now: step.now)
        let relay = drives[place].relay
        switch report {
        case .state where relay.isShared: step.contact.answered(at: step.now, now: step.now)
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
    mutating func permit(_ device: String, level: Bool?, _ step: Step) -> String? {
        guard let place = place(of: device) else { return "its protections are not loaded yet" }
        guard step.isInformed, step.switches(drives[place].relay) else {
            return "its protections are passing to another gateway; try again"
        }
        return guards[place].permit(level, partners: partners(of: place, step), step)
    }

    // MARK: Steering

    /// Returns the news of the relays' own series that rules need.
    mutating func steer(_ values: CurrentValues, _ step: inout Step) -> [RuleInput] {
        // A returning gateway may have demands that the others have ended.
        guard step.isInformed else { return [] }
        conditions = []
        presentPeers = step.duties.presentPeers
        let own = drives.indices.filter { step.switches(drives[$0].relay) }
        for place in drives.indices where !own.contains(place) { follow(place, values, &step) }
        for place in own { guards[place].update(values, &step) }
        let runs = controls.runs(among: own.map { candidate($0, step) }, values, &step)
        var waiting: [String: String] = [:]
        // A pump that has failed stops before its partner starts.
        for place in own.filter({ guards[$0].stopCause != nil }) + own.filter({ guards[$0].stopCause == nil }) {
            guard steer(place, runs, values, &step)?.isInterlock == true else { continue }
            for partner in drives[place].relay.protections.interlock { waiting[partner] = drives[place].relay.device }
        }
        for place in guards.indices { guards[place].waitingPartner = waiting[guards[place].relay.device] }
        conditions += guards.compactMap { $0.conditionOfPeers(step) }
        conditions += unserved.serve(&step)
        conditions += controls.conditions(step)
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
        let records = step.index.records.filter { entry, record in
            entry.author == step.name && place(of: record.device) == nil && step.offerers(of: record.device).isEmpty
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
        perform(drives[place].follow(states, now: step.now), at: place, for: nil, &step)
        if let condition = drives[place].condition(now: step.now) { conditions.append(condition) }
        show(nil, of: drives[place].relay, &step)
    }

    /// Returns what holds the wanted state back.
    private mutating func steer(_ place: Int, _ runs: [ControlRun], _ values: CurrentValues, _ step: inout Step)
        -> RelayGuard.Hold?
    {
        let relay = drives[place].relay
        switchings.reconcile(&drives[place], &step)
        // An alarm that does not maintain its state leaves the relay to people, but not to a power cut or a timer.
        let hasExpired = guards[place].consumeExpiry()
        if let level = drives[place].position.takeLostLevel() ?? (hasExpired ? true : nil) {
            Demands.unconfirm(Demands.claims(on: relay, step).filter { $0.content.isOn == level }, &step)
            step.ledger.commit()
        }
        let partners = partners(of: place, step)
        let decision = RelayDecision(
            for: relay, forced: guards[place].forcedGoal(partners: partners, step),
            runs: runs.filter { $0.rule.devices.contains(relay.device) }, values, &step)
        var goal = decision.goal
        if let wanted = goal, !wanted.isForced {
            goal?.hold = guards[place].hold(isOn: wanted.isOn, partners: partners, step) ?? holdForPeers(place, step)
            goal?.trustsReport = wanted.isOn && relay.protections.minimumOff > .zero && guards[place].times.stays(true)
        }
        guards[place].isWantedOff = goal?.isOn == false
        let actions = drives[place].pursue(goal?.isDoubted == true ? nil : goal, run: step.run, now: step.now)
        perform(actions, at: place, for: goal, &step)
        if guards[place].scheduleQuestion(now: step.now), !actions.contains(where: \.reachesRelay) {
            step.directives.append(.askRelay(relay.device))
        }
        let drive = drives[place]
        switch drive.isStopping ? nil : guards[place].renewTimer(now: step.now) {
        case .ask: step.directives.append(.askRelay(relay.device))
        case .renew: step.directives.append(.renewTimer(relay.device))
        case nil: break
        }
        if let goal, goal.isOverride {
            let text = "relay \(relay.device) is held \(goal.isOn ? "on" : "off") by an override"
            conditions.append(
                Condition(.relayOverridden, relay.device, text + (drive.obstacle.map { ", but " + $0 } ?? "")))
        }
        let replacement = Rotation.condition(of: relay, level: guards[place].times.level, &step)
        conditions += decision.conditions + guards[place].conditions(step)
        if let condition = drive.condition(now: step.now) ?? replacement { conditions.append(condition) }
        let state = RelayState(
            device: relay.device, wanted: goal?.isOn, reason: goal?.reason, reported: drive.reported,
            obstacle: goal?.isDoubted == true ? RelayState.doubt : drive.obstacle)
        show(state, of: relay, &step)
        return drive.obstacle == nil ? nil : goal?.hold
    }

    /// A board whose cable returns often reaches a shared relay before its peers, and must not undo what they have
    /// switched.
    private func holdForPeers(_ place: Int, _ step: Step) -> RelayGuard.Hold? {
        guard drives[place].relay.isShared, let time = drives[place].returnedAt,
            step.contact.expectsPeers(afterReturnAt: time, now: step.now)
        else { return nil }
        return RelayGuard.Hold(obstacle: RelayState.doubt)
    }

    private mutating func perform(
        _ actions: [RelayDrive.Action], at place: Int, for goal: RelayDrive.Goal?, _ step: inout Step
    ) {
        let relay = drives[place].relay
        for action in actions {
            switch action {
            case .send(let isOn):
                if let goal, drives[place].position.offSince == nil {
                    Controls.resumeRuns(of: goal.controls, on: relay, &step)
                }
                switchings.record(relay, to: goal, isConfirmed: false, &step)
                guards[place].send(isOn: isOn, now: step.now)
                step.durableDirectives.append(.switchRelay(relay.device, isOn: isOn, isForced: goal?.isForced == true))
            case .ask: step.directives.append(.askRelay(relay.device))
            case .audit(let line): step.directives.append(.audit(line))
            case .confirm(let ids):
                switchings.record(relay, to: goal, isConfirmed: true, &step)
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
        let override = step.index.overrides.last { Demands.applies($0.content.demand, to: relay, step) }
        var state: Rotation.Candidate.State = drives[place].isFaulty(now: step.now) ? .notFollowing : .available
        if guards[place].stopCause != nil || override?.content.demand.isOn == false { state = .keptOff }
        return Rotation.Candidate(
            relay: relay, state: state, level: guards[place].times.level, position: drives[place].position)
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
