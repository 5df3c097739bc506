import Duties
import Model

/// The holder of a notifier compares the faults of all gateways with what it has told. Told faults with one headline
/// are one ``Incident``.
///
/// | situation | message |
/// |---|---|
/// | a fault has lasted for `fault_delay` | one, which also has the faults that are still within that delay |
/// | a message has named the device and the kind of a new fault, and what it stops | none |
/// | a fault is over, and the faults of the same event have had their time to follow | one, for all that are over. It names the others |
struct FaultMachine: Sendable {
    private typealias Told = (entry: RuleLedger.Entry, symptom: Symptom)
    /// The faults of one incident, by their state. A fault that is in neither list is over, but needs no message yet.
    private struct Progress {
        let all: [Told]
        let lasting: [Told]
        var over: [Told]
    }
    /// `wait` is the time until it is due.
    private typealias Unnotified = (symptom: Symptom, wait: Duration)

    private static let listedCodes = 32
    /// Uplinks often fail for some minutes, and nothing is lost by that.
    private static let uploadFactor = 10
    /// A board that is cut off outwaits the restart of a router. If only its cable is out, its peers report that.
    private static let cutOffFactor = 5
    /// A gateway has the condition of a loss for this time.
    private static let lossTime = Duration.seconds(86_400)

    var recorder = FaultRecorder()
    /// The time at which each notified fault has ended, by notifier.
    private(set) var recoveries: [DutyID: [Fault.ID: Duration]] = [:]
    /// The holder of each shared relay, and since when it is that one.
    private var holders: [String: (gateway: String?, changedAt: Duration)] = [:]
    /// Tells a removed peer from one of an early version, which has no duties and so is never a known peer.
    private var everKnownPeers: Set<String> = []

    mutating func tick(_ diagnosis: Diagnosis, _ step: inout Step) {
        followDuties(step)
        let earlier = exchange(&recoveries, with: [:])
        guard !step.index.faults.isEmpty || !step.index.toldFaults.isEmpty else { return }
        recorder.removeRepaired(diagnosis, &step)
        let current = currentFaults(&step)
        step.remove(
            step.index.toldFaults.filter { entry, told in
                !step.rules.notifiers.contains { $0.duty == told.notifier }
                    && step.isAbandoned(told.notifier, of: entry.author)
            }.map(\.entry))
        for notifier in step.rules.notifiers where step.decides(notifier.duty) {
            endIncidents(of: notifier, current, since: earlier[notifier.duty] ?? [:], diagnosis, &step)
            beginIncidents(of: notifier, unnotified(among: current, by: notifier, step), &step)
        }
    }

    private mutating func followDuties(_ step: Step) {
        everKnownPeers.formUnion(step.duties.knownPeers)
        holders = Dictionary(
            step.rules.relays.filter(\.isShared).map { relay in
                let holder = step.duties.holders(of: relay.duty).first
                let known = holders[relay.device]
                return (relay.device, (holder, holder == known?.gateway ? known?.changedAt ?? step.now : step.now))
            }
        ) { first, _ in first }
    }

    /// Nobody knows if the card of a dead gateway is well again. What it saw of others is out of date, but
    /// messages that it has found missing stay lost.
    private func currentFaults(_ step: inout Step) -> [LedgerIndex.Item<Fault>] {
        let known = step.duties.knownPeers
        var current: [LedgerIndex.Item<Fault>] = []
        for (entry, fault) in step.index.faults {
            let outlastsAuthor =
                fault.gateway != nil || fault.isOfKind(.messagesLost) && step.age(of: entry) < Self.lossTime
            if step.isPresent(entry.author) || outlastsAuthor && (known.isEmpty || known.contains(entry.author)) {
                if !Self.isOfReturnedPeer(fault, step) { current.append((entry, fault)) }
            } else if step.isDead(entry.author) {
                step.remove([entry])
            }
        }
        return current
    }

    private static func isOfReturnedPeer(_ fault: Fault, _ step: Step) -> Bool {
        fault.isOfKind(.peerMissing) && fault.failure == nil && step.isPresent(fault.subject)
    }

    private static func delay(of fault: Fault, at notifier: RuleSet.Notifier) -> Duration {
        let delay = notifier.faultDelay ?? .zero
        if fault.isOfUplink { return delay * uploadFactor }
        if fault.failure?.kind == .cutOff { return delay * cutOffFactor }
        // The next crash may come before any delay has passed.
        return fault.isOfKind(.gatewayCrashing) ? .zero : delay
    }

    /// The faults of each incident, with its cause first.
    private static func told(to notifier: RuleSet.Notifier, _ step: Step) -> [[Told]] {
        let all: [Told] = step.index.toldFaults.filter { $0.content.notifier == notifier.duty }.map { entry, told in
            let initialDuration = told.fault.failure?.initialDuration ?? delay(of: told.fault, at: notifier)
            return (entry, Symptom(fault: told.fault, lasted: step.age(of: entry) + initialDuration))
        }
        let byHeadline = Dictionary(grouping: all, by: \.symptom.fault.text)
        return all.map(\.symptom.fault.text).distinct.compactMap { byHeadline[$0] }
    }

    // MARK: Beginnings

    private func unnotified(among current: [LedgerIndex.Item<Fault>], by notifier: RuleSet.Notifier, _ step: Step)
        -> [Unnotified]
    {
        let told = Set(step.index.toldFaults.filter { $0.content.notifier == notifier.duty }.map(\.content.fault.id))
        return current.filter { entry, fault in
            let isAboutItself = fault.isOfKind(.notifierFailing, .notifierBudgetUsed) && fault.subject == notifier.name
            return !told.contains(fault.id) && !isAboutItself && !Self.isSilenced(fault, step.index)
                && recorder.isConfirmed(entry, step) && !(step.isolation.isCutOff && fault.mayComeFromIsolation)
                && !Self.isReportedAsSilence(fault, to: notifier, step)
        }.distinct(by: \.content.id).map { entry, fault in
            let age = step.age(of: entry)
            var wait = Self.delay(of: fault, at: notifier) - age
            if let failure = fault.failure, failure.kind == .silent, let deafUntil = step.isolation.lastDeafAt,
                step.now - age - failure.initialDuration <= deafUntil + .seconds(1)
            {
                wait = max(wait, deafUntil + failure.reportTime - step.now)
            }
            return (Symptom(fault: fault, lasted: age + (fault.failure?.initialDuration ?? .zero)), wait)
        }
    }

    /// Whoever silences an alarm for maintenance may unplug its sensor.
    private static func isSilenced(_ fault: Fault, _ index: LedgerIndex) -> Bool {
        let metric = AlarmRule.metric(name: fault.subject, subject: fault.failure?.name ?? "")
        return ([fault.code] + (fault.isOfKind(.alarmUnable) ? [fault.subject, metric] : [])).contains {
            index.isSilenced($0)
        }
    }

    /// `true` if the alarm has reported the silence of that sensor itself.
    private static func isReportedAsSilence(_ fault: Fault, to notifier: RuleSet.Notifier, _ step: Step) -> Bool {
        fault.isOfKind(.alarmUnable) && fault.failure != nil
            && step.index.alarms.contains { _, alarm in
                alarm.isSilence && alarm.source?.series.description == fault.failure?.name
                    && Outbox.isNotified(notifier.duty, of: alarm, step.index, step.rules)
            }
    }

    private func beginIncidents(of notifier: RuleSet.Notifier, _ unnotified: [Unnotified], _ step: inout Step) {
        guard let delay = notifier.faultDelay, !unnotified.isEmpty else { return }
        let told: [Symptom] = Self.told(to: notifier, step).joined().map(\.symptom)
        var waiting: [Unnotified] = []
        for (symptom, wait) in unnotified {
            guard let headline: String = Self.headline(announcing: symptom, among: told, step.rules) else {
                if wait <= delay { waiting.append((symptom, wait)) }
                continue
            }
            Self.markNotified(symptom, as: headline, to: notifier, &step)
            // ``LastNotifications`` would correct the end of its last occurrence.
            let ends = step.index.sent.filter {
                $0.content.notifier == notifier.duty && $0.content.faults.map(\.id) == [symptom.fault.id]
            }
            step.remove(ends.map(\.entry))
        }
        step.ledger.commit()
        guard waiting.contains(where: { $0.wait <= .zero }) else { return }
        let incidents: [Incident] = Incident.all(among: waiting.map(\.symptom), step.rules)
        let begun = incidents.flatMap { incident in
            incident.symptoms.map { Self.markNotified($0, as: incident.headline, to: notifier, &step) }
        }
        let isGuess = step.isolation.isCutOff || step.isolation.mayBeIsolated
        Self.send(
            begun + Self.failedPartners(of: begun, among: told, step.rules), isActive: true,
            lasted: incidents.map(\.cause.lasted).max(), isGuess: isGuess, to: notifier, &step)
    }

    /// Returns the headline of the message that has said all that this symptom means; `nil` if it is news.
    private static func headline(announcing symptom: Symptom, among told: [Symptom], _ rules: RuleSet) -> String? {
        guard let earlier: Symptom = told.first(where: { $0.covers(symptom) }) else { return nil }
        let faults: [Fault] = told.map(\.fault)
        if faults.contains(where: symptom.fault.hasSameCondition) { return earlier.fault.text }
        let text: FaultText = FaultText(rules)
        let stopsMore: Bool = text.stoppedRules(by: symptom.fault, among: faults + [symptom.fault]).contains { rule in
            !faults.contains { text.stoppedRules(by: $0, among: faults).contains(rule) }
        }
        return stopsMore ? nil : earlier.fault.text
    }

    /// Returns the told faults of the relays that alternate with a new one. Their control stops when all have failed.
    private static func failedPartners(of begun: [Fault], among told: [Symptom], _ rules: RuleSet) -> [Fault] {
        let relays: [String] = begun.filter { $0.isOfKind(.relayNotFollowing) }.map(\.subject)
        let partners: Set<String> = Set(
            rules.controls.map(\.devices).filter { $0.contains(where: relays.contains) }.joined())
        return told.map(\.fault).filter {
            $0.isOfKind(.relayNotFollowing) && partners.contains($0.subject) && !relays.contains($0.subject)
        }
    }

    @discardableResult
    private static func markNotified(
        _ symptom: Symptom, as headline: String, to notifier: RuleSet.Notifier, _ step: inout Step
    )
        -> Fault
    {
        var fault = symptom.fault
        fault.text = headline
        fault.failure?.initialDuration = symptom.lasted
        step.add(.toldFault(fault, notifier: notifier.duty))
        return fault
    }

    // MARK: Ends

    /// - Parameter since: The ``recoveries`` of the last tick.
    private mutating func endIncidents(
        of notifier: RuleSet.Notifier, _ current: [LedgerIndex.Item<Fault>], since: [Fault.ID: Duration],
        _ diagnosis: Diagnosis, _ step: inout Step
    ) {
        let present = Dictionary(current.map { ($0.content.id, $0.content) }) { first, _ in first }
        let incidents: [Progress] = Self.progress(of: Self.told(to: notifier, step)) {
            present[$0.symptom.fault.id] != nil || lasts($0, current, notifier, diagnosis, step)
        }
        let lasting: [Symptom] = incidents.flatMap(\.lasting).map(\.symptom)
        var ending: [Progress] = []
        var isDue: Bool = false
        var repairedAt: Duration?
        for incident in incidents where !incident.over.isEmpty {
            let starts: [(Fault.ID, Duration)] = incident.over.map(\.symptom.fault.id).map {
                ($0, since[$0] ?? step.now)
            }
            recoveries[notifier.duty, default: [:]].merge(starts) { $1 }
            let overTime: Duration = step.now - (starts.map(\.1).min() ?? step.now)
            let calmTime: Duration = Self.calmTime(of: incident.all[0].symptom.fault, notifier, step)
            let patience: Duration = Self.patience(of: incident.all[0].symptom, with: lasting, notifier, diagnosis)
            if overTime >= max(calmTime, patience) { isDue = true }
            // Any other end goes along with one that is due, unless its fault keeps returning.
            guard overTime >= calmTime || calmTime <= RuleTiming.faultEndTime else { continue }
            ending.append(incident)
            repairedAt = (starts.map(\.1) + [repairedAt].compactMap(\.self)).max()
        }
        guard isDue else { return }
        let ended: [Fault] = ending.flatMap { endedFaults(of: $0, diagnosis, step) }
        for incident in ending { Self.removeEnded(of: incident, present: present, notifier, &step) }
        step.ledger.commit()
        // Both parts of a partition may have told one fault, with different headlines.
        let open = Set(step.index.toldFaults.filter { $0.content.notifier == notifier.duty }.map(\.content.fault.id))
        // A relay that answers again may be stuck, and that fault is still within its delay.
        let repaired: Set<String> = Set(ended.compactMap(\.failure?.name))
        let untold: [Symptom] = current.map(\.content).filter { fault in
            !open.contains(fault.id) && fault.failure.map { !$0.isAbsence && repaired.contains($0.name) } == true
        }.map { Symptom(fault: $0, lasted: .zero) }
        let stillWrong: [Symptom] = (lasting + untold).compactMap { Self.detached($0, present: present, step.rules) }
        Self.send(
            ended.filter { !open.contains($0.id) }, isActive: false,
            lasted: ending.flatMap(\.over).map(\.symptom.lasted).max(), waited: step.now - (repairedAt ?? step.now),
            stillWrong: Incident.all(among: stillWrong, step.rules).map(\.headline).distinct, to: notifier, &step)
    }

    private static func progress(of incidents: [[Told]], lasts: (Told) -> Bool) -> [Progress] {
        var all: [Progress] = incidents.map { incident in
            let lasting: [Told] = incident.filter(lasts)
            let lastingIDs: Set<RuleLedger.EntryID> = Set(lasting.map(\.entry.id))
            // A consequence that is no device has no sentence of its own, and ends with its cause.
            let hasCause: Bool = lastingIDs.contains(incident[0].entry.id)
            let over: [Told] = incident.filter {
                !lastingIDs.contains($0.entry.id) && (!hasCause || $0.symptom.fault.failure != nil)
            }
            return Progress(all: incident, lasting: lasting, over: over)
        }
        // A failure is not repaired because one of its signs is gone, such as one of the rules of a sensor.
        let lasting: [Symptom] = all.flatMap(\.lasting).map(\.symptom)
        for index in all.indices {
            all[index].over.removeAll { told in lasting.contains { $0.covers(told.symptom) } }
        }
        return all
    }

    /// The other faults of an incident whose cause is over stay told, each with its own sentence as its headline.
    private static func removeEnded(
        of incident: Progress, present: [Fault.ID: Fault], _ notifier: RuleSet.Notifier, _ step: inout Step
    ) {
        let over: Set<RuleLedger.EntryID> = Set(incident.over.map(\.entry.id))
        guard over.contains(incident.all[0].entry.id) else { return step.remove(incident.over.map(\.entry)) }
        step.remove(incident.all.map(\.entry))
        let others: [Symptom] = incident.all.filter { !over.contains($0.entry.id) }.compactMap {
            detached($0.symptom, present: present, step.rules)
        }
        for rest in Incident.all(among: others, step.rules) {
            for symptom in rest.symptoms { markNotified(symptom, as: rest.headline, to: notifier, &step) }
        }
    }

    /// Each has the sentence for its end. That is about the cause, unless the cause lasts or is one of several devices.
    private func endedFaults(of incident: Progress, _ diagnosis: Diagnosis, _ step: Step) -> [Fault] {
        let text = FaultText(step.rules)
        let cause: Told = incident.all[0]
        let isCauseOver: Bool = incident.over.contains { $0.entry.id == cause.entry.id }
        let removed: Set<RuleLedger.EntryID> = Set(
            incident.over.filter { isRemoved($0, diagnosis, step) }.map(\.entry.id))
        let devices: [String] = incident.over.filter { !removed.contains($0.entry.id) }.map(\.symptom.fault)
            .absentDevices
        let isOfCause: Bool = isCauseOver && cause.symptom.fault.failure?.isInOutage != true
        return incident.over.map { told in
            var fault: Fault = told.symptom.fault
            fault.failure?.isInOutage = false
            if removed.contains(told.entry.id) {
                fault.text = text.removal(of: fault)
            } else if !isOfCause, devices.count > 1 {
                fault.text = text.pastSentence(aboutOutageOf: devices)
            } else {
                fault.text = text.pastSentence(about: isOfCause || fault.failure == nil ? cause.symptom.fault : fault)
            }
            return fault
        }
    }

    /// Gives a symptom its own text in place of its incident's headline; `nil` if no gateway has that text any more.
    private static func detached(_ symptom: Symptom, present: [Fault.ID: Fault], _ rules: RuleSet) -> Symptom? {
        let sentence = symptom.fault.failure.map { FaultText(rules).sentence(about: $0) }
        guard let text = present[symptom.fault.id]?.text ?? sentence else { return nil }
        var own = symptom
        own.fault.text = text
        own.fault.failure?.isInOutage = false
        return own
    }

    /// `true` for an ended fault whose repair this gateway would have seen, and has not.
    private func isRemoved(_ told: Told, _ diagnosis: Diagnosis, _ step: Step) -> Bool {
        let fault = told.symptom.fault
        if fault.isOfKind(.peerMissing) {
            return everKnownPeers.contains(fault.subject) && !step.duties.knownPeers.contains(fault.subject)
        }
        guard let failure = fault.failure else { return false }
        let isInSight = failure.isOfSensor ? step.rules.isSite : step.offerers(of: failure.name).isEmpty
        return (isInSight || step.duties.knownPeers.isEmpty)
            && !diagnosis.isRepaired(failure, age: step.ledger.watchedAge(of: told.entry.id, now: step.now))
    }

    /// `true` for a told fault that no gateway has at present, and whose end nobody has seen.
    private func lasts(
        _ told: Told, _ current: [LedgerIndex.Item<Fault>], _ notifier: RuleSet.Notifier, _ diagnosis: Diagnosis,
        _ step: Step
    ) -> Bool {
        let fault = told.symptom.fault
        if let failure = fault.failure {
            if failure.kind == .cutOff {
                return !step.isPresent(failure.name) && step.duties.knownPeers.contains(failure.name)
            }
            let age = step.ledger.watchedAge(of: told.entry.id, now: step.now)
            return diagnosis.isWatched(fault) && !diagnosis.isRepaired(failure, age: age)
        }
        if Self.isOfReturnedPeer(fault, step) { return false }
        if fault.isOfKind(.peerMissing), step.duties.isAway(fault.subject) { return true }
        if current.contains(where: { $0.content.hasSameCondition(as: fault) }) { return true }
        if fault.gateway != step.name, step.isolation.isCutOff { return true }
        if let relay = FaultRecorder.sharedRelay(code: fault.code, subject: fault.subject, step.rules),
            !step.duties.knownPeers.isEmpty, let changedAt = holders[relay.device]?.changedAt,
            step.now - changedAt < RuleTiming.faultHandoverTime
        {
            return true
        }
        // After a start or a takeover, a gateway must try for a while before it has the fault again.
        let changes = [step.isolation.lastDeafAt, fault.gateway == nil ? step.isolation.lastPeerLossAt : nil]
            .compactMap(\.self)
        let searchTime = min(RuleTiming.faultHandoverTime, max(notifier.faultDelay ?? .zero, RuleTiming.faultEndTime))
        return changes.contains { step.now - $0 < searchTime }
    }

    /// The time for which the end of an incident waits, so that the faults of the same event can end in its message.
    private static func patience(
        of cause: Symptom, with lasting: [Symptom], _ notifier: RuleSet.Notifier, _ diagnosis: Diagnosis
    ) -> Duration {
        lasting.map { other in
            let areBothAbsent: Bool = [cause, other].allSatisfy { $0.fault.failure?.isAbsence == true }
            let isOfSameEvent: Bool =
                other.fault.text == cause.fault.text || cause.explains(other, diagnosis.rules)
                || areBothAbsent && cause.beganWith(other)
            if isOfSameEvent {
                let reportTime: Duration = other.fault.failure.map(diagnosis.timeForNextValue) ?? .zero
                return max(RuleTiming.endGatherTime, delay(of: other.fault, at: notifier), reportTime)
            }
            return cause.beganWith(other) ? min(RuleTiming.endGatherTime, notifier.faultDelay ?? .zero) : .zero
        }.max() ?? .zero
    }

    /// The time for which an incident must be over before its end is told.
    private static func calmTime(of cause: Fault, _ notifier: RuleSet.Notifier, _ step: Step) -> Duration {
        // The recorder has waited for the others already.
        guard cause.failure != nil || cause.isOfKind(.peerMissing) else { return .zero }
        let beginnings = step.index.events.count { entry, event in
            event.alarm == NotificationMessage.faultsName && event.isBeginning
                && step.age(of: entry) < Outbox.flappingTime
                && event.text.contains(cause.text)
        }
        if notifier.policy.summarizes, beginnings >= Outbox.flappingCount { return NotificationQueue.calmTime }
        return min(RuleTiming.faultEndTime, notifier.faultDelay ?? .zero)
    }

    // MARK: Messages

    /// - Parameters:
    ///   - lasted: The time since the first of them began.
    ///   - waited: For an end, the time since the last of them was over.
    ///   - isGuess: `true` if this gateway hears nothing.
    ///   - stillWrong: For an end, a sentence about each fault that lasts.
    static func send(
        _ all: [Fault], isActive: Bool, lasted: Duration? = nil, waited: Duration = .zero, isGuess: Bool = false,
        stillWrong: [String] = [], to notifier: RuleSet.Notifier, _ step: inout Step
    ) {
        let faults = all.filter { isActive || $0.hasEnd }.distinct(by: \.id)
        guard !faults.isEmpty else { return }
        // For a program, a condition lasts while any device causes it.
        let open =
            isActive ? [] : step.index.toldFaults.filter { $0.content.notifier == notifier.duty }.map(\.content.fault)
        let codes = faults.filter { !open.contains(where: $0.hasSameCondition) }.map {
            $0.subject.isEmpty ? $0.code : "\($0.code) \($0.subject)"
        }.distinct
        let text = isActive ? FaultText(step.rules).beginning(of: faults) : FaultText(step.rules).end(of: faults)
        var message = NotificationMessage(
            alarm: NotificationMessage.faultsName, series: codes.prefix(listedCodes).joined(separator: ", "),
            state: isActive ? .active : .cleared, severity: .warning, text: text)
        var notes = NotificationNotes()
        if step.index.events.last?.content.text != text { step.record(message) }
        if let lasted {
            message.text += " (\(isActive ? "for" : "after") \((lasted - waited).wholeUnits.text))"
            if waited > .zero { notes.waited = .seconds(waited.components.seconds) }
            notes.lasted = .seconds(lasted.components.seconds)
        }
        if !stillWrong.isEmpty { notes.stillWrong = FaultText.joined(stillWrong) }
        message.text += FaultText.remainder(notes.stillWrong)
        notes.isProvisional = isGuess && faults.contains { $0.isOfKind(.peerMissing) || $0.mayComeFromIsolation }
        Outbox.notify([notifier.duty], message, about: nil, faults: faults, notes: notes, &step)
    }
}
