/// Measures the frequency for each interval. It divides whole periods by the time between their edges instead of
/// counting edges per interval. So one second is enough to distinguish 50.2 Hz from 50 Hz, and a meter with a pulse
/// every minute has a steady rate. Pure.
struct FrequencyMeter {
    /// After so many periods without an edge, the source has stopped.
    private static let missedPeriods = 3.0
    /// Seconds. A slower source counts as stopped after a restart, as rules have no value for up to two periods.
    private static let longestResumedPeriod: Double = 240

    private var edges = 0
    private var first: Int64 = 0
    private var last: Int64 = 0
    /// The last edge before this interval, where its first period begins.
    private var previous: Int64?
    /// The last result, in edges per second.
    private var rate = 0.0

    /// Continues with an earlier rate, in edges per second. A steady source has an edge within one period, so half of
    /// the usual time is enough to find that it has stopped.
    mutating func resume(rate earlier: Double, at now: Int64) {
        guard earlier >= 1 / Self.longestResumedPeriod else { return }
        rate = earlier
        last = now - Int64(Self.missedPeriods / 2 / earlier * 1e9)
    }

    mutating func edge(at nanoseconds: Int64) {
        if edges == 0 { first = nanoseconds }
        last = nanoseconds
        edges += 1
    }

    /// Ends the interval and begins the next one. Returns edges per second; `nil` if the last result still holds.
    ///
    /// | edges | before them | edges per second |
    /// |---|---|---|
    /// | 0 | an edge within three periods | `nil` |
    /// | 0 | none | 0 |
    /// | n ≥ 2 | a rate of 0, or no edge ever | (n − 1) ÷ (last − first) |
    /// | n ≥ 1 | an edge | n ÷ (last − previous) |
    /// | 1 | no edge ever | 0, as one edge has no period; `nil` with a resumed rate |
    mutating func endInterval(at now: Int64) -> Double? {
        let count = exchange(&edges, with: 0)
        guard count > 0 else {
            if rate > 0, Double(now - last) / 1e9 * rate < Self.missedPeriods { return nil }
            rate = 0
            return 0
        }
        let from = exchange(&previous, with: last)
        if rate == 0 || from == nil, last > first {
            rate = perSecond(count - 1, last - first)
        } else if let from, last > from {
            rate = perSecond(count, last - from)
        } else if rate > 0 {
            return nil
        }
        return rate
    }

    private func perSecond(_ count: Int, _ nanoseconds: Int64) -> Double {
        Double(count) * 1e9 / Double(nanoseconds)
    }
}
