import Duties
import Model

/// Both parts of a partition deliver the notifications that waited when it began, each at its own pace, and so does a
/// gateway that starts without its peers. So the last one that a person has got may be out of date after the merge. The
/// ledger therefore has the last word of each part about each fault and each alarm of a site, and the holder of the
/// notifier corrects it.
struct LastWords: Sendable {
    private struct Attempt: Sendable {
        let ids: [RuleLedger.EntryID]
        /// At least one, the oldest first.
        let notifications: [SiteNotification]
        /// Those that were present when it began.
        let peers: [String]
    }

    /// A sent `cleared` is kept for a partition of this length.
    private static let memory = Duration.seconds(86_400)

    /// For each notifier, the message that this gateway is delivering.
    private var attempts: [DutyID: Attempt] = [:]

    /// `true` if this gateway has tried to report that it is cut off, without success so far.
    static func hasFailedCutOffReport(_ notifier: DutyID, _ index: LedgerIndex) -> Bool {
        index.pending.contains { _, waiting in
            waiting.notifier == notifier && waiting.saysActive
                && waiting.faults.contains { $0.failure?.kind == .cutOff }
                && index.sent.contains {
                    $0.content.notifier == notifier && $0.content.members["id"] == waiting.members["id"]
                }
        }
    }

    mutating func recordSending(_ ids: [RuleLedger.EntryID], _ step: inout Step) {
        let wanted = Set(ids)
        let notifications = step.index.pending.filter { wanted.contains($0.entry.id) }.map(\.content)
        guard let notifier = notifications.first?.notifier else { return }
        let peers = step.duties.presentPeers
        let former = attempts.updateValue(
            Attempt(ids: ids, notifications: notifications, peers: peers), forKey: notifier)
        let earlier = step.index.sent.filter { notifications.contains(where: $0.content.concernsSame) }
        let words = Self.lastWords(of: notifications)
        // Further attempts behind a dead uplink must not wear the card. But a peer that has left may replace the
        // records.
        let isRecorded = former?.ids == ids && former?.peers == peers && earlier.map(\.content) == words
        if !isRecorded { replace(earlier, by: words, &step) }
    }

    /// Returns the notifications of the message.
    mutating func recordFinished(_ ids: [RuleLedger.EntryID], _ step: inout Step) -> [SiteNotification] {
        step.ledger.remove(ids)
        guard let (notifier, attempt) = attempts.first(where: { $0.value.ids == ids }) else { return [] }
        attempts[notifier] = nil
        // It may have arrived before or after what others have sent during the attempt, so their records stay.
        let own = step.index.sent.filter {
            $0.entry.id.origin == step.run && attempt.notifications.contains(where: $0.content.concernsSame)
        }
        let words: [SiteNotification] = Self.lastWords(of: attempt.notifications)
        let waiting: [SiteNotification] = step.index.pending.filter {
            $0.content.notifier == notifier && !ids.contains($0.entry.id)
        }.map(\.content)
        let headlines: Set<String> = Set((words + waiting).filter(\.saysActive).flatMap(\.faults).map(\.text))
        replace(own, by: words.filter { !Self.isAbsorbed($0, by: headlines, step.index) }, &step)
        return attempt.notifications
    }

    /// `true` for the end of a fault that has returned as part of one of these incidents. People get those with the end
    /// or after it, so it needs no correction.
    private static func isAbsorbed(_ word: SiteNotification, by headlines: Set<String>, _ index: LedgerIndex) -> Bool {
        !word.saysActive
            && index.toldFaults.contains { _, told in
                told.notifier == word.notifier && headlines.contains(told.fault.text)
                    && word.faults.contains(where: told.fault.isSame)
            }
    }

    private static func lastWords(of notifications: [SiteNotification]) -> [SiteNotification] {
        notifications.flatMap(\.lastWords).reduce(into: []) { words, word in
            words.removeAll(where: word.concernsSame)
            words.append(word)
        }
    }

    private func replace(
        _ records: [LedgerIndex.Item<SiteNotification>], by words: [SiteNotification], _ step: inout Step
    ) {
        step.remove((records + step.index.sent.dropLast(QueueLimit.total)).map(\.entry))
        for word in words { step.add(.sent(word)) }
    }

    func correct(_ step: inout Step) {
        var faults: [SiteNotification] = []
        for (entry, sent) in step.index.sent {
            let isActive = isActive(subjectOf: sent, step)
            let memory = sent.isUnconfirmed ? UnconfirmedMessages.memory : Self.memory
            if !isActive, !sent.saysActive, step.age(of: entry) > memory { step.remove([entry]) }
            // A fallback does not learn of the alarms that its primary delivers.
            guard sent.saysActive != isActive || hasOtherCause(sent, step), sent.saysActive || sent.primary == nil,
                step.duties.holds(sent.notifier),
                !step.index.pending.contains(where: { $0.content.concernsSame(as: sent) })
            else { continue }
            guard let key = sent.alarm else {
                faults.append(sent)
                continue
            }
            let remark = "(its present state, after gateways were separated)"
            let end = AlarmChange(
                rule: AlarmRule(members: sent.members), series: key.subject, isActive: false, detail: remark)
            var members = end.members(now: step.now, wall: step.wall)
            if isActive, let alarm = step.index.alarm(key) {
                members = alarm.members
                members["text"]?.append(" " + remark)
            }
            Outbox.notify([sent.notifier], members, about: key, &step)
        }
        for notifier in step.rules.notifiers where !faults.isEmpty {
            for isActive in [false, true] {
                let wrong = faults.filter { $0.notifier == notifier.duty && $0.saysActive != isActive }
                let told = step.index.toldFaults.map(\.content.fault)
                let worded = wrong.flatMap(\.faults).map { fault in
                    var ended = fault
                    ended.text = FaultText(step.rules).pastSentence(about: fault)
                    return isActive ? told.first(where: fault.isSame) ?? fault : ended
                }
                FaultMachine.send(worded, isActive: isActive, to: notifier, &step)
            }
        }
    }

    /// `true` if people have last heard of a silence while the alarm is beyond its limit, or the reverse.
    private func hasOtherCause(_ sent: SiteNotification, _ step: Step) -> Bool {
        guard sent.primary == nil, let cause = sent.members[SiteNotification.causeKey],
            let alarm = sent.alarm.flatMap(step.index.alarm)
        else { return false }
        return cause != SiteNotification.cause(in: alarm.members) && !step.index.isSilenced(alarm)
    }

    /// `true` if the notifier should have the alarm or the fault of this record as active.
    private func isActive(subjectOf sent: SiteNotification, _ step: Step) -> Bool {
        let notifier = step.rules.notifiers.first { $0.name == sent.primary }?.duty ?? sent.notifier
        if let key = sent.alarm {
            guard let alarm: ActiveAlarm = step.index.alarm(key) else { return false }
            // One part of a partition may have withheld an alarm that the other has delivered.
            if sent.saysActive, step.index.has(.withheld, key) { return true }
            return Outbox.isNotified(notifier, of: alarm, step.index, step.rules)
        }
        return step.index.toldFaults.contains { _, told in
            told.notifier == notifier && sent.faults.contains(where: told.fault.isSame)
        }
    }
}

extension SiteNotification {
    /// In the record of an active alarm. Those of earlier versions lack it.
    fileprivate static let causeKey = "cause"

    fileprivate static func cause(in members: [String: String]) -> String {
        members["value"] == nil ? "silence" : "limit"
    }

    /// What the ledger keeps of it: a record for its alarm if that is of a site or for a fallback, or one for each of
    /// its faults.
    fileprivate var lastWords: [SiteNotification] {
        var kept = members.filter { ["alarm", "state", "severity", "id", "time", Self.primaryKey].contains($0.key) }
        if alarm != nil, saysActive { kept[Self.causeKey] = Self.cause(in: members) }
        let record = SiteNotification(notifier: notifier, notifierName: notifierName, alarm: alarm, members: kept)
        if let alarm { return alarm.owner == nil || primary != nil ? [record] : [] }
        return faults.filter(\.hasEnd).map { fault in
            var word = record
            word.faults = [fault]
            return word
        }
    }
}
