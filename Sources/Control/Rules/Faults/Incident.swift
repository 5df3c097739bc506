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
        (.loopFailed, []), (.deviceUnreadable, []),
    ]

    /// A slow sensor was last heard some time before the event.
    func beganWith(_ other: Symptom) -> Bool { !isOlder(than: other) && !other.isOlder(than: self) }

    private func isOlder(than other: Symptom) -> Bool {
        lasted - (fault.failure?.reportTime ?? .zero) / 2 > other.lasted + Self.spread
    }

    /// `true` if the other is a consequence of this one, or another sign of the same failure. In doubt it is neither.
    func explains(_ other: Symptom, _ rules: RuleSet) -> Bool {
        switch (fault.failure, other.fault.failure) {
        case (let own?, let theirs?):
            if own.name == theirs.name, own.board == theirs.board { return true }
            return beganWith(other) && (own.device == theirs.device || own.isInOutage && theirs.isAbsence)
        case (nil, let theirs?): return explains(theirs, of: other, rules)
        case (let own?, nil):
            if own.isInOutage, other.fault.isOfUplink || other.fault.isOfKind(.deviceStale) { return beganWith(other) }
            if fault.hasSameCondition(as: other.fault), other.fault.text.contains(own.name),
                !fault.isOfKind(.relayUnproven)
            {
                return true
            }
            guard own.device == other.fault.subject else { return false }
            return other.fault.isOfKind(.relayNotFollowing, .relayBlocked, .commandsUnavailable) && !own.isOfSensor
                || other.fault.isOfKind(.deviceUnreadable, .deviceStale, .deviceRejected, .deviceEmpty, .valuesRejected)
                || other.fault.isOfKind(.loopFailed) && beganWith(other)
        case (nil, nil):
            guard let kinds = Self.causes.first(where: { $0.cause.code == fault.code })?.consequences,
                kinds.contains(where: { $0.code == other.fault.code }),
                [nil, fault.gateway].contains(other.fault.gateway)
            else { return false }
            // A file is saved, and a copy is missed, at any later time.
            let mayComeLater = other.fault.isOfKind(.saveFailing) || ConditionKind.faultScopes[other.fault.code] == nil
            return mayComeLater ? !other.isOlder(than: self) : beganWith(other)
        }
    }

    private func explains(_ failure: EquipmentFailure, of other: Symptom, _ rules: RuleSet) -> Bool {
        // It was told before it could be traced, or by an earlier version.
        if fault.hasSameCondition(as: other.fault), fault.text.contains(failure.name) { return true }
        switch fault.code {
        case ConditionKind.deviceUnreadable.code: return failure.device == fault.subject
        case ConditionKind.loopFailed.code: return failure.device == fault.subject && beganWith(other)
        case _ where !failure.isAbsence || other.isOlder(than: self): return false
        case ConditionKind.peerMissing.code: return failure.board == fault.subject
        case ConditionKind.siteAddressUnheld.code, ConditionKind.brokerUnavailable.code:
            switch rules.route(failure.device) {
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

/// One cause with its consequences. It costs two messages.
struct Incident: Sendable {
    let headline: String
    /// At least one. The cause is first.
    var symptoms: [Symptom]

    var cause: Symptom { symptoms[0] }

    func absorbs(_ other: Symptom, _ rules: RuleSet) -> Bool { symptoms.contains { $0.explains(other, rules) } }

    /// - Parameter absent: Devices that may have vanished together with a cause.
    static func all(among symptoms: [Symptom], absent: [EquipmentFailure], _ rules: RuleSet) -> [Incident] {
        let ranked = symptoms.sorted { $0.rank < $1.rank }
        var incidents: [Incident] = []
        for var symptom in ranked {
            symptom.fault.failure?.isInOutage = false
            if let place = incidents.firstIndex(where: { $0.absorbs(symptom, rules) }) {
                incidents[place].symptoms.append(symptom)
                continue
            }
            let devices = devices(vanishedWith: symptom, among: ranked, absent: absent)
            symptom.fault.failure?.isInOutage = devices.count > 1
            let receivers = ranked.filter {
                $0.fault.isOfKind(.sinkUnavailable, .notifierFailing) && $0.beganWith(symptom)
            }
            let headline = FaultText(rules).headline(
                of: symptom.fault, devices: devices, receivers: receivers.map(\.fault))
            incidents.append(Incident(headline: headline, symptoms: [symptom]))
        }
        return incidents
    }

    static func devices(vanishedWith cause: Symptom, among symptoms: [Symptom], absent: [EquipmentFailure]) -> [String]
    {
        guard cause.fault.failure?.isAbsence == true else { return [] }
        let others = absent.map { failure in
            var fault = cause.fault
            fault.failure = failure
            return Symptom(fault: fault, lasted: failure.initialDuration)
        }
        return (symptoms + others).filter(cause.beganWith).compactMap(\.fault.failure).filter(\.isAbsence).map(\.device)
            .distinct
    }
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
