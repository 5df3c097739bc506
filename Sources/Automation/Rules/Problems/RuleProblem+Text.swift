import Model

// The sentences of the problems. A ``Fault`` stores its sentence, and `FaultCodec.swift` says what is read back from
// that.
extension RuleProblem {
    /// Returns the problem as the status shows it.
    ///
    /// - Parameter rules: Has the names that the owner has given to devices.
    func condition(_ rules: RuleSet) -> Condition { Condition(kind, subject, text(rules), remedy: remedy) }

    /// Returns the problem as one sentence.
    func text(_ rules: RuleSet) -> String {
        let undecided = "alarm \(subject) cannot decide: "
        let control = "control \(subject) "
        let derived = "derived \(subject) "
        let relay = "relay \(subject) "
        switch cause {
        case .alarmLacksLimit(let problem): return undecided + problem.text
        case .alarmLacksCondition(let unknown):
            return undecided + "it needs \(unknown.comparison), and \(unknown.problem.text)"
        case .alarmLacksSensor(let failure): return undecided + FaultText(rules).sentence(about: failure)
        case .alarmLacksNumber(let series): return undecided + "\(series) has a word in place of a number"

        case .controlLacksInput(let problem, let device, let hasYielded):
            let effect = hasYielded ? "leaves \(device) to another rule" : "keeps \(device) in its safe state"
            return control + "\(effect): \(problem.text)"
        case .controlLacksRelay(let device, let isOnlyRelay):
            return control + Self.idleness(isOnlyRelay) + "no live gateway has the relay \(device)"
        case .controlUnknown(let gateway, let device, let isOnlyRelay):
            return control + Self.idleness(isOnlyRelay)
                + "\(gateway) switches \(device), and does not have this control"
        case .controlOverrun(let device, let longestRun):
            return control + "has run \(device) for \(longestRun?.text ?? "too long") without reaching its limit"

        case .inputAmbiguous(let input, let toleratesGaps):
            return derived + "\(toleratesGaps ? "lacks an input" : "has no result"), as several boards have \(input)"
        case .inputsMissing(let inputs): return derived + "has no current value of \(inputs.joined(separator: ", "))"
        case .unitsDiffer(let units, let hasResult):
            let effect = hasResult ? "has no unit" : "has no result"
            return derived + "\(effect), as its inputs have the units \(units.joined(separator: " and "))"

        case .relayNotFollowing(let isOn, let obstacle):
            return relay + "should be \(isOn.onOrOff), but \(obstacle.text)"
        case .relayUnrepaired(let failure): return FaultText(rules).sentence(about: failure)
        case .relayReplaced(let isAnswering):
            let warning = isAnswering ? "" : "; it does not answer, and may still be on"
            return relay + "did not follow in its last run, and was replaced" + warning
        case .relayAbandoned: return relay + "was removed, and may still be on: switch it off at the device"
        case .relayContested: return "something else keeps switching relay \(subject) back"
        case .relayConflict(let decision, let loser):
            return relay + "is \(decision.isOn.onOrOff) for \(decision.cause.text), against \(loser.text)"
        case .relayBlocked(let cause): return relay + "is wanted, but stays off for \(cause.text)"
        case .relayOverridden(let isOn, let obstacle):
            return relay + "is held \(isOn.onOrOff) by an override" + (obstacle.map { ", but " + $0.text } ?? "")
        case .relayUnproven(let protections, let unknown):
            let failure =
                "\(StopCause.text(of: protections.proof)) did not hold for \(protections.proofTime.text)"
            let remark = unknown.map { " (\($0.text))" } ?? ""
            return relay + "was stopped, as \(failure)\(remark); \(outlook(pause: protections.retryDelay))"
        case .relayTripped(let trip, let pause):
            return relay + "has tripped (\(trip)); \(outlook(after: TripKind(cause: trip), pause: pause))"
        case .relayLockedOut(let trips): return relay + "has tripped \(trips) times; \(outlook(pause: nil))"
        case .requirementUnknown(let unknown): return relay + "stays off: " + StopCause.unknownRequirement(unknown).text
        case .protectionMissing(let gateways):
            return "\(gateways.joined(separator: ", ")) can switch relay \(subject), and does not know its protections"

        case .clocksDisagree(let difference, let gateway):
            let size = max(difference, .zero - difference).wholeUnits
            return
                "the clock of \(subject) is \(size.text) \(difference > .zero ? "ahead of" : "behind") that of \(gateway)"
        case .budgetUsed(let budget, let waiting):
            let amount = "\(budget.messages) in \(budget.period.text)"
            return "notifier \(subject) has used its budget of \(amount); waiting: \(waiting)"
        case .silenced(let end): return "\(subject) is silenced until \(end.iso8601)"
        case .stateTooLarge: return "so many alarms are active that the other gateways no longer learn of them"
        case .tooManyFaults:
            return "more than \(FaultRecorder.faultLimit) sensors and relays have failed; further ones are not notified"
        case .tooManyAlarms: return "alarms match more than \(AlarmRule.alarmLimit) series, and ignore the others"
        }
    }

    /// What to do; `nil` if the remedy of its kind fits.
    private var remedy: String? {
        switch cause {
        case .unitsDiffer(_, hasResult: true): "check its inputs, or give them one unit in the rules of their devices"
        case .relayAbandoned: "check it; this fault ends after an hour"
        case .tooManyFaults: "repair or retire the failed devices"
        default: nil
        }
    }

    private static func idleness(_ isOnlyRelay: Bool) -> String { isOnlyRelay ? "does nothing: " : "lacks a relay: " }

    /// Returns what happens after a failed proof or an overload.
    private func outlook(pause: Duration?) -> String {
        guard let pause else { return "it stays off until covey override \(subject) reset" }
        return "it may start again after \(pause.text)"
    }

    private func outlook(after trip: TripKind, pause: Duration?) -> String {
        switch trip {
        case .overload: outlook(pause: pause)
        case .voltage: "it may start again when the voltage is normal"
        case .energyLimit: "it stays off until its device begins a new day, or until covey override \(subject) reset"
        }
    }
}

extension Bool {
    /// The word for a relay's level.
    var onOrOff: String { self ? "on" : "off" }
}
