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

    /// Call it while a peer switches the relay. The duty of a pump whose partner is dead moves faster than a proof can
    /// fail.
    ///
    /// - Parameter level: As this gateway or that peer has it.
    mutating func follow(_ relay: Relay, _ times: RelayTimes, level: Bool?, _ values: CurrentValues, _ step: Step) {
        guard !relay.protections.proof.isEmpty else { return }
        evaluate(relay, values, step)
        if level == false || isProven(relay, times, step) {
            count = nil
        } else {
            _ = advanceCount(level: level, times, isReady: false, now: step.now)
        }
    }

    /// Returns why the relay must be off; `nil` if it need not.
    ///
    /// - Parameter isReady: `false` while the gateway has no link to the relay, and so perhaps none to the sensor.
    mutating func step(_ relay: Relay, _ times: RelayTimes, isReady: Bool, _ values: CurrentValues, _ step: inout Step)
        -> StopCause?
    {
        let protections = relay.protections
        let failures = step.records(.unproven, of: relay).map(\.entry)
        guard !protections.proof.isEmpty else {
            step.remove(failures)
            return nil
        }
        evaluate(relay, values, step)
        let lockout = StopCause.failedProof(protections.proof, pause: protections.retryDelay)
        if failures.contains(where: { entry in protections.retryDelay.map { step.age(of: entry) < $0 } != false }) {
            count = nil
            return lockout
        }
        // The flow of the pump that replaces it proves nothing.
        let isStopping = times.unanswered?.isOn == false && count?.whileOn ?? .zero >= protections.proofTime
        if times.level != false, !isStopping, isProven(relay, times, step) {
            count = nil
            if times.level == true { step.remove(failures) }
            return nil
        }
        let wasOn = count?.wasOn == true
        let counted = advanceCount(level: times.level, times, isReady: isReady, now: step.now)
        let time = counted.whileOn + (times.level == nil ? counted.whileUnseen : .zero)
        guard time >= protections.proofTime else { return nil }
        guard times.level == false else { return .unproven(protections.proof) }
        guard wasOn else { return nil }
        step.addRecord(.unproven, of: relay)
        return lockout
    }

    private mutating func evaluate(_ relay: Relay, _ values: CurrentValues, _ step: Step) {
        evaluation = Evaluation(
            relay.protections.proof, maximumAge: relay.protections.maximumAge, for: relay, values, step)
    }

    private mutating func advanceCount(level: Bool?, _ times: RelayTimes, isReady: Bool, now: Duration) -> Count {
        var counted = count ?? Count(countedAt: now, wasOn: false)
        let elapsed = min(now - exchange(&counted.countedAt, with: now), RuleTiming.longestCountedStep)
        if exchange(&counted.wasOn, with: level == true), level != nil {
            counted.whileOn += elapsed
        } else if isReady {
            counted.whileUnseen += elapsed
        }
        count = times.mayBeOn ? counted : nil
        return counted
    }

    private func isProven(_ relay: Relay, _ times: RelayTimes, _ step: Step) -> Bool {
        // The sensor may have been faster than the relay's report.
        let start = step.now - (times.timeOn(relay, step) ?? .zero) - relay.timeout
        return evaluation.isTrue && evaluation.oldest ?? start >= start
    }

    /// Returns the problem of a relay whose proof has failed. It lasts through further attempts, so that people get one
    /// message.
    func problem(of relay: Relay, _ step: Step) -> RuleProblem? {
        guard !relay.protections.proof.isEmpty, !step.records(.unproven, of: relay).isEmpty else { return nil }
        return RuleProblem(relay.device, .relayUnproven(relay.protections, unknown: evaluation.unknown?.problem))
    }
}
