import Duties
import Model

/// Applies the ``Protections`` that stop a relay or keep it off. ``RelayGate`` has those that only delay a change.
///
/// | protection | effect | outranks |
/// |---|---|---|
/// | `requires`, `proof`, a trip, an interlocked relay that was on first | the relay is forced off | everything, also `min_on` |
/// | `min_on`, `min_off`, `interlock`, `interlock_pause` | a change is held back | every wish |
/// | `dead_man_timer` | it is renewed while the relay is on, and may stay so | |
struct RelayGuard: Sendable {
    /// Why a proof, a requirement or a trip keeps the relay off; `nil` if none does.
    private(set) var stopCause: StopCause?
    /// The result of `requires` in the last step.
    private(set) var requirements = Evaluation()
    var deadManTimer = DeadManTimer()
    var defaultTimer: DefaultTimer = DefaultTimer()
    private var proof = ProofMachine()
    private var trips = TripMachine()

    init(_ relay: Relay, _ step: Step) { stopCause = TripMachine.stopCause(of: relay, step) }

    /// `true` while the time without a proof is counted, or the pause after a failure.
    var isCounting: Bool {
        switch stopCause {
        case .unproven, .failedProof, .trip: true
        case .requirement, .unknownRequirement, .interlock, nil: proof.isCounting
        }
    }

    /// - Parameter known: The knowledge from before this news.
    mutating func receive(_ news: RelayReport, _ known: RelayKnowledge, _ step: inout Step) {
        defaultTimer.receive(news, now: step.now)
        switch news {
        case .state(let isOn):
            if isOn { trips.reportOn(known, &step) } else { trips.reportOff(known.relay, &step) }
            deadManTimer.receiveState(isOn: isOn, known, now: step.now)
        case .tripped(let cause): trips.reportTrip(cause, known, &step)
        case .tripEnded(let kind): trips.reportEnd(of: kind, known, &step)
        // A plain `on` and a reboot both end the default timer.
        case .commanded, .presenceChanged: if defaultTimer.isWanted { deadManTimer.forgetRenewal() }
        case .notReadyReason, .postponed, .refused, .timer: break
        }
    }

    /// Keeps the protections up to date, at each step while a peer switches the relay.
    ///
    /// - Parameter levelAtPeer: The level that this peer has of the relay.
    mutating func follow(levelAtPeer: Bool?, _ known: RelayKnowledge, _ values: CurrentValues, _ step: Step) {
        proof.follow(known, level: known.relay.isPolled ? levelAtPeer : known.level, values, step)
        deadManTimer.leaveToPeer()
        defaultTimer.leaveToPeer()
        stopCause = TripMachine.stopCause(of: known.relay, step)
    }

    /// Finds the ``stopCause``. Call it at each step while this gateway switches the relay.
    mutating func update(_ known: RelayKnowledge, _ values: CurrentValues, _ step: inout Step) {
        let relay = known.relay
        let foundOnAt = known.foundOnAt(now: step.now)
        requirements = Evaluation(
            relay.protections.requirements, declaredAge: relay.protections.declaredAge, for: relay,
            isRunning: foundOnAt != nil || known.level == true, foundOnAt: foundOnAt, values, step)
        trips.step(known, &step)
        if let failedProof = proof.step(known, values, &step) {
            stopCause = failedProof
        } else if let failed = requirements.failed {
            stopCause = .requirement(failed)
        } else if let unknown = requirements.unknown {
            stopCause = .unknownRequirement(unknown)
        } else {
            stopCause = TripMachine.stopCause(of: relay, step)
        }
    }

    /// Returns the failed proof, the trips and the unknown requirement of the relay.
    ///
    /// - Parameter start: Since when this gateway has had the relay.
    func problems(of relay: Relay, since start: Duration, _ step: Step) -> [RuleProblem] {
        var problems = TripMachine.problems(of: relay, step)
        if let failedProof = proof.problem(of: relay, step) { problems.insert(failedProof, at: 0) }
        guard let unknown = requirements.unknown else { return problems }
        let isStillAwaited =
            unknown.mayHaveChanged
            || unknown.isUnseen
                && step.awaitsFirstReading(
                    since: start, for: relay.protections.maximumAge, unless: .requirementUnknown, relay.device)
        return isStillAwaited ? problems : problems + [RuleProblem(relay.device, .requirementUnknown(unknown))]
    }

    /// Returns the problem that peers can switch the relay without knowing its protections. Each gateway that knows
    /// them reports it, so that the fault outlasts any one of them.
    static func problemOfPeers(with relay: Relay, _ step: Step) -> RuleProblem? {
        guard let duty = relay.protectionDuty else { return nil }
        let aware = step.duties.offerers(of: duty)
        let unaware = step.offerers(of: relay.device).filter { !aware.contains($0) }
        return unaware.isEmpty ? nil : RuleProblem(relay.device, .protectionMissing(gateways: unaware))
    }
}
