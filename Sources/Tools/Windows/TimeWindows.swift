package import Console
import Glibc
package import Model

/// Divides time into windows of one length. Windows of whole days begin at local midnight and follow changes of the
/// clock; windows of whole weeks begin on a Monday. All others are aligned to the Unix epoch, so that they begin at the
/// same moment everywhere.
package struct TimeWindows {
    /// In milliseconds.
    package let length: Int64

    private static let day: Int64 = 86_400_000
    /// Ten years: more than any query needs, and far from an overflow.
    private static let longest = 3660 * day
    /// 1969-12-29 was a Monday.
    private static let mondayBeforeEpoch: Int64 = 3

    /// Parses `5min`, `1 h`, `1d`.
    package init(_ text: String) throws(Failure) {
        guard let duration = Duration(text: text), case let length = duration.nanoseconds / 1_000_000,
            (1...Self.longest).contains(length), duration == .milliseconds(length)
        else {
            throw Failure(
                .usage, "\"\(cut(text, to: 40))\" is not a window length; write 5min, 1h or 1d, at least 1 ms")
        }
        self.length = length
    }

    /// The window that contains `time`.
    package func window(of time: Milliseconds) -> Range<Milliseconds> {
        guard length % Self.day == 0 else {
            let start = Self.floor(time.rawValue, length) &* length
            return Milliseconds(start)..<Milliseconds(start.addingReportingOverflow(length).partialValue)
        }
        let days = length / Self.day
        let shift = days % 7 == 0 ? Self.mondayBeforeEpoch : 0
        let local = time.rawValue &+ Int64(LocalTime(time).zone.offset(at: 0)) &* 1000
        let first = Self.floor(Self.floor(local, Self.day) &+ shift, days) &* days &- shift
        return Self.midnight(first)..<Self.midnight(first &+ days)
    }

    /// Division that rounds down.
    private static func floor(_ value: Int64, _ divisor: Int64) -> Int64 {
        let (quotient, rest) = value.quotientAndRemainder(dividingBy: divisor)
        return rest < 0 ? quotient - 1 : quotient
    }

    /// The start of a day in local time. `day` counts from 1970-01-01.
    private static func midnight(_ day: Int64) -> Milliseconds {
        var fields = tm()
        fields.tm_year = 70
        fields.tm_mday = Int32(clamping: day + 1)
        fields.tm_isdst = -1
        return Milliseconds(Int64(mktime(&fields)) &* 1000)
    }
}
