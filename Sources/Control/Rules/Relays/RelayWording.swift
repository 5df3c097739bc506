import Model

// The causes of a relay's state in words. The ledger has only the words, and earlier versions read them. So their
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
}

extension StopCause {
    var text: String {
        switch self {
        case .unproven(let proof): Self.text(of: proof) + " does not hold"
        case .failedProof(let proof, let pause): Self.text(of: proof) + " has failed" + Self.text(of: pause)
        case .requirement(let comparison): "it requires \(comparison)"
        case .unknownRequirement(let unknown): "it requires \(unknown.comparison), and \(unknown.cause)"
        case .interlock(let partner): "\(partner) is on, and the two are interlocked"
        case .trip(let cause, let pause): "\(tripPrefix)(\(cause))" + Self.text(of: pause)
        }
    }

    /// `its proof flow/rate > 2`
    static func text(of proof: [Comparison]) -> String {
        proofPrefix + proof.map(\.description).joined(separator: " and ")
    }

    /// What happens after a failed proof or a trip.
    static func outlook(of device: String, pause: Duration?) -> String {
        pause.map { "it may start again after \($0.text)" } ?? "it stays off until covey override \(device) reset"
    }

    /// What happens after a trip of this kind.
    static func outlook(of device: String, after kind: TripKind, pause: Duration?) -> String {
        switch kind {
        case .overload: outlook(of: device, pause: pause)
        case .voltage: "it may start again when the voltage is normal"
        case .energyLimit: "it stays off until its device begins a new day, or until covey override \(device) reset"
        }
    }

    private static func text(of pause: Duration?) -> String {
        pause.map { " less than \($0.text) ago" } ?? ", and nobody has reset it"
    }
}

extension Wish.Source {
    var text: String {
        switch self {
        case .alarm(let source): source
        case .blindAlarm(let source): "\(source), as \(Input.noNetwork)"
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
        case .unable(let cause): "as " + cause
        }
    }
}

extension RelayState {
    static let doubt = "it waits for a peer or a newer value"

    package var isOverridden: Bool { reason == overrideReason }

    var isLeaving: Bool { reason == removalReason }

    /// `true` if its proof or a trip keeps it off.
    package var isStoppedByFailure: Bool { [proofPrefix, tripPrefix].contains { protection?.hasPrefix($0) == true } }

    /// Why a protection keeps it off; `nil` if none does.
    package var protection: String? {
        reason.flatMap { $0.hasPrefix(protectionPrefix) ? String($0.dropFirst(protectionPrefix.count)) : nil }
    }
}
