import Duties
import Model

/// The notifications that wait for their delivery. They are in the ledger, so that any gateway with the notifier can
/// send them.
///
/// Invariant: after ``review(_:)``, the gateway that is responsible for them keeps at most ``QueueLimit/total``.
struct Outbox: Sendable {
    /// An alarm flaps if it has begun so often within that time.
    static let flappingCount = 3
    static let flappingTime = Duration.seconds(1800)

    /// Notifications that this gateway has dropped, as too many waited or their notifier was removed.
    private(set) var lost: UInt64 = 0
    private(set) var conditions: [Condition] = []

    /// `true` if the notifier has got the alarm, or will get it.
    static func isNotified(_ notifier: DutyID, of alarm: ActiveAlarm, _ index: LedgerIndex, _ rules: RuleSet) -> Bool {
        guard !index.has(.withheld, alarm.key) else { return false }
        if alarm.notifiers.contains(notifier) { return true }
        let rule = rules.alarms.first { $0.duty == alarm.key.duty }?.rule
        let escalation = !index.has(.escalated, alarm.key) ? [] : rule?.escalation ?? []
        return rules.duties(ofNotifiers: alarm.notifierNames + (rule?.notify ?? []) + escalation).contains(notifier)
    }

    /// Adds the members that name the sender, and an id that stays the same in all attempts.
    ///
    /// - Parameter notes: Further members for the ``Digest``.
    static func notify(
        _ notifiers: [DutyID], _ content: [String: String], about alarm: AlarmKey?, faults: [Fault] = [],
        notes: [String: String] = [:],
        _ step: inout Step
    ) {
        var members = content
        members["gateway"] = step.name
        members["site"] = step.rules.siteName
        members["time"] = step.wall.iso8601
        members["text"] = "\(step.rules.siteName ?? step.name): \(content["text"] ?? "")"
        members["id"] = step.ledger.set.nextID(origin: step.run).description
        let isFlapping = alarm != nil && isFlapping(members, step)
        func add(for duty: DutyID, _ notifier: RuleSet.Notifier?, primary: String? = nil) {
            var own = members
            if notifier?.policy.summarizes == true { own.merge(notes) { $1 } }
            own[SiteNotification.primaryKey] = primary
            if isFlapping, notifier?.policy.summarizes == true { own[SiteNotification.flappingKey] = "true" }
            step.add(
                .notification(
                    SiteNotification(
                        notifier: duty, notifierName: notifier?.name ?? "", alarm: alarm, members: own, faults: faults))
            )
        }
        let known = step.rules.notifiers
        for duty in notifiers {
            let notifier = known.first { $0.duty == duty }
            add(for: duty, notifier)
            guard let name = notifier?.name else { continue }
            for fallback in known where fallback.policy.fallback?.primary == name && !notifiers.contains(fallback.duty)
            {
                add(for: fallback.duty, fallback, primary: name)
            }
        }
    }

    private static func isFlapping(_ members: [String: String], _ step: Step) -> Bool {
        let beginnings = step.index.events.count { entry, event in
            event.state == "active" && event.alarm == members["alarm"] && event.series == members["series"]
                && step.age(of: entry) < flappingTime
        }
        return beginnings >= flappingCount && members["since"] == nil
    }

    /// Counts a delivered message for the budget, and removes its copies from the fallbacks.
    static func recordDelivered(_ notifications: [SiteNotification], _ step: inout Step) {
        guard let first = notifications.first else { return }
        if step.rules.notifiers.contains(where: { $0.duty == first.notifier && $0.policy.budget != nil }) {
            step.add(.sent(SiteNotification(notifier: first.notifier, notifierName: "", alarm: nil, members: [:])))
        }
        let ids = Set(notifications.compactMap { $0.members["id"] })
        let copies = step.index.pending.filter { _, copy in
            guard copy.primary == first.notifierName, ids.contains(copy.members["id"] ?? "") else { return false }
            // Whoever has got an alarm from the fallback also gets its end there.
            return copy.isReminder
                || !step.index.sent.contains { $0.content.saysActive && $0.content.concernsSame(as: copy) }
        }
        step.remove(copies.map(\.entry))
    }

    /// `true` if people have got later news of its alarm already. That happens when the parts of a partition meet
    /// again. The notifications of one part about one alarm are sent in their order, so their records are never later
    /// than one that waits.
    static func isOvertaken(_ item: LedgerIndex.Item<SiteNotification>, _ index: LedgerIndex) -> Bool {
        guard item.content.alarm != nil, item.content.saysActive, item.entry.isTimeTrusted else { return false }
        return index.sent.contains { entry, sent in
            guard sent.concernsSame(as: item.content), !sent.saysActive, entry.isTimeTrusted,
                entry.author != item.entry.author, let time = sent.members["time"]
            else { return false }
            // Times in this form sort as texts.
            return time > item.entry.time.iso8601 && item.content.alarm.flatMap(index.alarm) == nil
        }
    }

    /// The notifier that takes the place of a removed one: that with its name, or a new one of an alarm that is still
    /// active.
    private static func successor(for notification: SiteNotification, _ step: Step) -> RuleSet.Notifier? {
        if let namesake = step.rules.notifiers.first(where: { $0.name == notification.notifierName }) {
            return namesake
        }
        guard notification.primary == nil, let alarm = notification.alarm.flatMap(step.index.alarm) else { return nil }
        return step.rules.notifiers.first {
            !alarm.notifierNames.contains($0.name) && isNotified($0.duty, of: alarm, step.index, step.rules)
        }
    }

    mutating func review(_ step: inout Step) {
        step.remove(step.index.pending.filter { Self.isOvertaken($0, step.index) }.map(\.entry))
        step.ledger.commit()
        // A gateway that stops offers no duties, and still has its notifiers.
        func isGone(_ item: LedgerIndex.Item<SiteNotification>) -> Bool {
            !step.rules.notifiers.contains { $0.duty == item.content.notifier }
                && step.isAbandoned(item.content.notifier, of: item.entry.author)
        }
        QueueLimit.joinSilences(&step)
        let surplus: Set<RuleLedger.EntryID> = Set(QueueLimit.surplus(among: step.index.pending).map(\.entry.id))
        var moved: [SiteNotification] = []
        for item in step.index.pending.reversed() {
            let (entry, notification) = item
            if isGone(item), let successor = Self.successor(for: notification, step) {
                // Its faults are left out: the successor is told of those that last as of new ones.
                moved.append(
                    SiteNotification(
                        notifier: successor.duty, notifierName: successor.name, alarm: notification.alarm,
                        members: notification.members))
            } else if isGone(item) || surplus.contains(entry.id) && step.isResponsible(for: entry.author) {
                lost += 1
            } else {
                continue
            }
            step.remove([entry])
        }
        for notification in moved.reversed() { step.add(.notification(notification)) }
        for (entry, sent) in step.index.sent.filter(isGone) {
            step.remove([entry])
            // The page may have come from a wrong `url`, which is corrected now.
            guard sent.isUnconfirmed, let successor = Self.successor(for: sent, step) else { continue }
            step.add(
                .sent(
                    SiteNotification(
                        notifier: successor.duty, notifierName: successor.name, alarm: nil, members: sent.members)))
        }
        conditions = step.rules.notifiers.compactMap { notifier in
            guard let budget = notifier.policy.budget, step.duties.holds(notifier.duty) else { return nil }
            let waiting = NotificationQueue(
                notifier.duty, rules: step.rules, index: step.index, siteTime: step.siteTime, age: step.age
            ).overBudget
            let text =
                "notifier \(notifier.name) has used its budget of \(budget.messages) in \(budget.period.text); waiting: \(waiting)"
            return waiting == 0 ? nil : Condition(.notifierBudgetUsed, notifier.name, text)
        }
    }
}

extension SiteNotification {
    /// `true` for the record that counts one sent message. Earlier versions keep and remove it like that of an ended
    /// alarm.
    var isTally: Bool { members.isEmpty }
}
