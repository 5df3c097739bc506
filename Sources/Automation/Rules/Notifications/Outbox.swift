import Duties
import Model

/// Adds notifications to the fact set, and keeps the waiting ones in order. They are in the fact set so that any
/// gateway with the notifier can send them. ``NotificationQueue`` chooses the next one.
///
/// Invariant: after ``review(_:)``, the gateway that is responsible for them keeps at most ``QueueLimit/total``.
struct Outbox: Sendable {
    /// An alarm or a fault flaps if it has begun so often within ``flappingTime``.
    static let flappingCount: Int = 3
    static let flappingTime: Duration = .seconds(1800)

    /// The number of notifications that this gateway has dropped, as too many waited or their notifier was removed.
    private(set) var lost: UInt64 = 0
    /// The notifiers whose budgets hold notifications back.
    private(set) var problems: [RuleProblem] = []

    /// Returns `true` if the notifier has got the alarm, or will get it.
    static func isNotified(_ notifier: DutyID, of alarm: ActiveAlarm, _ index: FactIndex, _ rules: RuleSet) -> Bool {
        if index.has(.withheld, alarm.key) { return false }
        if alarm.notifiers.contains(notifier) { return true }
        var names = alarm.notifierNames
        if let rule = rules.alarms.first(where: { $0.duty == alarm.key.duty })?.rule {
            names += rule.notify
            if index.has(.escalated, alarm.key) { names += rule.escalation }
        }
        return rules.duties(ofNotifiers: names).contains(notifier)
    }

    // MARK: New notifications

    /// Adds a notification for each of the notifiers, and a copy for each of their fallbacks. They get the name of the
    /// sender, the time, and one id.
    static func notify(
        _ notifiers: [DutyID], _ content: NotificationMessage, about alarm: AlarmKey?, faults: [Fault] = [],
        notes: NotificationNotes = NotificationNotes(), _ step: inout Step
    ) {
        var message = content
        message.gateway = step.name
        message.site = step.rules.siteName
        message.time = step.wall
        message.id = step.facts.set.nextID(origin: step.run).description
        message.text = message.senderPrefix + content.text
        var hints = notes.digest
        hints.isFlapping = alarm != nil && isFlapping(message, step)

        func add(for duty: DutyID, _ notifier: RuleSet.Notifier?, fallbackFor primary: String? = nil) {
            var notification = SiteNotification(
                notifier: duty, notifierName: notifier?.name ?? "", alarm: alarm, message: message, notes: notes,
                faults: faults)
            notification.message.fallbackFor = primary
            notification.notes.digest = notifier?.policy.summarizes == true ? hints : DigestHints()
            step.add(.notification(notification))
        }

        for duty in notifiers {
            let ofPeer = step.rules.notifiersOfPeers.first { $0.duty == duty }
            // Nothing waits for a board that may never return.
            if ofPeer != nil, !step.duties.isOffered(duty) { continue }
            let notifier = step.rules.notifier(duty) ?? ofPeer
            add(for: duty, notifier)
            guard let name = notifier?.name else { continue }
            let fallbacks = step.rules.notifiers.filter { $0.policy.fallback?.primary == name }
            for fallback in fallbacks where !notifiers.contains(fallback.duty) {
                add(for: fallback.duty, fallback, fallbackFor: name)
            }
        }
    }

    /// Returns `true` if the history has many recent beginnings of the message's alarm. A reminder never flaps.
    private static func isFlapping(_ message: NotificationMessage, _ step: Step) -> Bool {
        guard message.activeSince == nil else { return false }
        let beginnings = step.index.events.suffix(AlarmHandling.historyLimit).count { entry, event in
            let isSameAlarm = event.alarm == message.alarm && event.series == message.series
            return isSameAlarm && event.isBeginning && step.age(of: entry) < flappingTime
        }
        return beginnings >= flappingCount
    }

    // MARK: Delivered notifications

    /// Counts a delivered message for the budget, and removes its copies from the fallbacks.
    static func recordDelivered(_ notifications: [SiteNotification], _ step: inout Step) {
        guard let first = notifications.first else { return }
        if step.rules.notifier(first.notifier)?.policy.budget != nil { step.add(.budgetUse(notifier: first.notifier)) }
        guard step.index.mayHaveFallbackCopies else { return }
        let ids = Set(notifications.map(\.message.id))
        let copies = step.index.pending.filter { _, copy in
            guard copy.message.fallbackFor == first.notifierName, ids.contains(copy.message.id) else { return false }
            // Whoever has got an alarm from the fallback also gets its end there.
            let hasGotAlarm = step.index.sent.contains {
                $0.content.saysActive && $0.content.concernsSame(as: copy)
            }
            return copy.isReminder || !hasGotAlarm
        }
        step.remove(copies.map(\.entry))
    }

    /// Returns `true` for the waiting beginning of an alarm whose end people have got already. That happens when the
    /// parts of a partition meet again. Within one part, the notifications about an alarm are sent in their order.
    static func isOvertaken(_ item: FactIndex.Item<SiteNotification>, _ index: FactIndex) -> Bool {
        guard let key = item.content.alarm, item.content.saysActive, item.entry.isTimeTrusted,
            !index.sent.isEmpty, index.alarm(key) == nil
        else { return false }
        return index.sent.contains { entry, sent in
            let isEndByPeer = !sent.saysActive && entry.author != item.entry.author
            guard isEndByPeer, sent.concernsSame(as: item.content), entry.isTimeTrusted, let time = sent.message.time
            else { return false }
            // A failed attempt also leaves a record. The end is only known to be delivered once it has left the queue.
            return time > item.entry.time && !index.pending.contains { $0.content.isSameDelivery(as: sent) }
        }
    }

    // MARK: Review

    /// Removes the notifications that are overtaken or exceed a limit, and passes on those of removed notifiers.
    mutating func review(_ step: inout Step) {
        step.remove(step.index.pending.filter { Self.isOvertaken($0, step.index) }.map(\.entry))
        step.facts.commit()
        QueueLimit.joinSilences(&step)
        reviewWaiting(&step)
        Self.reviewDeliveryRecords(&step)
        problems = step.rules.notifiers.compactMap { Self.budgetProblem(of: $0, step) }
    }

    private mutating func reviewWaiting(_ step: inout Step) {
        let surplus = Set(QueueLimit.surplus(among: step.index.pending).map(\.entry.id))
        for (entry, notification) in step.index.pending {
            let hasLostNotifier = step.isRemoved(notifier: notification.notifier, of: entry)
            let isSurplus = surplus.contains(entry.id) && step.isResponsible(for: entry.author)
            guard hasLostNotifier || isSurplus else { continue }
            step.remove([entry])
            guard hasLostNotifier, let successor = Self.successor(for: notification, step) else {
                lost += 1
                continue
            }
            var moved = notification
            moved.notifier = successor.duty
            moved.notifierName = successor.name
            // The successor gets the faults that last as new ones.
            moved.faults = []
            step.add(.notification(moved))
        }
    }

    private static func reviewDeliveryRecords(_ step: inout Step) {
        step.remove(step.index.deliveryRecords.filter { step.isRemoved(notifier: $1, of: $0) }.map(\.entry))
        // The page may have come from a wrong `url`, which is corrected now.
        for (entry, var message) in step.index.unconfirmed where step.isRemoved(notifier: message.notifier, of: entry) {
            guard let namesake = step.rules.notifiers.first(where: { $0.name == message.notifierName }) else {
                continue
            }
            message.notifier = namesake.duty
            step.add(.unconfirmed(message))
        }
    }

    /// Returns the notifier that takes the place of a removed one: the one with its name, or a new one of an alarm that
    /// is still active.
    private static func successor(for notification: SiteNotification, _ step: Step) -> RuleSet.Notifier? {
        if let namesake = step.rules.notifiers.first(where: { $0.name == notification.notifierName }) {
            return namesake
        }
        guard !notification.isFallbackCopy, let alarm = notification.alarm.flatMap(step.index.alarm) else { return nil }
        return step.rules.notifiers.first {
            !alarm.notifierNames.contains($0.name) && isNotified($0.duty, of: alarm, step.index, step.rules)
        }
    }

    private static func budgetProblem(of notifier: RuleSet.Notifier, _ step: Step) -> RuleProblem? {
        guard let budget = notifier.policy.budget, step.duties.holds(notifier.duty) else {
            return nil
        }
        let queue = NotificationQueue(
            notifier.duty, rules: step.rules, index: step.index, siteTime: step.siteTime, age: step.age)
        let waiting = queue.overBudget
        guard waiting > 0 else { return nil }
        return RuleProblem(notifier.name, .budgetUsed(budget, waiting: waiting))
    }
}

extension Step {
    /// Returns `true` if no gateway has the notifier of an entry any more, and this gateway must clear that entry up.
    /// A gateway that stops offers no duties, and still has its notifiers.
    func isRemoved(notifier: DutyID, of entry: FactSet.Entry) -> Bool {
        rules.notifier(notifier) == nil && !rules.notifiersOfPeers.contains { $0.duty == notifier }
            && isAbandoned(notifier, of: entry.author)
    }
}
