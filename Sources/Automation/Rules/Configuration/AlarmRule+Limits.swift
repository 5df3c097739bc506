import Model

extension AlarmRule {
    /// Reads the limits that are in a bucket. A key that was deleted or misspelt leaves the last limit in force.
    mutating func readLimits(from setpoints: [String: String], after earlier: AlarmRule?) {
        if let aboveKey {
            above =
                Threshold.state(aboveKey).value(in: setpoints) ?? (earlier?.aboveKey == aboveKey ? earlier?.above : nil)
        }
        if let belowKey {
            below =
                Threshold.state(belowKey).value(in: setpoints) ?? (earlier?.belowKey == belowKey ? earlier?.below : nil)
        }
    }

    /// `true` if a limit in a bucket has never had a value.
    var lacksLimit: Bool { aboveKey != nil && above == nil || belowKey != nil && below == nil }

    /// `true` if the pattern asks for the on/off series of relays. A pattern such as `pump/*` means only their sensors.
    var namesRelaySeries: Bool { series.pattern.hasSuffix(RelaySeries.metric) }

    /// Stands for the series in the alarm that no series has matched the rule.
    var absence: String { "no \(series.pattern)" }

    /// The metric of an alarm in the device `(alarms)`.
    static func metric(name: String, subject: String) -> String {
        var metric = "\(name): \(subject)"
        guard metric.utf8.count > Limits.metricNameBytes else { return metric }
        let hash = "~" + String(metric.stableHash, radix: 16)
        while metric.utf8.count + hash.utf8.count > Limits.metricNameBytes { metric.removeLast() }
        return metric + hash
    }

    /// - Parameter isActive: An active alarm lasts until the value has returned by the hysteresis.
    package func isViolated(by value: Double, isActive: Bool) -> Bool {
        let margin = isActive ? hysteresis : 0
        return value > (above ?? .infinity) - margin || value < (below ?? -.infinity) + margin
    }

    /// Describes a value for a notification, such as `is 1.5 °C, below 2`.
    ///
    /// - Parameter word: The name of the value's state, which needs no limit beside it.
    func detail(of value: (number: Double, unit: String?)?, word: String?, isBeyond: Bool, isPast: Bool = false)
        -> String
    {
        if let word { return "\(isPast ? "was" : "is") \(word)" }
        guard let (number, unit) = value else { return "sends again" }
        let amount = Self.text(of: number) + (unit.map { " " + $0 } ?? "")
        let state =
            window.map { "\(isPast ? "had" : "has") \(phrase(for: amount)) in \($0.text)" }
            ?? "\(isPast ? "was" : "is") \(amount)"
        guard isBeyond else { return state }
        if let above, number > above { return "\(state), above \(Self.text(of: above))" }
        return state + (below.map { ", below \(Self.text(of: $0))" } ?? "")
    }

    private func phrase(for amount: String) -> String {
        switch aggregate {
        case .mean, .min, .max, .change: "a \(aggregate.rawValue) of \(amount)"
        case .average, .increase: "an \(aggregate.rawValue) of \(amount)"
        case .starts: "\(amount) starts"
        case .known: "a known share of \(amount)"
        case .timeOn: "been on for \(amount)"
        case .timeAbove: "been over \(Self.text(of: threshold)) for \(amount)"
        case .timeBelow: "been under \(Self.text(of: threshold)) for \(amount)"
        }
    }

    /// The unit of the value that is compared.
    func unit(ofSeriesIn unit: String?) -> String? {
        switch aggregate {
        case .timeOn, .timeAbove, .timeBelow: "s"
        case .starts, .known: nil
        case .mean, .min, .max, .change, .average, .increase: unit
        }
    }

    /// `true` if both watch the same values, so that timers and windows may go on after a change from one to the other.
    func watchesSame(as other: AlarmRule) -> Bool { name == other.name && series == other.series }

    func hasSameWindow(as other: AlarmRule) -> Bool {
        window == other.window && aggregate == other.aggregate && threshold == other.threshold
    }

    /// Returns the length of the part of its window for which the alarm is known to have been armed; `nil` if there is
    /// none. Nothing records when `when` has become true.
    func armedPartOfWindow(before wall: UnixTime) -> Duration? {
        guard let window, when.isEmpty else { return nil }
        guard let schedule else { return window }
        guard schedule.contains(wall) else { return nil }
        let minute: Duration = .seconds(60)
        var part: Duration = .zero
        while part < window, schedule.contains(wall.earlier(by: part + minute)) { part += minute }
        return min(part, window)
    }

    /// `true` if both look for the same trouble.
    func isRenamed(to other: AlarmRule) -> Bool {
        series == other.series && above == other.above && below == other.below && state == other.state
            && when == other.when
    }

    /// The limit that is nearest to a value.
    func limit(near value: Double) -> Double? {
        guard state == nil else { return nil }
        return [above, below].compactMap(\.self).min { abs($0 - value) < abs($1 - value) }
    }

    static func text(of number: Double) -> String {
        String(decoding: Value.number((number * 1e4).rounded() / 1e4).plainText, as: UTF8.self)
    }
}
