/// Estimates from the pauses of a series when its next value is due. It switches nothing.
///
/// Many sensors send only changes or events, and may be silent for any time. Those can have equal intervals too, as
/// while a tank fills, but they do not repeat a value in them, and seldom keep them for an hour.
package struct Rhythm: Sendable {
    /// Intervals in a row that are nearly equal to the first.
    private struct Streak {
        var interval: UInt32 = 0
        var count: UInt32 = 0
        var hasRepeatedValue: Bool = false
    }

    /// The longest pause counts as normal for this time, which includes nights and weekends.
    package static let pauseMemory: Duration = .milliseconds(memory)

    // Times are milliseconds, as each series has a rhythm.
    private static let memory: UInt32 = 8 * 86_400_000
    /// Values that follow each other so closely are copies.
    private static let shortestInterval: UInt32 = 200
    /// A burst of messages counts as one, so a gap is at least so long.
    private static let shortestGap: UInt32 = 5000
    /// The network may delay a message by this time, which is much for a fast sensor.
    private static let jitter: UInt32 = 2000
    /// A streak proves a timer with so many intervals, and this length. A noisy value may never repeat itself.
    private static let provingCount: UInt32 = 4
    private static let provingTime: (repeated: UInt64, changing: UInt64) = (300_000, 3_600_000)
    /// A sensor may lose two messages in a row.
    private static let toleratedIntervals: Int = 3

    /// The last gaps, the newest first; 0 where there was none.
    private var gaps: SIMD4<UInt32> = .zero
    private var sinceGap: UInt32 = 0
    private var streak: Streak = Streak()
    private var isPeriodic: Bool = false
    /// The longest intervals of the present and of the previous span of ``pauseMemory``.
    private var longest: (present: UInt32, previous: UInt32) = (0, 0)
    private var spanLength: UInt32 = 0

    package init() {}

    /// The longest usual time between two values; `nil` until there were three gaps. The longest of the last four is
    /// left out, as it may be an outage.
    package var usualInterval: Duration? {
        guard gaps.z > 0 else { return nil }
        return .milliseconds(max(min(gaps.lowHalf.max(), gaps.highHalf.max()), gaps.lowHalf.min(), gaps.highHalf.min()))
    }

    /// A longer silence is a failure, as the sensor sends by a timer; `nil` if any may be normal.
    package var silenceLimit: Duration? {
        isPeriodic ? .milliseconds(max(longest.present, longest.previous)) * Self.toleratedIntervals : nil
    }

    /// Adds the time between two values.
    package mutating func observe(milliseconds: Int64, isRepeated: Bool) {
        let interval = UInt32(clamping: milliseconds)
        sinceGap = UInt32(clamping: UInt64(sinceGap) + UInt64(interval))
        if sinceGap >= Self.shortestGap { gaps = SIMD4(exchange(&sinceGap, with: 0), gaps.x, gaps.y, gaps.z) }
        guard interval > Self.shortestInterval else { return }
        if spanLength >= Self.memory {
            longest = (present: 0, previous: longest.present)
            spanLength = 0
        }
        spanLength += min(interval, Self.memory)
        longest.present = max(longest.present, interval)
        guard !isPeriodic else { return }
        let deviation = max(streak.interval, interval) - min(streak.interval, interval)
        let isBroken = deviation > max(interval / 5, Self.jitter)
        if streak.count == 0 || isBroken { streak = Streak(interval: interval) }
        streak.count &+= 1
        if isRepeated { streak.hasRepeatedValue = true }
        let provingTime = streak.hasRepeatedValue ? Self.provingTime.repeated : Self.provingTime.changing
        isPeriodic = streak.count >= Self.provingCount && UInt64(streak.interval) * UInt64(streak.count) >= provingTime
    }
}
