import Model

/// The beginning or end of an alarm.
package struct AlarmChange: Hashable, Sendable {
    /// The value that an alarm has compared.
    struct Measurement: Hashable, Sendable {
        let value: Double
        let unit: String?
        /// On the clock of the machines' `now`; `nil` if it is not known.
        let time: Duration?
    }

    package let rule: AlarmRule
    package let series: String
    package let isActive: Bool
    /// `is 1.5 °C, below 2`
    package let detail: String
    var measurement: Measurement?
    /// What people call the series.
    var title: String?
    /// For a silence or its end: the time within which other sensors of the rule are expected to follow.
    var gatherTime: Duration?
    /// `true` for the beginning of an alarm from a stored value.
    var isFromStoredValue: Bool = false

    var metric: String { AlarmRule.metric(name: rule.name, subject: series) }
    /// The command to send; empty for none.
    var command: [String] {
        guard isActive else { return rule.clearCommand }
        return isCommandWaiting ? [] : rule.command
    }

    /// `true` if the command waits for a live reading. Any command but `off` may start something.
    var isCommandWaiting: Bool { isFromStoredValue && !rule.command.isEmpty && rule.command.dropFirst() != ["off"] }

    package var text: String {
        let name = title.map { "\($0) (\(series))" } ?? series
        let subject = series == rule.absence ? "" : name + " "
        return "\(isActive ? "ALARM" : "cleared") \(rule.name): \(subject)\(detail)"
    }

    /// What the digest needs besides.
    var notes: [String: String] {
        guard let gatherTime else { return [:] }
        let seconds = gatherTime.roundedUpToSeconds.components.seconds
        return [SiteNotification.gatherKey: String(seconds), SiteNotification.sensorKey: title ?? series]
    }

    /// The members of its notification, except those that name the sender.
    func members(now: Duration, wall: UnixTime) -> [String: String] {
        var members = [
            "alarm": rule.name, "series": series, "state": isActive ? "active" : "cleared", "text": text,
            "severity": rule.severity.rawValue,
        ]
        guard let measurement else { return members }
        members["value"] = AlarmRule.text(of: measurement.value)
        members["unit"] = measurement.unit
        members["limit"] = rule.limit(near: measurement.value).map(AlarmRule.text)
        members["measured"] = measurement.time.map { wall.earlier(by: now - $0).iso8601 }
        return members
    }
}

extension UnixTime {
    func earlier(by duration: Duration) -> UnixTime { UnixTime(rawValue &- duration.nanoseconds / 1_000_000) }
}
