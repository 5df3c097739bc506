import Duties
import Model

/// Keeps the waiting notifications within their limits. It first joins the ones that people get in one message anyway,
/// and then gives up the least important.
enum QueueLimit {
    typealias Item = FactIndex.Item<SiteNotification>

    /// The notifications of one notifier about one alarm.
    private struct Subject: Hashable {
        let notifier: DutyID
        let alarm: AlarmKey?

        init(_ notification: SiteNotification) {
            notifier = notification.notifier
            alarm = notification.alarm
        }
    }

    /// The beginnings or the ends of silences that share a message.
    private struct Group: Hashable {
        let notifier: DutyID
        let rule: DutyID?
        let isActive: Bool
        let primary: String?
    }

    /// The most important is first.
    private enum Importance: Comparable {
        /// The last notification about an alarm, or a message about faults.
        case current(NotificationQueue.Urgency)
        /// History, or an event that a later one of its alarm has replaced.
        case earlier(NotificationQueue.Urgency)
    }

    /// The most waiting notifications of all notifiers together, so that the fact set fits a message.
    static let total: Int = 1024
    /// The most earlier events for each notifier.
    private static let earlierEvents: Int = 256
    /// A message names so many sensors, and counts the others.
    private static let namedSensors: Int = 4

    /// Replaces the notifications of the sensors that a message would only count by one with their number.
    static func joinSilences(_ step: inout Step) {
        guard step.index.pending.count > total else { return }
        let bySubject: [Subject: [Item]] = Dictionary(grouping: step.index.pending) { Subject($0.content) }
        let single = step.index.pending.filter { entry, notification in
            notification.isJoinableSilence && step.isResponsible(for: entry.author)
                && bySubject[Subject(notification)]?.count == 1
        }
        let groups: [Group: [Item]] = Dictionary(grouping: single) { _, content in
            Group(
                notifier: content.notifier, rule: content.alarm?.duty, isActive: content.saysActive,
                primary: content.message.fallbackFor)
        }
        for group in groups.values.sorted(by: { $0[0].entry.id < $1[0].entry.id }) where group.count > namedSensors + 1
        {
            let counted = group.dropFirst(namedSensors)
            var joined = group[group.count - 1].content
            let sensors = counted.reduce(0) { $0 + 1 + $1.content.notes.digest.otherSensors }
            joined.notes.digest.otherSensors = sensors - 1
            // ``LastNotifications`` would correct what people have last heard of each of these alarms.
            let subjects = Set(counted.map { Subject($0.content) })
            step.remove((counted + step.index.sent.filter { subjects.contains(Subject($0.content)) }).map(\.entry))
            step.add(.notification(joined))
        }
        step.facts.commit()
    }

    /// Returns the notifications that exceed a limit. Of equally important ones, these are the oldest.
    static func surplus(among pending: [Item]) -> [Item] {
        guard pending.count > earlierEvents else { return [] }
        var subjects: Set<Subject> = []
        let ranked: [(item: Item, importance: Importance)] = pending.reversed().map { item in
            let notification = item.content
            let urgency = NotificationQueue.Urgency(ofActive: notification)
            let isLatest = notification.alarm != nil && subjects.insert(Subject(notification)).inserted
            guard isLatest || !notification.faults.isEmpty else { return (item, .earlier(urgency)) }
            return (item, .current(notification.saysActive ? urgency : .past))
        }
        var counts: [DutyID: Int] = [:]
        var kept = 0
        return ranked.sorted { $0.importance < $1.importance }.filter { item, importance in
            if case .earlier = importance {
                counts[item.content.notifier, default: 0] += 1
                if counts[item.content.notifier, default: 0] > earlierEvents { return true }
            }
            kept += 1
            return kept > total
        }.map(\.item)
    }
}
