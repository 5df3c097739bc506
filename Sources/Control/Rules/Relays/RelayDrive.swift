import Model

/// Brings one relay to the state of a ``RelayDecision``. It can delay that state, but never chooses another.
///
/// | state | event | next |
/// |---|---|---|
/// | idle | a new goal, or a report that is out of date | pursuing: it sends when the ``Gate`` lets it |
/// | idle | a maintained state is lost | pursuing, after the pause of ``Restorations`` |
/// | pursuing | no report of that state | it sends again after the timeout, which doubles up to 30 s |
/// | pursuing | a minimum time of a GPIO output | it sends again twice a second |
/// | pursuing | a report of that state, or the end of the goal | idle |
/// | pursuing | the duty moves | handed over, until the relay answers |
///
/// After a ``Takeover`` of a running relay, `on` is sent only if the relay answers that it is off.
struct RelayDrive: Sendable {
    struct Goal: Sendable {
        let decision: RelayDecision
        var gate: Gate
        /// A new one ends the pauses.
        let override: RuleLedger.EntryID?
        var maintains = true
        /// The entries that wait for one confirmation.
        var unconfirmed: [RuleLedger.EntryID] = []

        var isOn: Bool { decision.isOn }
    }

    /// When the state may be sent.
    enum Gate: Sendable {
        case open
        /// Only if the relay has not reported it. An `on` could cross the `off` of a peer, or that of the device.
        case unlessReported
        /// After a question and one timeout. The answer to a state would hide whether the relay was on until now.
        case afterQuestion
        case held(RelayHold)

        var hold: RelayHold? { if case .held(let hold) = self { hold } else { nil } }
    }

    enum Action {
        case send(isOn: Bool)
        case ask
        case audit(RelayAudit)
        case confirm([RuleLedger.EntryID])
    }

    private enum State: Sendable {
        case idle
        case pursuing(Pursuit)
        /// The duty of a relay that nobody reaches moves on before any holder has lost its patience.
        case handedOver(Trouble)
    }

    private enum Report: Equatable, Sendable {
        case unknown
        /// From before the last attempt, or before the connection.
        case outdated(isOn: Bool)
        case fresh(isOn: Bool)
    }

    private struct Trouble: Sendable {
        let isOn: Bool
        let since: Duration
        let obstacle: RelayObstacle
    }

    private struct Pursuit: Sendable {
        enum Stage: Equatable {
            /// Something else has switched the relay at this time.
            case pausing(since: Duration)
            case unsent
            case sent
            /// The last attempt is known to have had no effect.
            case ineffective
        }

        /// The last answer that was not the wanted state.
        enum Answer {
            case otherState
            case refused(String)
        }

        let id: String
        let isOn: Bool
        let source: String
        var stage: Stage
        var since: Duration
        var attempts = 0
        var nextAttempt: Duration
        var answer: Answer?
        var postponedAt: Duration?
        var hold: RelayHold?

        var pausedAt: Duration? { if case .pausing(let time) = stage { time } else { nil } }

        mutating func retry(at time: Duration) {
            nextAttempt = time
            if pausedAt != nil { stage = .unsent }
        }
    }

    private static let longestPause = Duration.seconds(30)

    var relay: Relay
    var position: RelayPosition
    private(set) var answers: RelayAnswers
    /// When the relay last came into reach; `nil` if it never was.
    private(set) var returnedAt: Duration?
    /// The state that was last confirmed for the present goal.
    private(set) var reached: Bool?
    private var state = State.idle
    private var report = Report.unknown
    private var lastGoal: Goal?
    private var restorations = Restorations()
    private var notReadyReason: String? = "not connected yet"
    /// When the relay was asked for its state; `nil` if it has connected since.
    private var askedAt: Duration?
    /// Since the relay has last connected.
    private var sendings = 0
    private var pursuitCount: UInt64 = 0
    private var takeover: Takeover = Takeover()

    /// - Parameter lastReport: What the ledger has of the relay.
    init(_ relay: Relay, lastReport: Bool?, now: Duration) {
        self.relay = relay
        position = RelayPosition(lastReport: lastReport, now: now)
        answers = RelayAnswers(now: now)
    }

    var reported: Bool? {
        switch report {
        case .unknown: nil
        case .outdated(let isOn), .fresh(let isOn): isOn
        }
    }

    private var pursuit: Pursuit? {
        get { if case .pursuing(let pursuit) = state { pursuit } else { nil } }
        set { if newValue != nil || pursuit != nil { state = newValue.map(State.pursuing) ?? .idle } }
    }

    private var handedOver: Trouble? { if case .handedOver(let trouble) = state { trouble } else { nil } }

    /// `true` if it pursues nothing but the last decision, and nothing holds a forced stop back.
    var isConsistent: Bool {
        guard let pursuit else { return true }
        return pursuit.isOn == lastGoal?.isOn && (pursuit.hold == nil || lastGoal?.decision.isForced == false)
    }

    // MARK: Events

    mutating func receive(_ news: RelayReport, now: Duration) {
        switch news {
        case .state(let isOn):
            // A relay that is back need not wait for the timeout of an attempt that it never got.
            if report == .unknown, pursuit?.answer != nil || pursuit?.attempts != 1 { pursuit?.retry(at: now) }
            if case .refused = pursuit?.answer { returnedAt = now }
            position.report(isOn: isOn, isFirstAnswer: sendings == 1, now: now)
            report = .fresh(isOn: isOn)
            takeover.receiveReport()
            answers.add(isOn: isOn, now: now)
            if let wanted = pursuit, wanted.attempts > 0, wanted.isOn != isOn {
                pursuit?.answer = .otherState
                pursuit?.stage = .ineffective
            }
        case .notReadyReason(let reason):
            if reason != nil {
                position.loseLink(lastReport: reported)
                answers.expect(now: now)
                outdateReport()
                askedAt = nil
            } else if notReadyReason != nil {
                pursuit?.retry(at: now)
                returnedAt = now
            }
            notReadyReason = reason
        case .refused(let reason): pursuit?.answer = .refused(reason)
        case .postponed(let reason):
            if let pursuit { answers.add(isOn: !pursuit.isOn, now: now) }
            if pursuit?.isOn == true { position.report(isOn: false, isFirstAnswer: false, now: now) }
            pursuit?.answer = .refused(reason)
            pursuit?.stage = .ineffective
            pursuit?.postponedAt = now
            pursuit?.retry(at: now + .milliseconds(500))
        case .presenceChanged:
            position.beginGap(lastReport: reported, now: now)
            report = .unknown
            answers.expect(now: now)
            askedAt = nil
            sendings = 0
            pursuit?.retry(at: now)
            pursuit?.answer = nil
        case .commanded, .tripped, .tripEnded: break
        }
    }

    private mutating func outdateReport() { report = reported.map(Report.outdated) ?? .unknown }

    /// A peer or the dead man's timer may have switched the relay, so the next goal is sent again, without a pause.
    mutating func forgetConfirmedState() {
        reached = nil
        if pursuit?.attempts == 0 { pursuit = nil }
    }

    /// Call it instead of ``pursue(_:run:hasNetwork:now:)`` while another gateway switches the relay.
    ///
    /// - Parameter states: What peers show of the relay. There is none during a takeover.
    mutating func follow(_ states: [RelayState], now: Duration) -> [Action] {
        if relay.canBeAsked { takeover.follow(states) }
        if states.contains(where: { $0.reported != nil }) { position.leaveToPeer(now: now) }
        if states.count == 1 {
            answers.follow(states[0], isPolled: relay.isPolled, now: now)
        } else {
            answers.forgetPeer()
        }
        var trouble = handedOver
        if let pursuit, let obstacle, pursuit.attempts > 0, pursuit.postponedAt == nil {
            trouble = Trouble(isOn: pursuit.isOn, since: pursuit.since, obstacle: obstacle)
        }
        reached = nil
        let actions = abandon()
        if let trouble, answers.awaitedSince != nil,
            states.allSatisfy({ $0.obstacle != nil && $0.wanted == trouble.isOn })
        {
            state = .handedOver(trouble)
        }
        return actions
    }

    private mutating func abandon() -> [Action] {
        guard case .pursuing(let old) = exchange(&state, with: .idle), old.attempts > 0 else { return [] }
        return [audit(old, old.postponedAt == nil ? .unknown : .failed)]
    }

    // MARK: Steps

    /// - Parameters:
    ///   - goal: `nil` if nobody wants a state.
    ///   - hasNetwork: `true` if a peer or another device answers this gateway.
    mutating func pursue(_ goal: Goal?, run: UInt64, hasNetwork: Bool, now: Duration) -> [Action] {
        if goal?.isOn == false { takeover.end() }
        var goal: Goal? = goal
        if takeover.takeAnswer(), reported == true, goal?.gate.hold == nil { goal?.gate = .unlessReported }
        guard notReadyReason == nil,
            takeover.scheduleQuestion(to: relay, hasNetwork: hasNetwork, now: now)
        else { return pursue(goal, run: run, now: now) }
        answers.expect(now: now)
        outdateReport()
        return [.ask] + pursue(goal, run: run, now: now)
    }

    private mutating func pursue(_ goal: Goal?, run: UInt64, now: Duration) -> [Action] {
        guard let goal, goal.maintains || !goal.unconfirmed.isEmpty else {
            reached = nil
            return abandon()
        }
        let failedSince = beginningOfFailure(towards: goal)
        let abandoned = pursuit?.isOn == goal.isOn ? [] : abandon()
        let earlier = exchange(&lastGoal, with: goal)
        let isNew = reached != goal.isOn || goal.unconfirmed.contains { earlier?.unconfirmed.contains($0) != true }
        if isNew || goal.override != nil && goal.override != earlier?.override { restorations = Restorations() }
        if pursuit == nil, isNew || report != .fresh(isOn: goal.isOn) {
            let isLost = !isNew && report == .fresh(isOn: !goal.isOn)
            if isLost { restorations.stateLost() }
            pursuitCount += 1
            pursuit = Pursuit(
                id: "w" + String(run & 0xFFFF_FFFF, radix: 36) + "-\(pursuitCount)", isOn: goal.isOn,
                source: goal.decision.cause.text, stage: isLost ? .pausing(since: now) : .unsent,
                since: failedSince ?? now, nextAttempt: now)
        }
        if notReadyReason == nil, goal.gate.hold?.endsByItself == true { pursuit?.since = now }
        pursuit?.hold = goal.gate.hold
        guard let pursuit else {
            restorations.stateLasts(now: now)
            return abandoned
        }
        return abandoned + (complete(pursuit, goal, now: now) ?? attempt(pursuit, goal, now: now))
    }

    /// A relay does not become sound because another state is wanted of it, or because its duty has returned.
    private func beginningOfFailure(towards goal: Goal) -> Duration? {
        if let pursuit, report == .unknown { return pursuit.since }
        return handedOver?.isOn == goal.isOn ? handedOver?.since : nil
    }

    /// Returns `nil` unless the relay has confirmed the state.
    private mutating func complete(_ current: Pursuit, _ goal: Goal, now: Duration) -> [Action]? {
        guard report == .fresh(isOn: goal.isOn) else { return nil }
        // A new demand is sent whatever the relay has reported before.
        if current.stage == .unsent {
            guard case .unlessReported = goal.gate else { return nil }
        }
        state = .idle
        reached = goal.isOn
        restorations.stateRestored(now: now)
        return (current.attempts > 0 ? [audit(current, .done)] : []) + [.confirm(goal.unconfirmed)]
    }

    private mutating func attempt(_ current: Pursuit, _ goal: Goal, now: Duration) -> [Action] {
        let pause = restorations.pause(before: goal.decision, safeLevel: relay.safeLevel)
        guard notReadyReason == nil, now >= current.pausedAt.map({ $0 + pause }) ?? current.nextAttempt,
            !takeover.awaitsAnswer
        else { return [] }
        switch goal.gate {
        case .held: return []
        case .afterQuestion where askedAt == nil:
            askedAt = now
            return [.ask]
        case .afterQuestion where now < (askedAt ?? now) + relay.timeout: return []
        case .open, .unlessReported, .afterQuestion: break
        }
        if goal.isOn, current.stage != .ineffective { position.mayBeOn(now: now) }
        if reached != goal.isOn { reached = nil }
        sendings += 1
        answers.expect(now: now)
        var next = current
        next.stage = .sent
        next.attempts += 1
        next.nextAttempt = now + max(relay.timeout, relay.timeout.doubled(current.attempts, upTo: Self.longestPause))
        state = .pursuing(next)
        outdateReport()
        return (current.attempts == 0 ? [audit(current, .attempt)] : []) + [.send(isOn: goal.isOn)]
    }

    private func audit(_ pursuit: Pursuit, _ stage: RelayAudit.Stage) -> Action {
        .audit(
            RelayAudit(device: relay.device, id: pursuit.id, isOn: pursuit.isOn, stage: stage, source: pursuit.source))
    }

    // MARK: Views

    /// Why the wanted state is not confirmed; `nil` if it is.
    var obstacle: RelayObstacle? {
        guard let pursuit else { return nil }
        if let notReadyReason { return .noLink(notReadyReason) }
        if let hold = pursuit.hold { return .held(hold) }
        switch pursuit.answer {
        case .otherState: return .reportsOtherLevel(isOn: !pursuit.isOn)
        case .refused(let reason): return .refused(reason)
        case nil where pursuit.attempts == 0 && reported != nil && !takeover.awaitsAnswer:
            return .switchedByOthers
        case nil: return .noAnswer
        }
    }

    /// The wanted state, if the relay answers it with the other one.
    var refusedLevel: (isOn: Bool, since: Duration)? {
        guard let pursuit, pursuit.answer != nil, reported == !pursuit.isOn, pursuit.hold == nil else { return nil }
        return (pursuit.isOn, pursuit.since)
    }

    /// `false` while the relay must go off and nothing but itself is in the way, or may have been stopped by a peer.
    var mayRenewTimer: Bool {
        let isStopping: Bool = pursuit?.isOn == false && pursuit?.hold == nil
        return !isStopping && !takeover.awaitsAnswer
    }

    /// `true` if the relay itself has not followed for long.
    func isFaulty(now: Duration) -> Bool { pursuit?.hold?.waitsForPartner != true && trouble(now: now) != nil }

    private func trouble(now: Duration) -> Trouble? {
        var trouble = handedOver
        if let pursuit, let obstacle {
            var since = max(pursuit.postponedAt ?? pursuit.since, pursuit.since)
            // The duty of a polled relay wanders while no board reaches it, and each holder begins a new pursuit.
            if relay.isPolled, let awaitedSince: Duration = answers.awaitedSince { since = min(since, awaitedSince) }
            trouble = Trouble(isOn: pursuit.isOn, since: since, obstacle: obstacle)
        }
        return trouble.flatMap { now - $0.since > max(RuleTiming.relayPatience, relay.timeout) ? $0 : nil }
    }

    func problem(now: Duration) -> RuleProblem? {
        let device = relay.device
        switch lastGoal?.decision.cause {
        // The device's own attempts are part of that fault.
        case .protection(.trip): break
        case _ where restorations.isContested && reached != nil && reported != nil:
            return RuleProblem(device, .relayContested)
        default: break
        }
        guard let trouble = trouble(now: now) else { return nil }
        return RuleProblem(device, .relayNotFollowing(wantedOn: trouble.isOn, trouble.obstacle))
    }
}
