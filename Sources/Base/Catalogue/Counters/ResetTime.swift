/// When a total returns to zero by design.
struct ResetTime {
    /// It does so at the start of one of these hours of UTC. They are empty if the time is unknown.
    let hours: [Int]
    /// `true` if the name of the series says that it is daily. No other total is taken for reset without a fall.
    let isDaily: Bool
    /// A bit for each hour of the day in which the device has reported.
    let reportingHours: UInt32

    /// In hours. Within a shorter time, the clock of the device or a change to summer time would decide.
    static let leastSilence: Int64 = 3

    static func hourOfDay(_ hour: Int64) -> Int { Int((hour % 24 + 24) % 24) }

    func usuallyReports(in hour: Int64) -> Bool { reportingHours >> Self.hourOfDay(hour) & 1 == 1 }

    /// `true` if the total must have been reset between readings in these two hours.
    func isCertain(from start: Int64, to end: Int64) -> Bool {
        guard isDaily, end - start >= Self.leastSilence else { return false }
        // The readings of a daily logger may be a little less than a day apart.
        return end - start >= 23 || !hours.isEmpty && hours.allSatisfy { Self.lies($0, after: start, upTo: end) }
    }

    /// `true` if its usual time is between these hours, or next to them. Devices are more often late than early.
    func isDue(from start: Int64, to end: Int64, margin: Int64 = 2) -> Bool {
        isCertain(from: start, to: end)
            || hours.contains { Self.lies($0, after: start - margin, upTo: end + margin / 2) }
    }

    private static func lies(_ hour: Int, after start: Int64, upTo end: Int64) -> Bool {
        Int64(hourOfDay(Int64(hour) - start - 1)) < end - start
    }
}
