import Duties
import Model

// The fact set stores a notification as *members*: pairs of a name and a string. Receivers get the members of the
// message under the same names. This file translates between that form and the typed values.

/// Takes typed values out of members. A member whose string cannot be read stays in ``rest``.
private struct MemberReader {
    var rest: [String: String]

    mutating func string(_ name: String) -> String? { rest.removeValue(forKey: name) }

    mutating func flag(_ name: String) -> Bool { string(name) != nil }

    mutating func value<Parsed>(_ name: String, _ parse: (String) -> Parsed?) -> Parsed? {
        guard let parsed = rest[name].flatMap(parse) else { return nil }
        rest[name] = nil
        return parsed
    }

    mutating func time(_ name: String) -> UnixTime? { value(name) { UnixTime(iso8601: $0) } }

    mutating func seconds(_ name: String) -> Duration? { value(name) { UInt32($0) }.map { .seconds($0) } }
}

extension [String: String] {
    /// Adds a member, unless it has no value.
    fileprivate mutating func add(_ name: String, _ value: String?) {
        if let value { self[name] = value }
    }

    fileprivate mutating func add(_ name: String, flag: Bool) {
        if flag { self[name] = "true" }
    }

    fileprivate mutating func add(_ name: String, seconds: Duration?) {
        add(name, seconds.map { String($0.components.seconds) })
    }
}

extension NotificationMessage {
    /// The message as names and strings.
    package var members: [String: String] {
        var members: [String: String] = unknownMembers
        if !alarm.isEmpty { members["alarm"] = alarm }
        if !text.isEmpty { members["text"] = text }
        // Receivers always get `series`. The record of a sent message has neither that nor a text.
        let isWhole = !alarm.isEmpty && !text.isEmpty
        if isWhole || !series.isEmpty { members["series"] = series }
        members.add("state", state?.rawValue)
        members.add("severity", severity?.rawValue)
        members.add("value", value)
        members.add("unit", unit)
        members.add("limit", limit)
        members.add("measured", measuredAt?.iso8601)
        members.add("since", activeSince?.iso8601)
        members.add("gateway", gateway)
        members.add("site", site)
        members.add("time", time?.iso8601)
        members.add("id", id)
        members.add("fallback_for", fallbackFor)
        return members
    }

    init(members: [String: String]) {
        var reader = MemberReader(rest: members)
        alarm = reader.string("alarm") ?? ""
        text = reader.string("text") ?? ""
        series = reader.string("series") ?? ""
        state = reader.value("state", State.init)
        severity = reader.value("severity", AlarmRule.Severity.init)
        value = reader.string("value")
        unit = reader.string("unit")
        limit = reader.string("limit")
        measuredAt = reader.time("measured")
        activeSince = reader.time("since")
        gateway = reader.string("gateway")
        site = reader.string("site")
        time = reader.time("time")
        id = reader.string("id")
        fallbackFor = reader.string("fallback_for")
        unknownMembers = reader.rest
    }
}

private let commandWaitsMember: String = "command_waits"

extension ActiveAlarm {
    var storedMembers: [String: String] {
        var members: [String: String] = message.members
        members.add(commandWaitsMember, flag: isCommandWaiting)
        return members
    }

    mutating func restore(from storedMembers: [String: String]) {
        var reader = MemberReader(rest: storedMembers)
        isCommandWaiting = reader.flag(commandWaitsMember)
        message = NotificationMessage(members: reader.rest)
    }
}

/// The form in which the fact set stores waiting notifications and all records of deliveries.
struct StoredNotification {
    let notifier: DutyID
    let notifierName: String
    var alarm: AlarmKey?
    var members: [String: String] = [:]
    var faults: [Fault] = []

    /// The record of a delivery that it stands for.
    var deliveryRecord: FactSet.Content {
        guard alarm == nil, faults.isEmpty else { return .sent(SiteNotification(self)) }
        if members.isEmpty { return .budgetUse(notifier: notifier) }
        return UnconfirmedMessage(self).map(FactSet.Content.unconfirmed) ?? .sent(SiteNotification(self))
    }
}

extension SiteNotification {
    var stored: StoredNotification {
        var members: [String: String] = message.members
        members.add("lasted", seconds: notes.lasted)
        members.add("waited", seconds: notes.waited)
        members.add("still_wrong", notes.stillWrong)
        members.add("guess", flag: notes.isProvisional)
        members.add("cause", notes.cause?.rawValue)
        members.add("flapping", flag: notes.digest.isFlapping)
        members.add("acknowledged", flag: notes.digest.wasAcknowledged)
        members.add("gather", seconds: notes.digest.gatherTime)
        members.add("sensor", notes.digest.sensorTitle)
        if notes.digest.otherSensors > 0 { members["others"] = String(notes.digest.otherSensors) }
        return StoredNotification(
            notifier: notifier, notifierName: notifierName, alarm: alarm, members: members, faults: faults)
    }

    init(_ stored: StoredNotification) {
        var reader = MemberReader(rest: stored.members)
        var notes = NotificationNotes()
        notes.lasted = reader.seconds("lasted")
        notes.waited = reader.seconds("waited")
        notes.stillWrong = reader.string("still_wrong")
        notes.isProvisional = reader.flag("guess")
        // Stored notifications may have it, and it must not pass for a member of their message.
        _ = reader.flag(commandWaitsMember)
        notes.cause = reader.value("cause", NotificationNotes.AlarmCause.init)
        notes.digest.isFlapping = reader.flag("flapping")
        notes.digest.wasAcknowledged = reader.flag("acknowledged")
        notes.digest.gatherTime = reader.seconds("gather")
        notes.digest.sensorTitle = reader.string("sensor")
        notes.digest.otherSensors = Int(reader.value("others") { UInt16($0) } ?? 0)
        self.init(
            notifier: stored.notifier, notifierName: stored.notifierName, alarm: stored.alarm,
            message: NotificationMessage(members: reader.rest), notes: notes, faults: stored.faults)
    }
}

// The members of an unconfirmed message have a prefix, which tells its record from that of an ended alarm.
extension UnconfirmedMessage {
    private static let prefix: String = "?"

    var stored: StoredNotification {
        var members: [String: String] = Dictionary(message.members.map { (Self.prefix + $0.key, $0.value) }) { $1 }
        members["order"] = String(order)
        members["attempts"] = String(attempts)
        members["signatures"] = signatures.map { String($0, radix: 36) }.joined(separator: " ")
        members.add("overtaken", flag: isOvertaken)
        return StoredNotification(notifier: notifier, notifierName: notifierName, members: members)
    }

    /// Returns `nil` for any other record.
    fileprivate init?(_ stored: StoredNotification) {
        var reader = MemberReader(rest: stored.members)
        guard let signatures = reader.string("signatures") else { return nil }
        let members = reader.rest.filter { $0.key.hasPrefix(Self.prefix) }.map {
            (String($0.key.dropFirst()), $0.value)
        }
        self.init(
            notifier: stored.notifier, notifierName: stored.notifierName,
            message: NotificationMessage(members: Dictionary(members) { $1 }),
            order: reader.value("order") { Int($0) } ?? 0,
            attempts: Int(reader.value("attempts") { UInt8($0) } ?? 0),
            signatures: signatures.split(separator: " ").compactMap { UInt64($0, radix: 36) },
            isOvertaken: reader.flag("overtaken"))
    }
}
