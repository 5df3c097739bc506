import Model

/// Checks that a relay that is on has its effect, such as a flow or a current.
///
/// | the relay is | its proof | next |
/// |---|---|---|
/// | on | holds, by values that are not older than the start | any earlier failure is over |
/// | on, or was when it last reported | has not held for `proof_within` | it is stopped |
/// | stopped, and goes from on to off | has not held for that time while it was seen on | it is locked out |
/// | locked out | | it may start after `retry_after`, or after a person's reset |
/// | off | | the time counts anew |
///
/// Only a relay that follows its `off` is locked out. Any other may have lost its power, or this gateway its network.
/// A custom relay that has not reported since a restart is therefore stopped without a fault or a pause. The count
/// towards `proof_within` is not saved, and starts over at a restart.
struct ProofMachine: Sendable {
    /// The time without a proof in this run of the relay.
    private struct Count: Sendable {
        var whileOn = Duration.zero
        var whileUnseen = Duration.zero
        var countedAt: Duration
        /// `true` if the relay was known to be on at that time.
        var wasOn: Bool
    }

    private var count: Count?
    private var evaluation = Evaluation()

    /// `true` while the relay may be on without its proof.
    var isCounting: Bool { count != nil }

    /// Counts the time without a proof, at each step while a peer switches the relay. The duty of a pump whose partner
    /// is dead moves faster than a proof can fail.
    ///
    /// - Parameter level: The level as this gateway or that peer has it.
    mutating func follow(_ known: RelayKnowledge, level: Bool?, _ values: CurrentValues, _ step: Step) {
        guard !known.relay.protections.proof.isEmpty else { return }
        evaluate(known.relay, values, step)
        if level == false || isProven(known, step) {
            count = nil
        } else {
            _ = advanceCount(level: level, known, countsUnseenTime: false, now: step.now)
        }
    }

    /// Checks the proof, at each step while this gateway switches the relay. Returns why the relay must be off; `nil`
    /// if it may run.
    mutating func step(_ known: RelayKnowledge, _ values: CurrentValues, _ step: inout Step) -> StopCause? {
        let relay = known.relay
        let protections = relay.protections
        let failures = step.records(.unproven, of: relay).map(\.entry)
        guard !protections.proof.isEmpty else {
            step.remove(failures)
            return nil
        }
        evaluate(relay, values, step)
        let lockout: StopCause = .failedProof(protections.proof, pause: protections.retryDelay)
        let isLockedOut = failures.contains { entry in
            guard let pause = protections.retryDelay else { return true }
            return step.age(of: entry) < pause
        }
        if isLockedOut {
            count = nil
            return lockout
        }
        // Once the relay is being stopped, a flow may be that of the pump which replaces it.
        let hasFailed = count?.whileOn ?? .zero >= protections.proofTime
        let isStopping = hasFailed && known.unanswered?.isOn == false
        if known.level != false, !isStopping, isProven(known, step) {
            count = nil
            if known.level == true { step.remove(failures) }
            return nil
        }
        let wasOn = count?.wasOn == true
        // A gateway without a link to the relay may have none to the sensor either.
        let counted = advanceCount(level: known.level, known, countsUnseenTime: known.hasLink, now: step.now)
        let time = counted.whileOn + (known.level == nil ? counted.whileUnseen : .zero)
        guard time >= protections.proofTime else { return nil }
        guard known.level == false else { return .unproven(protections.proof) }
        guard wasOn else { return nil }
        step.addRecord(.unproven, of: relay)
        return lockout
    }

    private mutating func evaluate(_ relay: Relay, _ values: CurrentValues, _ step: Step) {
        evaluation = Evaluation(
            relay.protections.proof, declaredAge: relay.protections.declaredAge, for: relay, values, step)
    }

    /// Adds the time since the last step, and returns the result. The count ends once the relay is known to be off.
    private mutating func advanceCount(level: Bool?, _ known: RelayKnowledge, countsUnseenTime: Bool, now: Duration)
        -> Count
    {
        var counted = count ?? Count(countedAt: now, wasOn: false)
        let elapsed = min(now - counted.countedAt, RuleTiming.longestCountedStep)
        if counted.wasOn, level != nil {
            counted.whileOn += elapsed
        } else if countsUnseenTime {
            counted.whileUnseen += elapsed
        }
        counted.countedAt = now
        counted.wasOn = level == true
        count = known.mayBeOn ? counted : nil
        return counted
    }

    /// Returns `true` if the proof holds by values that are not older than the relay's start.
    private func isProven(_ known: RelayKnowledge, _ step: Step) -> Bool {
        // The sensor may have been faster than the relay's report.
        let start = step.now - (known.timeOn(step) ?? .zero) - known.relay.timeout
        return evaluation.isTrue && evaluation.oldest ?? start >= start
    }

    /// Returns the problem of a relay whose proof has failed. It lasts through further attempts, so that people get one
    /// message.
    func problem(of relay: Relay, _ step: Step) -> RuleProblem? {
        guard !relay.protections.proof.isEmpty, !step.records(.unproven, of: relay).isEmpty else { return nil }
        return RuleProblem(relay.device, .relayUnproven(relay.protections, unknown: evaluation.unknown?.problem))
    }
}
