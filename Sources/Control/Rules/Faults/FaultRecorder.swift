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
    private enum Connectivity {
        case withPeers
        case alone(since: Duration)
        /// Its devices have vanished with its peers, so the fault is probably its own.
        case cutOff(since: Duration)
    }

    private static let conditionLimit = 32
    private static let faultLimit = 256
    /// Longer than the time between two looks.
    static let endTime = Duration.seconds(15)

    /// When this gateway has last been unable to hear: at its start, in a suspension, or without its network.
    private(set) var deafUntil: Duration?
    /// Those of the last look, with the times until then.
    private var absent: [EquipmentFailure] = []
    private var lookedAt = Duration.zero
    /// When each of this gateway's faults was last among its conditions.
    private var lastSeen: [RuleLedger.EntryID: Duration] = [:]
    private var connectivity = Connectivity.withPeers
    private var wasInDoubt = false

    var isCutOff: Bool { if case .cutOff = connectivity { true } else { false } }

    func absentDevices(now: Duration) -> [EquipmentFailure] {
        absent.map { failure in
            var later = failure
            later.initialDuration += now - lookedAt
            return later
        }
    }

    /// Returns a test for the series that are known to be out of reach. Mere silence is not enough for that, as many
    /// sensors send only changes.
    func unreachableSeries(_ step: Step) -> (SiteSeries) -> Bool {
        let lostBrokers = Self.own(step).filter { entry, fault in
            fault.isOfKind(.brokerUnavailable) && isConfirmed(entry, step) && step.duties.presentPeers.isEmpty
        }.map { RuleSet.Route.broker($0.content.subject) }
        let symptoms = step.index.faults.map { entry, fault in
            Symptom(fault: fault, lasted: step.age(of: entry) + (fault.failure?.initialDuration ?? .zero))
        }
        let outages = symptoms.map { Incident.devices(vanishedWith: $0, among: [$0], absent: absent) }
        let vanished = Set(outages.filter { $0.count > 1 }.joined())
        return { [isCutOff, route = step.rules.route] source in
            let device = source.series.device.rawValue
            return isCutOff && source.board == nil && source.series.device != .derived || vanished.contains(device)
                || lostBrokers.contains { $0 == route(device) }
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

    /// The conditions of relays and alarms that wait for a repair, although their rules have no complaint at present.
    static func unrepaired(in index: LedgerIndex, of gateway: String, _ rules: RuleSet) -> [Condition] {
        index.faults.compactMap { entry, fault in
            guard entry.author == gateway, let failure = fault.failure else { return nil }
            let cause = FaultText(rules).sentence(about: failure)
            if fault.isOfKind(.relayNotFollowing) { return Condition(.relayNotFollowing, failure.name, cause) }
            guard fault.isOfKind(.alarmUnable) else { return nil }
            return .alarmUnable(fault.subject, cause)
        }
    }

    /// Call it before each step, so that peers never get what this gateway has only guessed.
    ///
    /// - Parameter hasPaused: `true` after a start or a suspension.
    mutating func followContact(hasPaused: Bool, _ step: inout Step) {
        if hasPaused {
            deafUntil = step.now
            // The time of the pause must not count towards `fault_delay`.
            for (entry, var fault) in Self.own(step) where fault.mayComeFromIsolation {
                fault.failure?.initialDuration += step.ledger.watchedAge(of: entry.id, now: step.now)
                step.remove([entry])
                step.add(.fault(fault))
            }
            step.ledger.commit()
        }
        guard step.duties.presentPeers.isEmpty, step.rules.isSite, !step.duties.knownPeers.isEmpty else {
            if isCutOff || wasInDoubt { dropGuesses(&step) }
            connectivity = .withPeers
            wasInDoubt = false
            return
        }
        if case .withPeers = connectivity { connectivity = .alone(since: step.now) }
        wasInDoubt = step.contact.doubts(valueOf: .zero) && !step.duties.isLearning
    }

    private mutating func dropGuesses(_ step: inout Step) {
        deafUntil = step.now
        step.remove(
            Self.own(step).filter { $0.content.mayComeFromIsolation || $0.content.failure?.kind == .cutOff }.map(
                \.entry))
        step.ledger.commit()
    }

    mutating func record(_ conditions: [Condition], _ diagnosis: Diagnosis, _ step: inout Step) {
        removeRepaired(diagnosis, &step)
        let found = conditions.filter { Self.isFault($0, step.rules) }.prefix(Self.conditionLimit)
            .flatMap { diagnosis.traced(Self.fault(of: $0, step)) }.distinct(by: \.id)
        var faults = found.filter { $0.failure == nil } + found.filter { $0.failure != nil }.prefix(Self.faultLimit)
        lookedAt = step.now
        absent =
            faults.isEmpty && step.index.faults.isEmpty && step.index.toldFaults.isEmpty ? [] : diagnosis.absentDevices
        updateConnectivity(faults, &step)
        if case .cutOff(let since) = connectivity { faults.append(.cutOff(step.name, for: step.now - since)) }
        // A control that has waited for its sensor may now lack the time.
        let outdated = Self.own(step).filter { _, old in
            old.isOfKind(.controlUnable) && old.failure == nil
                && faults.contains { $0.isSame(as: old) && $0.text != old.text }
        }
        step.remove(outdated.map(\.entry))
        step.ledger.commit()
        let own = Self.own(step)
        let present = Set(faults.map(\.id))
        var seen: [RuleLedger.EntryID: Duration] = [:]
        for (entry, fault) in own {
            // A condition that was told as such has not ended because a sensor has failed as well.
            let isCovered =
                fault.failure == nil && faults.contains(where: fault.hasSameCondition)
                && step.index.toldFaults.contains { $0.content.fault.isSame(as: fault) }
            let lasts = present.contains(fault.id) || isCovered || diagnosis.isWatched(fault)
            // An entry from before the start gets two looks too.
            let time = lasts ? step.now : lastSeen[entry.id] ?? step.now - .milliseconds(1)
            if step.now - time >= Self.endTime { step.remove([entry]) } else { seen[entry.id] = time }
        }
        let entered = Set(own.map(\.content.id))
        for fault in faults where !entered.contains(fault.id) && seen.count < Self.conditionLimit + Self.faultLimit {
            seen[step.add(.fault(fault))] = step.now
        }
        lastSeen = seen
    }

    private mutating func updateConnectivity(_ faults: [Fault], _ step: inout Step) {
        switch connectivity {
        case .withPeers: break
        case .alone(let since):
            let lacksAddress = Self.own(step).contains { entry, fault in
                fault.isOfKind(.siteAddressUnheld) && step.ledger.arrival(of: entry.id) ?? step.now > since
            }
            let lacksDevice = (absent + faults.compactMap(\.failure)).contains {
                $0.isAbsence && $0.board == nil
                    && $0.initialDuration - $0.reportTime / 2 <= step.now - since + Symptom.spread
            }
            if step.contact.isDeaf(now: step.now), lacksAddress || lacksDevice { connectivity = .cutOff(since: since) }
        case .cutOff(let since):
            guard step.contact.deviceAnsweredAt > since else { return }
            connectivity = .alone(since: since)
            dropGuesses(&step)
        }
    }

    func removeRepaired(_ diagnosis: Diagnosis, _ step: inout Step) {
        for (entry, fault) in Self.own(step) {
            let age = step.ledger.watchedAge(of: entry.id, now: step.now)
            if let failure = fault.failure, diagnosis.isRepaired(failure, age: age) { step.remove([entry]) }
        }
        step.ledger.commit()
    }

    private static func own(_ step: Step) -> [LedgerIndex.Item<Fault>] {
        step.index.faults.filter { $0.entry.author == step.name }
    }
}
