package import Model

/// The stored readings of one series that the rules need after a start. The shell passes them to ``add(_:quality:at:)``
/// as it reads them, and then returns the request to the engine. So only the result is ever in memory.
package struct HistoryRequest: Sendable {
    /// A window of an alarm, filled with stored readings.
    struct Refill: Sendable {
        let key: AlarmKey
        let rule: AlarmRule
        var window: AlarmWindow
        /// The time before the start in which this gateway has stored nothing. A peer or a broker may have readings
        /// from that time, but the value between them is unknown.
        var downtime: ClosedRange<Duration>?
        /// The time of the last reading.
        private(set) var lastReadingAt: Duration?

        init(_ key: AlarmKey, rule: AlarmRule, window: AlarmWindow, downtime: ClosedRange<Duration>?) {
            self.key = key
            self.rule = rule
            self.downtime = downtime
            self.window = window
        }

        mutating func add(_ number: Double?, at time: Duration) {
            skipDowntime(before: time)
            window.add(number, at: time)
            lastReadingAt = time
        }

        mutating func skipDowntime(before time: Duration) {
            guard let rest = downtime, rest.lowerBound < time else { return }
            window.skip(rest.lowerBound...min(time, rest.upperBound))
            downtime = time < rest.upperBound ? time...rest.upperBound : nil
        }
    }

    enum Purpose: Sendable {
        case window(Refill)
        /// `last` is the reading that the rhythm has got last.
        case rhythm(Rhythm, last: (value: Value, time: Duration)?)
    }

    /// Enough readings to show a timer of one second, and the nights of a slow sensor.
    private static let rhythmReadings: Int = 2000

    package let source: SiteSeries
    /// The beginning of the wanted readings.
    package let since: UnixTime
    private(set) var purpose: Purpose
    private let timestamp: Timestamp

    /// - Parameter span: The time before `stamp` whose readings are wanted.
    init(_ source: SiteSeries, for purpose: Purpose, span: Duration, at timestamp: Timestamp) {
        self.source = source
        self.purpose = purpose
        self.timestamp = timestamp
        since = timestamp.wall.earlier(by: span)
    }

    /// The number of newest readings that are wanted; `nil` for all.
    package var limit: Int? { if case .rhythm = purpose { Self.rhythmReadings } else { nil } }

    /// `true` if the last reading before ``since`` is wanted too, as the value with which the window begins. A
    /// meter's use since that reading may be from before the window.
    package var needsEarlierReading: Bool {
        guard case .window(let refill) = purpose else { return false }
        return refill.rule.aggregate.followsTime && refill.rule.aggregate != .increase && refill.rule.schedule == nil
    }

    /// Adds a reading of ``source`` whose time is trusted. The oldest comes first.
    package mutating func add(_ value: Value, quality: Quality, at wall: UnixTime) {
        let time = timestamp.sinceBoot + .milliseconds(wall.rawValue &- timestamp.wall.rawValue)
        // The time of such a reading is only that of its arrival.
        guard quality != .stale else { return }
        switch purpose {
        case .window(var refill):
            refill.add(quality == .bad ? nil : refill.rule.number(of: value), at: time)
            purpose = .window(refill)
        case .rhythm(var rhythm, let last):
            guard quality != .bad else { return }
            if let last {
                rhythm.observe(
                    milliseconds: (time - last.time).nanoseconds / 1_000_000, isRepeated: value == last.value)
            }
            purpose = .rhythm(rhythm, last: (value, time))
        }
    }
}
