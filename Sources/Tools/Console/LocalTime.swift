import Glibc
package import Model

/// Times in the local time zone (`TZ`, or the system's).
package struct LocalTime {
    private let fields: tm
    private let millisecond: Int

    package init(_ time: Milliseconds) {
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
    package func precise(now: Milliseconds) -> String {
        let clock = "\(clock).\(digits(millisecond, 3))"
        return date == LocalTime(now).date ? clock : "\(date) \(clock)"
    }

    /// The shortest clear form: `08:15:30` on the day of `now`, `11-21 08:15` in the same year, else `2025-11-21`.
    package func brief(now: Milliseconds) -> String {
        let today = LocalTime(now)
        if date == today.date { return clock }
        return fields.tm_year == today.fields.tm_year ? "\(date.dropFirst(5)) \(clock.dropLast(3))" : date
    }

    /// `3 s ago` within the last minute, else as ``brief(now:)``.
    package static func ago(_ time: Milliseconds, now: Milliseconds) -> String {
        let seconds = now.rawValue.subtractingReportingOverflow(time.rawValue).partialValue / 1000
        if time <= now, (0..<60).contains(seconds) { return seconds == 0 ? "now" : "\(seconds) s ago" }
        return LocalTime(time).brief(now: now)
    }

    var date: String {
        "\(digits(Int(fields.tm_year) + 1900, 4))-\(digits(Int(fields.tm_mon) + 1, 2))-\(digits(Int(fields.tm_mday), 2))"
    }

    private var clock: String {
        [fields.tm_hour, fields.tm_min, fields.tm_sec].map { digits(Int($0), 2) }.joined(separator: ":")
    }

    private func digits(_ value: Int, _ width: Int) -> String {
        let text = String(value)
        return String(repeating: "0", count: max(0, width - text.count)) + text
    }
}

extension Milliseconds {
    package static var now: Milliseconds {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Milliseconds(Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
    }

    /// Parses a time of `--since` or `--until`: a duration back from now (`1h`, `15 minutes`), `now`, `today`,
    /// `yesterday`, the last occurrence of a time of day (`14:00`), an ISO time, local if it names no zone, or Unix
    /// time in seconds or milliseconds. The error lists valid forms.
    package static func moment(_ text: String, now: Milliseconds) throws(Failure) -> Milliseconds {
        if text == "now" { return now }
        let length = text.hasSuffix(" ago") ? text.dropLast(4) : text[...]
        if let ago = Duration(text: String(length)), ago >= .zero {
            return Milliseconds(now.rawValue - ago.nanoseconds / 1_000_000)
        }
        let today = LocalTime(now).date
        if let midnight = local(today), text == "today" || text == "yesterday" || text.contains(":") {
            // Noon of the previous day, because a day may have 23 or 25 hours.
            let yesterday = LocalTime(Milliseconds(midnight.rawValue - 12 * 3_600_000)).date
            if text == "today" { return midnight }
            if text == "yesterday", let time = local(yesterday) { return time }
            if let time = local("\(today)T\(text)") {
                return time <= now ? time : local("\(yesterday)T\(text)") ?? time
            }
        }
        if let time = local(text) { return time }
        if let number = Int64(text), text.utf8.count >= 10 {
            return Milliseconds(text.utf8.count < 12 ? number * 1000 : number)
        }
        throw Failure(.usage, "\"\(text)\" is not a time; write 1h, 15 min, yesterday, 14:00 or 2026-11-21T08:15")
    }

    /// Parses an ISO time in the local time zone.
    private static func local(_ text: String) -> Milliseconds? {
        guard let utc = Milliseconds(iso8601: text) else { return nil }
        // Twice, because the offset at the local time may differ from the one at the same digits in UTC.
        let guess = Milliseconds(iso8601: text, zone: LocalTime(utc).zone) ?? utc
        return Milliseconds(iso8601: text, zone: LocalTime(guess).zone) ?? guess
    }
}
