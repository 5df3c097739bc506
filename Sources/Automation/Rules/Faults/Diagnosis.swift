import Catalogue
import Duties
import Model

/// Finds the sensors and relays that are to blame for a fault. It is a view of the engine at one moment.
///
/// Its extensions find the alarms whose sensors have failed, the evidence of repairs, and the causes for the status.
package struct Diagnosis: Sendable {
    /// A series that a rule needs, and the age from which the rule no longer uses its value.
    typealias Need = (series: String, maximumAge: Duration)

    /// The most failures behind one condition. One more than fit into the fact set shows that some are left out.
    private static let failureLimit: Int = FaultRecorder.faultLimit + 1
    /// The longest chain of derived series that is followed to its sensors.
    static let depthLimit: Int = 8

    let gateway: String
    let rules: RuleSet
    let values: CurrentValues
    let relays: [ManagedRelay]
    let isolation: Isolation
    /// The failures that the fact set has.
    let knownFailures: [EquipmentFailure]
    let startedAt: Duration

    var now: Duration { isolation.now }

    /// Returns one copy of the fault for each failure behind it, or the fault itself if no equipment is to blame.
    func traced(_ fault: Fault) -> [Fault] {
        let copies = failures(behind: fault).map { failure in
            var copy = fault
            copy.failure = failure
            return copy
        }
        return copies.isEmpty ? [fault] : copies
    }

    private func failures(behind fault: Fault) -> [EquipmentFailure] {
        var found: [EquipmentFailure] = []
        if fault.kind == .relayNotFollowing, let relay = relay(named: fault.subject) {
            found = failures(stopping: relay)
        }
        for need in needs(of: fault) { found += failures(of: need) }
        if let rule = alarm(of: fault) { found += failures(blinding: rule, among: lostEntries) }
        return Array(found.distinct(by: \.name).prefix(Self.failureLimit))
    }

    // MARK: Sensors

    /// Returns the series that the rule of a fault names. The series that an alarm's pattern matches are not among
    /// them.
    func needs(of fault: Fault) -> [Need] {
        let protections = relay(named: fault.subject)?.relay.protections ?? Protections()
        switch fault.kind {
        case .controlUnable:
            return rules.controls.filter { $0.name == fault.subject }.compactMap { rule in
                rule.series.map { need($0, of: rule) }
            }
        case .alarmUnable:
            guard let rule = alarm(of: fault) else { return [] }
            return rule.when.map { need($0.series, of: rule) }
        case .inputMissing:
            guard let rule = derivedRule(of: "\(DeviceID.derived)/\(fault.subject)") else { return [] }
            return rule.inputs.map { need($0, of: rule) }
        case .requirementUnknown: return protections.requirements.map { need($0.series, of: protections) }
        case .relayUnproven: return protections.proof.map { need($0.series, of: protections) }
        case .deviceUnreadable: return rules.energyInputs(of: fault.subject).map { need($0, of: $1) }
        default: return []
        }
    }

    private func need(_ series: String, of rule: some AgeLimited) -> Need {
        (series, values.maximumAge(of: series, declared: rule.declaredAge))
    }

    /// Returns the failures that leave a series without a value. A derived series leads to its inputs.
    ///
    /// - Parameter entries: The entries that count; `nil` for those of all boards that have the series.
    func failures(of need: Need, in entries: [CurrentValues.Entry]? = nil, depth: Int = 0) -> [EquipmentFailure] {
        if let relay = relay(withSeries: need.series) { return [absence(of: relay)].compactMap(\.self) }
        let entries = entries ?? values[need.series]
        guard entries.allSatisfy({ lacksValue($0, maximumAge: need.maximumAge) }) else { return [] }
        if let rule = derivedRule(of: need.series), depth < Self.depthLimit {
            return rule.inputs.map { self.need($0, of: rule) }.flatMap { input in
                // A result is renewed while its inputs are current, unless the owner asks for more.
                let isStricter = need.maximumAge < rule.maximumAge
                return failures(of: (input.series, isStricter ? need.maximumAge : input.maximumAge), depth: depth + 1)
            }
        }
        let health = entries.first?.health
        let wasHeardSinceStart = health?.usableAt != nil || health?.loss != nil
        if wasHeardSinceStart { return [sensorFailure(need, entries.first)] }
        // Nothing follows from the time before the start, except what was known then.
        if var known = knownFailures.first(where: { $0.name == need.series }) {
            known.initialDuration += now - startedAt
            return [known]
        }
        return now - startedAt > need.maximumAge ? [sensorFailure(need, entries.first)] : []
    }

    private func lacksValue(_ entry: CurrentValues.Entry, maximumAge: Duration) -> Bool {
        let isOutOfHearing = isolation.hearsNothing && entry.newest?.source.board != gateway
        guard !isOutOfHearing, entry.health.loss == nil, let usableAt = entry.health.usableAt else { return true }
        return now - usableAt > maximumAge
    }

    private func sensorFailure(_ need: Need, _ entry: CurrentValues.Entry?) -> EquipmentFailure {
        let health = entry?.health ?? SeriesHealth()
        let since = health.loss?.since ?? health.usableAt ?? startedAt
        let board = entry?.newest?.source.board
        guard health.loss?.rejectedAt != nil else {
            return EquipmentFailure(
                kind: .silent, name: need.series, board: board, initialDuration: now - since,
                reportTime: need.maximumAge)
        }
        return EquipmentFailure(
            kind: health.isErratic(now: now) ? .erratic : .valueless, name: need.series, board: board,
            initialDuration: now - since)
    }

    // MARK: Relays

    /// Returns the failure of a relay that does not follow, or else the absent relays that are interlocked with it.
    private func failures(stopping managed: ManagedRelay) -> [EquipmentFailure] {
        if let absence = absence(of: managed) { return [absence] }
        if let (isOn, since) = managed.drive.refusedLevel(managed.knowledge) {
            return [relayFailure(isOn ? .stuckOff : .stuckOn, of: managed.relay, since: since)]
        }
        return managed.relay.protections.interlock.compactMap { relay(named: $0) }.compactMap(absence)
    }

    /// Returns the failure of a relay that has owed a report for longer than its timeout.
    private func absence(of managed: ManagedRelay) -> EquipmentFailure? {
        guard let since = managed.knowledge.answers.awaitedSince, now - since > managed.relay.timeout else {
            return nil
        }
        return relayFailure(.unanswered, of: managed.relay, since: since)
    }

    private func relayFailure(_ kind: EquipmentFailure.Kind, of relay: Relay, since: Duration) -> EquipmentFailure {
        let isOfBoard = rules.isSite && !relay.isShared
        return EquipmentFailure(
            kind: kind, name: relay.device, board: isOfBoard ? gateway : nil, initialDuration: now - since)
    }

    // MARK: Names

    func relay(named device: String) -> ManagedRelay? { relays.first { $0.relay.device == device } }

    /// Returns the relay whose ``RelaySeries`` this is; `nil` for any other series.
    func relay(withSeries series: String) -> ManagedRelay? {
        let suffix = "/" + RelaySeries.metric
        return series.hasSuffix(suffix) ? relay(named: String(series.dropLast(suffix.count))) : nil
    }

    /// Returns the rule whose result this series is; `nil` if it is not derived.
    func derivedRule(of series: String) -> DerivedSeries? {
        rules.derived.first { "\(DeviceID.derived)/\($0.rule.name)" == series }?.rule
    }

    /// Returns the alarm that cannot decide; `nil` for any other fault.
    func alarm(of fault: Fault) -> AlarmRule? {
        guard fault.kind == .alarmUnable else { return nil }
        return rules.alarms.first { $0.rule.name == fault.subject }?.rule
    }
}
