import Model

/// Brings one relay to the state of a ``RelayDecision``. It can delay that state, but never chooses another.
///
/// | state | event | next |
/// |---|---|---|
/// | idle | a new goal, or a report that is out of date | pursuing: it sends when the ``RelayGate`` lets it |
/// | idle | a maintained state is lost | pursuing, after the pause of ``Restorations`` |
/// | pursuing | no report of that state | it sends again after the timeout, which doubles up to 30 s |
/// | pursuing | a minimum time of a GPIO output | it sends again twice a second |
/// | pursuing | a report of that state, or the end of the goal | idle |
/// | pursuing | the duty moves | handed over, until the relay answers |
///
/// After a ``Takeover`` of a running relay, `on` is sent only if the relay answers that it is off.
struct RelayDrive: Sendable {
    /// The state to reach, and how.
    struct Goal: Sendable {
        let decision: RelayDecision
        var gate: RelayGate.Verdict
        /// The entry of the active override. A new override ends the pauses of ``Restorations``.
        let override: FactSet.EntryID?
        /// `true` if the state is restored after each change. Otherwise it is only reached once, and people may then
        /// change it.
        var maintains: Bool = true
        /// The demands that wait for the relay's confirmation.
        var unconfirmed: [FactSet.EntryID] = []

        var isOn: Bool { decision.isOn }
    }

    enum Action {
        case send(isOn: Bool)
        case ask
        case audit(RelayAudit)
        /// The relay has the state of these demands.
        case confirm([FactSet.EntryID])

        /// `true` if the relay will answer the action with its state.
        var getsAnswer: Bool {
            switch self {
            case .send, .ask: true
            case .audit, .confirm: false
            }
        }
    }

    private enum State: Sendable {
        case idle
        case pursuing(Pursuit)
        /// A peer has the duty of a relay that this gateway did not reach. That duty moves on before any holder has
        /// lost its patience, so each remembers the failure.
        case handedOver(Failure)
    }

    /// A state that the relay has not reached.
    private struct Failure: Sendable {
        let isOn: Bool
        let since: Duration
        let obstacle: RelayObstacle
    }

    /// The attempts to reach one state.
    private struct Pursuit: Sendable {
        enum Stage: Equatable {
            /// Something else has switched the relay at this time.
            case pausing(since: Duration)
            case unsent
            case sent
            /// The last attempt is known to have had no effect.
            case ineffective
        }

        /// An answer that was not the wanted state.
        enum Answer {
            case otherLevel
            case refused(String)
        }

        /// Identifies the pursuit in the audit trail.
        let id: String
        let isOn: Bool
        /// Who wants the state, for the audit trail.
        let source: String
        var stage: Stage
        /// The time from which a failure counts.
        var since: Duration
        var attempts: Int = 0
        var nextAttempt: Duration
        var lastAnswer: Answer?
        /// When a minimum time of the output has last postponed the state.
        var postponedAt: Duration?
        var hold: RelayHold?

        mutating func retry(at time: Duration) {
            nextAttempt = time
            if case .pausing = stage { stage = .unsent }
        }
    }

    private static let longestRetryPause: Duration = .seconds(30)
    private static let postponedRetryPause: Duration = .milliseconds(500)

    /// The level that the relay has last confirmed for the present goal; `nil` if it has confirmed none.
    private(set) var confirmedLevel: Bool?
    private var state: State = .idle
    private var lastGoal: Goal?
    private var restorations = Restorations()
    private var takeover = Takeover()
    /// When the question of ``RelayGate/Verdict/afterQuestion`` was put; `nil` if the relay has connected since.
    private var askedAt: Duration?
    private var pursuitCount: UInt64 = 0

    /// The present pursuit. Setting it to `nil` ends a pursuit, and leaves any other state as it is.
    private var pursuit: Pursuit? {
        get { if case .pursuing(let pursuit) = state { pursuit } else { nil } }
        set { if newValue != nil || pursuit != nil { state = newValue.map(State.pursuing) ?? .idle } }
    }

    private var handedOverFailure: Failure? { if case .handedOver(let failure) = state { failure } else { nil } }

    /// `true` if it pursues nothing but the last decision, and nothing holds a forced stop back.
    var isConsistent: Bool {
        guard let pursuit else { return true }
        return pursuit.isOn == lastGoal?.isOn && (pursuit.hold == nil || lastGoal?.decision.isForced == false)
    }

    // MARK: Events

    /// - Parameter known: The knowledge from before this news. It gets what only the pursuit can tell.
    mutating func receive(_ news: RelayReport, _ known: inout RelayKnowledge, now: Duration) {
        switch news {
        case .state(let isOn):
            let wasAbsent = known.answers.awaitedSince.map { now - $0 > RuleTiming.relayPatience } ?? false
            // A relay that is back need not wait for the timeout of an attempt that it never got. After an absence,
            // that includes the first attempt of a new holder.
            let mayHaveCrossedAttempt = pursuit?.attempts == 1 && pursuit?.lastAnswer == nil
            if known.report == .unknown, wasAbsent || !mayHaveCrossedAttempt { pursuit?.retry(at: now) }
            // Its absence says nothing about whether it obeys, so it gets the time for one attempt.
            if wasAbsent, let since = pursuit?.since {
                pursuit?.since = max(since, now - max(RuleTiming.relayPatience - known.relay.timeout, .zero))
            }
            if case .refused = pursuit?.lastAnswer { known.noteBackInReach(now: now) }
            takeover.receiveReport()
            if let wanted = pursuit, wanted.attempts > 0, wanted.isOn != isOn {
                pursuit?.lastAnswer = .otherLevel
                pursuit?.stage = .ineffective
            }
        case .notReadyReason(nil): if !known.hasLink { pursuit?.retry(at: now) }
        case .notReadyReason: askedAt = nil
        case .refused(let reason): pursuit?.lastAnswer = .refused(reason)
        case .postponed(let reason):
            if let pursuit { known.notePostponement(of: pursuit.isOn, now: now) }
            pursuit?.lastAnswer = .refused(reason)
            pursuit?.stage = .ineffective
            pursuit?.postponedAt = now
            pursuit?.retry(at: now + Self.postponedRetryPause)
        case .presenceChanged:
            askedAt = nil
            pursuit?.retry(at: now)
            pursuit?.lastAnswer = nil
        case .commanded, .tripped, .tripEnded, .timer: break
        }
    }

    /// Makes the next goal a new one, which is sent without a pause. A peer or the dead man's timer may have switched
    /// the relay.
    mutating func forgetConfirmedLevel() {
        confirmedLevel = nil
        if pursuit?.attempts == 0 { pursuit = nil }
    }

    // MARK: Steps

    /// Stops pursuing a state, at each step while another gateway switches the relay. Returns the audit line of an
    /// abandoned pursuit.
    ///
    /// - Parameter states: What peers show of the relay. There is none during a takeover.
    mutating func leaveToPeer(_ states: [RelayState], _ known: RelayKnowledge) -> RelayAudit? {
        if known.relay.canBeAsked { takeover.follow(states) }
        var failure = handedOverFailure
        if let pursuit, pursuit.attempts > 0, pursuit.postponedAt == nil, let obstacle = obstacle(known) {
            failure = Failure(isOn: pursuit.isOn, since: pursuit.since, obstacle: obstacle)
        }
        confirmedLevel = nil
        let end = abandon(known.relay)
        guard let failure, known.answers.awaitedSince != nil else { return end }
        let peersFailToo = states.allSatisfy { $0.obstacle != nil && $0.wanted == failure.isOn }
        if peersFailToo { state = .handedOver(failure) }
        return end
    }

    /// Pursues the wanted state, at each step while this gateway switches the relay. Returns what must be done now.
    ///
    /// - Parameters:
    ///   - wanted: `nil` if nobody wants a state.
    ///   - run: The run of this process, for the ids of the audit trail.
    ///   - hasNetwork: `true` if a peer or another device answers this gateway.
    mutating func pursue(_ wanted: Goal?, _ known: inout RelayKnowledge, run: UInt64, hasNetwork: Bool, now: Duration)
        -> [Action]
    {
        var goal = wanted
        var actions: [Action] = []
        if goal?.isOn == false { takeover.end() }
        if takeover.takeAnswer(), known.reportedLevel == true, goal?.gate.hold == nil { goal?.gate = .unlessReported }
        if known.hasLink, takeover.scheduleQuestion(to: known.relay, hasNetwork: hasNetwork, now: now) {
            known.expectReport(now: now)
            actions.append(.ask)
        }
        guard let goal, goal.maintains || !goal.unconfirmed.isEmpty else {
            confirmedLevel = nil
            if let end = abandon(known.relay) { actions.append(.audit(end)) }
            return actions
        }
        let failedSince = beginningOfFailure(towards: goal, known)
        if pursuit?.isOn != goal.isOn, let end = abandon(known.relay) { actions.append(.audit(end)) }
        adopt(goal, failedSince: failedSince, known, run: run, now: now)
        guard let pursuit else {
            restorations.stateLasts(now: now)
            return actions
        }
        if isReached(pursuit, goal, known) { return actions + complete(pursuit, goal, known.relay, now: now) }
        return actions + attempt(pursuit, goal, &known, now: now)
    }

    /// Ends the pursuit. Returns its last line for the audit trail; `nil` if nothing was sent.
    private mutating func abandon(_ relay: Relay) -> RelayAudit? {
        guard case .pursuing(let old) = exchange(&state, with: .idle), old.attempts > 0 else { return nil }
        return audit(old, old.postponedAt == nil ? .unknown : .failed, relay)
    }

    /// Returns since when the relay has been failing. It does not become sound because another state is wanted of it,
    /// or because its duty has returned.
    private func beginningOfFailure(towards goal: Goal, _ known: RelayKnowledge) -> Duration? {
        if let pursuit, known.report == .unknown { return pursuit.since }
        guard let failure = handedOverFailure, failure.isOn == goal.isOn else { return nil }
        return failure.since
    }

    /// Begins a pursuit if the goal is new or the relay has lost its state, and gives it the present hold.
    private mutating func adopt(
        _ goal: Goal, failedSince: Duration?, _ known: RelayKnowledge, run: UInt64, now: Duration
    ) {
        let earlier = exchange(&lastGoal, with: goal)
        let hasNewDemand = goal.unconfirmed.contains { earlier?.unconfirmed.contains($0) != true }
        let hasNewOverride = goal.override != nil && goal.override != earlier?.override
        let isNew = confirmedLevel != goal.isOn || hasNewDemand
        if isNew || hasNewOverride { restorations = Restorations() }
        if pursuit == nil, isNew || known.report != .fresh(isOn: goal.isOn) {
            let isLost = !isNew && known.report == .fresh(isOn: !goal.isOn)
            if isLost { restorations.stateLost() }
            pursuitCount += 1
            pursuit = Pursuit(
                id: "w" + String(run & 0xFFFF_FFFF, radix: 36) + "-\(pursuitCount)", isOn: goal.isOn,
                source: goal.decision.cause.text, stage: isLost ? .pausing(since: now) : .unsent,
                since: failedSince ?? now, nextAttempt: now)
        }
        if known.hasLink, goal.gate.hold?.endsByItself == true { pursuit?.since = now }
        pursuit?.hold = goal.gate.hold
    }

    private func isReached(_ current: Pursuit, _ goal: Goal, _ known: RelayKnowledge) -> Bool {
        guard known.report == .fresh(isOn: goal.isOn) else { return false }
        if case .unlessReported = goal.gate { return true }
        // A new demand is sent whatever the relay has reported before.
        return current.stage != .unsent
    }

    private mutating func complete(_ current: Pursuit, _ goal: Goal, _ relay: Relay, now: Duration) -> [Action] {
        state = .idle
        confirmedLevel = goal.isOn
        restorations.stateRestored(now: now)
        let confirmation: Action = .confirm(goal.unconfirmed)
        return current.attempts > 0 ? [.audit(audit(current, .done, relay)), confirmation] : [confirmation]
    }

    /// Returns the next attempt, if it is due and the gate lets it through.
    private mutating func attempt(_ current: Pursuit, _ goal: Goal, _ known: inout RelayKnowledge, now: Duration)
        -> [Action]
    {
        assert(current.isOn == goal.isOn, "relay \(known.relay.device) pursues another state than its goal")
        let relay = known.relay
        var dueAt = current.nextAttempt
        if case .pausing(let since) = current.stage {
            dueAt = since + restorations.pause(before: goal.decision, safeLevel: relay.safeLevel)
        }
        guard known.hasLink, now >= dueAt, !takeover.awaitsAnswer else { return [] }
        switch goal.gate {
        case .held: return []
        case .afterQuestion:
            guard let askedAt else {
                askedAt = now
                return [.ask]
            }
            if now < askedAt + relay.timeout { return [] }
        case .open, .unlessReported: break
        }
        known.noteAttempt(isOn: goal.isOn, mayWork: current.stage != .ineffective, now: now)
        if confirmedLevel != goal.isOn { confirmedLevel = nil }
        let pause = relay.timeout.doubled(current.attempts, upTo: Self.longestRetryPause)
        pursuit?.stage = .sent
        pursuit?.attempts += 1
        pursuit?.nextAttempt = now + max(relay.timeout, pause)
        let message: Action = .send(isOn: goal.isOn)
        return current.attempts == 0 ? [.audit(audit(current, .attempt, relay)), message] : [message]
    }

    private func audit(_ pursuit: Pursuit, _ stage: RelayAudit.Stage, _ relay: Relay) -> RelayAudit {
        RelayAudit(device: relay.device, id: pursuit.id, isOn: pursuit.isOn, stage: stage, source: pursuit.source)
    }

    // MARK: Views

    /// Returns why the wanted state is not confirmed; `nil` if it is.
    func obstacle(_ known: RelayKnowledge) -> RelayObstacle? {
        guard let pursuit else { return nil }
        if let reason = known.linkProblem { return .noLink(reason) }
        if let hold = pursuit.hold { return .held(hold) }
        switch pursuit.lastAnswer {
        case .otherLevel: return .reportsOtherLevel(isOn: !pursuit.isOn)
        case .refused(let reason): return .refused(reason)
        case nil:
            let owesNothing = pursuit.attempts == 0 && known.reportedLevel != nil && !takeover.awaitsAnswer
            return owesNothing ? .switchedByOthers : .noAnswer
        }
    }

    /// Returns the wanted level, if the relay answers it with the other one, and since when it does so.
    func refusedLevel(_ known: RelayKnowledge) -> (isOn: Bool, since: Duration)? {
        guard let pursuit, pursuit.lastAnswer != nil, pursuit.hold == nil, known.reportedLevel == !pursuit.isOn else {
            return nil
        }
        return (pursuit.isOn, pursuit.since)
    }

    /// `true` while a state is pursued, or the answer after a takeover is awaited.
    var isBusy: Bool { pursuit != nil || takeover.awaitsAnswer }

    /// `true` if the dead man's timer may be restarted. It may not while the relay must go off and nothing but itself
    /// is in the way, or while a peer may have stopped it.
    var mayRenewTimer: Bool {
        let isStopping = pursuit?.isOn == false && pursuit?.hold == nil
        return !isStopping && !takeover.awaitsAnswer
    }

    /// Returns `true` if the relay itself has not followed for long. A wait for an interlocked relay is no fault of its
    /// own.
    func isFaulty(_ known: RelayKnowledge, now: Duration) -> Bool {
        pursuit?.hold?.waitsForPartner != true && lastingFailure(known, now: now) != nil
    }

    /// Returns the problem of a relay that does not reach its state, or keeps losing it.
    func problem(_ known: RelayKnowledge, now: Duration) -> RuleProblem? {
        // The device's own attempts after a trip are part of that fault.
        let hasTripped = if case .protection(.trip) = lastGoal?.decision.cause { true } else { false }
        let follows = confirmedLevel != nil && known.reportedLevel != nil
        if restorations.isContested, follows, !hasTripped { return RuleProblem(known.relay.device, .relayContested) }
        return lastingFailure(known, now: now).map {
            RuleProblem(known.relay.device, .relayNotFollowing(wantedOn: $0.isOn, $0.obstacle))
        }
    }

    private func lastingFailure(_ known: RelayKnowledge, now: Duration) -> Failure? {
        var failure = handedOverFailure
        if let pursuit, let obstacle = obstacle(known) {
            var since = max(pursuit.postponedAt ?? pursuit.since, pursuit.since)
            // The duty of a polled relay wanders while no board reaches it, and each holder begins a new pursuit.
            if known.relay.isPolled, let awaited = known.answers.awaitedSince { since = min(since, awaited) }
            failure = Failure(isOn: pursuit.isOn, since: since, obstacle: obstacle)
        }
        guard let failure, now - failure.since > max(RuleTiming.relayPatience, known.relay.timeout) else { return nil }
        return failure
    }
}
