import Model

/// Checks that a relay that is on has its effect, such as a flow or a current.
///
/// | the relay is | its proof | next |
/// |---|---|---|
/// | on | holds, by values that are not older than the start | any earlier failure is over |
/// | on | has not held for `proof_within` | it is stopped, and locked out |
/// | locked out | | it may start after `retry_after`, or after a person's reset |
/// | off, or out of sight | | the time counts anew |
struct ProofMachine: Sendable {
    private var unprovenSince: Duration?

    /// Call it while a peer switches the relay.
    mutating func stopCounting() { unprovenSince = nil }

    /// Returns `true` if the relay must be off.
    mutating func step(_ relay: Relay, _ times: RelayTimes, _ values: CurrentValues, _ step: inout Step) -> Bool {
        let protections = relay.protections
        let failures = step.records(.unproven, of: relay).map(\.entry)
        guard !protections.proof.isEmpty else {
            step.remove(failures)
            return false
        }
        if failures.contains(where: { entry in protections.retryDelay.map { step.age(of: entry) < $0 } != false }) {
            unprovenSince = nil
            return true
        }
        if times.level == true, isProven(relay, times, values, step) {
            unprovenSince = nil
            step.remove(failures)
            return false
        }
        let isOverdue = times.level != nil && unprovenSince.map { step.now - $0 >= protections.proofTime } == true
        unprovenSince = times.level == true ? unprovenSince ?? step.now : nil
        // A gateway without a network gets no proof of a pump that works. It has one if the relay follows its `off`.
        if isOverdue, !relay.isShared || step.contact.isCurrent(now: step.now) || times.level == false {
            step.addRecord(.unproven, of: relay)
        }
        return isOverdue
    }

    private func isProven(_ relay: Relay, _ times: RelayTimes, _ values: CurrentValues, _ step: Step) -> Bool {
        let proof = Evaluation(
            relay.protections.proof, maximumAge: relay.protections.maximumAge, for: relay, values, step)
        // The sensor may have been faster than the relay's report.
        let start = step.now - (times.timeOn(relay, step) ?? .zero) - relay.timeout
        return proof.isTrue && proof.oldest ?? start >= start
    }

    /// The fault lasts through further attempts, so that people get one message.
    static func condition(of relay: Relay, _ step: Step) -> Condition? {
        guard !relay.protections.proof.isEmpty, !step.records(.unproven, of: relay).isEmpty else { return nil }
        let next =
            relay.protections.retryDelay.map { "it may start again after \($0.text)" }
            ?? "it stays off until covey override \(relay.device) reset"
        let text =
            "relay \(relay.device) was stopped, as \(text(of: relay)) did not hold for \(relay.protections.proofTime.text)"
        return Condition(.relayUnproven, relay.device, "\(text); \(next)")
    }

    /// `its proof flow/rate > 2`
    static func text(of relay: Relay) -> String {
        "its proof " + relay.protections.proof.map(\.description).joined(separator: " and ")
    }
}
