import Model

/// A condition that people are told of. One that several devices cause is a fault for each of them.
struct Fault: Hashable, Sendable {
    struct ID: Hashable, Sendable {
        let code: String
        let subject: String
        let gateway: String?
        let equipment: String?
        let kind: EquipmentFailure.Kind?
    }

    let code: String
    let subject: String
    /// The gateway that has it; `nil` if all mean the same, as with a dead peer.
    let gateway: String?
    /// Once it is told, this is the headline of its ``Incident``.
    var text: String
    /// `nil` unless it was traced to a piece of equipment.
    var failure: EquipmentFailure?

    var id: ID {
        ID(code: code, subject: subject, gateway: gateway, equipment: failure?.name, kind: failure?.announcedKind)
    }

    /// Identifies its condition, which all of its devices have in common.
    var conditionID: ID { ID(code: code, subject: subject, gateway: gateway, equipment: nil, kind: nil) }

    func isSame(as other: Fault) -> Bool { id == other.id }

    func hasSameCondition(as other: Fault) -> Bool {
        code == other.code && subject == other.subject && gateway == other.gateway
    }

    func isOfKind(_ kinds: ConditionKind...) -> Bool { kinds.contains { $0.code == code } }

    /// `true` for the fault of ``cutOff(_:for:)``.
    var isCutOff: Bool { failure?.kind == .cutOff }

    var isOfUplink: Bool { isOfKind(.sinkUnavailable, .backlogGrowing, .notifierFailing) }

    /// `true` if a board without its network would have it too.
    var mayComeFromIsolation: Bool {
        if let failure { return failure.isAbsence && failure.board == nil }
        // Without readings, a control of a shared relay opposes an alarm that peers may have ended.
        if isOfKind(.relayConflict) { return gateway == nil }
        return isOfUplink
            || isOfKind(.peerMissing, .brokerUnavailable, .siteAddressUnheld, .siteAddressUnguarded, .deviceUnreadable)
    }

    /// That of a gateway that has lost its peers and its devices together. Its peers report the same condition.
    static func cutOff(_ gateway: String, for time: Duration) -> Fault {
        Fault(
            code: ConditionKind.peerMissing.code, subject: gateway, gateway: nil,
            text: "gateway \(gateway) reaches no other gateway and no device",
            failure: EquipmentFailure(kind: .cutOff, name: gateway, initialDuration: time))
    }
}

/// What is wrong with a sensor, a relay or the connection of a board.
struct EquipmentFailure: Hashable, Sendable {
    /// Raw values are part of the format.
    enum Kind: String, Sendable {
        case silent
        /// The sensor sends, but no usable value.
        case valueless
        case erratic
        case unanswered, stuckOff, stuckOn
        case cutOff
    }

    let kind: Kind
    /// `DEVICE/METRIC` of a sensor, or the name of a relay or gateway.
    let name: String
    /// The gateway whose hardware it is; `nil` for equipment of the site.
    var board: String?
    /// How long it had lasted when it was found, or when its entry was added.
    var initialDuration: Duration
    /// After an outage, a sound sensor has reported within this time. It is the `max_age` of the rule.
    var reportTime = Duration.zero
    /// `true` if it was told as one of several devices that have vanished together.
    var isInOutage = false
    /// `true` if only the sensor's ``Rhythm`` suggests the failure.
    var isEstimate: Bool = false

    /// Each of these kinds gets a message of its own. A loose contact is one failure, whichever way it shows.
    var announcedKind: Kind { kind == .erratic ? .valueless : kind }

    var isOfSensor: Bool { [.silent, .valueless, .erratic].contains(kind) }
    var isAbsence: Bool { kind == .silent || kind == .unanswered }
    var device: String { isOfSensor ? String(name[..<(name.lastIndex(of: "/") ?? name.endIndex)]) : name }
}

extension Fault {
    /// It is `false` for the news of a single event, which needs no second message.
    var hasEnd: Bool { !isOfKind(.probeReplaced) }
}
