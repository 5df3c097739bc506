import Duties
import Model

// Each gateway enters those of its conditions that people must know of. The holder of a notifier compares them with what it has
// told, and sends one message for all that have begun, and one for all that have ended.
extension SiteRules {
    /// All gateways that have one of these mean the same.
    private static let commonKinds: [ConditionKind] = [
        .peerMissing, .sinkUnavailable, .brokerUnavailable, .siteAddressUnheld, .notifierFailing,
    ]
    private static let ownKinds: [ConditionKind] = [
        .readingsRefused, .readingsEvicted, .readingsDamaged, .readingsDropped, .diskNotWritable, .diskHung,
        .segmentRetired,
        .ringDamaged, .partQuarantined, .siteFileRefused, .siteAddressUnguarded, .relayNotFollowing, .relayConflict,
        .controlUnable, .controlOverrun,
    ]
    static let faultCodes = (commonKinds + ownKinds).map(\.code)

    /// For each gateway.
    private static let faultLimit = 32
    private static let listedFaults = 8
    /// A fault has ended when two looks at the conditions have not found it. That also covers a restart.
    private static let endTime = Duration.seconds(15)
    /// Faults that will be due within this time go with one that is.
    private static let gatherTime = Duration.seconds(30)
    /// Uplinks often fail for some minutes, and nothing is lost by that.
    private static let uploadFactor = 10

    mutating func recordFaults(_ conditions: [Condition], _ step: Step) {
        let faults = conditions.filter { $0.peer == nil && Self.faultCodes.contains($0.code) }.prefix(Self.faultLimit)
            .map { condition in
                let isCommon = Self.commonKinds.contains { $0.code == condition.code }
                let names =
                    condition.code == ConditionKind.peerMissing.code
                    || rules.siteName == nil && step.duties.knownPeers.isEmpty
                let text =
                    condition.code == ConditionKind.peerMissing.code
                    ? "gateway \(condition.subject) does not answer" : condition.text
                return Fault(
                    code: condition.code, subject: condition.subject, gateway: isCommon ? nil : name,
                    text: String((names ? text : "on \(name), " + text).unicodeScalars.prefix(300)))
            }
        let own = index.faults.filter { $0.entry.author == name }
        var seen: [RuleLedger.EntryID: Duration] = [:]
        for (entry, fault) in own {
            let time = faults.contains(where: fault.isSame) ? step.now : faultsSeen[entry.id] ?? step.now
            if step.now - time >= Self.endTime { remove([entry]) } else { seen[entry.id] = time }
        }
        for fault in faults where !own.contains(where: { $0.content.isSame(as: fault) }) {
            seen[add(.fault(fault), step)] = step.now
        }
        faultsSeen = seen
    }

    mutating func tellFaults(_ step: Step) {
        guard !index.faults.isEmpty || !index.toldFaults.isEmpty else { return }
        let known = step.duties.knownPeers
        // Nobody knows if the card of a dead gateway is well again. What it saw of others is out of date.
        let current = index.faults.filter { entry, fault in
            isPresent(entry.author, step) || fault.gateway != nil && (known.isEmpty || known.contains(entry.author))
        }
        remove(
            index.faults.filter { item in
                isDead(item.entry.author, step) && !current.contains { $0.entry.id == item.entry.id }
            }.map(\.entry))
        remove(
            index.toldFaults.filter { entry, told in
                !rules.notifiers.contains { $0.duty == told.notifier }
                    && isAbandoned(told.notifier, of: entry.author, step)
            }.map(\.entry))
        for notifier in rules.notifiers where decides(notifier.duty, step) { tell(notifier, of: current, step) }
    }

    private mutating func tell(_ notifier: SiteRuleSet.Notifier, of current: [LedgerIndex.Item<Fault>], _ step: Step) {
        let told = index.toldFaults.filter { $0.content.notifier == notifier.duty }
        let ended = told.filter { item in !current.contains { $0.content.isSame(as: item.content.fault) } }
        remove(ended.map(\.entry))
        send(ended.map(\.content.fault), isActive: false, to: notifier, step)
        guard let delay = notifier.faultDelay else { return }
        let waits = current.filter { _, fault in
            let isAboutItself = fault.code == ConditionKind.notifierFailing.code && fault.subject == notifier.name
            return !isAboutItself && !isSilenced(fault.code) && !told.contains { $0.content.fault.isSame(as: fault) }
        }.map { entry, fault in
            let isUplink = [ConditionKind.sinkUnavailable, .notifierFailing].contains { $0.code == fault.code }
            return (fault: fault, rest: delay * (isUplink ? Self.uploadFactor : 1) - age(of: entry, step))
        }
        guard waits.contains(where: { $0.rest <= .zero }) else { return }
        let begun = Self.distinct(waits.filter { $0.rest <= min(Self.gatherTime, delay) }.map(\.fault))
        for fault in begun { add(.toldFault(fault, notifier: notifier.duty), step) }
        send(begun, isActive: true, to: notifier, step)
    }

    private static func distinct(_ faults: [Fault]) -> [Fault] {
        faults.reduce(into: []) { list, fault in if !list.contains(where: fault.isSame) { list.append(fault) } }
    }

    mutating func send(_ all: [Fault], isActive: Bool, to notifier: SiteRuleSet.Notifier, _ step: Step) {
        let faults = Self.distinct(all)
        guard !faults.isEmpty else { return }
        let listed = faults.prefix(Self.listedFaults)
        let more = faults.count > listed.count ? "; and \(faults.count - listed.count) more" : ""
        let members = [
            "alarm": "(faults)", "state": isActive ? "active" : "cleared",
            "severity": AlarmRule.Severity.warning.rawValue,
            "series": listed.map { $0.subject.isEmpty ? $0.code : "\($0.code) \($0.subject)" }.joined(separator: ", "),
            "text": (isActive ? "FAULT: " : "fault ended: ") + listed.map(\.text).joined(separator: "; ") + more,
        ]
        if index.events.last?.content.text != members["text"] { record(members, step) }
        notify([notifier.duty], members, about: nil, faults: faults, step)
    }
}
