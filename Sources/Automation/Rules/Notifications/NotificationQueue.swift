import Duties
import Model

/// One message of a notifier, for one or more notifications.
package struct Delivery: Sendable {
    /// The entries of the notifications that it covers.
    package let ids: [FactSet.EntryID]
    let message: NotificationMessage
    /// `true` if it concerns a critical alarm that is active.
    package let isCritical: Bool
    let alarms: Set<AlarmKey>
    let faults: [Fault]
    /// `true` if a recent alarm waits, in this message or behind it, and no peer is likely to have delivered it.
    var needsQuickRetry: Bool = false

    /// Identifies the message for its receiver. It is the same in all attempts.
    package var id: String { message.id ?? "" }

    /// The message as its receiver gets it.
    package var members: [String: String] { message.members }

    /// `true` for one of the ``UnconfirmedMessages``, which has left the queue.
    package var isRepeat: Bool { ids.isEmpty }

    /// `true` if the earlier message must not arrive after this one.
    func replaces(_ earlier: Delivery) -> Bool {
        !alarms.isDisjoint(with: earlier.alarms) || faults.contains { earlier.faults.contains(where: $0.isSame) }
    }
}

/// The notifications that wait for one notifier, by urgency. Those about one alarm keep their order.
///
/// | order | notifications about |
/// |---|---|
/// | first | active alarms, by their severity. Faults that last count as warnings |
/// | then | what has ended, and history |
///
/// | they wait | until |
/// |---|---|
/// | for people, the end of an alarm that flaps, and all that follows it | it has not changed for 5 min, or for an hour. People take it for active meanwhile. A new beginning of a critical or acknowledged alarm does not wait |
/// | for people, a silence or its end | other sensors that have vanished with it have followed |
/// | for people, faults whose cause has just ended | their end can be told in the same sentence |
/// | faults, after a failed attempt to report what may be this board's own outage | something has answered, or for an hour |
/// | the copies of a fallback | its primary has had its time |
/// | all, when the budget is used up | its oldest message has left the period. Critical alarms have a reserve, but not their reminders |
struct NotificationQueue {
    typealias Item = (id: FactSet.EntryID, content: SiteNotification, age: Duration)

    /// The notifications about one alarm, or all about faults, or all history. The oldest is first, and there is at
    /// least one.
    struct Topic {
        enum Subject: Hashable {
            case alarm(AlarmKey)
            case faults
            case history

            init(_ notification: SiteNotification) {
                switch notification.alarm {
                case let key?: self = .alarm(key)
                case nil: self = notification.message.isAboutFaults ? .faults : .history
                }
            }
        }

        let subject: Subject
        var items: [Item]

        var first: Item { items[0] }
        var last: Item { items[items.count - 1] }

        /// The notifications that describe something that is active now.
        var current: [Item] {
            guard subject == .faults else { return last.content.saysActive ? [last] : [] }
            return items.indices.filter { place in
                let later = items[(place + 1)...].flatMap(\.content.faults)
                let content = items[place].content
                return content.saysActive
                    && (content.faults.isEmpty || content.faults.contains { !later.contains(where: $0.isSame) })
            }.map { items[$0] }
        }

        /// The rule of the alarm, if the topic has only beginnings and ends of a silence; otherwise `nil`.
        var silentRule: DutyID? {
            items.allSatisfy(\.content.isJoinableSilence) ? first.content.alarm?.duty : nil
        }

        fileprivate var urgency: Urgency {
            let item = subject == .faults ? current.first : last.content.saysActive ? last : nil
            return item.map { Urgency(ofActive: $0.content) } ?? .past
        }
    }

    /// The most urgent is first.
    enum Urgency: Comparable {
        case critical, warning, info, past

        init(ofActive notification: SiteNotification) {
            switch notification.message.severity {
            case .critical: self = .critical
            case .warning, nil: self = .warning
            case .info: self = .info
            }
        }
    }

    /// The end of a flapping alarm waits for this time without a change, so that people get fewer messages.
    static let calmTime = Duration.seconds(300)
    private static let longestHold = Duration.seconds(3600)
    /// No more notifications of one alarm are held back, as ``QueueLimit`` would soon drop some.
    private static let mostHeld = 200
    /// Seconds matter to an alarm of this age. Later, they are not worth the traffic of more attempts.
    private static let recentTime: Duration = .seconds(900)

    private let policy: NotifierPolicy
    private let rules: RuleSet
    private let siteTime: Timestamp
    /// The topics that are due, the most urgent first.
    private let topics: [(topic: Topic, urgency: Urgency)]
    /// The topics about silent sensors, also those that are not due.
    private let silences: [Topic]
    /// The number of messages that were sent within the period of the budget.
    private let usedBudget: Int

    /// - Parameters:
    ///   - recovering: Has a key for each notified fault that is over, and whose end is not notified yet.
    ///   - holdsFaults: `true` keeps all notifications about faults back.
    init(
        _ notifier: DutyID, rules: RuleSet, index: FactIndex, siteTime: Timestamp,
        recovering: [Fault.ID: Duration] = [:],
        holdsFaults: Bool = false,
        age: (FactSet.Entry) -> Duration
    ) {
        let policy = rules.notifier(notifier)?.policy ?? NotifierPolicy()
        var all: [Topic] = []
        var places: [Topic.Subject: Int] = Dictionary(minimumCapacity: index.pending.count)
        for item in index.pending where item.content.notifier == notifier && !Outbox.isOvertaken(item, index) {
            let subject = Topic.Subject(item.content)
            let waiting: Item = (item.entry.id, item.content, age(item.entry))
            let place = places[subject] ?? all.count
            if place < all.count {
                all[place].items.append(waiting)
            } else {
                places[subject] = place
                all.append(Topic(subject: subject, items: [waiting]))
            }
        }
        self.policy = policy
        self.rules = rules
        silences = all.filter { $0.silentRule != nil }
        if holdsFaults { all.removeAll { $0.subject == .faults } }
        if policy.summarizes { all.removeAll { Self.expectsNews(of: $0, index, recovering) } }
        self.siteTime = siteTime
        // A program gets each event of a long series, and that must not delay a single one.
        func place(_ entry: (topic: Topic, urgency: Urgency)) -> (Urgency, Int) {
            (entry.urgency, !policy.summarizes && entry.topic.items.count > 2 ? 1 : 0)
        }
        topics = all.filter { Self.isDue($0, policy, index) }.map { (topic: $0, urgency: $0.urgency) }.sorted {
            place($0) < place($1)
        }
        let period = policy.budget?.period ?? .zero
        usedBudget = index.budgetUses.count { $0.content == notifier && age($0.entry) < period }
    }

    /// Returns `true` if the topic should wait, as further sensors or the end of its faults are about to follow.
    private static func expectsNews(of topic: Topic, _ index: FactIndex, _ recovering: [Fault.ID: Duration]) -> Bool {
        if let rule = topic.silentRule {
            return topic.last.age < topic.last.content.notes.digest.gatherTime ?? .zero
                && index.alarms.contains { $0.content.isSilence && $0.content.key.duty == rule }
        }
        let faults = topic.current.flatMap(\.content.faults)
        return !faults.isEmpty && faults.allSatisfy { recovering[$0.id] != nil }
    }

    private static func isDue(_ topic: Topic, _ policy: NotifierPolicy, _ index: FactIndex) -> Bool {
        var delay = Duration.zero
        if let fallback = policy.fallback, topic.items.allSatisfy(\.content.isFallbackCopy) {
            delay = fallback.delay + (topic.last.content.notes.digest.gatherTime ?? .zero)
        }
        let isEndOfFlapping = topic.first.content.notes.digest.isFlapping && !topic.first.content.saysActive
        guard isEndOfFlapping, topic.items.count < mostHeld else { return topic.first.age >= delay }
        // Two parts of a partition may each end an alarm. People who have got one end no longer take it for active.
        if index.sent.contains(where: { !$0.content.saysActive && $0.content.concernsSame(as: topic.first.content) }) {
            return topic.first.age >= delay
        }
        // Whoever has acknowledged an alarm no longer expects anything of it.
        let wasAcknowledged =
            topic.urgency != .past && topic.items.contains(where: \.content.notes.digest.wasAcknowledged)
        if topic.urgency == .critical || wasAcknowledged { return topic.last.age >= delay }
        return topic.last.age >= calmTime + delay || topic.first.age >= longestHold + delay
    }

    private func isWithinBudget(_ topic: Topic, _ urgency: Urgency) -> Bool {
        let hasReserve = urgency == .critical && !topic.items.allSatisfy(\.content.isReminder)
        return policy.budget.map { usedBudget < $0.messages - (hasReserve ? 0 : $0.reserve) } ?? true
    }

    /// The number of notifications that would be sent but for the budget.
    var overBudget: Int {
        topics.filter { !isWithinBudget($0.topic, $0.urgency) }.reduce(0) { $0 + $1.topic.items.count }
    }

    /// `true` if a change of an alarm waits that is only minutes old.
    var hasRecentAlarm: Bool {
        topics.contains { topic, urgency in
            isWithinBudget(topic, urgency)
                && topic.items.contains {
                    $0.content.alarm != nil && !$0.content.isReminder && $0.age < Self.recentTime
                }
        }
    }

    /// The message to deliver next; `nil` if none is due.
    var next: Delivery? {
        guard let (topic, urgency) = topics.first(where: isWithinBudget) else { return nil }
        var items = [topic.first]
        var message = topic.first.content.message
        if let zone = policy.readerZone {
            // The topics are sorted, so all that follow a past one are past too.
            let covered = urgency == .past ? topics.filter(isWithinBudget).map(\.topic) : [topic]
            let digest = Digest(rules: rules, zone: zone, siteTime: siteTime)
            let together = silences.filter {
                $0.silentRule == topic.silentRule && $0.last.content.saysActive == topic.last.content.saysActive
            }
            let areSeveral = together.count > 1 || together.first?.last.content.notes.digest.otherSensors ?? 0 > 0
            (items, message) =
                areSeveral ? digest.message(aboutSilences: together) : digest.message(about: covered)
        }
        return Delivery(
            ids: items.map(\.id), message: message, isCritical: urgency == .critical,
            alarms: Set(items.compactMap(\.content.alarm)), faults: items.flatMap(\.content.faults))
    }
}
