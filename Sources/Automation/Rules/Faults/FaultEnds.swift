import Duties
import Model

/// Announces the ends of faults to one notifier. An end waits until it has held for a while, and until the other faults
/// of the same event have had their time to follow.
struct FaultEnds {
    private typealias Member = NotifiedIncident.Member

    /// The faults of one incident, by their state. A fault that is in neither list is over, but needs no message yet.
    private struct Progress {
        let incident: NotifiedIncident
        let lasting: [Member]
        var over: [Member]

        func isOver(_ member: Member) -> Bool { over.contains { $0.entry.id == member.entry.id } }
    }

    private let notifier: RuleSet.Notifier
    /// The faults that gateways have at present.
    private let current: [Fault]
    private let currentByID: [Fault.ID: Fault]
    private let diagnosis: Diagnosis
    private let history: DutyHistory

    init(_ notifier: RuleSet.Notifier, current: [Fault], _ diagnosis: Diagnosis, _ history: DutyHistory) {
        self.notifier = notifier
        self.current = current
        self.diagnosis = diagnosis
        self.history = history
        currentByID = Dictionary(current.map { ($0.id, $0) }) { first, _ in first }
    }

    /// Sends one message if an end is due. Returns the notified faults that are over, with the time of each end.
    ///
    /// - Parameter earlier: The result of the last tick.
    func announce(overSince earlier: [Fault.ID: Duration], _ step: inout Step) -> [Fault.ID: Duration] {
        let incidents = progress(step)
        let lasting = incidents.flatMap(\.lasting).map(\.symptom)
        var overSince: [Fault.ID: Duration] = [:]
        var ending: [Progress] = []
        var isDue = false
        for progress in incidents {
            for member in progress.over { overSince[member.fault.id] = earlier[member.fault.id] ?? step.now }
            guard let firstEnd = progress.over.compactMap({ overSince[$0.fault.id] }).min() else { continue }
            let cause = progress.incident.cause.symptom
            let timeOver = step.now - firstEnd
            let calmTime = calmTime(of: cause.fault, step)
            if timeOver >= max(calmTime, gatherTime(of: cause, with: lasting)) { isDue = true }
            // Any other end goes along with one that is due, unless its fault keeps returning.
            let keepsReturning = calmTime > RuleTiming.faultEndTime
            if timeOver >= calmTime || !keepsReturning { ending.append(progress) }
        }
        if isDue {
            let lastEnd = ending.flatMap(\.over).compactMap { overSince[$0.fault.id] }.max()
            send(ending, lasting: lasting, waited: step.now - (lastEnd ?? step.now), &step)
        }
        return overSince
    }

    // MARK: Which faults are over

    private func progress(_ step: Step) -> [Progress] {
        var all = NotifiedIncident.all(of: notifier, step).map { incident in
            let lasting = incident.members.filter { lasts($0, step) }
            let lastingIDs = Set(lasting.map(\.entry.id))
            var over = incident.members.filter { !lastingIDs.contains($0.entry.id) }
            // A consequence without equipment has no sentence of its own, and ends with its cause.
            if lastingIDs.contains(incident.cause.entry.id) { over.removeAll { $0.fault.failure == nil } }
            return Progress(incident: incident, lasting: lasting, over: over)
        }
        // A failure is not repaired because one of its signs is gone, such as one of the rules of a sensor.
        let lasting = all.flatMap(\.lasting).map(\.symptom)
        for index in all.indices {
            all[index].over.removeAll { member in lasting.contains { $0.covers(member.symptom) } }
        }
        return all
    }

    /// Returns `true` if a gateway has the fault at present, or if nobody has seen its end.
    private func lasts(_ member: Member, _ step: Step) -> Bool {
        let fault = member.fault
        if currentByID[fault.id] != nil { return true }
        guard let failure = fault.failure else { return mayLastUnseen(fault, step) }
        if failure.kind == .cutOff {
            return !step.isPresent(failure.name) && step.duties.knownPeers.contains(failure.name)
        }
        return diagnosis.isWatched(fault) && !isRepaired(failure, of: member, step)
    }

    private func isRepaired(_ failure: EquipmentFailure, of member: Member, _ step: Step) -> Bool {
        diagnosis.isRepaired(failure, age: step.facts.watchedAge(of: member.entry.id, now: step.now))
    }

    /// Returns `true` if a fault without equipment may last, although no gateway has recorded it.
    private func mayLastUnseen(_ fault: Fault, _ step: Step) -> Bool {
        if fault.isOfReturnedPeer(step) { return false }
        if fault.kind == .peerMissing, step.duties.isAway(fault.subject) { return true }
        if current.contains(where: fault.hasSameCondition) { return true }
        if step.isolation.isCutOff, fault.gateway != step.name { return true }
        let relay = Fault.sharedRelay(kind: fault.kind, subject: fault.subject, step.rules)
        if let relay, history.isChangingHands(relay, step) { return true }
        // After a start or a takeover, a gateway must try for a while before it has the fault again.
        var changes = [step.isolation.lastDeafAt]
        if fault.gateway == nil { changes.append(step.isolation.lastPeerLossAt) }
        let searchTime = min(
            RuleTiming.faultHandoverTime, max(notifier.faultDelay ?? .zero, RuleTiming.faultEndTime))
        return changes.compactMap(\.self).contains { step.now - $0 < searchTime }
    }

    // MARK: When an end is due

    /// Returns the time for which an incident must be over before its end is announced.
    private func calmTime(of cause: Fault, _ step: Step) -> Duration {
        // The recorder has waited for the end of any other fault already.
        guard cause.failure != nil || cause.kind == .peerMissing else { return .zero }
        let beginnings = step.index.events.count { entry, event in
            step.age(of: entry) < Outbox.flappingTime && event.announces(cause.incident)
        }
        if notifier.policy.summarizes, beginnings >= Outbox.flappingCount { return NotificationQueue.calmTime }
        return min(RuleTiming.faultEndTime, notifier.faultDelay ?? .zero)
    }

    /// Returns the time for which an end waits, so that the lasting faults of the same event can end in its message.
    private func gatherTime(of cause: Symptom, with lasting: [Symptom]) -> Duration {
        let times = lasting.map { other in
            let areBothAbsent = [cause, other].allSatisfy { $0.fault.failure?.isAbsence == true }
            let haveVanishedTogether = areBothAbsent && cause.beganWith(other)
            let isSameIncident = other.fault.incident == cause.fault.incident
            if isSameIncident || haveVanishedTogether || cause.explains(other, diagnosis.rules) {
                let reportTime = other.fault.failure.map(diagnosis.timeForNextValue) ?? .zero
                return max(RuleTiming.endGatherTime, notifier.delay(of: other.fault), reportTime)
            }
            return cause.beganWith(other) ? min(RuleTiming.endGatherTime, notifier.faultDelay ?? .zero) : .zero
        }
        return times.max() ?? .zero
    }

    // MARK: The message

    /// - Parameter waited: The time since the last of the ending faults was over.
    private func send(_ ending: [Progress], lasting: [Symptom], waited: Duration, _ step: inout Step) {
        assert(!ending.isEmpty, "an end is due, and no incident ends")
        let ended = ending.flatMap { endedFaults(of: $0, step) }
        for progress in ending { removeEndedFaults(of: progress, &step) }
        step.facts.commit()
        // Both parts of a partition may have announced one fault, in different incidents.
        let stillNotified = Set(step.index.faults(notifiedTo: notifier.duty).map(\.content.id))
        // A relay that answers again may be stuck, and that fault is still within its delay.
        let repaired = Set(ended.compactMap(\.failure?.name))
        // A renamed relay keeps its fault, whose delay starts again under the new name.
        let movedKinds = ended.filter { $0.isOfFormerRelay(step) }.map(\.kind)
        let followUps = current.filter { fault in
            guard !stillNotified.contains(fault.id) else { return false }
            return movedKinds.contains(fault.kind)
                || fault.failure.map { !$0.isAbsence && repaired.contains($0.name) } ?? false
        }.map { Symptom(fault: $0, lasted: .zero) }
        FaultMessage.sendEnd(
            of: ended.filter { !stillNotified.contains($0.id) },
            lasted: ending.flatMap(\.over).map(\.symptom.lasted).max(), waited: waited,
            stillWrong: Incident.all(among: (lasting + followUps).compactMap(detached), step.rules), to: notifier.duty,
            &step)
    }

    /// Returns the faults that are over, each with the sentence for its end. That sentence is about the cause, unless
    /// the cause lasts or is one of several devices.
    private func endedFaults(of progress: Progress, _ step: Step) -> [Fault] {
        let text = FaultText(step.rules)
        let cause = progress.incident.cause
        let removed = Set(progress.over.filter { wasRemoved($0, step) }.map(\.entry.id))
        let returned = progress.over.filter { !removed.contains($0.entry.id) }.map(\.fault).absentDevices
        let isAboutCause = progress.isOver(cause) && cause.fault.failure?.isInOutage != true
        return progress.over.map { member in
            var fault = member.fault
            fault.failure?.isInOutage = false
            if fault.isOfFormerRelay(step) {
                fault.sentence = text.removal(ofRelay: fault.subject)
            } else if removed.contains(member.entry.id) {
                fault.sentence = text.removal(of: fault)
            } else if !isAboutCause, returned.count > 1 {
                fault.sentence = text.pastSentence(aboutOutageOf: returned)
            } else {
                fault.sentence = text.pastSentence(about: isAboutCause || fault.failure == nil ? cause.fault : fault)
            }
            return fault
        }
    }

    /// Returns `true` if a fault has ended because its equipment was removed: this gateway would have seen a repair,
    /// and has not.
    private func wasRemoved(_ member: Member, _ step: Step) -> Bool {
        if member.fault.kind == .peerMissing { return history.wasRemoved(member.fault.subject, step) }
        guard let failure = member.fault.failure else { return false }
        let isInSight = failure.isOfSensor ? step.rules.isSite : step.offerers(of: failure.name).isEmpty
        return (isInSight || step.duties.knownPeers.isEmpty) && !isRepaired(failure, of: member, step)
    }

    /// Removes the ended faults of an incident from the fact set. If its cause is over, its other faults stay notified
    /// as incidents of their own.
    private func removeEndedFaults(of progress: Progress, _ step: inout Step) {
        let incident = progress.incident
        guard progress.isOver(incident.cause) else { return step.remove(progress.over.map(\.entry)) }
        step.remove(incident.members.map(\.entry))
        let others = incident.members.filter { !progress.isOver($0) }.map(\.symptom).compactMap(detached)
        for rest in Incident.all(among: others, step.rules) { NotifiedIncident.add(rest, for: notifier.duty, &step) }
    }

    /// Takes a symptom out of its incident, and gives it its own sentence again. Returns `nil` if no gateway has that
    /// sentence any more.
    private func detached(_ symptom: Symptom) -> Symptom? {
        var own = symptom
        if let recorded = currentByID[symptom.fault.id] {
            own.fault.sentence = recorded.sentence
        } else if let failure = symptom.fault.failure {
            own.fault.sentence = FaultText(diagnosis.rules).sentence(about: failure)
        } else {
            return nil
        }
        own.fault.failure?.isInOutage = false
        return own
    }
}
