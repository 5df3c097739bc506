import Duties
import Model

/// A condition that people are notified of. A condition that several devices cause is a fault for each of them.
///
/// A fault is identified by its ``id``, and never by its sentence.
struct Fault: Hashable, Sendable {
    struct ID: Hashable, Sendable {
        let kind: ConditionKind
        let subject: String
        let gateway: String?
        /// The name of the failed sensor or relay.
        var equipment: String?
        var failureKind: EquipmentFailure.Kind?
    }

    let kind: ConditionKind
    /// The name of the alarm, control, relay, broker, upload or gateway that has the condition.
    let subject: String
    /// The gateway that has the fault; `nil` if all gateways mean the same by it, as with a dead peer.
    let gateway: String?
    /// What people read of the fault. Once it is announced, that is the headline of its ``Incident``. In the
    /// notification of its end, it is a sentence in the past tense.
    var sentence: String
    /// The equipment that is to blame; `nil` if there is none.
    var failure: EquipmentFailure?

    var id: ID {
        ID(
            kind: kind, subject: subject, gateway: gateway, equipment: failure?.name,
            failureKind: failure?.announcedKind)
    }

    /// Identifies its condition, which the faults of several devices may have in common.
    var conditionID: ID { ID(kind: kind, subject: subject, gateway: gateway) }

    func isSame(as other: Fault) -> Bool { id == other.id }

    func hasSameCondition(as other: Fault) -> Bool { conditionID == other.conditionID }

    func isOfKind(_ kinds: ConditionKind...) -> Bool { kinds.contains(kind) }

    /// `true` for the fault of ``cutOff(_:for:)``.
    var isCutOff: Bool { failure?.kind == .cutOff }

    /// `true` if a lost connection to the internet would explain it.
    var isOfUplink: Bool { isOfKind(.sinkUnavailable, .backlogGrowing, .notifierFailing) }

    /// `false` for the news of a single event, whose end needs no second message.
    var hasEnd: Bool { !isOfKind(.probeReplaced, .storedTwice) }

    /// `true` if a board without its network would have this fault too.
    var mayComeFromIsolation: Bool {
        if let failure { return failure.isAbsence && failure.board == nil }
        // Without readings, a control of a shared relay opposes an alarm that peers may have ended.
        if kind == .relayConflict { return gateway == nil }
        return isOfUplink
            || isOfKind(.peerMissing, .brokerUnavailable, .siteAddressUnheld, .siteAddressUnguarded, .deviceUnreadable)
    }

    /// Returns `true` if its subject is a relay that no gateway has under that name any more.
    func isOfFormerRelay(_ step: Step) -> Bool {
        guard kind.faultScope == .relay, !isOfKind(.controlUnable, .controlOverrun) else { return false }
        return !step.rules.relays.contains { $0.device == subject } && step.offerers(of: subject).isEmpty
    }

    /// Returns the relay that the fault concerns, if several gateways can switch that; otherwise `nil`.
    static func sharedRelay(kind: ConditionKind, subject: String, _ rules: RuleSet) -> Relay? {
        guard kind.faultScope == .relay else { return nil }
        let isOfControl = kind == .controlUnable || kind == .controlOverrun
        let device = isOfControl ? rules.controls.first { $0.name == subject }?.devices.first : subject
        return rules.relays.first { $0.device == device && $0.isShared }
    }

    /// Makes the fault of a gateway that has lost its peers and its devices together. It has the kind under which its
    /// peers report the same event.
    static func cutOff(_ gateway: String, for time: Duration) -> Fault {
        Fault(
            kind: .peerMissing, subject: gateway, gateway: nil, sentence: FaultText.cutOff(gateway, isPast: false),
            failure: EquipmentFailure(kind: .cutOff, name: gateway, initialDuration: time))
    }
}

extension Fault {
    /// Makes the fault for something that this gateway has found; `nil` if people are not notified of that.
    ///
    /// - Parameter text: The sentence that the status has.
    init?(_ kind: ConditionKind, subject: String, text: @autoclosure () -> String, _ step: Step) {
        guard let scope = kind.faultScope else { return nil }
        // Controls and alarms report their sensors themselves. Only a total would miss its energy unnoticed.
        if kind == .deviceUnreadable, step.rules.energyInputs(of: subject).isEmpty { return nil }
        let isOfSharedRelay = Self.sharedRelay(kind: kind, subject: subject, step.rules) != nil
        let hasOtherGateways = step.rules.siteName != nil || !step.duties.knownPeers.isEmpty
        let finder = hasOtherGateways && !isOfSharedRelay ? step.name : nil
        self.init(
            kind: kind, subject: subject, gateway: isOfSharedRelay || scope == .site ? nil : step.name,
            sentence: FaultText.sentence(of: kind, subject: subject, text: text(), foundOn: finder))
    }
}

extension [Fault] {
    /// The devices that are silent or do not answer, each once.
    var absentDevices: [String] { compactMap(\.failure).filter(\.isAbsence).map(\.device).distinct }
}
