import Glibc
package import Model

/// Times in the local time zone (`TZ`, or the system's).
package struct LocalTime {
    private let fields: tm
    private let millisecond: Int

    package init(_ time: UnixTime) {
        let milliseconds = time.rawValue
        var seconds = time_t(milliseconds / 1000)
        var rest = Int(milliseconds % 1000)
        if rest < 0 {
            seconds -= 1
            rest += 1000
        }
        var fields = tm()
        tzset()
        localtime_r(&seconds, &fields)
        self.fields = fields
        millisecond = rest
    }

    /// The offset from UTC at that time.
    package var zone: TimeZoneRules { TimeZoneRules(name: "", offset: fields.tm_gmtoff) }

    /// `2026-11-21 08:15:30`.
    package var full: String { "\(date) \(clock)" }

    /// To the millisecond: `08:15:30.125` on the day of `now`, else `2026-11-20 08:15:30.125`.
    package func precise(now: UnixTime) -> String {
        let clock = "\(clock).\(digits(millisecond, 3))"
        return date == LocalTime(now).date ? clock : "\(date) \(clock)"
    }

    /// The shortest clear form: `08:15:30` on the day of `now`, `11-21 08:15` in the same year, else `2025-11-21`.
    package func brief(now: UnixTime) -> String {
        let today = LocalTime(now)
        if date == today.date { return clock }
        return fields.tm_year == today.fields.tm_year ? "\(date.dropFirst(5)) \(clock.dropLast(3))" : date
    }

    /// `3 s ago` within the last minute, else as ``brief(now:)``.
    package static func ago(_ time: UnixTime, now: UnixTime) -> String {
        let seconds = now.rawValue.subtractingReportingOverflow(time.rawValue).partialValue / 1000
        if time <= now, (0..<60).contains(seconds) { return seconds == 0 ? "now" : "\(seconds) s ago" }
        return LocalTime(time).brief(now: now)
    }

    var date: String {
        "\(digits(Int(fields.tm_year) + 1900, 4))-\(digits(Int(fields.tm_mon) + 1, 2))-\(digits(Int(fields.tm_mday), 2))"
    }

    var clock: String {
        [fields.tm_hour, fields.tm_min, fields.tm_sec].map { digits(Int($0), 2) }.joined(separator: ":")
    }

    private func digits(_ value: Int, _ width: Int) -> String {
        let text = String(value)
        return String(repeating: "0", count: max(0, width - text.count)) + text
    }
}

extension UnixTime {
    package static var now: UnixTime {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return UnixTime(Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
    }
}
