import Duties
import Model

/// The holder of a notifier compares the faults of all gateways with what it has told. Told faults with one headline
/// are one ``Incident``.
///
/// | situation | message |
/// |---|---|
/// | a fault has lasted for `fault_delay` | one, for all incidents that are due or nearly due |
/// | a told incident explains a new fault | none |
/// | all faults of an incident are over | one, for all incidents that end together |
/// | a cause is over, and its consequences have had their time to follow | the end of the cause, and the others as new |
struct FaultMachine: Sendable {
    private typealias Told = (entry: RuleLedger.Entry, symptom: Symptom)
    /// `wait` is the time until it is due.
    private typealias Unnotified = (symptom: Symptom, wait: Duration)

    /// In place of an alarm's name.
    static let name = "(faults)"

    private static let listedCodes = 32
    /// The next holder of a duty has found its fault within this time.
    private static let handOverTime = RelayDrive.patience + .seconds(20)
    /// Faults that will be due within this time go with one that is. So do their ends.
    private static let gatherTime = Duration.seconds(30)
    /// Uplinks often fail for some minutes, and nothing is lost by that.
    private static let uploadFactor = 10
    /// A board that is cut off outwaits the restart of a router. If only its cable is out, its peers report that.
    private static let cutOffFactor = 5
    /// A gateway has the condition of a loss for this time.
    private static let lossTime = Duration.seconds(86_400)

    var recorder = FaultRecorder()
    /// For each notifier and headline, since when the cause of an incident is over.
    private(set) var recoveries: [DutyID: [String: Duration]] = [:]
    /// The holder of each shared relay, and since when it is that one.
    private var holders: [String: (gateway: String?, changedAt: Duration)] = [:]
    private var peers: [String] = []
    private var lostPeerAt: Duration?
    /// Tells a removed peer from one of an early version, which has no duties and so is never a known peer.
    private var everKnownPeers: Set<String> = []

    /// Call it before each step.
    ///
    /// - Parameter hasPaused: `true` after a start or a suspension.
    mutating func followContact(hasPaused: Bool, _ step: inout Step) {
        recorder.followContact(hasPaused: hasPaused, &step)
        guard peers != step.duties.presentPeers else { return }
        if peers.isEmpty { Self.withdrawGuesses(&step) }
        if !exchange(&peers, with: step.duties.presentPeers).allSatisfy(step.isPresent) { lostPeerAt = step.now }
    }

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
            let outlasting = endIncidents(of: notifier, current, since: earlier[notifier.duty] ?? [:], diagnosis, &step)
            step.ledger.commit()
            beginIncidents(of: notifier, unnotified(among: current, by: notifier, step), outlasting, &step)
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
                && recorder.isConfirmed(entry, step) && !(recorder.isCutOff && fault.mayComeFromIsolation)
                && !Self.isReportedAsSilence(fault, to: notifier, step)
        }.distinct(by: \.content.id).map { entry, fault in
            let age = step.age(of: entry)
            var wait = Self.delay(of: fault, at: notifier) - age
            if let failure = fault.failure, failure.kind == .silent, let deafUntil = recorder.deafUntil,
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

    private func beginIncidents(
        of notifier: RuleSet.Notifier, _ unnotified: [Unnotified], _ outlasting: [Symptom], _ step: inout Step
    ) {
        guard let delay = notifier.faultDelay, !unnotified.isEmpty || !outlasting.isEmpty else { return }
        let open = Self.told(to: notifier, step).map {
            Incident(headline: $0[0].symptom.fault.text, symptoms: $0.map(\.symptom))
        }
        let gatherTime = min(Self.gatherTime, delay)
        var waiting: [Unnotified] = []
        for (symptom, wait) in (outlasting.map { ($0, Duration.zero) } + unnotified).distinct(by: \.0.fault.id) {
            // An upload that takes its time to resume must not delay the end of a short outage.
            if symptom.fault.isOfUplink, wait > gatherTime { continue }
            if let incident = open.first(where: { $0.absorbs(symptom, step.rules) }) {
                Self.markNotified(symptom, as: incident.headline, to: notifier, &step)
                // ``LastWords`` would correct the end of its last occurrence.
                let ends = step.index.sent.filter {
                    $0.content.notifier == notifier.duty && $0.content.faults.map(\.id) == [symptom.fault.id]
                }
                step.remove(ends.map(\.entry))
                step.ledger.commit()
            } else {
                waiting.append((symptom, wait))
            }
        }
        guard waiting.contains(where: { $0.wait <= .zero }) else { return }
        let known = Set(open.flatMap(\.symptoms).compactMap(\.fault.failure?.device))
        let absent = recorder.absentDevices(now: step.now).filter { !known.contains($0.device) }
        var incidents = Incident.all(
            among: waiting.filter { $0.wait <= gatherTime }.map(\.symptom), absent: absent, step.rules)
        for (symptom, wait) in waiting where wait > gatherTime {
            guard let place = incidents.firstIndex(where: { $0.absorbs(symptom, step.rules) }) else { continue }
            incidents[place].symptoms.append(symptom)
        }
        let begun = incidents.flatMap { incident in
            incident.symptoms.map { Self.markNotified($0, as: incident.headline, to: notifier, &step) }
        }
        let isGuess = recorder.isCutOff || step.contact.doubts(valueOf: .zero)
        Self.send(
            begun, isActive: true, lasted: incidents.map(\.cause.lasted).max(), isGuess: isGuess, to: notifier, &step)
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

    /// Withdraws the undelivered faults from the time in which this gateway received nothing. People get the end of
    /// that outage instead.
    private static func withdrawGuesses(_ step: inout Step) {
        for (entry, guess) in step.index.pending where guess.isGuess && entry.author == step.name {
            let told = step.index.toldFaults.filter { item in
                item.entry.author == step.name && item.content.notifier == guess.notifier
                    && guess.faults.contains { $0.text == item.content.fault.text }
            }
            let attempts = step.index.sent.filter {
                $0.content.notifier == guess.notifier && $0.content.members["id"] == guess.members["id"]
            }
            step.remove([entry] + told.map(\.entry) + attempts.map(\.entry))
            if guess.primary == nil {
                let absence = Fault.cutOff(step.name, for: step.age(of: entry) + (guess.lasted ?? .zero))
                step.add(.toldFault(absence, notifier: guess.notifier))
            }
            step.ledger.commit()
        }
    }

    // MARK: Ends

    /// Returns the consequences that have outlasted their causes.
    ///
    /// - Parameter since: The ``recoveries`` of the last tick.
    private mutating func endIncidents(
        of notifier: RuleSet.Notifier, _ current: [LedgerIndex.Item<Fault>], since: [String: Duration],
        _ diagnosis: Diagnosis,
        _ step: inout Step
    ) -> [Symptom] {
        let present = Dictionary(current.map { ($0.content.id, $0.content) }) { first, _ in first }
        var recovering: [(incident: [Told], lasting: [Told], wait: Duration)] = []
        var lastingCauses: [Symptom] = []
        for incident in Self.told(to: notifier, step) {
            let lasting = incident.filter {
                present[$0.symptom.fault.id] != nil || lasts($0, current, notifier, diagnosis, step)
            }
            guard isCauseOver(incident.map(\.symptom), lasting: lasting.map(\.symptom), step) else {
                lastingCauses.append(incident[0].symptom)
                continue
            }
            let headline = incident[0].symptom.fault.text
            let start = since[headline] ?? step.now
            recoveries[notifier.duty, default: [:]][headline] = start
            recovering.append(
                (incident, lasting, start + Self.recoveryTime(of: incident, lasting, notifier, step) - step.now))
        }
        let due = recovering.filter { $0.wait <= .zero }
        let awaitsOthers =
            recovering.contains { $0.wait > .zero && $0.wait <= Self.gatherTime }
            || due.contains { lastingCauses.contains(where: $0.incident[0].symptom.beganWith) }
        let longestWait = min(Self.gatherTime, notifier.faultDelay ?? .zero)
        guard due.contains(where: { !awaitsOthers || $0.wait <= .zero - longestWait }) else { return [] }
        let ended = due.flatMap { endedFaults(of: $0.incident, lasting: $0.lasting, diagnosis, step) }
        let outlasting = due.flatMap(\.lasting).compactMap { Self.detached($0.symptom, present: present, step.rules) }
        step.remove(due.flatMap(\.incident).map(\.entry))
        step.ledger.commit()
        // Both parts of a partition may have told one fault, with different headlines.
        let open = Set(step.index.toldFaults.filter { $0.content.notifier == notifier.duty }.map(\.content.fault.id))
        let lasted = due.map { $0.incident[0].symptom.lasted }.max()
        Self.send(ended.filter { !open.contains($0.id) }, isActive: false, lasted: lasted, to: notifier, &step)
        return outlasting
    }

    /// Each has the sentence for its end. After a partial repair, that names its own device instead of the cause.
    private func endedFaults(of incident: [Told], lasting: [Told], _ diagnosis: Diagnosis, _ step: Step) -> [Fault] {
        let text = FaultText(step.rules)
        let cause = incident[0].symptom.fault
        let isPartial = cause.failure != nil && !lasting.isEmpty
        let lastingIDs = Set(lasting.map(\.entry.id))
        return incident.filter { !lastingIDs.contains($0.entry.id) }.map { told in
            var fault = told.symptom.fault
            fault.failure?.isInOutage = false
            let subject = isPartial && fault.failure != nil ? fault : cause
            fault.text = isRemoved(told, diagnosis, step) ? text.removal(of: fault) : text.pastSentence(about: subject)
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
        if fault.gateway != step.name, recorder.isCutOff { return true }
        if let relay = FaultRecorder.sharedRelay(code: fault.code, subject: fault.subject, step.rules),
            !step.duties.knownPeers.isEmpty, let changedAt = holders[relay.device]?.changedAt,
            step.now - changedAt < Self.handOverTime
        {
            return true
        }
        // After a start or a takeover, a gateway must try for a while before it has the fault again.
        let changes = [recorder.deafUntil, fault.gateway == nil ? lostPeerAt : nil].compactMap(\.self)
        let searchTime = min(Self.handOverTime, max(notifier.faultDelay ?? .zero, FaultRecorder.endTime))
        return changes.contains { step.now - $0 < searchTime }
    }

    private func isCauseOver(_ all: [Symptom], lasting: [Symptom], _ step: Step) -> Bool {
        let cause = all[0]
        guard let failure = cause.fault.failure else {
            // The files of a card fail in any order.
            return !lasting.contains {
                $0.fault.isSame(as: cause.fault) || $0.fault.isOfKind(.saveFailing) && $0.fault.code == cause.fault.code
            }
        }
        let failed = Set(lasting.compactMap(\.fault.failure?.name))
        guard failure.isInOutage else { return !failed.contains(failure.name) }
        return !failed.isSuperset(of: all.compactMap(\.fault.failure?.name))
            || Incident.devices(vanishedWith: cause, among: lasting, absent: recorder.absentDevices(now: step.now))
                .count < 2
    }

    /// The time from the end of a cause until its message.
    private static func recoveryTime(of incident: [Told], _ lasting: [Told], _ notifier: RuleSet.Notifier, _ step: Step)
        -> Duration
    {
        let cause = incident[0].symptom.fault
        let reports = lasting.map(\.symptom.fault).map {
            max(delay(of: $0, at: notifier), $0.failure?.reportTime ?? .zero)
        }
        if let longest = reports.max() { return max(longest, gatherTime) }
        // The recorder has waited for the others already.
        guard cause.failure != nil || cause.isOfKind(.peerMissing) else { return .zero }
        let beginnings = step.index.events.count { entry, event in
            event.alarm == name && event.state == "active" && step.age(of: entry) < Outbox.flappingTime
                && event.text.contains(cause.text)
        }
        if notifier.policy.summarizes, beginnings >= Outbox.flappingCount { return NotificationQueue.calmTime }
        return min(FaultRecorder.endTime, notifier.faultDelay ?? .zero)
    }

    // MARK: Messages

    /// - Parameters:
    ///   - lasted: The time since the first of them began.
    ///   - isGuess: `true` if this gateway hears nothing.
    static func send(
        _ all: [Fault], isActive: Bool, lasted: Duration? = nil, isGuess: Bool = false, to notifier: RuleSet.Notifier,
        _ step: inout Step
    ) {
        let faults = all.distinct(by: \.id)
        guard !faults.isEmpty else { return }
        // For a program, a condition lasts while any device causes it.
        let open =
            isActive ? [] : step.index.toldFaults.filter { $0.content.notifier == notifier.duty }.map(\.content.fault)
        let codes = faults.filter { !open.contains(where: $0.hasSameCondition) }.map {
            $0.subject.isEmpty ? $0.code : "\($0.code) \($0.subject)"
        }.distinct
        let text = isActive ? FaultText(step.rules).beginning(of: faults) : FaultText(step.rules).end(of: faults)
        var members = [
            "alarm": name, "state": isActive ? "active" : "cleared", "severity": AlarmRule.Severity.warning.rawValue,
            "series": codes.prefix(listedCodes).joined(separator: ", "), "text": text,
        ]
        if step.index.events.last?.content.text != text { step.record(members) }
        if let lasted {
            members["text"] = "\(text) (\(isActive ? "for" : "after") \(lasted.wholeUnits.text))"
            members[SiteNotification.lastedKey] = String(lasted.components.seconds)
        }
        if isGuess, faults.contains(where: { $0.isOfKind(.peerMissing) || $0.mayComeFromIsolation }) {
            members[SiteNotification.guessKey] = "true"
        }
        Outbox.notify([notifier.duty], members, about: nil, faults: faults, &step)
    }
}
