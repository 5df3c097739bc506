import Catalogue
package import Model

/// One `[[alarm]]`. Each series that matches has an alarm of its own.
package struct AlarmRule: AgeLimited, Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Aggregate: String, Hashable, Sendable, CaseIterable {
        case mean, min, max
        /// The rate of change, per window.
        case change
        // These follow the values through time, and mean what they mean in queries.
        case average, increase, starts, known
        case timeOn = "time_on"
        case timeAbove = "time_above"
        case timeBelow = "time_below"

        var followsTime: Bool { ![.mean, .min, .max, .change].contains(self) }
    }

    /// Raw values are the words of the configuration and of notifications.
    package enum Severity: String, Hashable, Sendable, CaseIterable {
        case info, warning, critical
    }

    /// The most alarms of a gateway. Each pair of a rule and a series is one alarm.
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
    /// The name of the state in which the alarm is active; `nil` if it has limits.
    package private(set) var state: String?
    /// The `BUCKET/KEY` from which ``above`` is read; likewise ``below``.
    package var aboveKey: String?
    package var belowKey: String?
    /// How far the value must return before the alarm ends.
    package var hysteresis = 0.0
    /// How long the value must be beyond a limit.
    package var hold = Duration.zero
    package var silence: Duration?
    /// `true` with `silent = "off"`.
    package var allowsSilence: Bool = false
    /// The length of the sliding window; `nil` if each value is compared by itself.
    package var window: Duration?
    package var aggregate = Aggregate.mean
    /// The limit of `time_above` and `time_below`.
    package var threshold = 0.0
    /// The retired devices. The rule ignores them, and watches their successors in their place.
    var retirements = Retirements()
    /// Names of `[[notify]]` elements.
    package var notify: [String] = []
    /// `true` if ``notify`` is empty, although the owner has not asked for that.
    package var lacksNotifier = false
    /// The time between two notifications of an alarm that nobody has acknowledged; `nil` for one only.
    package var repeatInterval: Duration?
    /// The notifiers that are told too once that has lasted ``escalationDelay``.
    package var escalation: [String] = []
    package var escalationDelay = Duration.seconds(900)
    /// An older reading is history.
    package var declaredAge: Duration?
    /// `true` if a relay that ``command`` has switched is kept in that state.
    package var maintains = false
    /// Device, verb and argument; empty for none.
    package var command: [String] = []
    package var clearCommand: [String] = []
    package var leeway = Leeway()

    package init(name: String, series: String) {
        self.name = name
        self.series = Glob(series)
    }

    /// Makes the alarm watch for a state, in place of limits.
    package mutating func watch(state: String) {
        self.state = state
        above = Scale.betweenStates
    }

    package var hasConditions: Bool { !when.isEmpty || !unless.isEmpty || schedule != nil }

    package var hasThreshold: Bool { above != nil || below != nil || !limitKeys.isEmpty }

    /// The keys of shared state that its limits are read from.
    package var limitKeys: [String] { [aboveKey, belowKey].compactMap(\.self) }

    /// `true` if a sensor that stops is a fault, as `silent` says nothing else.
    var expectsSigns: Bool { silence == nil && !allowsSilence }

    /// `true` unless it names one series.
    var hasPattern: Bool { series.pattern.contains(where: "*?".contains) }

    package var switchesDevice: Bool { !command.isEmpty || !clearCommand.isEmpty }

    package func matches(_ candidate: Series) -> Bool {
        guard !candidate.device.isReport, !retirements.contains(candidate.device),
            !except.contains(where: { $0.matches(candidate) })
        else { return false }
        return series.matches(candidate)
            || retirements.predecessors(of: candidate.device).contains { device in
                let former = Series(device: device, metric: candidate.metric)
                return series.matches(former) && !except.contains { $0.matches(former) }
            }
    }

    /// `true` if its pattern fits a device, whatever the metric.
    package func mayMatch(_ device: DeviceID) -> Bool {
        let pattern = series.pattern
        let slashes = pattern.indices.filter { pattern[$0] == "/" } + [pattern.endIndex]
        return slashes.contains { Glob(String(pattern[..<$0])).matches(device.rawValue) }
    }

    /// `true` if it may have no series because their devices are retired for good.
    package var hasRetiredSeries: Bool {
        retirements.all.keys.contains {
            mayMatch($0) && retirements.contains(retirements.successors(of: $0).last ?? $0)
        }
    }
}
