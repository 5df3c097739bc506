package import Model

/// One `[[alarm]]`. Each series that matches has an alarm of its own.
package struct AlarmRule: Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Aggregate: String, Hashable, Sendable, CaseIterable {
        case mean, min, max
        /// The rate of change, per window.
        case change
    }

    /// Raw values are the words of the configuration and of notifications.
    package enum Severity: String, Hashable, Sendable, CaseIterable {
        case info, warning, critical
    }

    /// Of pairs of rule and series.
    package static let alarmLimit = 4096

    package var name: String
    package var series: Glob
    /// Series that ``series`` matches, and that have no alarm.
    package var except: [Glob] = []
    /// The alarm is armed only while all of them hold.
    package var when: [Comparison] = []
    package var schedule: Schedule?
    /// No alarm begins while all of them hold, and for ``suppressionAfter``.
    package var unless: [Comparison] = []
    package var suppressionAfter = Duration.zero
    /// The limit of both together.
    package var longestSuppression = Duration.seconds(3600)
    package var severity = Severity.warning
    package var above: Double?
    package var below: Double?
    /// The `BUCKET/KEY` from which ``above`` is read; likewise ``below``.
    package var aboveKey: String?
    package var belowKey: String?
    /// How far the value must return before the alarm ends.
    package var hysteresis = 0.0
    /// How long the value must be beyond a limit.
    package var hold = Duration.zero
    package var silence: Duration?
    /// `nil` compares each value.
    package var window: Duration?
    package var aggregate = Aggregate.mean
    /// Names of `[[notify]]` elements.
    package var notify: [String] = []
    /// The time between two notifications of an alarm that nobody has acknowledged; `nil` for one only.
    package var repeatInterval: Duration?
    /// The notifiers that are told too once that has lasted ``escalationDelay``.
    package var escalation: [String] = []
    package var escalationDelay = Duration.seconds(900)
    /// An older reading is history.
    package var maximumAge = Duration.seconds(600)
    /// `true` if a relay that ``command`` has switched is kept in that state.
    package var maintains = false
    /// Device, verb and argument; empty for none.
    package var command: [String] = []
    package var clearCommand: [String] = []

    package init(name: String, series: String) {
        self.name = name
        self.series = Glob(series)
    }

    package var hasConditions: Bool { !when.isEmpty || !unless.isEmpty || schedule != nil }

    package var hasThreshold: Bool { above != nil || below != nil || !limitKeys.isEmpty }

    /// The keys of shared state that its limits are read from.
    package var limitKeys: [String] { [aboveKey, belowKey].compactMap(\.self) }

    package func matches(_ candidate: Series) -> Bool {
        candidate.device != .alarms && series.matches(candidate) && !except.contains { $0.matches(candidate) }
    }
}
