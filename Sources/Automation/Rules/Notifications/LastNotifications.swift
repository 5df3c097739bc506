import Duties
import Model

/// Records the last notification that was sent about each alarm and fault, and corrects one that is out of date.
///
/// Both parts of a partition deliver the notifications that waited when it began, each at its own pace. So does a
/// gateway that starts without its peers. A person may thus get `cleared` from one part, and then an older `active`
/// from the other. The fact set therefore has a *record* of each part's last notification. After the merge, the holder
/// of the notifier compares these records with the present state, and sends that state again if they differ.
struct LastNotifications: Sendable {
    /// The delivery of one message.
    private struct Attempt: Sendable {
        let ids: [FactSet.EntryID]
        /// The notifications in the message. There is at least one, and the oldest is first.
        let notifications: [SiteNotification]
        /// The peers that were present when the attempt began.
        let peers: [String]
    }

    /// The record of an end is kept for a partition of this length. No budget has a longer period.
    private static let recordLifetime: Duration = .seconds(86_400)

    /// The message that this gateway is delivering, by notifier.
    private var attempts: [DutyID: Attempt] = [:]

    /// Returns `true` if this gateway has tried to report what may be its own outage, without success so far. The
    /// notifier then gets no faults until the board is in touch again.
    static func hasFailedToReport(_ isolation: Isolation, to notifier: DutyID, _ index: FactIndex) -> Bool {
        index.pending.contains { _, waiting in
            let mayBeOwnOutage =
                waiting.faults.contains(where: \.isCutOff) || waiting.notes.isProvisional && isolation.mayBeIsolated
            guard waiting.notifier == notifier, waiting.saysActive, mayBeOwnOutage else { return false }
            return index.sent.contains { $0.content.isSameDelivery(as: waiting) }
        }
    }

    // MARK: Records

    /// Records an attempt before it begins, as the message may arrive although the attempt fails.
    mutating func recordSending(_ ids: [FactSet.EntryID], _ step: inout Step) {
        let notifications = Set(ids).sorted().compactMap(step.index.notification)
        guard let notifier = notifications.first?.notifier else { return }
        let attempt = Attempt(ids: ids, notifications: notifications, peers: step.duties.presentPeers)
        let former = attempts.updateValue(attempt, forKey: notifier)
        let earlier = step.index.sent.filter { notifications.contains(where: $0.content.concernsSame) }
        let records = Self.records(of: notifications)
        // Further attempts behind a dead uplink must not wear the card. But a peer that has left may replace the
        // records.
        let isRepetition = former?.ids == ids && former?.peers == attempt.peers
        if isRepetition, earlier.map(\.content) == records { return }
        Self.replace(earlier, by: records, &step)
    }

    /// Removes the notifications of a message from the queue, and returns them.
    mutating func recordFinished(_ ids: [FactSet.EntryID], _ step: inout Step) -> [SiteNotification] {
        step.facts.remove(ids)
        guard let (notifier, attempt) = attempts.first(where: { $0.value.ids == ids }) else { return [] }
        attempts[notifier] = nil
        // The message may have arrived before or after those of other gateways, so their records stay.
        let own = step.index.sent.filter {
            $0.entry.id.origin == step.run && attempt.notifications.contains(where: $0.content.concernsSame)
        }
        let records = Self.records(of: attempt.notifications)
        let isOfFaults = records.contains { !$0.faults.isEmpty }
        let waiting: [SiteNotification] = (isOfFaults ? step.index.pending : []).filter {
            $0.content.notifier == notifier && !ids.contains($0.entry.id)
        }.map(\.content)
        let announced = Set((records + waiting).filter(\.saysActive).flatMap(\.faults).map(\.incident))
        Self.replace(own, by: records.filter { !Self.hasReturned($0, in: announced, step.index) }, &step)
        return attempt.notifications
    }

    /// Returns `true` for the end of a fault that has returned as part of one of these incidents. People get those with
    /// the end or after it, so the end needs no correction.
    private static func hasReturned(_ record: SiteNotification, in incidents: Set<IncidentID>, _ index: FactIndex)
        -> Bool
    {
        guard !record.saysActive else { return false }
        return index.faults(notifiedTo: record.notifier).contains { _, fault in
            incidents.contains(fault.incident) && record.faults.contains(where: fault.isSame)
        }
    }

    /// Returns the last record for each alarm and fault of these notifications.
    private static func records(of notifications: [SiteNotification]) -> [SiteNotification] {
        notifications.flatMap(\.records).reduce(into: []) { records, record in
            records.removeAll(where: record.concernsSame)
            records.append(record)
        }
    }

    private static func replace(
        _ old: [FactIndex.Item<SiteNotification>], by records: [SiteNotification], _ step: inout Step
    ) {
        step.remove(old.map(\.entry))
        step.remove(step.index.deliveryRecords.dropLast(QueueLimit.total).map(\.entry))
        for record in records { step.add(.sent(record)) }
    }

    // MARK: Corrections

    /// Removes old records, and sends the present state of each alarm and fault whose record differs from it.
    static func correct(_ step: inout Step) {
        step.remove(step.index.budgetUses.map(\.entry).filter { step.age(of: $0) > recordLifetime })
        step.remove(step.index.unconfirmed.map(\.entry).filter { step.age(of: $0) > UnconfirmedMessages.lifetime })
        var wrongFaults: [SiteNotification] = []
        for (entry, record) in step.index.sent {
            let isActive = isActive(subjectOf: record, step)
            if !isActive, !record.saysActive, step.age(of: entry) > recordLifetime { step.remove([entry]) }
            guard needsCorrection(record, isActive: isActive, step) else { continue }
            if let key = record.alarm {
                correctAlarm(key, after: record, isActive: isActive, &step)
            } else {
                wrongFaults.append(record)
            }
        }
        for notifier in step.rules.notifiers where !wrongFaults.isEmpty {
            correctFaults(wrongFaults.filter { $0.notifier == notifier.duty }, at: notifier, &step)
        }
    }

    private static func needsCorrection(_ record: SiteNotification, isActive: Bool, _ step: Step) -> Bool {
        guard record.saysActive != isActive || hasOtherCause(record, step) else { return false }
        // A fallback does not learn of the alarms that its primary delivers.
        if record.isFallbackCopy, !record.saysActive { return false }
        let isNewsWaiting = step.index.pending.contains { $0.content.concernsSame(as: record) }
        return step.duties.holds(record.notifier) && !isNewsWaiting
    }

    private static func correctAlarm(
        _ key: AlarmKey, after record: SiteNotification, isActive: Bool, _ step: inout Step
    ) {
        let remark = "(its present state, after gateways were separated)"
        if isActive, let alarm = step.index.alarm(key) {
            var message = alarm.message
            message.text += " " + remark
            Outbox.notify([record.notifier], message, about: key, notes: NotificationNotes(), &step)
        } else {
            let end = AlarmChange(
                rule: AlarmRule(namedIn: record.message), series: key.subject, isActive: false, detail: remark)
            Outbox.notify([record.notifier], end.message(now: step.now, wall: step.wall), about: key, &step)
        }
    }

    /// Sends one message for the faults that are over, and one for those that last.
    private static func correctFaults(_ records: [SiteNotification], at notifier: RuleSet.Notifier, _ step: inout Step)
    {
        let ended = records.filter(\.saysActive).flatMap(\.faults).map { fault in
            var ended = fault
            ended.sentence = FaultText(step.rules).pastSentence(about: fault)
            return ended
        }
        FaultMessage.sendEnd(of: ended, to: notifier.duty, &step)
        let notified = step.index.notifiedFaults.map(\.content.fault)
        let lasting = records.filter { !$0.saysActive }.flatMap(\.faults).map {
            notified.first(where: $0.isSame) ?? $0
        }
        FaultMessage.sendBeginning(of: lasting, to: notifier.duty, &step)
    }

    /// Returns `true` if people have last got a silence while the alarm is beyond its limit, or the reverse.
    private static func hasOtherCause(_ record: SiteNotification, _ step: Step) -> Bool {
        guard !record.isFallbackCopy, let cause = record.notes.cause,
            let alarm = record.alarm.flatMap(step.index.alarm)
        else { return false }
        return cause != alarm.message.alarmCause && !step.index.isSilenced(alarm)
    }

    /// Returns `true` if the notifier should have the alarm or the fault of this record as active.
    private static func isActive(subjectOf record: SiteNotification, _ step: Step) -> Bool {
        let primary = step.rules.notifiers.first { $0.name == record.message.fallbackFor }
        let notifier = primary?.duty ?? record.notifier
        if let key = record.alarm {
            guard let alarm = step.index.alarm(key) else { return false }
            // One part of a partition may have withheld an alarm that the other has delivered.
            if record.saysActive, step.index.has(.withheld, key) { return true }
            return Outbox.isNotified(notifier, of: alarm, step.index, step.rules)
        }
        return step.index.faults(notifiedTo: notifier).contains { record.faults.contains(where: $0.content.isSame) }
    }
}

extension NotificationMessage {
    /// Why the alarm of this message is active.
    fileprivate var alarmCause: NotificationNotes.AlarmCause { value == nil ? .silence : .limit }
}

extension SiteNotification {
    /// The records that the fact set keeps of a sent notification: one for its alarm, or one for each of its faults.
    /// The alarm of a private series needs none, except for a fallback.
    fileprivate var records: [SiteNotification] {
        let shortMessage = NotificationMessage(
            alarm: message.alarm, state: message.state, severity: message.severity, time: message.time, id: message.id,
            fallbackFor: message.fallbackFor)
        var record = SiteNotification(
            notifier: notifier, notifierName: notifierName, alarm: alarm, message: shortMessage)
        if let alarm {
            if saysActive { record.notes.cause = message.alarmCause }
            return alarm.isCommon || isFallbackCopy ? [record] : []
        }
        return faults.filter(\.hasEnd).map { fault in
            record.faults = [fault]
            return record
        }
    }
}
