import Duties
import Model

/// What protections, people and rules ask of one relay in one step. It gathers the facts for a ``RelayDecision``, and
/// afterwards records what that means for each request.
struct RelayRequests {
    let facts: RelayDecision.Facts
    /// The runs of the controls whose turn the relay has.
    let runs: [ControlRun]
    /// `true` if its controls should wait for peers that are late after a start. One of them may have a run.
    let awaitsRunOfPeer: Bool
    private let relay: Relay
    private let hasControl: Bool
    private let override: FactSet.EntryID?
    private let claims: [FactIndex.Item<Demand>]
    private let releases: [FactSet.Entry]

    /// - Parameter allRuns: The runs of all controls.
    init(
        _ managed: ManagedRelay, partners: [ManagedRelay], runs allRuns: [ControlRun], _ values: CurrentValues,
        _ step: Step
    ) {
        let relay = managed.relay
        let controls = allRuns.filter { $0.rule.devices.contains(relay.device) }
        let override = Demands.activeOverride(of: relay, step)
        let releases = step.index.releases.filter { Demands.applies($0.content, to: relay, step) }
        self.relay = relay
        self.override = override?.id
        self.releases = releases.map(\.entry)
        runs = controls.filter { $0.relay.device == relay.device }
        hasControl = !controls.isEmpty
        let lacksPeers = step.duties.presentPeers.isEmpty && !step.duties.knownPeers.isEmpty
        awaitsRunOfPeer =
            relay.isShared && lacksPeers && step.now < values.firstValuesDueAt && !runs.isEmpty
            && runs.allSatisfy(\.dependsOnPast)
        claims = Demands.claims(on: relay, step)
        facts = RelayDecision.Facts(
            safeLevel: relay.safeLevel, stop: managed.stopCause(beside: partners, step),
            waitingPartner: managed.partnerNeedingOff(now: step.now),
            isLeaving: !step.records(.leaving, of: relay).isEmpty, override: override?.isOn,
            wishes: controls.map { $0.relay.device == relay.device ? $0.wish : $0.standbyWish }
                + claims.map { Self.wish(of: $0, on: relay, values, step) },
            release: releases.last?.content)
    }

    private static func wish(of claim: FactIndex.Item<Demand>, on relay: Relay, _ values: CurrentValues, _ step: Step)
        -> Wish
    {
        let demand = claim.content
        var basis = Wish.Basis.rule
        if case .alarm(let alarm) = claim.entry.content, !alarm.isSilence, let source = alarm.source {
            if demand.isOn != relay.safeLevel, step.isBlind(relay, to: source) {
                return Wish(isOn: relay.safeLevel, source: .blindAlarm(demand.source), basis: .noInput)
            }
            // Only another gateway may have the rule.
            let declared = step.rules.alarms.first { $0.duty == alarm.key.duty }?.rule.declaredAge
            let age = values.maximumAge(of: source.series.description, declared: declared)
            switch values.state(of: values[source], maximumAge: age, now: step.now) {
            case .current: basis = .alarmValue
            case .uncertain where values[source]?.current?.isUsable == true: basis = .alarmValue
            // The cause of the alarm may have ended while the gateway was stopped.
            case .checking(nil), .uncertain: if demand.isOn, step.now < values.firstValuesDueAt { basis = .keptValue }
            case .checking: basis = .alarmValue
            case .none, .failed, .old: break
            }
        }
        return Wish(isOn: demand.isOn, source: .alarm(demand.source), basis: basis, maintains: demand.maintains)
    }

    // MARK: After the decision

    /// The wishes that the decision fulfils; none unless rules have decided.
    func supporters(of decision: RelayDecision) -> [Wish] {
        guard case .rule = decision.cause else { return [] }
        return facts.decidingWishes.filter { $0.isOn == decision.isOn }
    }

    /// The names of the controls whose runs go on. A control that yields still limits the run.
    func runningControls(under decision: RelayDecision?) -> [String] {
        guard let decision, decision.isOn, case .rule = decision.cause else { return [] }
        return runs.filter { $0.wish.isOn || hasYielded($0) }.map(\.rule.name)
    }

    private func hasYielded(_ run: ControlRun) -> Bool { facts.wishes.contains(where: run.wish.yields) }

    func goal(for decision: RelayDecision, gate: RelayGate.Verdict, _ step: Step) -> RelayDrive.Goal {
        var goal = RelayDrive.Goal(decision: decision, gate: gate, override: override)
        switch decision.cause {
        case .rule:
            let confirmed = Set(step.index.confirmations.map(\.content))
            goal.maintains = supporters(of: decision).contains(where: \.maintains)
            goal.unconfirmed = claims.filter { $0.content.isOn == decision.isOn }.map(\.entry.id).filter {
                !confirmed.contains($0)
            }
        case .release:
            goal.maintains = false
            goal.unconfirmed = releases.map(\.id)
        case .protection, .interlock, .removal, .override: break
        }
        return goal
    }

    /// Writes the runs and the state of the demands to the fact set, and returns the problems.
    func record(_ decision: RelayDecision?, _ step: inout Step) -> [RuleProblem] {
        let running = runningControls(under: decision)
        let problems = runs.flatMap { run in
            run.store(isRunning: running.contains(run.rule.name), hasYielded: hasYielded(run), &step)
        }
        guard let decision else { return problems }
        // The claims that have lost must be served again when this decision has ended.
        Demands.unconfirm(claims.filter { $0.content.isOn != decision.isOn }, &step)
        // A release would otherwise wait until the control is removed.
        if case .rule = decision.cause, hasControl { step.remove(releases) }
        return problems + [problemOfLosers(to: decision)].compactMap(\.self)
    }

    /// Returns the problem that the decision denies a request; `nil` if it fulfils all.
    private func problemOfLosers(to decision: RelayDecision) -> RuleProblem? {
        switch decision.cause {
        case .protection where RelayDecision.decide(facts.withoutProtections)?.isOn == true:
            // A value that may have changed is no fault until a run waits for it.
            if case .unknownRequirement(let unknown) = facts.stop, unknown.mayHaveChanged {
                return RuleProblem(relay.device, .requirementUnknown(unknown))
            }
            return RuleProblem(relay.device, .relayBlocked(decision.cause))
        case .rule:
            guard let loser = facts.decidingWishes.first(where: { $0.isOn != decision.isOn }) else { return nil }
            return RuleProblem(relay.device, .relayConflict(decision, loser: loser.source))
        default: return nil
        }
    }
}
