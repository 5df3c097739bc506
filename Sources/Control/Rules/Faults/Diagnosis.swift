import Catalogue
import Duties
import Model

/// Traces the conditions of rules to the sensors and relays that cause them, and finds the evidence of their repair.
package struct Diagnosis: Sendable {
    private typealias Need = (series: String, maximumAge: Duration)

    /// The most failures behind one condition. One more than fit into the ledger shows that some are left out.
    private static let failureLimit: Int = FaultRecorder.faultLimit + 1
    /// Of derived series that are inputs of each other.
    private static let depthLimit = 8

    let gateway: String
    let rules: RuleSet
    let values: CurrentValues
    let relays: [ManagedRelay]
    let isolation: Isolation
    /// Those in the ledger.
    let knownFailures: [EquipmentFailure]
    let startedAt: Duration
    let now: Duration

    // MARK: Causes

    /// Empty if no device is to blame.
    func failures(behind condition: Fault) -> [EquipmentFailure] {
        var found: [EquipmentFailure] = []
        if condition.isOfKind(.relayNotFollowing), let drive = drive(of: condition.subject) {
            let partners = drive.relay.protections.interlock.compactMap(self.drive).compactMap(absence)
            found = (absence(of: drive) ?? stuckFailure(of: drive)).map { [$0] } ?? partners
        }
        for need in needs(of: condition) { found += failures(of: need) }
        if let rule = alarm(of: condition) { found += failures(blinding: rule, among: lostEntries) }
        return Array(found.distinct(by: \.name).prefix(Self.failureLimit))
    }

    /// The conditions of the alarms whose own values stay lost.
    func blindAlarms(among armed: [AlarmRule]) -> [RuleProblem] {
        guard !armed.isEmpty else { return [] }
        let lost = lostEntries
        return armed.compactMap { rule in
            failures(blinding: rule, among: lost).first.map {
                RuleProblem(rule.name, .alarmLacksSensor($0))
            }
        }
    }

    /// The conditions of the alarms that get only words such as `offline`. Those are states for other rules, so the
    /// sensor has not failed.
    func alarmsWithoutNumbers(among armed: [AlarmRule]) -> [RuleProblem] {
        guard !armed.isEmpty else { return [] }
        let words = values.all { $0.health.loss == nil && $0.current?.number == nil }.compactMap(\.current)
        return armed.compactMap { rule -> RuleProblem? in
            let unusable = words.filter { watches(rule, $0.source) && rule.number(of: $0.value) == nil }.map(\.series)
            guard let first = unusable.first, !values.hasValues(where: { rule.matches($0) && !unusable.contains($0) })
            else { return nil }
            return RuleProblem(rule.name, .alarmLacksNumber(series: first.description))
        }
    }

    private var lostEntries: [CurrentValues.Entry] {
        values.all { $0.health.loss != nil || $0.health.hasStopped(now: now) }
    }

    private func failures(blinding rule: AlarmRule, among lost: [CurrentValues.Entry]) -> [EquipmentFailure] {
        lost.flatMap { entry -> [EquipmentFailure] in
            guard let source = entry.newest?.source, watches(rule, source), hasFailed(entry, of: source, for: rule)
            else { return [] }
            // A wide pattern may include texts beside the numbers that it is meant for.
            if entry.health.hasOnlyTexts, values.hasValues(where: rule.matches) { return [] }
            return failures(of: (source.series.description, rule.maximumAge), in: [entry]).map { found in
                var failure: EquipmentFailure = found
                failure.isEstimate = entry.health.loss == nil
                return failure
            }
        }
    }

    private func hasFailed(_ entry: CurrentValues.Entry, of source: SiteSeries, for rule: AlarmRule) -> Bool {
        guard let loss: SeriesHealth.Loss = entry.health.loss else {
            return entry.health.hasStopped(forAtLeast: rule.maximumAge, now: now) && mayEstimate(entry, for: rule)
        }
        if loss.rejectedAt == nil, rules.traits(of: source).habit == .sleeps { return false }
        return entry.health.isLossLasting(maximumAge: rule.maximumAge, now: now)
    }

    /// Returns the series that have been quiet for too long for an alarm, and whose ``Rhythm`` only their stored
    /// readings can show.
    func quietSeries(among armed: [AlarmRule]) -> [SiteSeries] {
        guard let shortestAge: Duration = armed.filter({ $0.silence == nil }).map(\.maximumAge).min() else { return [] }
        return values.all { $0.health.needsStoredRhythm(after: shortestAge, now: now) }.compactMap { entry in
            guard let source: SiteSeries = entry.newest?.source else { return nil }
            return armed.contains { watches($0, source) && mayEstimate(entry, for: $0) } ? source : nil
        }
    }

    /// `true` if nothing is declared about the pauses of the series, so that its ``Rhythm`` may report it.
    private func mayEstimate(_ entry: CurrentValues.Entry, for rule: AlarmRule) -> Bool {
        guard rule.silence == nil, let last: Observation = entry.newest else { return false }
        guard rules.traits(of: last.source).habit == nil else { return false }
        // A battery level comes along with every change of another value, so its repetition proves no timer. An
        // alarm that names one series may watch the monitor of a battery bank, though.
        let isNamed: Bool = rule.series.pattern == last.series.description
        guard isNamed || rules.meaning(of: last.source).role != .diagnostic else { return false }
        // A later value of the device that also fits the pattern may be the same probe under a new name.
        return !values.entries(of: last.series.device, on: last.source.board).compactMap(\.newest).contains {
            rule.matches($0.series) && $0.time > last.time + CurrentValues.tolerance
        }
    }

    private func watches(_ rule: AlarmRule, _ source: SiteSeries) -> Bool {
        rule.hasThreshold && rule.aggregate != .known && rule.matches(source.series) && rules.exists(source)
            && (relay(of: source.series.description) == nil || rule.series.pattern.hasSuffix(RelaySeries.metric))
    }

    private func alarm(of condition: Fault) -> AlarmRule? {
        condition.isOfKind(.alarmUnable) ? rules.alarms.first { $0.rule.name == condition.subject }?.rule : nil
    }

    private func needs(of condition: Fault) -> [Need] {
        let name = condition.subject
        let protections = drive(of: name)?.relay.protections ?? Protections()
        switch condition.code {
        case ConditionKind.controlUnable.code:
            return rules.controls.filter { $0.name == name }.compactMap { rule in
                rule.series.map { ($0, rule.maximumAge) }
            }
        case ConditionKind.alarmUnable.code:
            return alarm(of: condition).map { rule in rule.when.map { ($0.series, rule.maximumAge) } } ?? []
        case ConditionKind.inputMissing.code:
            return derivedRule("\(DeviceID.derived)/\(name)").map { rule in rule.inputs.map { ($0, rule.maximumAge) } }
                ?? []
        case ConditionKind.requirementUnknown.code:
            return protections.requirements.map { ($0.series, protections.maximumAge) }
        case ConditionKind.deviceUnreadable.code: return rules.energyInputs(of: name)
        case ConditionKind.relayUnproven.code: return protections.proof.map { ($0.series, protections.maximumAge) }
        default: return []
        }
    }

    private func failures(of need: Need, in entries: [CurrentValues.Entry]? = nil, depth: Int = 0) -> [EquipmentFailure]
    {
        if let drive = relay(of: need.series) { return [absence(of: drive)].compactMap(\.self) }
        let entries = entries ?? values[need.series]
        let failed = entries.filter { entry in
            let isUnheard = entry.newest?.source.board != gateway && isolation.hearsNothing
            return isUnheard || entry.health.loss != nil
                || entry.health.usableAt.map { now - $0 > need.maximumAge } ?? true
        }
        guard failed.count == entries.count else { return [] }
        guard let rule = derivedRule(need.series), depth < Self.depthLimit else {
            let health = failed.first?.health
            guard health?.usableAt == nil, health?.loss == nil else { return [failure(of: need, failed.first)] }
            // Nothing follows from the time before the start, except what was known then.
            if var known = knownFailures.first(where: { $0.name == need.series }) {
                known.initialDuration += now - startedAt
                return [known]
            }
            return now - startedAt > need.maximumAge ? [failure(of: need, failed.first)] : []
        }
        return rule.inputs.flatMap { failures(of: ($0, min(rule.maximumAge, need.maximumAge)), depth: depth + 1) }
    }

    private func failure(of need: Need, _ entry: CurrentValues.Entry?) -> EquipmentFailure {
        let health = entry?.health ?? SeriesHealth()
        let isSilent = health.loss?.rejectedAt == nil
        let lossKind: EquipmentFailure.Kind = health.isErratic(now: now) ? .erratic : .valueless
        return EquipmentFailure(
            kind: isSilent ? .silent : lossKind, name: need.series, board: entry?.newest?.source.board,
            initialDuration: now - (health.loss?.since ?? health.usableAt ?? startedAt),
            reportTime: isSilent ? need.maximumAge : .zero)
    }

    private func absence(of drive: ManagedRelay) -> EquipmentFailure? {
        guard let since = drive.knowledge.answers.awaitedSince, now - since > drive.relay.timeout else { return nil }
        return failure(.unanswered, of: drive.relay, since: since)
    }

    private func stuckFailure(of drive: ManagedRelay) -> EquipmentFailure? {
        drive.drive.refusedLevel(drive.knowledge).map {
            failure($0.isOn ? .stuckOff : .stuckOn, of: drive.relay, since: $0.since)
        }
    }

    private func failure(_ kind: EquipmentFailure.Kind, of relay: Relay, since: Duration) -> EquipmentFailure {
        EquipmentFailure(
            kind: kind, name: relay.device, board: relay.isShared || !rules.isSite ? nil : gateway,
            initialDuration: now - since)
    }

    private func drive(of device: String) -> ManagedRelay? { relays.first { $0.relay.device == device } }

    private func relay(of series: String) -> ManagedRelay? {
        let suffix = "/" + RelaySeries.metric
        return series.hasSuffix(suffix) ? drive(of: String(series.dropLast(suffix.count))) : nil
    }

    private func derivedRule(_ series: String) -> DerivedSeries? {
        rules.derived.first { "\(DeviceID.derived)/\($0.rule.name)" == series }?.rule
    }

    // MARK: Repairs

    /// `true` if the equipment has done what it had failed to do.
    ///
    /// - Parameter age: That of the failure's entry. It must not be too large, whatever the wall clocks say.
    func isRepaired(_ failure: EquipmentFailure, age: Duration) -> Bool {
        // Gateways differ a little in the beginning of a failure, so evidence must be from after its middle.
        let middle = now - age - failure.initialDuration / 2
        let answers = drive(of: failure.name)?.knowledge.answers
        let evidence: Duration? =
            switch failure.kind {
            case .silent, .valueless, .erratic:
                values[failure.name].filter { failure.board == nil || $0.newest?.source.board == failure.board }
                    .map(\.health).filter { failure.kind != .erratic || $0.loss == nil && !$0.isErratic(now: now) }
                    .compactMap(\.usableAt).max()
            case .unanswered: answers?.last
            case .stuckOff: answers?.lastOn
            case .stuckOn: answers?.lastOff
            case .cutOff: nil
            }
        return evidence.map { $0 > middle } ?? false
    }

    /// `true` if the sensor has connected again after its last will, and may not have sent a value yet.
    func isBackOnline(_ failure: EquipmentFailure) -> Bool {
        failure.kind == .silent && values[failure.name].contains { $0.health.loss?.isOnline == true }
    }

    /// Returns the time within which the sensor sends a value if it works again. One that is still offline does not.
    func timeForNextValue(after failure: EquipmentFailure) -> Duration {
        values[failure.name].contains { $0.health.loss?.isOnline == false } ? .zero : failure.reportTime
    }

    /// `true` if a rule of this gateway still depends on the equipment, so that its repair would be noticed here.
    func isWatched(_ fault: Fault) -> Bool {
        guard let failure = fault.failure, failure.kind != .cutOff, [nil, gateway].contains(fault.gateway) else {
            return false
        }
        guard failure.isOfSensor else {
            guard let drive = drive(of: failure.name) else { return false }
            return [nil, gateway].contains(failure.board)
                && (drive.obstacle != nil || !rules.dependents(on: DeviceID(failure.name), series: []).isEmpty)
        }
        guard let source = SiteSeries(description: failure.name, board: failure.board) else { return false }
        var inputs = needs(of: fault).map(\.series)
        if let rule = alarm(of: fault) {
            if watches(rule, source) { return true }
            inputs += rules.derived.map { Series(device: .derived, metric: $0.rule.name) }.filter(rule.matches).map(
                \.description)
        }
        for _ in 0...Self.depthLimit {
            if inputs.contains(failure.name) { return true }
            inputs = inputs.compactMap(derivedRule).flatMap(\.inputs)
        }
        return false
    }
}
