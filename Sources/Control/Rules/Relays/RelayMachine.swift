import Duties
import Model

/// Decides the state of each relay that this gateway switches: its own, and the shared ones whose duty it holds.
///
/// | first that exists | state |
/// |---|---|
/// | an override | that of the newest |
/// | active alarms and controls | that of those that do not ``Wish/yields(to:)``; the safe one if they disagree |
/// | a release | that of the newest, once |
///
/// Invariant: a shared relay gets a state only from the holder of its duty, and only after that has the states of its peers.
struct RelayMachine: Sendable {
    /// For an alarm whose rule only another gateway has.
    private static let defaultMaximumAge = AlarmRule(name: "", series: "").maximumAge

    /// The texts of the keys that controls name, by `BUCKET/KEY`.
    var setpoints: [String: String] = [:]
    private(set) var conditions: [Condition] = []
    /// Those of the last steering.
    private(set) var presentPeers: [String] = []
    private var drives: [RelayDrive] = []
    private var controllers: [Controller] = []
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
        let orphans = step.index.phases.filter { entry, phase in
            entry.author == step.name && !new.relays.contains { $0.device == phase.device }
        }
        step.remove(orphans.map(\.entry))
        // A relay must not stay on because its control is gone.
        for control in old.controls where !new.controls.contains(where: { $0.device == control.device }) {
            guard let relay = new.relays.first(where: { $0.device == control.device }), switches(relay, step) else {
                continue
            }
            step.remove(phases(of: relay, step).map(\.entry))
            release(relay, to: control.safeLevel ?? relay.safeLevel, after: control.name, &step)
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
        controllers = new.controls.map { rule in
            Controller(rule, after: controllers.first { $0.rule.id == rule.id }, now: step.now)
        }
    }

    mutating func receive(_ report: RelayReport, of device: String, _ step: inout Step) {
        guard let place = drives.firstIndex(where: { $0.relay.device == device }) else { return }
        drives[place].receive(report, now: step.now)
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

    // MARK: Steering

    mutating func steer(_ values: CurrentValues, _ step: inout Step) {
        // A returning gateway may have demands that the others have ended.
        guard step.isInformed else { return }
        conditions = []
        presentPeers = step.duties.presentPeers
        for place in drives.indices { steer(place, values, &step) }
        conditions += unserved.serve(&step)
        conditions += controllers.compactMap { idleness(of: $0.rule, step) }
        let claims = Set(step.index.claims.map(\.entry.id))
        step.remove(step.index.confirmations.filter { !claims.contains($0.content) }.map(\.entry))
        let stale = step.index.relays.filter { entry, state in
            entry.author == step.name
                ? !step.rules.relays.contains { $0.device == state.device } : step.isDead(entry.author)
        }
        step.remove(stale.map(\.entry))
        switchings.removeThoseOfFormerRelays(&step)
    }

    private func switches(_ relay: Relay, _ step: Step) -> Bool { !relay.isShared || step.decides(relay.duty) }

    private mutating func steer(_ place: Int, _ values: CurrentValues, _ step: inout Step) {
        let relay = drives[place].relay
        let isSwitcher = switches(relay, step)
        let actions: [RelayDrive.Action]
        var goal: RelayDrive.Goal?
        if isSwitcher {
            switchings.reconcile(&drives[place], &step)
            // An alarm that does not maintain its state leaves the relay to people, but not to a power cut.
            if let level = drives[place].position.takeLostLevel() {
                Demands.unconfirm(Demands.claims(on: relay, step).filter { $0.content.isOn == level }, &step)
                step.ledger.commit()
            }
            goal = self.goal(of: relay, at: drives[place].position, values, &step)
            actions = drives[place].pursue(goal?.isDoubted == true ? nil : goal, run: step.run, now: step.now)
        } else {
            actions = drives[place].follow(stateAtPeers(of: relay, step), now: step.now)
        }
        for action in actions {
            switch action {
            case .send(let isOn):
                if let goal, drives[place].position.offSince == nil { resumeRuns(of: goal.controls, on: relay, &step) }
                switchings.record(relay, to: goal, isConfirmed: false, &step)
                step.durableDirectives.append(.switchRelay(relay.device, isOn: isOn))
            case .ask: step.directives.append(.askRelay(relay.device))
            case .audit(let line): step.directives.append(.audit(line))
            case .confirm(let ids):
                switchings.record(relay, to: goal, isConfirmed: true, &step)
                Demands.confirm(ids, &step)
            }
        }
        let drive = drives[place]
        if let condition = drive.condition(now: step.now) { conditions.append(condition) }
        let state = RelayState(
            device: relay.device, wanted: goal?.isOn, reason: goal?.reason, reported: drive.reported,
            obstacle: goal?.isDoubted == true ? "it waits for a peer or a newer value" : drive.obstacle)
        let shown = step.index.relays.filter { $0.entry.author == step.name && $0.content.device == relay.device }
        guard shown.map(\.content) != (isSwitcher ? [state] : []) else { return }
        step.remove(shown.map(\.entry))
        if isSwitcher { step.add(.relay(state)) }
    }

    private func stateAtPeers(of relay: Relay, _ step: Step) -> [RelayState] {
        step.index.relays.filter { entry, state in
            state.device == relay.device && entry.author != step.name && step.isPresent(entry.author)
        }.map(\.content)
    }

    private mutating func goal(of relay: Relay, at position: RelayPosition, _ values: CurrentValues, _ step: inout Step)
        -> RelayDrive.Goal?
    {
        let claims = Demands.claims(on: relay, step)
        let override = Demands.activeOverride(of: relay, claims: claims, &step)
        let runs = runs(of: relay, at: position, values, &step)
        let all = runs.map(\.wish) + claims.map { wish(of: $0, on: relay, values, step) }
        let wishes = all.filter { wish in !all.contains(where: wish.yields) }
        let winner = wishes.first { $0.isOn == relay.safeLevel } ?? wishes.first
        var running: [String] = []
        for run in runs {
            // A control that yields still limits the run.
            let hasYielded = all.contains(where: run.wish.yields)
            let isRunning = override == nil && winner?.isOn == true && (run.wish.isOn || hasYielded)
            if isRunning { running.append(run.control) }
            conditions += run.store(isRunning: isRunning, hasYielded: hasYielded, &step)
        }
        if let override {
            let text = "relay \(relay.device) is held \(override ? "on" : "off") by an override"
            conditions.append(Condition(.relayOverridden, relay.device, text))
            return RelayDrive.Goal(isOn: override, reason: RelayState.overrideReason, maintains: true, isOverride: true)
        }
        let releases = step.index.releases.filter { Demands.applies($0.content, to: relay, step) }
        guard let winner else {
            return releases.last.map {
                RelayDrive.Goal(
                    isOn: $0.content.isOn, reason: $0.content.source, isRelease: true,
                    unconfirmed: releases.map(\.entry.id))
            }
        }
        // Otherwise they would wait for the end of the control.
        if !runs.isEmpty { step.remove(releases.map(\.entry)) }
        if let loser = wishes.first(where: { $0.isOn != winner.isOn }) {
            let text =
                "relay \(relay.device) is \(winner.isOn ? "on" : "off") for \(winner.reason), against \(loser.reason)"
            conditions.append(Condition(.relayConflict, relay.device, text))
        }
        // They must be served when this has ended.
        Demands.unconfirm(claims.filter { $0.content.isOn != winner.isOn }, &step)
        let agreeing = wishes.filter { $0.isOn == winner.isOn }
        let confirmed = Set(step.index.confirmations.map(\.content))
        return RelayDrive.Goal(
            isOn: winner.isOn, reason: winner.reason, maintains: agreeing.contains(where: \.maintains),
            isDoubted: relay.isShared && winner.isOn != relay.safeLevel && agreeing.allSatisfy { isDoubted($0, step) },
            awaitsReport: runs.contains(where: \.awaitsReport), controls: running,
            unconfirmed: claims.filter { $0.content.isOn == winner.isOn && !confirmed.contains($0.entry.id) }.map(
                \.entry.id))
    }

    private func isDoubted(_ wish: Wish, _ step: Step) -> Bool {
        guard case .controlValue(let time) = wish.basis else { return false }
        return step.contact.doubts(valueOf: time)
    }

    private func wish(of claim: LedgerIndex.Item<Demand>, on relay: Relay, _ values: CurrentValues, _ step: Step)
        -> Wish
    {
        var basis = Wish.Basis.rule
        if case .alarm(let alarm) = claim.entry.content, !alarm.isSilence, let source = alarm.source {
            if claim.content.isOn != relay.safeLevel, step.isBlind(relay, to: source) {
                let reason = "\(claim.content.source), as \(Controller.noNetwork)"
                return Wish(isOn: relay.safeLevel, reason: reason, basis: .noInput)
            }
            let age = step.rules.alarms.first { $0.duty == alarm.key.duty }?.rule.maximumAge ?? Self.defaultMaximumAge
            if values.isCurrent(source, maximumAge: age, now: step.now) { basis = .alarmValue }
        }
        return Wish(
            isOn: claim.content.isOn, reason: claim.content.source, basis: basis, maintains: claim.content.maintains)
    }

    // MARK: Controls

    private func phases(of relay: Relay, _ step: Step) -> [LedgerIndex.Item<ControlPhase>] {
        step.index.phases.filter {
            $0.content.device == relay.device && $0.content.board == (relay.isShared ? nil : step.name)
        }
    }

    private func resumeRuns(of controls: [String], on relay: Relay, _ step: inout Step) {
        guard !controls.isEmpty else { return }
        step.ledger.commit()
        for run in phases(of: relay, step) where controls.contains(run.content.control) {
            ControlRun.resume(run, &step)
        }
    }

    private func runs(of relay: Relay, at position: RelayPosition, _ values: CurrentValues, _ step: inout Step)
        -> [ControlRun]
    {
        let controllers = controllers.filter { $0.rule.device == relay.device }
        let phases = phases(of: relay, step)
        // A relay must not stay on because its control was removed while no gateway ran.
        for (entry, phase) in phases where !controllers.contains(where: { $0.rule.name == phase.control }) {
            step.remove([entry])
            if controllers.isEmpty { release(relay, to: relay.safeLevel, after: phase.control, &step) }
        }
        return controllers.map { controller in
            ControlRun(
                controller.rule, of: relay, at: position,
                verdict: controller.verdict(values, setpoints: setpoints, step),
                entries: phases.filter { $0.content.control == controller.rule.name }, step)
        }
    }

    private func release(_ relay: Relay, to isOn: Bool, after control: String, _ step: inout Step) {
        Demands.release(
            Demand(device: relay.device, board: step.name, isOn: isOn, source: "the end of control \(control)"), &step)
    }

    /// The condition of a control whose relay is missing, or is switched by a gateway that lacks the control.
    private func idleness(of rule: ControlRule, _ step: Step) -> Condition? {
        let states = step.index.relays.filter { $0.content.device == rule.device && step.isPresent($0.entry.author) }
        let cause: String
        if step.offerers(of: rule.device).isEmpty, !step.rules.relays.contains(where: { $0.device == rule.device }) {
            cause = "no living gateway has the relay \(rule.device)"
        } else if let gateway = states.first?.entry.author,
            states.allSatisfy({ $0.entry.author != step.name && $0.content.wanted == nil })
        {
            cause = "\(gateway) switches \(rule.device), and does not have this control"
        } else {
            return nil
        }
        return Condition(.controlUnable, rule.name, "control \(rule.name) does nothing: \(cause)")
    }
}
