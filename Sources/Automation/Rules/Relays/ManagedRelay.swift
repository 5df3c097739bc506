import Duties
import Model

/// One relay of this gateway, with all of its state. ``RelayMachine`` lists the stages of a step.
struct ManagedRelay: Sendable {
    /// Relays report when they connect, and that is often within this time after the start of the gateway.
    private static let firstReportTime: Duration = .seconds(10)
    /// A protected relay is asked this often while its level is uncertain.
    private static let questionInterval: Duration = .seconds(30)

    private(set) var knowledge: RelayKnowledge
    private(set) var protection: RelayGuard
    private(set) var drive = RelayDrive()
    var series: RelaySeries
    /// `true` if the relay was wanted off in the last step.
    private(set) var isWantedOff: Bool = false
    /// The interlocked relay that has waited for this one in the last step.
    var waitingPartner: String?
    /// When this gateway has got the relay.
    private let addedAt: Duration

    init(_ relay: Relay, _ step: Step) {
        knowledge = RelayKnowledge(relay, last: step.index.state(of: relay, at: step.name), now: step.now)
        protection = RelayGuard(relay, step)
        series = RelaySeries(relay.device)
        addedAt = step.now
    }

    var relay: Relay { knowledge.relay }

    /// Why the wanted state is not confirmed; `nil` if it is.
    var obstacle: RelayObstacle? { drive.obstacle(knowledge) }

    // MARK: Events

    /// Adopts new settings for the same hardware.
    mutating func reconfigure(as new: Relay, now: Duration) {
        protection.deadManTimer.changeLength(
            from: relay.protections.deadManTimer, to: new.protections.deadManTimer, now: now)
        knowledge.relay = new
    }

    mutating func receive(_ news: RelayReport, _ step: inout Step) {
        knowledge.noticeSuspension(now: step.now)
        // These two compare the news with what was known before it.
        drive.receive(news, &knowledge, now: step.now)
        protection.receive(news, knowledge, &step)
        knowledge.receive(news, now: step.now)
    }

    /// Returns why a person's command must not be sent; `nil` if it may. It then counts as sent.
    ///
    /// - Parameter level: `nil` for a verb whose effect is not known. It counts as a change.
    mutating func permitCommand(_ level: Bool?, partners: [ManagedRelay], _ values: CurrentValues, _ step: Step)
        -> String?
    {
        let isOn = level ?? (knowledge.level != true)
        // A control forbids no command, but undoes it.
        let facts = RelayRequests(self, partners: partners, runs: [], values, step).facts
        if isOn, let decision = RelayDecision.decide(facts), decision.forbidsStart {
            return decision.cause.refusal(to: relay, overrideRest: Demands.activeOverride(of: relay, step)?.rest)
        }
        if relay.protections.isEmpty { return nil }
        if protection.stopCause == nil, let hold = RelayGate(of: self, partners: partners).hold(isOn: isOn, step) {
            return hold.refusal
        }
        let changesNothing = knowledge.level == isOn && knowledge.unanswered == nil
        guard level != nil, !changesNothing else { return nil }
        knowledge.noteSent(isOn: isOn, now: step.now)
        // A verb of the user's own may lack the timer.
        protection.deadManTimer.forgetRenewal()
        return nil
    }

    // MARK: While a peer switches the relay

    /// Follows what the peer shows, so that this gateway can take over. Returns a problem that has outlasted its turn.
    mutating func followPeers(_ values: CurrentValues, _ step: inout Step) -> RuleProblem? {
        let states = step.index.relays.filter { entry, state in
            state.device == relay.device && entry.author != step.name && step.isPresent(entry.author)
        }.map(\.content)
        knowledge.followPeers(states, step)
        protection.follow(levelAtPeer: states.undisputedLevel, knowledge, values, step)
        series.leaveToPeer()
        if let line = drive.leaveToPeer(states, knowledge) { step.directives.append(.audit(line)) }
        publish(nil, &step)
        return drive.problem(knowledge, now: step.now)
    }

    // MARK: While this gateway switches the relay

    /// Updates the protections, and the demands that time or a lost state has changed.
    mutating func update(_ values: CurrentValues, _ step: inout Step) {
        knowledge.update(&step)
        protection.update(knowledge, values, &step)
        Demands.expireOverrides(of: relay, &step)
        if Switchings.reconcile(relay, confirmedLevel: drive.confirmedLevel, &step) { drive.forgetConfirmedLevel() }
        var lostLevel = knowledge.takeLostLevel()
        if protection.deadManTimer.takeExpiry() {
            drive.forgetConfirmedLevel()
            lostLevel = lostLevel ?? true
        }
        // An alarm that does not maintain its state leaves the relay to people, but not to a power cut or a timer.
        guard let lostLevel else { return }
        Demands.unconfirm(Demands.claims(on: relay, step).filter { $0.content.isOn == lostLevel }, &step)
        step.facts.commit()
    }

    /// Returns why a protection keeps the relay off; `nil` if none does. Of two interlocked relays that are both on,
    /// the later one stops.
    func stopCause(beside partners: [ManagedRelay], _ step: Step) -> StopCause? {
        if let cause = protection.stopCause { return cause }
        guard knowledge.level == true else { return nil }
        return partners.first { $0.hasStarted(before: relay, step) }.map { .interlock(partner: $0.relay.device) }
    }

    private func hasStarted(before other: Relay, _ step: Step) -> Bool {
        guard knowledge.level == true, let own = step.records(.started, of: relay).last,
            let theirs = step.records(.started, of: other).last
        else { return false }
        return own.entry.id < theirs.entry.id
    }

    /// Returns the interlocked relay for which this one must get an `off`. A relay that answers no question can only
    /// confirm a state.
    func partnerNeedingOff(now: Duration) -> String? {
        let isUncertain = knowledge.level != true && !knowledge.isConfirmedOff
        return isUncertain && knowledge.isQuestionOverdue(now: now) ? waitingPartner : nil
    }

    /// Returns what a control with several relays needs to know to choose one.
    func candidate(_ step: Step) -> Rotation.Candidate {
        let state: Rotation.Candidate.State
        if protection.stopCause != nil || Demands.activeOverride(of: relay, step)?.isOn == false {
            state = .keptOff
        } else {
            state = drive.isFaulty(knowledge, now: step.now) ? .notFollowing : .available
        }
        let knownSince = knowledge.level == nil ? nil : knowledge.levelKnownSince
        return Rotation.Candidate(
            relay: relay, state: state, level: knowledge.level, timeInReach: step.now - (knownSince ?? step.now),
            foundOnAt: knowledge.foundOnAt(now: step.now), position: knowledge.position)
    }

    /// Chooses the state of the relay, and sends what is due.
    ///
    /// - Parameter peersDifferSince: See ``RelayGate/verdict(on:_:peersDifferSince:_:)``.
    /// - Returns: The relay's problems, and whether it waits for the `off` of an interlocked relay.
    mutating func steer(
        runs: [ControlRun], partners: [ManagedRelay], peersDifferSince: Duration?, _ switchings: inout Switchings,
        _ values: CurrentValues, _ step: inout Step
    ) -> (problems: [RuleProblem], waitsForPartner: Bool) {
        let requests = RelayRequests(self, partners: partners, runs: runs, values, step)
        let decision = RelayDecision.decide(requests.facts)
        var goal: RelayDrive.Goal?
        var isDoubted = false
        if let decision, !requests.facts.awaitsOwnRecovery {
            let verdict = RelayGate(of: self, partners: partners).verdict(
                on: decision, requests, peersDifferSince: peersDifferSince, step)
            goal = verdict.map { requests.goal(for: decision, gate: $0, step) }
            isDoubted = verdict == nil
        }
        let problemsOfRequests = requests.record(decision, &step)
        isWantedOff = decision?.isOn == false
        updateDefaultTimer(for: decision, wishes: requests.facts.wishes, &step)
        let actions = drive.pursue(
            goal, &knowledge, run: step.run, hasNetwork: step.isolation.isInTouch, now: step.now)
        for action in actions { perform(action, for: decision, requests, &switchings, &step) }
        askIfUncertain(isAddressed: actions.contains(where: \.getsAnswer), &step)
        renewTimer(&step)
        let shownObstacle = isDoubted ? .held(.peerMayKnowBetter) : obstacle
        return (
            problems: report(decision, shownObstacle, adding: problemsOfRequests, &step),
            waitsForPartner: obstacle != nil && goal?.gate.hold?.waitsForPartner == true
        )
    }

    private mutating func perform(
        _ action: RelayDrive.Action, for decision: RelayDecision?, _ requests: RelayRequests,
        _ switchings: inout Switchings, _ step: inout Step
    ) {
        switch action {
        case .send(let isOn):
            precondition(isOn == decision?.isOn, "relay \(relay.device) gets a state that was not decided")
            assert(!isOn || protection.stopCause == nil, "relay \(relay.device) is started against a protection")
            if knowledge.position.offSince == nil {
                Controls.resumeRuns(of: requests.runningControls(under: decision), on: relay, &step)
            }
            switchings.record(relay, to: decision, isConfirmed: false, &step)
            if isOn {
                protection.deadManTimer.noteRenewal(now: step.now)
            } else {
                protection.defaultTimer.noteStop(of: relay)
            }
            if decision?.isForced == true {
                step.directives.append(.switchRelay(relay.device, isOn: false, isForced: true))
            } else {
                step.durableDirectives.append(.switchRelay(relay.device, isOn: isOn, isForced: false))
            }
            if isOn, protection.defaultTimer.isWanted {
                step.durableDirectives.append(.defaultTimer(relay.device, .start))
            }
        case .ask: step.directives.append(.askRelay(relay.device))
        case .audit(let line): step.directives.append(.audit(line))
        case .confirm(let ids):
            switchings.record(relay, to: decision, isConfirmed: true, &step)
            Demands.confirm(ids, &step)
        }
    }

    /// Asks a relay whose level is uncertain: a protected one again and again, and any other once.
    ///
    /// - Parameter isAddressed: `true` if the relay gets another message in this step, which counts as the question.
    private mutating func askIfUncertain(isAddressed: Bool, _ step: inout Step) {
        guard knowledge.hasLink else { return }
        let isDue: Bool
        if relay.protections.isEmpty {
            let hasHadItsTime = step.now - addedAt >= Self.firstReportTime
            isDue = knowledge.level == nil && knowledge.questions == nil && hasHadItsTime
        } else {
            let isUncertain = knowledge.level == nil || knowledge.isAnswerOverdue(now: step.now)
            let wasJustAsked =
                knowledge.questions.map { step.now - $0.upperBound < Self.questionInterval } == true
            isDue = isUncertain && !wasJustAsked
        }
        guard isDue else { return }
        knowledge.noteQuestion(now: step.now)
        if !isAddressed { step.directives.append(.askRelay(relay.device)) }
    }

    private mutating func updateDefaultTimer(for decision: RelayDecision?, wishes: [Wish], _ step: inout Step) {
        switch protection.defaultTimer.step(decision, wishes: wishes, knowledge, now: step.now) {
        case .ask: step.directives.append(.askRelay(relay.device))
        case .send(let order): step.directives.append(.defaultTimer(relay.device, order))
        case nil: break
        }
        protection.deadManTimer.defaultLength = protection.defaultTimer.isWanted ? relay.defaultTimer : nil
    }

    private mutating func renewTimer(_ step: inout Step) {
        guard drive.mayRenewTimer else { return }
        switch protection.deadManTimer.step(knowledge, now: step.now) {
        case .ask: step.directives.append(.askRelay(relay.device))
        case .renew:
            if protection.deadManTimer.declaredLength(for: relay, now: step.now) != nil {
                step.directives.append(.renewTimer(relay.device))
            }
            if protection.defaultTimer.isWanted { step.directives.append(.defaultTimer(relay.device, .start)) }
        case nil: break
        }
    }

    /// Publishes the result of the step for people and peers, and returns all problems of the relay.
    private func report(
        _ decision: RelayDecision?, _ obstacle: RelayObstacle?, adding others: [RuleProblem], _ step: inout Step
    ) -> [RuleProblem] {
        var problems: [RuleProblem] = []
        if let decision, case .override = decision.cause {
            problems.append(RuleProblem(relay.device, .relayOverridden(isOn: decision.isOn, obstacle)))
        }
        let replacement = Rotation.reviewReplacement(of: relay, level: knowledge.level, &step)
        problems += others + protection.problems(of: relay, since: addedAt, step)
        if let problem = drive.problem(knowledge, now: step.now) ?? replacement {
            problems.append(problem)
        }
        let state = RelayState(
            device: relay.device, wanted: decision?.isOn, reason: decision?.cause.text,
            reported: knowledge.reportedLevel, obstacle: obstacle?.text)
        publish(state, &step)
        return problems
    }

    /// Replaces the state that the fact set has of the relay from this gateway.
    ///
    /// - Parameter state: `nil` if a peer switches the relay.
    private func publish(_ state: RelayState?, _ step: inout Step) {
        let shown = step.index.relays.filter { $0.entry.author == step.name && $0.content.device == relay.device }
        guard shown.map(\.content) != [state].compactMap(\.self) else { return }
        step.remove(shown.map(\.entry))
        if let state { step.add(.relay(state)) }
    }
}
