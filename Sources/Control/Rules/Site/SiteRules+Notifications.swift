package import Duties
import Model

// The notifications that wait for their delivery.
extension SiteRules {
    /// For each notifier. Of older ones, only the last word about each alarm stays.
    private static let notificationLimit = 256
    /// Of those that wait for any notifier, and of those that were sent, so that the ledger fits a message.
    static let totalLimit = 1024

    /// The notification to deliver next; `nil` if there is none, or while a peer may know that it was delivered.
    package func nextNotification(for notifier: DutyID) -> (id: RuleLedger.EntryID, content: SiteNotification)? {
        exchange.isWaiting
            ? nil : index.pending.first { $0.content.notifier == notifier }.map { ($0.entry.id, $0.content) }
    }

    /// `true` if the notifier has been told of an alarm or a fault that has not ended.
    package func hasTrouble(for notifier: DutyID) -> Bool {
        index.alarms.contains { isTold(notifier, of: $0.content) }
            || index.toldFaults.contains { $0.content.notifier == notifier }
    }

    func isTold(_ notifier: DutyID, of alarm: ActiveAlarm) -> Bool {
        guard index.mark(.withheld, of: alarm.key) == nil else { return false }
        if alarm.notifiers.contains(notifier) { return true }
        let rule = rules.alarms.first { $0.duty == alarm.key.duty }?.rule
        let escalation = index.mark(.escalated, of: alarm.key) == nil ? [] : rule?.escalation ?? []
        return rules.duties(ofNotifiers: alarm.notifierNames + (rule?.notify ?? []) + escalation).contains(notifier)
    }

    /// Adds the members that name the sender, and an id that stays the same in all attempts.
    mutating func notify(
        _ notifiers: [DutyID], _ content: [String: String], about alarm: AlarmKey?, faults: [Fault] = [], _ step: Step
    ) {
        var members = content
        members["gateway"] = name
        members["site"] = rules.siteName
        members["time"] = step.wall.iso8601
        members["text"] = "\(rules.siteName ?? name): \(content["text"] ?? "")"
        members["id"] = ledger.nextID(origin: run).description
        for duty in notifiers {
            let name = rules.notifiers.first { $0.duty == duty }?.name ?? ""
            add(
                .notification(
                    SiteNotification(notifier: duty, notifierName: name, alarm: alarm, members: members, faults: faults)
                ),
                step)
        }
    }

    mutating func reviewNotifications(_ step: Step) {
        // A gateway that stops offers no duties, and still has its notifiers.
        func isGone(_ item: LedgerIndex.Item<SiteNotification>) -> Bool {
            !rules.notifiers.contains { $0.duty == item.content.notifier }
                && isAbandoned(item.content.notifier, of: item.entry.author, step)
        }
        var counts: [DutyID: Int] = [:]
        var subjects: [DutyID: Set<AlarmKey>] = [:]
        var moved: [SiteNotification] = []
        for (place, item) in index.pending.reversed().enumerated() {
            let (entry, notification) = item
            counts[notification.notifier, default: 0] += 1
            let isLastWord =
                notification.alarm.map { subjects[notification.notifier, default: []].insert($0).inserted } ?? false
            let isSurplus =
                counts[notification.notifier] ?? 0 > Self.notificationLimit && !isLastWord || place >= Self.totalLimit
            if isGone(item), let successor = rules.notifiers.first(where: { $0.name == notification.notifierName }) {
                // Its faults are left out: the successor is told of those that last as of new ones.
                moved.append(
                    SiteNotification(
                        notifier: successor.duty, notifierName: successor.name, alarm: notification.alarm,
                        members: notification.members))
            } else if isGone(item) || isSurplus && isResponsible(for: entry.author, step) {
                lostNotifications += 1
            } else {
                continue
            }
            remove([entry])
        }
        for notification in moved.reversed() { add(.notification(notification), step) }
        remove(index.sent.filter(isGone).map(\.entry))
    }
}
