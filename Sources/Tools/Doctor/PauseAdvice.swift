package import ConnectorKit
import Model

/// Compares a rule with the pauses of its sensors, and proposes its `silent` or `max_age`. Pure.
package struct PauseAdvice: Sendable {
    /// What the stored readings of one series show.
    package struct Sensor: Sendable {
        package let series: String
        /// The usual time for which rules hear nothing of it. Any message of the device counts for a value that is sent
        /// on change.
        package let usualSilence: Duration

        package init(_ series: String, usualSilence: Duration) {
            self.series = series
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
    package func finding(silence: Duration) -> Finding? {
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
        sensors.max { $0.usualSilence < $1.usualSilence }.map { ($0.series, $0.usualSilence) }
    }

    /// Rounds up to five minutes, which outlast a reconnection, or to whole hours.
    private static func line(_ key: String, _ length: Duration) -> String {
        let minutes = max(1, Int((length.inSeconds / 300).rounded(.up))) * 5
        return minutes <= 120 ? "\(key) = \"\(minutes) min\"" : "\(key) = \"\((minutes + 59) / 60) h\""
    }
}

extension PauseAdvice {
    /// The shortest series of readings that shows a habit.
    private static let fewestPauses: Int = 3

    /// Returns the second longest pause, as the longest may have been a failure. It is `nil` if there are too few
    /// readings, or if the sensor sends only when something happens.
    ///
    /// - Parameters:
    ///   - pauses: The times between its readings, without those in which the gateway has stored nothing.
    ///   - repeatsValues: `true` if the sensor has sent one value twice in a row, which shows that it has a timer.
    static func usualPause(among pauses: [Duration], repeatsValues: Bool) -> Duration? {
        guard pauses.count >= fewestPauses else { return nil }
        let sorted = pauses.sorted()
        let usual = sorted[sorted.count - 2]
        return repeatsValues || usual <= sorted[sorted.count / 2] * 2 ? usual : nil
    }
}
