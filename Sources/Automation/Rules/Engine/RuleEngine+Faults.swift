import Duties
package import Model

// The way of a fault, from its cause to the phone:
//
// 1. A rule reports a ``RuleProblem``, or the shell reports a condition of another part of the gateway.
// 2. The *fault check* below makes a ``Fault`` of it, every ten seconds. ``Diagnosis`` adds the failed equipment.
// 3. ``FaultRecorder`` enters it in the fact set, which peers get too.
// 4. ``FaultMachine`` runs at the holder of each notifier. After `fault_delay`, ``FaultBeginnings`` groups the new
//    faults into incidents.
// 5. ``FaultMessage`` words them, and the ``Outbox`` enters the notification in the fact set.
// 6. ``NotificationQueue`` gives it to the shell, in ``nextDelivery(for:at:)``.
extension RuleEngine {
    /// Records the faults of this gateway, and tells the alarms and values which series are out of reach.
    ///
    /// - Parameters:
    ///   - conditions: The conditions of all other parts of the gateway.
    ///   - hasLeftCluster: `true` if the devices were stopped on purpose, so that the problems of rules are no faults.
    mutating func checkFaults(beside conditions: [Condition], hasLeftCluster: Bool, _ step: inout Step) {
        countSilences(step)
        let diagnosis = diagnosis(step.rules, step.isolation, step.index)
        let armed = alarms.armedRules(step)
        let problems = hasLeftCluster ? [] : problems(step.index, includingUnrepaired: false)
        alarmsWithoutNumbers = diagnosis.alarmsWithoutNumbers(among: armed)
        let reported =
            Self.faults(among: conditions, and: problems, step)
            + diagnosis.blindAlarms(among: armed).compactMap { Fault($0, step) }
        FaultRecorder.removeRepaired(diagnosis, &step)
        var found = reported.flatMap(diagnosis.traced).distinct(by: \.id)
        step.updateIsolationVerdict { [step] in Self.hasLostNetwork(withPeersAt: $0, found, step) }
        if let since = step.isolation.cutOffSince { found.append(.cutOff(step.name, for: step.now - since)) }
        faultRecorder.record(found, diagnosis, &step)
        alarms.pauseHolds(where: faultRecorder.unreachableSeries(step), now: step.now)
        values.setUnheard(at: step.now, where: faultRecorder.unheardSeries(step))
        historyReader.quietSeries = diagnosis.quietSeries(among: armed)
    }

    private mutating func countSilences(_ step: Step) {
        let watchers = step.rules.alarms.filter { $0.rule.hasThreshold && $0.rule.expectsSigns }
        let hasPattern: [DutyID: Bool] = Dictionary(watchers.map { ($0.duty, $0.rule.hasPattern) }) { $0 || $1 }
        var looks: [SiteSeries: DeviceSilences.Look] = [:]
        for entry in values.unsorted where !watchers.isEmpty {
            guard let source = entry.newest?.source, source.series.device != .derived else { continue }
            let kinds = interests.match(source.series, step.rules).duties.compactMap { hasPattern[$0] }
            guard !kinds.isEmpty, !step.isOfRelay(source.series) else { continue }
            var look = looks[source.wholeDevice] ?? DeviceSilences.Look()
            look.heardAt = [look.heardAt, entry.health.usableAt, entry.health.loss?.rejectedAt].compactMap(\.self).max()
            if entry.unheardSince != nil { look.canBeHeard = false }
            if kinds.contains(true) { look.isUnderPattern = true }
            looks[source.wholeDevice] = look
        }
        values.silences.update(looks, at: step.timestamp)
        if !observer.isRecalling(now: step.now) { values.silences.endRestoring() }
    }

    /// Returns the faults among the conditions and the problems. The most severe come first, as in the status.
    private static func faults(among conditions: [Condition], and problems: [RuleProblem], _ step: Step) -> [Fault] {
        let ofShell: [(severity: Condition.Severity, fault: Fault?)] = conditions.filter { $0.peer == nil }.map {
            ($0.severity, Fault(ConditionKind(code: $0.code), subject: $0.subject, text: $0.text, step))
        }
        let ofRules: [(severity: Condition.Severity, fault: Fault?)] = problems.map {
            ($0.kind.severity, Fault($0, step))
        }
        return (ofShell + ofRules).sorted { $0.severity > $1.severity }.compactMap(\.fault)
    }

    /// Returns `true` if the virtual IP or a device of the site has vanished at about the same time as the peers.
    private static func hasLostNetwork(withPeersAt time: Duration, _ found: [Fault], _ step: Step) -> Bool {
        let hasLostAddress = step.ownFaults.contains { entry, fault in
            let recordedAt = step.facts.arrival(of: entry.id) ?? step.now
            return fault.kind == .siteAddressUnheld && recordedAt > time
        }
        let hasLostDevice = found.compactMap(\.failure).contains { failure in
            let vanishedAt = step.now - failure.initialDuration
            return failure.isAbsence && failure.board == nil && vanishedAt >= time - Symptom.spread
        }
        return hasLostAddress || hasLostDevice
    }

    /// Returns the present problems of the rules and of the engine.
    ///
    /// - Parameter includingUnrepaired: `true` adds the failed equipment that only the fact set still has. That is
    ///   shown in the status, but is no new evidence for a fault check.
    private func problems(_ index: FactIndex, includingUnrepaired: Bool) -> [RuleProblem] {
        var all =
            relays.problems + alarms.problems + derivation.problems + clockProblems + outbox.problems
        let unrepaired = FaultRecorder.unrepaired(in: index, of: name)
        for problem in unrepaired where includingUnrepaired && !all.contains(where: problem.isSameCondition) {
            all.append(problem)
        }
        let known = all + unrepaired
        all += alarmsWithoutNumbers.filter { !known.contains(where: $0.isSameCondition) }
        all += index.silenceEnds.map { RuleProblem($0.pattern, .silenced(until: $0.until)) }
        if isStateTooLarge { all.append(RuleProblem("state", .stateTooLarge)) }
        if faultRecorder.isOverLimit { all.append(RuleProblem("faults", .tooManyFaults)) }
        if alarms.isOverLimit { all.append(RuleProblem("", .tooManyAlarms)) }
        return all
    }

    func diagnosis(_ rules: RuleSet, _ isolation: Isolation, _ index: FactIndex) -> Diagnosis {
        Diagnosis(
            gateway: name, rules: rules, values: values, relays: relays.all, isolation: isolation,
            knownFailures: index.faults.compactMap(\.content.failure), startedAt: startedAt ?? isolation.now)
    }

    // MARK: For the status

    /// The problems of the rules, in words. Do not pass them back in ``Event/faultCheck(_:hasLeftCluster:)``.
    package var conditions: [Condition] {
        problems(facts.index, includingUnrepaired: true).map { $0.condition(rules) }
    }

    /// Returns what the status needs to find the causes of its conditions.
    package func diagnosis(at timestamp: Timestamp) -> Diagnosis {
        diagnosis(rules, isolationDetector.isolation(at: timestamp.sinceBoot), facts.index)
    }
}

extension Fault {
    /// Makes the fault for a problem of this gateway's rules; `nil` if people are not notified of that.
    fileprivate init?(_ problem: RuleProblem, _ step: Step) {
        self.init(problem.kind, subject: problem.subject, text: problem.text(step.rules), step)
    }
}
