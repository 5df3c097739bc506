package import Model

/// The text of a window's length or aggregates is not valid.
package struct WindowError: Error, Sendable {
    package let message: String

    init(_ message: String) { self.message = message }
}

/// A time zone, as far as windows need one. Times are in seconds.
package protocol WindowZone: Sendable {
    /// Seconds east of UTC at a Unix time.
    func offset(at time: Int64) -> Int
    /// The Unix time at which local clocks show `local`, which is given as if it were UTC.
    func unixTime(local: Int64) -> Int64
}

extension TimeZoneRules: WindowZone {}

/// Divides time into windows of one length.
package struct TimeWindows: Sendable {
    /// In milliseconds.
    package let length: Int64
    private let origin: Int64
    /// Set if the windows are whole days.
    private let zone: (any WindowZone)?

    private static let day: Int64 = 86_400_000
    /// Ten years: more than any query needs, and far from an overflow.
    private static let longest = 3660 * day
    /// 1969-12-29 was a Monday.
    private static let mondayBeforeEpoch: Int64 = 3

    /// Parses `5min`, `1 h`, `1d`. Windows of whole days begin at local midnight and follow changes of the clock; windows of whole
    /// weeks begin on a Monday. All others are aligned to the Unix epoch, so that they begin at the same moment everywhere.
    package init(_ text: String, zone: any WindowZone) throws(WindowError) {
        guard let duration = Duration(text: text), case let length = duration.nanoseconds / 1_000_000,
            (1...Self.longest).contains(length), duration == .milliseconds(length)
        else {
            throw WindowError(
                "\"\(text.prefix(40))\" is not a window length; write 5min, 1h or 1d, at least 1 ms and at most ten years"
            )
        }
        self.length = length
        origin = 0
        self.zone = length % Self.day == 0 ? zone : nil
    }

    /// Steps of `length` milliseconds from `origin` on.
    package init(length: Int64, origin: Milliseconds) {
        self.length = length
        self.origin = origin.rawValue
        zone = nil
    }

    package var areLocalDays: Bool { zone != nil }

    /// The window that contains `time`.
    package func window(of time: Milliseconds) -> Range<Milliseconds> {
        guard let zone else {
            let start = Self.floor(time.rawValue &- origin, length) &* length &+ origin
            return Milliseconds(start)..<Milliseconds(max(start, start &+ length))
        }
        let days = length / Self.day
        let shift = days % 7 == 0 ? Self.mondayBeforeEpoch : 0
        let local = time.rawValue &+ Int64(zone.offset(at: Self.floor(time.rawValue, 1000))) &* 1000
        let first = Self.floor(Self.floor(local, Self.day) &+ shift, days) &* days &- shift
        func midnight(_ day: Int64) -> Milliseconds { Milliseconds(zone.unixTime(local: day &* 86_400) &* 1000) }
        // Where clocks are set back across midnight, the repeated time belongs to the new day.
        let next = midnight(first &+ days)
        return time < next ? min(midnight(first), time)..<next : next..<midnight(first &+ 2 * days)
    }

    /// Division that rounds down.
    private static func floor(_ value: Int64, _ divisor: Int64) -> Int64 {
        let (quotient, rest) = value.quotientAndRemainder(dividingBy: divisor)
        return rest < 0 ? quotient - 1 : quotient
    }
}
