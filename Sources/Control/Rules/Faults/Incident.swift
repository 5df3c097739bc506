import Model

/// A fault, and for how long its cause has lasted.
struct Symptom: Sendable {
    var fault: Fault
    let lasted: Duration

    /// The signs of one event begin within this time, as a will comes after one and a half keep-alives.
    static let spread = Duration.seconds(120)

    /// Each cause stands before its own consequences.
    fileprivate static let causes: [(cause: ConditionKind, consequences: [ConditionKind])] = [
        (.leavingCluster, [.siteAddressUnguarded, .siteAddressUnheld, .brokerUnavailable]),
        (.diskHung, [.diskNotWritable, .saveFailing, .statisticsFailing, .partQuarantined, .bucketImpaired]),
        (.diskNotWritable, [.saveFailing, .segmentRetired, .statisticsFailing, .partQuarantined, .bucketImpaired]),
        (.saveFailing, [.saveFailing, .statisticsFailing, .partQuarantined, .bucketImpaired]),
        (.siteSetupNeeded, [.siteAddressUnheld, .brokerUnavailable, .commandsUnavailable]),
        (.siteAddressUnguarded, [.siteAddressUnheld, .brokerUnavailable, .commandsUnavailable]),
        (.linkDown, [.peerMissing]),
        (.peerMissing, [.copiesMissing, .bucketImpaired, .keyRotationStalled]),
        (.siteAddressUnheld, [.brokerUnavailable, .commandsUnavailable]),
        (.brokerUnavailable, [.commandsUnavailable]),
        (.sinkUnavailable, [.sinkUnavailable, .backlogGrowing, .notifierFailing]),
        (.bridgeOffline, []), (.loopFailed, []), (.probesRenumbered, []), (.deviceUnreadable, []),
    ]

    /// A slow sensor was last heard some time before the event.
    func beganWith(_ other: Symptom) -> Bool { !isOlder(than: other) && !other.isOlder(than: self) }

    private func isOlder(than other: Symptom) -> Bool {
        lasted - (fault.failure?.reportTime ?? .zero) / 2 > other.lasted + Self.spread
    }

    /// `true` if both are the same failure of one device, or of one card.
    private func isSameFailure(as other: Symptom) -> Bool {
        guard let own: EquipmentFailure = fault.failure, let theirs: EquipmentFailure = other.fault.failure else {
            // The files of a card fail one after the other, whenever they are saved.
            return fault.isOfKind(.diskHung, .diskNotWritable, .saveFailing) && other.fault.isOfKind(.saveFailing)
                && fault.gateway == other.fault.gateway
        }
        guard own.announcedKind == theirs.announcedKind, own.board == theirs.board else { return false }
        return own.name == theirs.name || own.device == theirs.device && beganWith(other)
    }

    /// `true` if the other is only a further sign of this failure, so that a message about this one has named it too.
    func covers(_ other: Symptom) -> Bool {
        switch (fault.failure, other.fault.failure) {
        case (_?, _?), (nil, nil): return isSameFailure(as: other)
        case (nil, let theirs?):
            // It was told before it could be traced, or by an earlier version.
            let isNamed: Bool = fault.hasSameCondition(as: other.fault) && fault.text.contains(theirs.name)
            if isNamed, theirs.isOfSensor || theirs.isAbsence { return true }
            guard theirs.device == fault.subject else { return false }
            return fault.isOfKind(.deviceUnreadable) || fault.isOfKind(.loopFailed) && beganWith(other)
                || fault.isOfKind(.probesRenumbered) && !theirs.isAbsence
        case (let own?, nil):
            if fault.hasSameCondition(as: other.fault), other.fault.text.contains(own.name),
                !fault.isOfKind(.relayUnproven)
            {
                return true
            }
            guard own.device == other.fault.subject else { return false }
            return other.fault.isOfKind(.relayNotFollowing, .relayBlocked, .commandsUnavailable) && !own.isOfSensor
                || other.fault.isOfKind(.deviceUnreadable, .deviceStale, .deviceRejected, .deviceEmpty, .valuesRejected)
                || other.fault.isOfKind(.loopFailed) && beganWith(other)
        }
    }

    /// `true` if the other is a sign or a consequence of this one. In doubt it is neither. That only chooses the
    /// headline of a message or of the status.
    func explains(_ other: Symptom, _ rules: RuleSet) -> Bool {
        if covers(other) { return true }
        switch (fault.failure, other.fault.failure) {
        case (let own?, let theirs?): return own.isInOutage && theirs.isAbsence && beganWith(other)
        case (let own?, nil): return own.isInOutage && other.fault.isOfKind(.deviceStale) && beganWith(other)
        case (nil, let theirs?): return theirs.isAbsence && !other.isOlder(than: self) && cutsOff(theirs, other, rules)
        case (nil, nil):
            guard let kinds = Self.causes.first(where: { $0.cause.code == fault.code })?.consequences,
                kinds.contains(where: { $0.code == other.fault.code }),
                [nil, fault.gateway].contains(other.fault.gateway)
            else { return false }
            // A copy is missed at any later time.
            return ConditionKind.faultScopes[other.fault.code] == nil ? !other.isOlder(than: self) : beganWith(other)
        }
    }

    /// `true` if this fault is in the way to the absent device of the other.
    private func cutsOff(_ absence: EquipmentFailure, _ other: Symptom, _ rules: RuleSet) -> Bool {
        switch fault.code {
        case ConditionKind.peerMissing.code: return absence.board == fault.subject
        case ConditionKind.bridgeOffline.code: return rules.bridge(absence.device) == fault.subject
        case ConditionKind.siteAddressUnheld.code, ConditionKind.brokerUnavailable.code:
            switch rules.route(absence.device) {
            case .direct: return false
            // Other gateways of a site may still hear the device.
            case .broker(let name) where !rules.isSite: return name == fault.subject
            case .broker, .unknown: return beganWith(other)
            }
        default: return false
        }
    }

    /// Causes come before their consequences.
    fileprivate var rank: Int {
        guard fault.failure == nil else { return Self.causes.count + (fault.isOfKind(.relayNotFollowing) ? 0 : 1) }
        return Self.causes.firstIndex { $0.cause.code == fault.code } ?? Self.causes.count + 2
    }
}

/// One cause with its consequences.
struct Incident: Sendable {
    /// It names or counts every device of the symptoms.
    let headline: String
    /// At least one. The cause is first.
    let symptoms: [Symptom]

    var cause: Symptom { symptoms[0] }

    static func all(among symptoms: [Symptom], _ rules: RuleSet) -> [Incident] {
        let ranked: [Symptom] = symptoms.sorted { $0.rank < $1.rank }
        var groups: [[Symptom]] = []
        for var symptom in ranked {
            symptom.fault.failure?.isInOutage = false
            if let place = groups.firstIndex(where: { $0.contains { $0.explains(symptom, rules) } }) {
                groups[place].append(symptom)
                continue
            }
            let mayBeOutage: Bool = symptom.fault.failure?.isAbsence == true
            symptom.fault.failure?.isInOutage = mayBeOutage
            groups.append([symptom])
        }
        return groups.map { group in
            var group: [Symptom] = group
            if group.map(\.fault).absentDevices.count < 2 { group[0].fault.failure?.isInOutage = false }
            return Incident(headline: FaultText(rules).headline(of: group.map(\.fault)), symptoms: group)
        }
    }
}

extension [Fault] {
    /// The devices that are silent or do not answer, each once.
    var absentDevices: [String] { compactMap(\.failure).filter(\.isAbsence).map(\.device).distinct }
}

extension Sequence {
    /// The first element with each key.
    func distinct(by key: (Element) -> some Hashable) -> [Element] {
        var seen: Set<AnyHashable> = []
        return filter { seen.insert(key($0)).inserted }
    }
}

extension [String] {
    var distinct: [String] { distinct(by: \.self) }
}
