import Model

/// Makes one message for people of several notifications, with the times that they need to understand it.
///
///     farm: ALARM frost: air/t is 1 °C, below 2 (at 03:10)
///     farm: cleared door: shed/contact is 0 (it began 20 times from 03:10 to 04:12)
///     farm: 2 earlier events: cleared frost: air/t is 5 °C (active from 03:10 to 03:40); cleared door: …
///     farm: fault ended: 2 devices were out of reach (air and heater) (from 03:50 to 03:55)
struct Digest {
    typealias Topic = NotificationQueue.Topic
    typealias Item = NotificationQueue.Item

    /// A message that is older says when it was made.
    private static let lateness = Duration.seconds(120)
    private static let listedEvents = 8

    let rules: RuleSet
    let zone: TimeZoneRules
    let siteTime: Timestamp

    /// Returns a message and the notifications that it covers. It concerns the first topic, or all if they are late.
    ///
    /// - Parameter topics: At least one. Several must all be past.
    func message(about topics: [Topic]) -> (items: [Item], message: NotificationMessage) {
        let isBacklog = topics.count > 1 && topics.contains { $0.first.age > Self.lateness }
        // People still take an alarm for active whose end is the first that waits.
        let ends = topics.filter { $0.subject != .history && !$0.first.content.saysActive }
        let others = topics.filter { topic in !ends.contains { $0.subject == topic.subject } }
        let covered = isBacklog ? ends + others : [topics[0]]
        let items = covered.flatMap(\.items)
        let lines = covered.flatMap { self.lines(about: $0, isDated: isBacklog) }
        var message = (covered[0].current.last ?? covered[0].last).content.message
        let more = lines.count > Self.listedEvents ? "; and \(lines.count - Self.listedEvents) more" : ""
        var text = lines.prefix(Self.listedEvents).joined(separator: "; ") + more
        if isBacklog {
            text = "\(lines.count) earlier events: " + text
            message = NotificationMessage(
                alarm: "(summary)", state: .history, severity: .info, gateway: message.gateway, site: message.site,
                time: message.time, id: message.id)
        }
        if items.count > 1 { message.id = Self.id(of: message, joining: items) }
        message.text = items[0].content.message.senderPrefix + text
        return (items, message)
    }

    private func lines(about topic: Topic, isDated: Bool) -> [String] {
        switch topic.subject {
        case .alarm: return [line(topic.last, remark: remark(about: topic, isDated: isDated))]
        case .history: return topic.items.reversed().map { line($0, remark: nil) }
        case .faults: return lines(aboutFaults: topic.items, isDated: isDated)
        }
    }

    /// Returns one message for the sensors of one rule that have fallen silent together, or have returned.
    func message(aboutSilences topics: [Topic]) -> (items: [Item], message: NotificationMessage) {
        let items = topics.flatMap(\.items)
        let last = topics[0].last
        var message = last.content.message
        let sensors = FaultText.list(
            topics.compactMap { $0.last.content.notes.digest.sensorTitle },
            unnamed: topics.reduce(0) { $0 + $1.last.content.notes.digest.otherSensors })
        let (word, state) = last.content.saysActive ? ("ALARM", "are silent") : ("cleared", "send again")
        let isReminder = items.allSatisfy(\.content.isReminder)
        let note = isReminder ? AlarmHandling.reminder : remark(about: topics[0], isDated: false)
        let remark = note.map { " (\($0))" } ?? ""
        message.text = "\(message.senderPrefix)\(word) \(message.alarm): \(sensors) \(state)" + remark
        message.id = Self.id(of: message, joining: items)
        return (items, message)
    }

    /// Returns the lines about faults. Only the last notification about each fault counts, and lasting faults come
    /// first.
    private func lines(aboutFaults items: [Item], isDated: Bool) -> [String] {
        let latest = items.reversed().flatMap { item in item.content.faults.map { (fault: $0, item: item) } }
            .distinct(by: \.fault.id)
        let lasting = latest.filter(\.item.content.saysActive)
        let ended = latest.filter { !$0.item.content.saysActive }
        let beginning = { (item: Item) in item.age + (item.content.notes.lasted ?? .zero) }
        var lines: [String] = []
        if let age = lasting.map(\.item).map(beginning).max() {
            let since = siteTime.isTrusted ? "since \(time(ago: age))" : "for \(age.wholeUnits.text)"
            lines.append("\(FaultText(rules).beginning(of: lasting.map(\.fault))) (\(since))")
        }
        if let last = ended.first?.item {
            let first = items.filter { !$0.content.saysActive }.map(beginning).max() ?? last.age
            let end = time(ago: last.age + (last.content.notes.waited ?? .zero))
            let span = first > last.age ? "from \(time(ago: first)) to \(end)" : date(of: last, isNeeded: isDated)
            let remainder = FaultText.remainder(last.content.notes.stillWrong)
            lines.append(FaultText(rules).end(of: ended.map(\.fault)) + (span.map { " (\($0))" } ?? "") + remainder)
        }
        // The notifications that have come from a replaced notifier have only their texts.
        return lines
            + items.reversed().filter(\.content.faults.isEmpty).map {
                line($0, remark: date(of: $0, isNeeded: isDated))
            }
    }

    private func remark(about topic: Topic, isDated: Bool) -> String? {
        let beginnings = topic.items.count { $0.content.saysActive && !$0.content.isReminder }
        let last = topic.last.content
        let span = "from \(time(of: topic.first)) to \(time(of: topic.last))"
        if beginnings > 1 { return "it began \(beginnings) times \(span)" }
        if beginnings == 1, !last.saysActive {
            let first = topic.first.content.message
            let value = first.value.map { ", at first \($0)" + (first.unit.map { " " + $0 } ?? "") } ?? ""
            return topic.first.content.saysActive ? "active \(span)" + value : "it began once more \(span)"
        }
        if last.notes.digest.isFlapping, last.saysActive, topic.last.age <= Self.lateness {
            return "it keeps changing; its end is told after \(NotificationQueue.calmTime.text) of calm"
        }
        return date(of: topic.last, isNeeded: isDated)
    }

    private func date(of item: Item, isNeeded: Bool) -> String? {
        guard isNeeded || item.age > Self.lateness else { return nil }
        return (siteTime.isTrusted ? "at " : "") + time(of: item)
    }

    private func time(of item: Item) -> String { time(ago: item.age) }

    /// Returns a time such as `03:10`, with the date if that was on another day. `12 min ago` without a trusted clock.
    private func time(ago age: Duration) -> String {
        guard siteTime.isTrusted else { return "\(age.wholeUnits.text) ago" }
        func local(_ time: UnixTime) -> String {
            UnixTime(time.rawValue + Int64(zone.offset(at: time.rawValue / 1000)) * 1000).iso8601
        }
        let text = local(siteTime.wall.earlier(by: age))
        let clock = String(text.dropFirst(11).prefix(5))
        return text.prefix(10) == local(siteTime.wall).prefix(10) ? clock : "\(text.prefix(10)) \(clock)"
    }

    private func line(_ item: Item, remark: String?) -> String {
        let message = item.content.message
        return message.text.trimmingPrefix(message.senderPrefix) + (remark.map { " (\($0))" } ?? "")
    }

    /// Returns the id of a message that joins several notifications. It changes when a further one joins.
    private static func id(of message: NotificationMessage, joining items: [Item]) -> String {
        "\(message.id ?? "")-\(items.count)"
    }
}
