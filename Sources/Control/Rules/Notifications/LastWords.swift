import Duties
import Model

/// Both parts of a partition deliver the notifications that waited when it began, each at its own pace, and so does a gateway that
/// starts without its peers. So the last one that a person has got may be out of date after the merge. The ledger therefore has the
/// last word of each part about each fault and each alarm of a site, and the holder of the notifier corrects it.
struct LastWords: Sendable {
    private struct Attempt: Sendable {
        let id: RuleLedger.EntryID
        let notification: SiteNotification
        /// Those that were present when it began.
        let peers: [String]
    }

    /// A sent `cleared` is kept for a partition of this length.
    private static let memory = Duration.seconds(86_400)

    /// For each notifier, the notification that this gateway is delivering.
    private var attempts: [DutyID: Attempt] = [:]

    mutating func recordSending(_ id: RuleLedger.EntryID, _ step: inout Step) {
        guard let notification = step.index.pending.first(where: { $0.entry.id == id })?.content else { return }
        let peers = step.duties.presentPeers
        let former = attempts.updateValue(
            Attempt(id: id, notification: notification, peers: peers), forKey: notification.notifier)
        let earlier = step.index.sent.filter { $0.content.concernsSame(as: notification) }
        // Further attempts behind a dead uplink must not wear the card. But a peer that has left may replace the records.
        let isRecorded = former?.id == id && former?.peers == peers && earlier.map(\.content) == notification.lastWords
        if !isRecorded { replace(earlier, by: notification, &step) }
    }

    mutating func recordFinished(_ id: RuleLedger.EntryID, _ step: inout Step) {
        step.ledger.remove([id])
        guard let notification = attempts.values.first(where: { $0.id == id })?.notification else { return }
        attempts[notification.notifier] = nil
        // It may have arrived before or after what others have sent during the attempt, so their records stay.
        let own = step.index.sent.filter { $0.entry.id.origin == step.run && $0.content.concernsSame(as: notification) }
        replace(own, by: notification, &step)
    }

    private func replace(
        _ records: [LedgerIndex.Item<SiteNotification>], by notification: SiteNotification, _ step: inout Step
    ) {
        step.remove((records + step.index.sent.dropLast(Outbox.totalLimit)).map(\.entry))
        for word in notification.lastWords { step.add(.sent(word)) }
    }

    func correct(_ step: inout Step) {
        var faults: [SiteNotification] = []
        for (entry, sent) in step.index.sent {
            let isActive = isActive(subjectOf: sent, step)
            if !isActive, !sent.saysActive, step.age(of: entry) > Self.memory { step.remove([entry]) }
            guard sent.saysActive != isActive, step.duties.holds(sent.notifier),
                !step.index.pending.contains(where: { $0.content.concernsSame(as: sent) })
            else { continue }
            guard let key = sent.alarm else {
                faults.append(sent)
                continue
            }
            let change = AlarmChange(
                rule: AlarmRule(members: sent.members), series: key.subject, isActive: isActive,
                detail: "(its present state, after gateways were separated)")
            Outbox.notify([sent.notifier], change.members(now: step.now, wall: step.wall), about: key, &step)
        }
        for notifier in step.rules.notifiers where !faults.isEmpty {
            for isActive in [false, true] {
                let wrong = faults.filter { $0.notifier == notifier.duty && $0.saysActive != isActive }
                FaultMachine.send(wrong.flatMap(\.faults), isActive: isActive, to: notifier, &step)
            }
        }
    }

    /// `true` if the notifier should have the alarm or the fault of this record as active.
    private func isActive(subjectOf sent: SiteNotification, _ step: Step) -> Bool {
        if let key = sent.alarm {
            return step.index.alarm(key).map { Outbox.isNotified(sent.notifier, of: $0, step.index, step.rules) }
                ?? false
        }
        return step.index.toldFaults.contains { _, told in
            told.notifier == sent.notifier && sent.faults.contains(where: told.fault.isSame)
        }
    }
}

extension SiteNotification {
    /// What the ledger keeps of it: a record for its alarm if that is of a site, or one for each of its faults.
    fileprivate var lastWords: [SiteNotification] {
        let kept = members.filter { ["alarm", "state", "severity", "id", "time"].contains($0.key) }
        let record = SiteNotification(notifier: notifier, notifierName: notifierName, alarm: alarm, members: kept)
        if let alarm { return alarm.owner == nil ? [record] : [] }
        return faults.map { fault in
            var word = record
            word.faults = [fault]
            return word
        }
    }
}
