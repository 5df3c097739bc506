import Duties
import Model

/// How much of its `hold` an alarm had behind it when the gateway stopped.
struct SavedHold: Sendable {
    let duty: DutyID
    let subject: String
    let elapsed: Duration
    let savedAt: UnixTime

    /// After a long stop, the value may have been within its limits meanwhile.
    func credit(at wall: UnixTime, maximumAge: Duration) -> Duration {
        (.zero...maximumAge).contains(.milliseconds(wall.rawValue &- savedAt.rawValue)) ? elapsed : .zero
    }

    /// Earlier versions end their data before this list.
    static func list(from reader: inout ByteReader) throws -> [SavedHold] {
        guard !reader.isAtEnd else { return [] }
        return try reader.list(limit: AlarmRule.alarmLimit, "holds") {
            try SavedHold(
                duty: $0.duty(), subject: $0.text(limit: 4096, "series"), elapsed: $0.duration(),
                savedAt: UnixTime($0.signed()))
        }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.append(duty: duty)
        bytes.append(text: subject)
        bytes.append(duration: elapsed)
        bytes.append(signed: savedAt.rawValue)
    }
}
