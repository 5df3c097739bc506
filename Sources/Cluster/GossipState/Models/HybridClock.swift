// Pure.
package import Environment
package import Model

/// A timestamp that orders the writes of all members: 48 bits of wall-clock milliseconds, and 16 bits that count within
/// a millisecond.
package struct HybridTime: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    /// Times before 1970 and after the year 9999 are clamped.
    package init(_ wall: UnixTime) {
        rawValue = UInt64(min(max(wall.rawValue, 0), 253_402_300_800_000)) << 16
    }

    package static func < (left: HybridTime, right: HybridTime) -> Bool { left.rawValue < right.rawValue }

    /// The next timestamp; the greatest one has no successor and returns itself.
    package var next: HybridTime { HybridTime(rawValue == .max ? .max : rawValue + 1) }
}

/// A hybrid logical clock with bounded skew: it follows remote timestamps only up to `maxSkew` ahead of the local wall
/// clock, if that is known.
package struct HybridClock: Sendable {
    private let maxSkew: Int64
    private var last = HybridTime(0)
    private var wall: (time: UnixTime, at: MonotonicInstant)?

    package init(maxSkew: Duration) {
        self.maxSkew = maxSkew.nanoseconds / 1_000_000
    }

    /// Sets the wall clock. If the hybrid clock is too far ahead of it, because it followed others without a wall
    /// clock, it is set back.
    package mutating func set(wall time: UnixTime, now: MonotonicInstant) {
        wall = (time, now)
        if let horizon = horizon(now), last > horizon { last = HybridTime(time) }
    }

    /// The timestamp of a write, later than `seen`. So an entry from the far future can be overwritten, but the clock
    /// does not follow its timestamp.
    package mutating func stamp(after seen: HybridTime?, now: MonotonicInstant) -> HybridTime {
        last = max(last.next, estimate(now).map(HybridTime.init(_:)) ?? HybridTime(0))
        guard let seen, seen >= last else { return last }
        _ = follow(seen.next, now: now)
        return seen.next
    }

    /// Returns `false` if `time` is too far ahead to be followed.
    package mutating func follow(_ time: HybridTime, now: MonotonicInstant) -> Bool {
        if let horizon = horizon(now), time > horizon { return false }
        last = max(last, time)
        return true
    }

    private func estimate(_ now: MonotonicInstant) -> UnixTime? {
        wall.map { UnixTime($0.time.rawValue &+ (now.nanoseconds &- $0.at.nanoseconds) / 1_000_000) }
    }

    private func horizon(_ now: MonotonicInstant) -> HybridTime? {
        estimate(now).map { HybridTime(UnixTime($0.rawValue &+ maxSkew)) }
    }
}
