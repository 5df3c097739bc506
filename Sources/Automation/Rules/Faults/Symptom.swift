import Model

/// A fault, and for how long its cause has lasted. Symptoms are compared to find the faults of one event.
struct Symptom: Sendable {
    var fault: Fault
    let lasted: Duration

    /// The signs of one event begin within this time, as a last will comes after one and a half keep-alives.
    static let spread: Duration = .seconds(120)

    /// The faults without equipment that explain others. Each cause stands before its own consequences.
    private static let causes: [(cause: ConditionKind, consequences: [ConditionKind])] = [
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
        (.bridgeOffline, []), (.loopFailed, []), (.probeMissing, []), (.deviceUnreadable, []),
    ]

    /// Sorts causes before their consequences: first the faults of ``causes``, then relays, then the faults of other
    /// equipment, and last the rest.
    var rank: Int {
        let count = Self.causes.count
        if fault.failure != nil { return fault.kind == .relayNotFollowing ? count : count + 1 }
        return Self.causes.firstIndex { $0.cause == fault.kind } ?? count + 2
    }

    /// Returns `true` if both may have begun with one event.
    func beganWith(_ other: Symptom) -> Bool { !isOlder(than: other) && !other.isOlder(than: self) }

    /// Returns `true` if this failure began clearly before the other one. A slow sensor was last heard some time before
    /// the event, so its failure seems older than it is.
    private func isOlder(than other: Symptom) -> Bool {
        lasted - (fault.failure?.reportTime ?? .zero) / 2 > other.lasted + Self.spread
    }

    // MARK: Signs of one failure

    /// Returns `true` if the other is only a further sign of this failure, so that a message about this one has named
    /// it too.
    func covers(_ other: Symptom) -> Bool {
        switch (fault.failure, other.fault.failure) {
        case (let own?, let theirs?):
            guard own.announcedKind == theirs.announcedKind, own.board == theirs.board else { return false }
            return own.name == theirs.name || own.device == theirs.device && beganWith(other)
        case (nil, nil):
            // The files of a card fail one after the other, whenever they are saved.
            let isOfCard = fault.isOfKind(.diskHung, .diskNotWritable, .saveFailing)
            return isOfCard && other.fault.kind == .saveFailing && fault.gateway == other.fault.gateway
        case (nil, let theirs?): return hasNamed(theirs, of: other)
        case (let own?, nil): return shows(own, as: other)
        }
    }

    /// Returns `true` if this fault, which has no equipment, is the same as the other's failure. It was announced
    /// before it could be traced, or by an earlier version.
    private func hasNamed(_ failure: EquipmentFailure, of other: Symptom) -> Bool {
        let isSameCondition = fault.hasSameCondition(as: other.fault) && fault.isAbout(equipment: failure.name)
        if isSameCondition, failure.isOfSensor || failure.isAbsence { return true }
        guard failure.device == fault.subject else { return false }
        switch fault.kind {
        case .deviceUnreadable: return true
        case .loopFailed: return beganWith(other)
        case .probeMissing: return !failure.isAbsence
        default: return false
        }
    }

    /// Returns `true` if the other, which has no equipment, is how this symptom's failure shows elsewhere.
    private func shows(_ failure: EquipmentFailure, as other: Symptom) -> Bool {
        let isSameCondition =
            fault.hasSameCondition(as: other.fault) && other.fault.isAbout(equipment: failure.name)
        // A proof always names its sensor, and may also fail while that works.
        if isSameCondition, fault.kind != .relayUnproven { return true }
        guard failure.device == other.fault.subject else { return false }
        switch other.fault.kind {
        case .relayNotFollowing, .relayBlocked, .commandsUnavailable: return !failure.isOfSensor
        case .deviceUnreadable, .deviceStale, .deviceRejected, .deviceEmpty, .valuesRejected: return true
        case .loopFailed: return beganWith(other)
        default: return false
        }
    }

    // MARK: Consequences

    /// Returns `true` if the other is a sign or a consequence of this one. In doubt it is neither. The answer only
    /// chooses the headline of a message or of the status.
    func explains(_ other: Symptom, _ rules: RuleSet) -> Bool {
        if covers(other) { return true }
        switch (fault.failure, other.fault.failure) {
        case (let own?, let theirs?): return own.isInOutage && theirs.isAbsence && beganWith(other)
        case (let own?, nil): return own.isInOutage && other.fault.kind == .deviceStale && beganWith(other)
        case (nil, let theirs?):
            guard theirs.isAbsence, !other.isOlder(than: self) else { return false }
            return blocksWay(to: theirs, of: other, rules)
        case (nil, nil):
            let consequences = Self.causes.first { $0.cause == fault.kind }?.consequences ?? []
            guard consequences.contains(other.fault.kind), [nil, fault.gateway].contains(other.fault.gateway) else {
                return false
            }
            // A consequence that is not notified, such as a missing copy, may be found at any later time.
            return other.fault.kind.faultScope == nil ? !other.isOlder(than: self) : beganWith(other)
        }
    }

    /// Returns `true` if this fault is of a gateway, bridge or broker through which the absent device is reached.
    private func blocksWay(to absence: EquipmentFailure, of other: Symptom, _ rules: RuleSet) -> Bool {
        switch fault.kind {
        case .peerMissing: return absence.board == fault.subject
        case .bridgeOffline: return rules.bridge(absence.device) == fault.subject
        case .siteAddressUnheld, .brokerUnavailable:
            switch rules.route(absence.device) {
            case .direct: return false
            case .broker(let name) where !rules.isSite: return name == fault.subject
            // Other gateways of a site may still hear the device.
            case .broker, .unknown: return beganWith(other)
            }
        default: return false
        }
    }
}
