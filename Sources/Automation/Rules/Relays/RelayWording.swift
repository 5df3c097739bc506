import Model

// The causes of a relay's state in words. The fact set has only the words, and peers read them. So their
// beginnings are part of its format, and this file also reads them back.

private let overrideReason = "an override"
private let removalReason = "the removal of its device"
private let protectionPrefix = "protection, as "
private let proofPrefix = "its proof "
private let tripPrefix = "it has tripped "

extension RelayDecision.Cause {
    var text: String {
        switch self {
        case .protection(let stop): protectionPrefix + stop.text
        case .interlock(let partner): "its interlock with \(partner)"
        case .removal: removalReason
        case .override: overrideReason
        case .rule(let wish): wish.source.text
        case .release(let source): source
        }
    }

    /// Returns the answer to a person whose command must not start the relay.
    ///
    /// - Parameter overrideRest: The time until the relay's override ends; `nil` if it has none.
    func refusal(to relay: Relay, overrideRest: Duration?) -> String {
        if case .protection(let stop) = self { return "it stays off, as " + stop.text }
        guard let rest = overrideRest?.roundedUpToSeconds.wholeUnits else {
            return "it stays off for " + text
        }
        return "an override holds it off for another \(rest.text) (covey override \(relay.device) --undo)"
    }
}

extension StopCause {
    var text: String {
        switch self {
        case .unproven(let proof): Self.text(of: proof) + " does not hold"
        case .failedProof(let proof, let pause): Self.text(of: proof) + " has failed" + Self.text(of: pause)
        case .requirement(let comparison): "it requires \(comparison)"
        case .unknownRequirement(let unknown): "it requires \(unknown.comparison), and \(unknown.problem.text)"
        case .interlock(let partner): "\(partner) is on, and the two are interlocked"
        case .trip(let cause, let pause): "\(tripPrefix)(\(cause))" + Self.text(of: pause)
        }
    }

    /// Returns a phrase such as `its proof flow/rate > 2`.
    static func text(of proof: [Comparison]) -> String {
        proofPrefix + proof.map(\.description).joined(separator: " and ")
    }

    private static func text(of pause: Duration?) -> String {
        pause.map { " less than \($0.text) ago" } ?? ", and nobody has reset it"
    }
}

extension Wish.Source {
    var text: String {
        switch self {
        case .alarm(let source): source
        case .blindAlarm(let source): "\(source), as \(InputProblem.noNetwork.text)"
        case .control(let name, let cause): "control \(name), \(cause.text)"
        }
    }
}

extension Wish.ControlCause {
    fileprivate var text: String {
        switch self {
        case .running: "until its limit is reached"
        case .satisfied: "as it is not needed"
        case .resting: "resting after its longest run"
        case .withinSchedule: "within its schedule"
        case .outsideSchedule: "outside its schedule"
        case .standby(let relay): "as \(relay) has the turn"
        case .unable(let problem): "as " + problem.text
        }
    }
}

extension RelayObstacle {
    /// The obstacle as a clause. It has no number that changes, as it is saved with the relay's state.
    var text: String {
        switch self {
        case .noLink(let reason), .refused(let reason): reason
        case .held(let hold): hold.text
        case .noAnswer: "it has not answered"
        case .reportsOtherLevel(let isOn): "it reports \(isOn.onOrOff)"
        case .switchedByOthers: "something else has switched it"
        case .ambiguousName: "several boards have one of that name"
        case .noGateway: "no live gateway can switch or maintain it"
        }
    }
}

extension RelayHold {
    fileprivate var text: String {
        switch self {
        case .peerMayKnowBetter: "it waits for a peer or a newer value"
        case .needsReportOrCurrentValue: "it waits for its report, or for a current value"
        case .minimumTime(let isOn, _): "it waits for min_\(isOn.onOrOff)"
        case .minimumOffWithoutReport: "it has not reported its state, and waits for min_off"
        case .minimumOnWithoutReport: "it has not reported its state, which min_on needs"
        case .requirementDoubted(let comparison):
            "it requires \(comparison), and waits for a current value after one that was beyond that"
        case .partnerIsOn(let partner, _): StopCause.interlock(partner: partner).text
        case .partnerUnconfirmed(let partner): "\(partner) has not confirmed off, and the two are interlocked"
        case .interlockPause: "it waits for interlock_pause"
        }
    }

    /// The answer to a person whose command it refuses.
    var refusal: String {
        switch self {
        case .minimumTime(let isOn, let rest):
            "it must stay \(isOn.onOrOff) for another \(rest.roundedUpToSeconds.text) (min_\(isOn.onOrOff))"
        case .minimumOffWithoutReport(let rest): RelayHold.minimumTime(isOn: false, rest: rest).refusal
        case .partnerUnconfirmed: "\(text): send it off first"
        case .interlockPause(let partner, let rest):
            "\(partner) must stay off for another \(rest.roundedUpToSeconds.text) before (interlock_pause)"
        default: text
        }
    }
}

extension RelayState {
    package var isOverridden: Bool { reason == overrideReason }

    var isLeaving: Bool { reason == removalReason }

    /// `true` if its proof or a trip keeps it off.
    package var isStoppedByFailure: Bool { [proofPrefix, tripPrefix].contains { protection?.hasPrefix($0) == true } }

    /// Why a protection keeps the relay off; `nil` if none does.
    package var protection: String? {
        reason.flatMap { $0.hasPrefix(protectionPrefix) ? String($0.dropFirst(protectionPrefix.count)) : nil }
    }
}
