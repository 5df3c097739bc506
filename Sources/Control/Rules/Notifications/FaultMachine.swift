import Duties
import Model

/// Each gateway enters those of its conditions that people must know of. The holder of a notifier compares them with
/// what it has told, and sends one message for all that have begun, and one for all that have ended.
struct FaultMachine: Sendable {
    /// All gateways that have one of these mean the same.
    private static let commonKinds: [ConditionKind] = [
        .peerMissing, .sinkUnavailable, .brokerUnavailable, .siteAddressUnheld, .notifierFailing, .deviceUnreadable,
        .alarmUnable, .inputMissing, .messageSetAside, .backlogGrowing, .certificateExpiring, .notifierBudgetUsed,
        .loopFailed, .messagesLost,
    ]
    private static let ownKinds: [ConditionKind] = [
        .readingsRefused, .readingsEvicted, .readingsDamaged, .readingsDropped, .diskNotWritable, .diskHung,
        .dataInOverlay, .segmentRetired, .saveFailing, .dataLost,
        .ringDamaged, .partQuarantined, .siteFileRefused, .siteAddressUnguarded, .clocksDisagree, .protectionMissing,
        .gatewayCrashing, .siteSetupNeeded, .uploadBudgetLow,
    ]
    /// These pass to the next holder, if their relay is shared.
    private static let relayKinds: [ConditionKind] = [
        .relayNotFollowing, .relayConflict, .controlUnable, .controlOverrun, .relayUnproven, .requirementUnknown,
        .relayTripped, .relayLockedOut,
    ]
    private static let notifierCodes = [ConditionKind.notifierFailing, .notifierBudgetUsed].map(\.code)
    /// In place of an alarm's name.
    static let name = "(faults)"
    static let codes = (commonKinds + ownKinds + relayKinds).map(\.code)

    /// For each gateway.
    private static let faultLimit = 32
    private static let listedFaults = 8
    /// A fault has ended when two looks at the conditions have not found it. That also covers a restart.
    private static let endTime = Duration.seconds(15)
    /// The next holder of a relay has found its fault within this time.
    private static let handOverTime = RelayDrive.patience + .seconds(20)
    /// Faults that will be due within this time go with one that is.
    private static let gatherTime = Duration.seconds(30)
    /// Uplinks often fail for some minutes, and nothing is lost by that.
    private static let uploadFactor = 10

    /// When each of this gateway's faults was last among its conditions.
    private var lastSeen: [RuleLedger.EntryID: Duration] = [:]
    /// The holder of each shared relay, and since when it is that one.
    private var holders: [String: (gateway: String?, changedAt: Duration)] = [:]

    /// The relay that a fault concerns, if that is shared.
    private static func sharedRelay(code: String, subject: String, _ rules: RuleSet) -> Relay? {
        guard relayKinds.contains(where: { $0.code == code }) else { return nil }
        let isOfControl = [ConditionKind.controlUnable, .controlOverrun].contains { $0.code == code }
        let device = isOfControl ? rules.controls.first { $0.name == subject }?.devices.first : subject
        return rules.relays.first { $0.device == device && $0.isShared }
    }

    /// An unreadable device is one only if a total misses its energy. Controls and `silent` report their sensors
    /// themselves.
    private static func isFault(_ condition: Condition, _ rules: RuleSet) -> Bool {
        guard condition.peer == nil, codes.contains(condition.code) else { return false }
        guard condition.code == ConditionKind.deviceUnreadable.code else { return true }
        return rules.derived.contains { _, rule in
            rule.function == .energy && rule.inputs.contains { $0.hasPrefix(condition.subject + "/") }
        }
    }

    mutating func record(_ conditions: [Condition], _ step: inout Step) {
        let faults = conditions.filter { Self.isFault($0, step.rules) }.prefix(Self.faultLimit)
            .map { condition in
                let isCommon =
                    Self.commonKinds.contains { $0.code == condition.code }
                    || Self.sharedRelay(code: condition.code, subject: condition.subject, step.rules) != nil
                let names =
                    condition.code == ConditionKind.peerMissing.code
                    || step.rules.siteName == nil && step.duties.knownPeers.isEmpty
                let text =
                    condition.code == ConditionKind.peerMissing.code
                    ? "gateway \(condition.subject) does not answer" : condition.text
                return Fault(
                    code: condition.code, subject: condition.subject, gateway: isCommon ? nil : step.name,
                    text: String((names ? text : "on \(step.name), " + text).unicodeScalars.prefix(300)))
            }
        let own = step.index.faults.filter { $0.entry.author == step.name }
        var seen: [RuleLedger.EntryID: Duration] = [:]
        for (entry, fault) in own {
            // After a restart, a relay has to try for a while before it has its fault again.
            let grace = fault.code == ConditionKind.relayNotFollowing.code ? Self.handOverTime - Self.endTime : .zero
            let time = faults.contains(where: fault.isSame) ? step.now : lastSeen[entry.id] ?? step.now + grace
            if step.now - time >= Self.endTime { step.remove([entry]) } else { seen[entry.id] = time }
        }
        for fault in faults where !own.contains(where: { $0.content.isSame(as: fault) }) {
            seen[step.add(.fault(fault))] = step.now
        }
        lastSeen = seen
    }

    mutating func tick(_ step: inout Step) {
        holders = Dictionary(
            step.rules.relays.filter(\.isShared).map { relay in
                let holder = step.duties.holders(of: relay.duty).first
                let known = holders[relay.device]
                return (relay.device, (holder, holder == known?.gateway ? known?.changedAt ?? step.now : step.now))
            }
        ) { first, _ in first }
        guard !step.index.faults.isEmpty || !step.index.toldFaults.isEmpty else { return }
        let known = step.duties.knownPeers
        // Nobody knows if the card of a dead gateway is well again. What it saw of others is out of date.
        let current = step.index.faults.filter { entry, fault in
            step.isPresent(entry.author) || fault.gateway != nil && (known.isEmpty || known.contains(entry.author))
        }
        step.remove(
            step.index.faults.filter { item in
                step.isDead(item.entry.author) && !current.contains { $0.entry.id == item.entry.id }
            }.map(\.entry))
        step.remove(
            step.index.toldFaults.filter { entry, told in
                !step.rules.notifiers.contains { $0.duty == told.notifier }
                    && step.isAbandoned(told.notifier, of: entry.author)
            }.map(\.entry))
        for notifier in step.rules.notifiers where step.decides(notifier.duty) { notify(notifier, of: current, &step) }
    }

    private func notify(_ notifier: RuleSet.Notifier, of current: [LedgerIndex.Item<Fault>], _ step: inout Step) {
        let told = step.index.toldFaults.filter { $0.content.notifier == notifier.duty }
        let ended = told.filter { _, told in
            !current.contains { $0.content.isSame(as: told.fault) } && !isHandedOver(told.fault, step)
        }
        step.remove(ended.map(\.entry))
        Self.send(ended.map(\.content.fault), isActive: false, to: notifier, &step)
        guard let delay = notifier.faultDelay else { return }
        let waits = current.filter { _, fault in
            let isAboutItself = Self.notifierCodes.contains(fault.code) && fault.subject == notifier.name
            // The ledger may have kept it through a restart of the site.
            let isOver = fault.code == ConditionKind.peerMissing.code && step.isPresent(fault.subject)
            return !isAboutItself && !isOver && !step.index.isSilenced(fault.code)
                && !told.contains { $0.content.fault.isSame(as: fault) }
        }.map { entry, fault in
            (fault: fault, rest: delay * Self.delayFactor(of: fault) - step.age(of: entry))
        }
        guard waits.contains(where: { $0.rest <= .zero }) else { return }
        let begun = Self.distinct(waits.filter { $0.rest <= min(Self.gatherTime, delay) }.map(\.fault))
        for fault in begun { step.add(.toldFault(fault, notifier: notifier.duty)) }
        Self.send(begun, isActive: true, to: notifier, &step)
    }

    private static func delayFactor(of fault: Fault) -> Int {
        switch fault.code {
        case ConditionKind.sinkUnavailable.code, ConditionKind.backlogGrowing.code, ConditionKind.notifierFailing.code:
            uploadFactor
        // The next crash may come before any delay has passed.
        case ConditionKind.gatewayCrashing.code: 0
        default: 1
        }
    }

    /// `true` while a new holder of its relay may not have found the fault yet.
    private func isHandedOver(_ fault: Fault, _ step: Step) -> Bool {
        guard let relay = Self.sharedRelay(code: fault.code, subject: fault.subject, step.rules),
            !step.duties.knownPeers.isEmpty, let changedAt = holders[relay.device]?.changedAt
        else { return false }
        return step.now - changedAt < Self.handOverTime
    }

    private static func distinct(_ faults: [Fault]) -> [Fault] {
        faults.reduce(into: []) { list, fault in if !list.contains(where: fault.isSame) { list.append(fault) } }
    }

    static func send(_ all: [Fault], isActive: Bool, to notifier: RuleSet.Notifier, _ step: inout Step) {
        let faults = Self.distinct(all)
        guard !faults.isEmpty else { return }
        let listed = faults.prefix(Self.listedFaults)
        let more = faults.count > listed.count ? "; and \(faults.count - listed.count) more" : ""
        let members = [
            "alarm": name, "state": isActive ? "active" : "cleared",
            "severity": AlarmRule.Severity.warning.rawValue,
            "series": listed.map { $0.subject.isEmpty ? $0.code : "\($0.code) \($0.subject)" }.joined(separator: ", "),
            "text": (isActive ? "FAULT: " : "fault ended: ") + listed.map(\.text).joined(separator: "; ") + more,
        ]
        if step.index.events.last?.content.text != members["text"] { step.record(members) }
        Outbox.notify([notifier.duty], members, about: nil, faults: faults, &step)
    }
}
