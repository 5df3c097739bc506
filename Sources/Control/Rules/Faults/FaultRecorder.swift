import Duties
import Model

/// Keeps the faults of this gateway in the ledger.
///
/// | a fault | is removed |
/// |---|---|
/// | of a sensor or relay | when that has worked again, or no rule needs it any more |
/// | any other | when two looks at the conditions have not found it |
/// | that isolation can cause | also when a board that has heard nothing finds its peers again |
struct FaultRecorder: Sendable {
    /// A further device of a condition gets an entry only while the ledger has fewer than this.
    static let faultLimit: Int = 256
    /// The first entry of a condition has a higher limit, so that the sensors of one rule cannot hide another rule.
    private static let conditionLimit: Int = 1024

    /// `true` if the last look has found more faults than fit into the ledger.
    private(set) var isOverLimit: Bool = false
    private var lookedAt = Duration.zero
    /// When each of this gateway's faults was last among its conditions.
    private var lastSeen: [RuleLedger.EntryID: Duration] = [:]

    /// Returns a test for the series whose broker is lost, or from which this board is cut off.
    func unreachableSeries(_ step: Step) -> (SiteSeries) -> Bool {
        let outages: [LedgerIndex.Item<Fault>] = step.index.faults.filter { $0.content.isOfKind(.brokerUnavailable) }
        let lostBrokers: [RuleSet.Route] = outages.filter { entry, fault in
            entry.author == step.name && isConfirmed(entry, step)
                && step.duties.presentPeers.allSatisfy { peer in
                    outages.contains { $0.entry.author == peer && $0.content.subject == fault.subject }
                }
        }.map { .broker($0.content.subject) }
        return { [isCutOff = step.isolation.isCutOff, route = step.rules.route, gateway = step.name] source in
            guard source.series.device != .derived, [nil, gateway].contains(source.board) else { return false }
            return isCutOff && source.board == nil
                || lostBrokers.contains { $0 == route(source.series.device.rawValue) }
        }
    }

    /// Returns a test for the series whose silence says nothing about their sensors. Besides the unreachable series,
    /// these are the ones of a dead gateway or bridge.
    func unheardSeries(_ step: Step) -> (SiteSeries) -> Bool {
        let isUnreachable: (SiteSeries) -> Bool = unreachableSeries(step)
        let bridges: [String] = step.index.faults.map(\.content).filter { $0.isOfKind(.bridgeOffline) }.map(\.subject)
        let peers: [String] = step.duties.presentPeers
        return { [bridge = step.rules.bridge, gateway = step.name] source in
            if let board: String = source.board, board != gateway { return !peers.contains(board) }
            return isUnreachable(source) || bridges.contains { $0 == bridge(source.series.device.rawValue) }
        }
    }

    /// `false` for a fault of this gateway that the last look has not found.
    func isConfirmed(_ entry: RuleLedger.Entry, _ step: Step) -> Bool {
        entry.author != step.name || lastSeen[entry.id] == lookedAt
    }

    /// The relay that a fault concerns, if that is shared.
    static func sharedRelay(code: String, subject: String, _ rules: RuleSet) -> Relay? {
        guard ConditionKind.faultScopes[code] == .relay else { return nil }
        let isOfControl = [ConditionKind.controlUnable, .controlOverrun].contains { $0.code == code }
        let device = isOfControl ? rules.controls.first { $0.name == subject }?.devices.first : subject
        return rules.relays.first { $0.device == device && $0.isShared }
    }

    /// An unreadable device is one only if a total misses its energy. Controls and alarms report their sensors
    /// themselves.
    private static func isFault(_ condition: Condition, _ rules: RuleSet) -> Bool {
        guard condition.peer == nil, ConditionKind.faultScopes[condition.code] != nil else { return false }
        guard condition.code == ConditionKind.deviceUnreadable.code else { return true }
        return !rules.energyInputs(of: condition.subject).isEmpty
    }

    private static func fault(of condition: Condition, _ step: Step) -> Fault {
        let isOfRelay = sharedRelay(code: condition.code, subject: condition.subject, step.rules) != nil
        let isCommon = isOfRelay || ConditionKind.faultScopes[condition.code] == .site
        var text = condition.text
        if condition.code == ConditionKind.peerMissing.code {
            text = "gateway \(condition.subject) does not answer"
        } else if !isOfRelay, step.rules.siteName != nil || !step.duties.knownPeers.isEmpty {
            text = "on \(step.name), " + text
        }
        return Fault(
            code: condition.code, subject: condition.subject, gateway: isCommon ? nil : step.name,
            text: String(text.unicodeScalars.prefix(300)))
    }

    /// Returns the relays and alarms that wait for a repair. Their rules may have no complaint at present.
    static func unrepaired(in index: LedgerIndex, of gateway: String) -> [RuleProblem] {
        index.faults.compactMap { entry, fault in
            guard entry.author == gateway, let failure = fault.failure else { return nil }
            if fault.isOfKind(.relayNotFollowing) { return RuleProblem(failure.name, .relayUnrepaired(failure)) }
            return fault.isOfKind(.alarmUnable) ? RuleProblem(fault.subject, .alarmLacksSensor(failure)) : nil
        }
    }

    mutating func record(_ conditions: [Condition], _ diagnosis: Diagnosis, _ step: inout Step) {
        removeRepaired(diagnosis, &step)
        var faults: [Fault] = conditions.filter { Self.isFault($0, step.rules) }
            .flatMap { diagnosis.traced(Self.fault(of: $0, step)) }.distinct(by: \.id)
        lookedAt = step.now
        step.updateIsolationVerdict { [step] in Self.hasLostNetwork(faults, withPeersAt: $0, step) }
        if let since = step.isolation.cutOffSince { faults.append(.cutOff(step.name, for: step.now - since)) }
        // A control that has waited for its sensor may now lack the time.
        let outdated = step.ownFaults.filter { _, old in
            old.isOfKind(.controlUnable) && old.failure == nil
                && faults.contains { $0.isSame(as: old) && $0.text != old.text }
        }
        step.remove(outdated.map(\.entry))
        step.ledger.commit()
        let own = step.ownFaults
        let present = Set(faults.map(\.id))
        let told: Set<Fault.ID> = Set(step.index.toldFaults.map(\.content.fault.id))
        var seen: [RuleLedger.EntryID: Duration] = [:]
        for (entry, fault) in own {
            // A condition that was told as such has not ended because a sensor has failed as well.
            let isCovered: Bool =
                fault.failure == nil && told.contains(fault.id) && faults.contains(where: fault.hasSameCondition)
            // A slow sensor may send its next value long after a short loss of its connection.
            let wasBrief: Bool = !told.contains(fault.id) && fault.failure.map(diagnosis.isBackOnline) == true
            let lasts = present.contains(fault.id) || isCovered || !wasBrief && diagnosis.isWatched(fault)
            // An entry from before the start gets two looks too.
            let time = lasts ? step.now : lastSeen[entry.id] ?? step.now - .milliseconds(1)
            if step.now - time >= RuleTiming.faultEndTime { step.remove([entry]) } else { seen[entry.id] = time }
        }
        let entered = Set(own.map(\.content.id))
        var enteredConditions: Set<Fault.ID> = Set(own.map(\.content.conditionID))
        isOverLimit = false
        for fault in faults where !entered.contains(fault.id) {
            let isFirst: Bool = enteredConditions.insert(fault.conditionID).inserted
            if seen.count < (isFirst ? Self.conditionLimit : Self.faultLimit) {
                seen[step.add(.fault(fault))] = step.now
            } else {
                isOverLimit = true
            }
        }
        lastSeen = seen
    }

    /// Returns `true` if the virtual IP or a device of the site has vanished at about the same time as the peers.
    private static func hasLostNetwork(_ faults: [Fault], withPeersAt since: Duration, _ step: Step) -> Bool {
        let lacksAddress = step.ownFaults.contains { entry, fault in
            fault.isOfKind(.siteAddressUnheld) && step.ledger.arrival(of: entry.id) ?? step.now > since
        }
        let lacksDevice = faults.compactMap(\.failure).contains {
            $0.isAbsence && $0.board == nil && $0.initialDuration <= step.now - since + Symptom.spread
        }
        return lacksAddress || lacksDevice
    }

    func removeRepaired(_ diagnosis: Diagnosis, _ step: inout Step) {
        for (entry, fault) in step.ownFaults {
            let age = step.ledger.watchedAge(of: entry.id, now: step.now)
            if let failure = fault.failure, diagnosis.isRepaired(failure, age: age) { step.remove([entry]) }
        }
        step.ledger.commit()
    }
}
