import Catalogue
package import Model

/// A change that somebody has made to a rule on the page, or an alarm that was made there. It is checked whenever it is
/// applied, as the configuration may have changed since. Each of its values ends when an edit changes that value.
///
/// Stored as one JSON object: `limits`, `schedule`, `file` with those two as the configuration had them, `alarm`, `by`
/// and `t`. `until_edit` says that an edit ends it.
package struct Adjustment: Hashable, Sendable {
    package struct Failure: Error, Hashable {
        package let text: String
    }

    package struct Values: Hashable, Sendable {
        /// The limits, by their keys in the configuration.
        package var limits: [String: Double] = [:]
        /// The periods of the schedule. The list is empty if the schedule is not adjusted.
        package var schedule: [String] = []

        package init(limits: [String: Double], schedule: [String]) {
            self.limits = limits
            self.schedule = schedule
        }

        package var isEmpty: Bool { limits.isEmpty && schedule.isEmpty }

        fileprivate var text: String {
            let numbers = limits.sorted(by: <).map { "\($0.key) = \(AlarmRule.text(of: $0.value))" }
            return (numbers + (schedule.isEmpty ? [] : [schedule.joined(separator: " and ")])).joined(separator: ", ")
        }
    }

    /// The settings of an alarm that was made in the web UI, besides its limits. Such an alarm cannot switch a device.
    package struct NewAlarm: Hashable, Sendable {
        package let series: String
        /// The name of the state that begins it; `nil` if it has limits.
        package let state: String?
        package let notifier: String
        package let hold: Duration
        package let severity: AlarmRule.Severity

        package init(
            series: String, state: String? = nil, notifier: String, hold: Duration, severity: AlarmRule.Severity
        ) {
            self.series = series
            self.state = state
            self.notifier = notifier
            self.hold = hold
            self.severity = severity
        }
    }

    package static let limit = 256
    package static let periodLimit = 64

    /// Returns a number that is equal on gateways with the same adjustments, and 0 without any.
    package static func digest(of all: [String: Adjustment]) -> UInt64 {
        all.reduce(0) { $0 &+ "\($1.key) \($1.value.time.rawValue)".stableHash }
    }

    package private(set) var values: Values
    /// The values of the configuration that ``values`` have replaced.
    package private(set) var original: Values
    /// `false` for a stored one that has outlasted edits so far. See ``adopting(_:)``.
    package private(set) var endsWithEdit: Bool = true
    package let newAlarm: NewAlarm?
    /// The name of a phone.
    package let author: String?
    package let time: UnixTime

    /// Keeps only the values that differ from the rule's, so that later changes of the others in the configuration
    /// apply.
    package init(_ wanted: Values, of rule: some AdjustableRule, by author: String?, at time: UnixTime) {
        let periods = wanted.schedule.map { Schedule.Period($0)?.text ?? $0 }
        values = Values(
            limits: wanted.limits.filter { rule.numbers[$0.key] != $0.value },
            schedule: periods == rule.schedule?.texts ? [] : periods)
        original = Self.counterparts(of: values, in: rule)
        newAlarm = nil
        self.author = author
        self.time = time
    }

    package init(_ alarm: NewAlarm, limits: [String: Double], by author: String?, at time: UnixTime) {
        values = Values(limits: limits, schedule: [])
        original = Values(limits: [:], schedule: [])
        newAlarm = alarm
        self.author = author
        self.time = time
    }

    private static func counterparts(of values: Values, in rule: some AdjustableRule) -> Values {
        Values(
            limits: rule.numbers.filter { values.limits[$0.key] != nil },
            schedule: values.schedule.isEmpty ? [] : rule.schedule?.texts ?? [])
    }

    // MARK: Edits

    /// Returns it without the values that the file has changed since it has replaced them; `nil` if none is left.
    package func withoutEdited(in rule: some AdjustableRule) -> Adjustment? {
        guard endsWithEdit, newAlarm == nil else { return self }
        var rest = self
        rest.values.limits = values.limits.filter { rule.numbers[$0.key] == original.limits[$0.key] }
        if rule.schedule?.texts ?? [] != original.schedule { rest.values.schedule = [] }
        rest.original = Self.counterparts(of: rest.values, in: rule)
        return rest.values.isEmpty ? nil : rest
    }

    /// Returns it as if it had been made with the present file, so that only a later edit ends it.
    package func adopting(_ rule: some AdjustableRule) -> Adjustment {
        var adopted = self
        adopted.original = Self.counterparts(of: values, in: rule)
        adopted.endsWithEdit = true
        return adopted
    }

    // MARK: Applying

    package func applied<Rule: AdjustableRule>(to rule: Rule) throws(Failure) -> Rule {
        guard newAlarm == nil else { throw Failure(text: "the configuration has an alarm of that name") }
        guard !rule.leeway.isLocked else { throw Failure(text: "the rule is locked") }
        var adjusted = rule
        for (key, value) in values.limits.sorted(by: <) {
            guard rule.numbers[key] != nil else { throw Failure(text: "the rule has no number for \(key)") }
            guard rule.hasAdjustableLimits else {
                throw Failure(text: "the rule switches a device, and has no adjust_range")
            }
            try Self.check(value, named: key, in: rule.leeway.range)
            adjusted.numbers[key] = value
        }
        if !values.limits.isEmpty, let text = adjusted.limitFault { throw Failure(text: text) }
        if !values.schedule.isEmpty { adjusted.schedule = try schedule(for: rule) }
        return adjusted
    }

    private func schedule(for rule: some AdjustableRule) throws(Failure) -> Schedule {
        guard let old = rule.schedule, rule.hasAdjustableSchedule else {
            throw Failure(text: "the configuration does not let its schedule be adjusted")
        }
        let periods = values.schedule.compactMap(Schedule.Period.init)
        guard periods.count == values.schedule.count, periods.count <= Self.periodLimit else {
            throw Failure(
                text: "a schedule has up to \(Self.periodLimit) times such as 06:00-08:30 or Mon-Fri 22:00-02:00")
        }
        let schedule = Schedule(periods, zone: old.zone)
        if let daily = rule.leeway.daily, !daily.contains(schedule.fullestDay) {
            let minutes = (schedule.fullestDay.components.seconds + 59) / 60
            let allowed = "\(daily.lowerBound.text) to \(daily.upperBound.text)"
            throw Failure(
                text: "the schedule has \(minutes) min on its fullest day, and may have \(allowed)")
        }
        return schedule
    }

    private static func check(_ value: Double, named key: String, in range: ClosedRange<Double>?) throws(Failure) {
        let range = range ?? -1e12...1e12
        guard !range.contains(value) else { return }
        let allowed = "\(AlarmRule.text(of: range.lowerBound)) to \(AlarmRule.text(of: range.upperBound))"
        throw Failure(text: "\(key) must be from \(allowed)")
    }

    /// The alarm that was made on the page.
    package func alarm(named name: String, notifiers: [String]) throws(Failure) -> AlarmRule {
        guard let newAlarm else { throw Failure(text: "the configuration no longer has that rule") }
        guard (1...40).contains(name.count), name.allSatisfy({ $0.isLetter || $0.isNumber || "-_".contains($0) }) else {
            throw Failure(text: "the name of an alarm must be 1 to 40 letters, digits, - or _")
        }
        guard notifiers.contains(newAlarm.notifier) else {
            throw Failure(text: "the configuration has no notifier of that name")
        }
        guard newAlarm.series.contains("/"), newAlarm.series.utf8.count <= 300 else {
            throw Failure(text: "the series must be DEVICE/METRIC")
        }
        var rule = AlarmRule(name: name, series: newAlarm.series)
        rule.numbers = values.limits
        if let state = newAlarm.state {
            guard values.limits.isEmpty, StateNames.isValid(name: state) else {
                throw Failure(text: "an alarm has either limits or the name of a state")
            }
            rule.watch(state: state.lowercased())
        }
        rule.hold = newAlarm.hold
        rule.severity = newAlarm.severity
        rule.notify = [newAlarm.notifier]
        guard rule.hasThreshold, rule.numbers == values.limits else {
            throw Failure(text: "an alarm needs an upper limit, a lower one, or both")
        }
        for (key, value) in values.limits.sorted(by: <) { try Self.check(value, named: key, in: nil) }
        if let text = rule.limitFault { throw Failure(text: text) }
        return rule
    }

    // MARK: Words

    /// Describes the adjustment, such as `on_below = 15, where the file has on_below = 16; set by Anna on 2026-03-01`.
    ///
    /// - Parameter rule: As the configuration has it now.
    package func text(beside rule: (any AdjustableRule)?) -> String {
        let origin = (author.map { "by \($0) " } ?? "") + "on \(time.iso8601.prefix(10))"
        if let newAlarm {
            let condition = newAlarm.state.map { "is = \"\($0)\"" } ?? values.text
            return "\(newAlarm.series) with \(condition) for \(newAlarm.notifier); made \(origin)"
        }
        guard let present = rule.map({ Self.counterparts(of: values, in: $0) }), !present.isEmpty else {
            return "\(values.text); set \(origin)"
        }
        let change = present == original ? "" : ", when the file had \(original.text)"
        return "\(values.text), where the file has \(present.text); set \(origin)\(change)"
    }
}

// MARK: The stored form

extension Adjustment {
    package init?(json text: String) {
        guard let json = JSONValue(text.utf8), let time = json["t"]?.integer, (0..<1 << 47).contains(time) else {
            return nil
        }
        values = Values(json)
        original = Values(json["file"] ?? .null)
        newAlarm = json["alarm"].map { alarm in
            NewAlarm(
                series: alarm.text("series"), state: alarm["is"]?.string, notifier: alarm.text("notify"),
                hold: .seconds(min(max(alarm["hold_s"]?.integer ?? 0, 0), 86_400)),
                severity: AlarmRule.Severity(rawValue: alarm.text("severity")) ?? .warning)
        }
        endsWithEdit = newAlarm != nil || json["until_edit"] == .flag(true)
        author = json["by"]?.string
        self.time = UnixTime(time)
    }

    package var json: String {
        var json = JSONWriter()
        json.object { json in
            values.write(to: &json)
            json.key("file")
            json.object { original.write(to: &$0) }
            json.member("by", author)
            json.member("t", time.rawValue)
            if endsWithEdit, newAlarm == nil { json.member("until_edit", true) }
            guard let newAlarm else { return }
            json.key("alarm")
            json.object { json in
                json.member("series", newAlarm.series)
                if let state = newAlarm.state { json.member("is", state) }
                json.member("notify", newAlarm.notifier)
                json.member("hold_s", newAlarm.hold.components.seconds)
                json.member("severity", newAlarm.severity.rawValue)
            }
        }
        return String(decoding: json.bytes, as: UTF8.self)
    }
}

extension Adjustment.Values {
    fileprivate init(_ json: JSONValue) {
        let numbers = json["limits"]?.members.compactMap { member in member.value.double.map { (member.name, $0) } }
        limits = Dictionary(numbers ?? []) { $1 }
        schedule = json["schedule"]?.elements.compactMap(\.string) ?? []
    }

    /// Writes the members `limits` and `schedule`.
    package func write(to json: inout JSONWriter) {
        json.key("limits")
        json.object { json in for (key, value) in limits.sorted(by: <) { json.member(key, number: value) } }
        json.list("schedule", schedule)
    }
}
