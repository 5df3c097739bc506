package import Model

// Times as people type them for `--since` and `--until`.
extension UnixTime {
    /// Parses a duration back from now (`1h`, `15 minutes ago`, `1 month`), `now`, a day with or without a time of day
    /// (`yesterday 14:00`, `tuesday`, `26.12.2026`), the last occurrence of a time of day (`5:50`), an ISO time, local
    /// if it names no zone, or Unix time in seconds or milliseconds. The error lists valid forms.
    package static func moment(_ typed: String, now: UnixTime) throws(Failure) -> UnixTime {
        // A single capital stays, as `1M` may mean a month, and `1m` is a minute.
        let isAmbiguous = typed.contains("M") && typed.count(where: \.isLetter) == 1
        let words = (isAmbiguous ? typed : typed.lowercased()).split(separator: " ").map(String.init)
        let text = words.joined(separator: " ")
        if text == "now" { return now }
        let length = text.hasSuffix(" ago") ? String(text.dropLast(4)) : text
        if let ago = Duration(text: length), ago >= .zero {
            return UnixTime(now.rawValue - ago.nanoseconds / 1_000_000)
        }
        if let time = local(text) ?? monthsAgo(length, now: now) ?? dayAndClock(words, now: now) { return time }
        if let time = startOfPeriod(words, now: now) { return time }
        // As Unix times, 202610250230 would be in 1976, and 20261025023000 in 2612.
        let isCompactDate = text.hasPrefix("20") && [12, 14].contains(text.utf8.count)
        if let number = Int64(text), text.utf8.count >= 10, !isCompactDate {
            return UnixTime(text.utf8.count < 12 ? number * 1000 : number)
        }
        let forms =
            text.count(where: { $0 == "/" }) == 2
            ? "the order of day and month is not clear, so write 2026-11-21"
            : "write 1h, 15 min, yesterday, 14:00, \"monday 6:00\" or 2026-11-21T08:15"
        throw Failure(.usage, "\"\(typed)\" is not a time; \(forms)")
    }

    /// The same time of day, some months or years ago. A day that the month lacks becomes its last.
    private static func monthsAgo(_ text: String, now: UnixTime) -> UnixTime? {
        let digits = text.prefix(while: \.isNumber)
        let unit = String(text[digits.endIndex...].drop { $0 == " " })
        let factors = ["mo": 1, "month": 1, "months": 1, "y": 12, "year": 12, "years": 12]
        guard digits.count <= 3, let count = Int(digits), let factor = factors[unit] else { return nil }
        let today = civilDate(daysBefore: 0, now)
        let month = today.year * 12 + today.month - 1 - count * factor
        let days = stride(from: today.day, through: Swift.min(today.day, 28), by: -1)
        return days.compactMap { local(date(month / 12, month % 12 + 1, $0) + "T" + LocalTime(now).clock) }.first
    }

    /// The first midnight of `this month`, `last year` or `2026-11`.
    private static func startOfPeriod(_ words: [String], now: UnixTime) -> UnixTime? {
        if words.count == 1 { return local(words[0] + "-01T00:00") }
        guard words.count == 2, let back = ["this", "last"].firstIndex(of: words[0]),
            let length = ["month": 1, "year": 12][words[1]]
        else { return nil }
        let today = civilDate(daysBefore: 0, now)
        let month = ((today.year * 12 + today.month - 1) / length - back) * length
        return local(date(month / 12, month % 12 + 1, 1) + "T00:00")
    }

    private static func dayAndClock(_ words: [String], now: UnixTime) -> UnixTime? {
        guard let last = words.last, words.count <= 2 else { return nil }
        let hasClock = last.contains(":")
        let clock = !hasClock ? "00:00" : last.dropFirst().first == ":" ? "0" + last : last
        func time(daysBefore days: Int) -> UnixTime? {
            let day = civilDate(daysBefore: days, now)
            return local(date(day.year, day.month, day.day) + "T" + clock)
        }
        func latest(among days: [Int]) -> UnixTime? { days.compactMap(time).first { $0 <= now } }
        if words.count == 1, hasClock { return latest(among: [0, 1]) }
        guard words.count == 1 || hasClock else { return nil }
        if let days = ["today", "yesterday"].firstIndex(of: words[0]) { return time(daysBefore: days) }
        // 1970-01-01 was a Thursday.
        let weekdays = ["thursday", "friday", "saturday", "sunday", "monday", "tuesday", "wednesday"]
        if let weekday = weekdays.firstIndex(where: { $0 == words[0] || $0.prefix(3) == words[0] }) {
            let today = civilDate(daysBefore: 0, now)
            let days =
                Int(CivilTime.days(year: today.year, month: today.month, day: today.day) + 7 - Int64(weekday)) % 7
            return latest(among: [days, days + 7])
        }
        return numericDate(words[0]).flatMap { local($0 + "T" + clock) }
    }

    /// The ISO form of `26.12.2026`, `2026/12/26` or `2026-1-5`. With dots the day is first in every country.
    private static func numericDate(_ text: String) -> String? {
        let parts = text.split(omittingEmptySubsequences: false) { "./-".contains($0) }
        let numbers = parts.compactMap { Int($0) }
        guard parts.count == 3, numbers.count == 3 else { return nil }
        if parts[0].count == 4 { return date(numbers[0], numbers[1], numbers[2]) }
        return parts[2].count == 4 && text.contains(".") ? date(numbers[2], numbers[1], numbers[0]) : nil
    }

    /// It counts in the calendar, because a local day may have 23 or 25 hours.
    private static func civilDate(daysBefore days: Int, _ now: UnixTime) -> CivilTime {
        let offset = Int64(LocalTime(now).zone.offset(at: 0)) * 1000
        return CivilTime(UnixTime(now.rawValue + offset - Int64(days) * 86_400_000))
    }

    private static func date(_ year: Int, _ month: Int, _ day: Int) -> String {
        "\(year)-\(month < 10 ? "0" : "")\(month)-\(day < 10 ? "0" : "")\(day)"
    }

    /// Parses an ISO time in the local time zone.
    private static func local(_ text: String) -> UnixTime? {
        guard let utc = UnixTime(iso8601: text) else { return nil }
        // Twice, because the offset at the local time may differ from the one at the same digits in UTC.
        let guess = UnixTime(iso8601: text, zone: LocalTime(utc).zone) ?? utc
        return UnixTime(iso8601: text, zone: LocalTime(guess).zone) ?? guess
    }
}
