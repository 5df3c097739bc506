import Duties
import Model

/// Announces new faults to one notifier, once the first of them has lasted for its `fault_delay`.
struct FaultBeginnings {
    /// A fault that the notifier has not got.
    private struct Candidate {
        let symptom: Symptom
        /// The time until the fault is due. It is negative once it is overdue.
        let wait: Duration
    }

    private let notifier: RuleSet.Notifier

    init(_ notifier: RuleSet.Notifier) { self.notifier = notifier }

    /// - Parameter current: The faults that gateways have at present.
    func announce(_ current: [FactIndex.Item<Fault>], _ step: inout Step) {
        guard let delay = notifier.faultDelay else { return }
        let candidates = candidates(among: current, step)
        guard !candidates.isEmpty else { return }
        let notified = NotifiedIncident.all(of: notifier, step).flatMap(\.members).map(\.symptom)
        var news: [Candidate] = []
        for candidate in candidates {
            if let incident = Self.incident(covering: candidate.symptom, among: notified, step.rules) {
                addWithoutMessage(candidate.symptom, to: incident, &step)
            } else if candidate.wait <= (mayBeOwnOutage(candidate.symptom.fault, step) ? .zero : delay) {
                news.append(candidate)
            }
        }
        step.facts.commit()
        guard news.contains(where: { $0.wait <= .zero }) else { return }
        let incidents = Incident.all(among: news.map(\.symptom), step.rules)
        let begun = incidents.flatMap { NotifiedIncident.add($0, for: notifier.duty, &step) }
        let partners = Self.failedPartners(of: begun, among: notified.map(\.fault), step.rules)
        FaultMessage.sendBeginning(
            of: begun + partners, lasted: incidents.map(\.cause.lasted).max(),
            mayBeIsolated: step.isolation.isCutOff || step.isolation.mayBeIsolated, to: notifier.duty, &step)
    }

    /// Returns `true` if the fault may end with this board's own outage, so that it must not join an earlier one's
    /// message before it is due.
    private func mayBeOwnOutage(_ fault: Fault, _ step: Step) -> Bool {
        step.isolation.isUnconfirmed && fault.mayComeFromIsolation
    }

    // MARK: Faults that the notifier should get

    private func candidates(among current: [FactIndex.Item<Fault>], _ step: Step) -> [Candidate] {
        let notified = Set(step.index.faults(notifiedTo: notifier.duty).map(\.content.id))
        let unnotified = current.filter { !notified.contains($0.content.id) && !isSuppressed($0.content, step) }
        return unnotified.distinct(by: \.content.id).map { entry, fault in
            let age = step.age(of: entry)
            let symptom = Symptom(fault: fault, lasted: age + (fault.failure?.initialDuration ?? .zero))
            let wait = notifier.delay(of: fault) - age
            return Candidate(symptom: symptom, wait: max(wait, Self.timeToReport(of: symptom, step) ?? wait))
        }
    }

    /// Returns how much time a silent sensor still has to report; `nil` for any other fault. A sensor whose silence
    /// began while this gateway could not listen gets its whole `max_age` from then on. One that has had that time
    /// before does not get it again.
    private static func timeToReport(of symptom: Symptom, _ step: Step) -> Duration? {
        guard let failure = symptom.fault.failure, failure.kind == .silent,
            let lastDeafAt = step.isolation.lastDeafAt
        else { return nil }
        let silentSince = step.now - symptom.lasted
        if let listening = step.isolation.earlierListening,
            max(silentSince, listening.lowerBound) + failure.reportTime <= listening.upperBound
        {
            return nil
        }
        return silentSince <= lastDeafAt + .seconds(1) ? lastDeafAt + failure.reportTime - step.now : nil
    }

    /// Returns `true` if the notifier does not get this fault at present.
    private func isSuppressed(_ fault: Fault, _ step: Step) -> Bool {
        let isAboutItself =
            fault.isOfKind(.notifierFailing, .notifierBudgetUsed) && fault.subject == notifier.name
        let isPartOfCutOff = step.isolation.isCutOff && fault.mayComeFromIsolation
        return isAboutItself || isPartOfCutOff || Self.isSilenced(fault, step.index) || isReportedByAlarm(fault, step)
    }

    /// Returns `true` if a silence covers the fault. Whoever silences an alarm for maintenance may unplug its sensor,
    /// so that silence includes the alarm's faults.
    private static func isSilenced(_ fault: Fault, _ index: FactIndex) -> Bool {
        if index.isSilenced(fault.kind.code) { return true }
        guard fault.kind == .alarmUnable else { return false }
        let metric = AlarmRule.metric(name: fault.subject, subject: fault.failure?.name ?? "")
        return index.isSilenced(fault.subject) || index.isSilenced(metric)
    }

    /// Returns `true` if an alarm with `silent` has reported the same sensor to this notifier.
    private func isReportedByAlarm(_ fault: Fault, _ step: Step) -> Bool {
        guard fault.kind == .alarmUnable, let sensor = fault.failure?.name else { return false }
        return step.index.alarms.contains { _, alarm in
            guard alarm.isSilence, alarm.source?.series.description == sensor else { return false }
            return Outbox.isNotified(notifier.duty, of: alarm, step.index, step.rules)
        }
    }

    // MARK: Faults that an earlier message has covered

    /// Returns the incident whose message has said all that this symptom means; `nil` if the symptom is news.
    private static func incident(covering symptom: Symptom, among notified: [Symptom], _ rules: RuleSet) -> IncidentID?
    {
        guard let earlier = notified.first(where: { $0.covers(symptom) }) else { return nil }
        let faults = notified.map(\.fault)
        if faults.contains(where: symptom.fault.hasSameCondition) { return earlier.fault.incident }
        let stopped = StoppedRule.all(by: symptom.fault, among: faults + [symptom.fault], rules)
        let stopsMore = stopped.contains { rule in
            !faults.contains { StoppedRule.all(by: $0, among: faults, rules).contains(rule) }
        }
        return stopsMore ? nil : earlier.fault.incident
    }

    private func addWithoutMessage(_ symptom: Symptom, to incident: IncidentID, _ step: inout Step) {
        NotifiedIncident.add(symptom, to: incident, for: notifier.duty, &step)
        // ``LastNotifications`` would otherwise correct the end of the fault's last occurrence.
        let ends = step.index.sent.filter { _, record in
            record.notifier == notifier.duty && record.faults.map(\.id) == [symptom.fault.id]
        }
        step.remove(ends.map(\.entry))
    }

    /// Returns the notified faults of the relays that alternate with a newly failed one. The message repeats them, as
    /// their control stops when all have failed.
    private static func failedPartners(of begun: [Fault], among notified: [Fault], _ rules: RuleSet) -> [Fault] {
        let relays = begun.filter { $0.kind == .relayNotFollowing }.map(\.subject)
        let groups = rules.controls.map(\.devices).filter { $0.contains(where: relays.contains) }
        let partners = Set(groups.joined()).subtracting(relays)
        return notified.filter { $0.kind == .relayNotFollowing && partners.contains($0.subject) }
    }
}

/// A control or a relay that cannot work because of failed equipment.
enum StoppedRule: Hashable {
    case control(String)
    case relay(String)

    /// Returns what the fault stops. A control with several relays stops when all of them are among `faults`.
    static func all(by fault: Fault, among faults: [Fault], _ rules: RuleSet) -> [StoppedRule] {
        guard fault.failure != nil else { return [] }
        switch fault.kind {
        case .controlUnable: return [.control(fault.subject)]
        case .requirementUnknown, .relayUnproven: return [.relay(fault.subject)]
        case .relayNotFollowing:
            let failed = faults.filter { $0.kind == .relayNotFollowing }.map(\.subject)
            return rules.controls.filter {
                $0.devices.contains(fault.subject) && $0.devices.allSatisfy(failed.contains)
            }
            .map { .control($0.name) }
        default: return []
        }
    }
}
