package import ConnectorKit
import Model

/// Compares a rule with the pauses of its sensors, and proposes its `silent` or `max_age`. Pure.
package struct PauseAdvice: Sendable {
    /// What the stored readings of one series show.
    package struct Sensor: Sendable {
        package enum Pauses: Sendable {
            /// A `deadband` or `min_interval` drops readings, so the stored ones say nothing about the sensor.
            case hidden
            /// It sends only when something happens, and so has no usual pause.
            case irregular
            /// The second longest pause is `usual`. The longest may have been a failure.
            case regular(usual: Duration)
        }

        package let series: String
        package let pauses: Pauses
        /// The usual time for which rules hear nothing of it; `nil` if that is not known. Any message of the device
        /// counts for a value that is sent on change.
        package let usualSilence: Duration?

        package init(_ series: String, pauses: Pauses, usualSilence: Duration?) {
            self.series = series
            self.pauses = pauses
            self.usualSilence = usualSilence
        }
    }

    /// A sound sensor may lose two messages in a row without an alarm, and one without stopping a relay.
    private static let silentFactor: Int = 3
    private static let maximumAgeFactor: Int = 2

    /// `alarm frost`.
    private let rule: String
    private let sensors: [Sensor]

    package init(for rule: String, sensors: [Sensor]) {
        self.rule = rule
        self.sensors = sensors
    }

    /// - Parameter silence: The alarm's `silent`.
    package func finding(silence: Duration?) -> Finding? {
        guard let silence else { return missingSilence }
        guard let (series, pause) = slowest, pause > silence else { return nil }
        return Finding(
            rule, .warning, "\(series) pauses for up to \(pause.text), so `silent` raises false alarms",
            remedy: "set " + Self.line("silent", pause * Self.silentFactor))
    }

    /// - Parameter effect: What happens when the value is too old, such as `stopped heater`.
    package func finding(maximumAge: Duration, effect: String) -> Finding? {
        guard let (series, pause) = slowest, pause > maximumAge else { return nil }
        return Finding(
            rule, .warning, "\(series) pauses for up to \(pause.text), so its `max_age` would have \(effect)",
            remedy: "make the sensor send more often, or set " + Self.line("max_age", pause * Self.maximumAgeFactor))
    }

    private var slowest: (series: String, pause: Duration)? {
        sensors.compactMap { sensor in sensor.usualSilence.map { (sensor.series, $0) } }.max { $0.pause < $1.pause }
    }

    /// One sensor without a usual pause is enough to make any proposal raise false alarms.
    private var missingSilence: Finding? {
        var longest: (series: String, pause: Duration)?
        var hidden: String?
        for sensor in sensors {
            switch sensor.pauses {
            case .irregular: return nil
            case .hidden: hidden = sensor.series
            case .regular(let usual): if usual >= longest?.pause ?? .zero { longest = (sensor.series, usual) }
            }
        }
        let text: String = "it has no `silent`, so it may not notice a sensor that stops"
        if let hidden {
            return Finding(
                rule, .warning, text + "; `deadband` or `min_interval` hides the pauses of \(hidden)",
                remedy: "add `silent`, with three times the sensor's interval")
        }
        return longest.map { series, pause in
            Finding(
                rule, .warning, text + "; \(series) pauses for up to \(pause.text)",
                remedy: "add " + Self.line("silent", pause * Self.silentFactor))
        }
    }

    /// Rounds up to five minutes, which outlast a reconnection, or to whole hours.
    private static func line(_ key: String, _ length: Duration) -> String {
        let minutes: Int = max(1, Int((length.inSeconds / 300).rounded(.up))) * 5
        return minutes <= 120 ? "\(key) = \"\(minutes) min\"" : "\(key) = \"\((minutes + 59) / 60) h\""
    }
}

extension PauseAdvice.Sensor.Pauses {
    /// The shortest series of readings that shows a habit.
    private static let fewestPauses: Int = 3

    /// Returns `nil` if there are too few readings.
    ///
    /// - Parameters:
    ///   - pauses: The times between its readings, without those in which the gateway has stored nothing.
    ///   - repeatsValues: `true` if the sensor has sent one value twice in a row, which shows that it has a timer.
    package init?(_ pauses: [Duration], repeatsValues: Bool) {
        guard pauses.count >= Self.fewestPauses else { return nil }
        let sorted: [Duration] = pauses.sorted()
        let usual: Duration = sorted[sorted.count - 2]
        self = repeatsValues || usual <= sorted[sorted.count / 2] * 2 ? .regular(usual: usual) : .irregular
    }

    var usual: Duration? { if case .regular(let usual) = self { usual } else { nil } }
}
