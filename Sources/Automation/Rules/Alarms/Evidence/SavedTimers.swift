import Duties
import Model

/// How much of its `hold` or `silent` an alarm has behind it.
struct SavedTimer: Sendable {
    let duty: DutyID
    let subject: String
    let elapsed: Duration
    let savedAt: UnixTime

    /// `true` if both have come equally far.
    fileprivate func isSame(as other: SavedTimer) -> Bool {
        duty == other.duty && subject == other.subject && abs(elapsed.inSeconds - other.elapsed.inSeconds) < 1
    }

    /// Reads a list of timers. The list is empty if the data ends here, as that of earlier versions does.
    fileprivate static func list(from reader: inout ByteReader) throws -> [SavedTimer] {
        guard !reader.isAtEnd else { return [] }
        return try reader.list(limit: AlarmRule.alarmLimit, "timers") {
            try SavedTimer(
                duty: $0.duty(), subject: $0.text(limit: 4096, "series"), elapsed: $0.duration(),
                savedAt: UnixTime($0.signed()))
        }
    }

    fileprivate func write(to bytes: inout [UInt8]) {
        bytes.append(duty: duty)
        bytes.append(text: subject)
        bytes.append(duration: elapsed)
        bytes.append(signed: savedAt.rawValue)
    }
}

/// The running timers of the alarms that are not active. The ring cannot tell them: it lacks the values within a
/// `deadband`, the ends of values, and the times in which no gateway has listened.
///
/// The saved form is four lists: holds, silences, outdated values and devices. Those at the end may be missing.
struct SavedTimers: Sendable {
    /// The entries of one alarm.
    struct Entries: Sendable {
        var hold: SavedTimer?
        var silence: SavedTimer?
        var outdatedValue: SavedTimer?
    }

    /// A running timer is saved so often within its length. A power cut costs it at most that share.
    static let savesPerLength: Int = 10
    /// A shorter silence is not saved. Sound sensors pause that long all the time, and a reboot may swallow a reading.
    static let shortestSilence: Duration = .seconds(600)

    var holds: [SavedTimer] = []
    var silences: [SavedTimer] = []
    /// The alarms that the ring's value would mislead, unless it is later than their `savedAt`. They have no time.
    var outdatedValues: [SavedTimer] = []
    var devices: [DeviceSilences.Saved] = []
    /// The shortest `hold` or `silent` among them; `nil` if that is not known.
    var shortestLength: Duration?

    var isEmpty: Bool { holds.isEmpty && silences.isEmpty && outdatedValues.isEmpty && devices.isEmpty }

    func isSame(as other: SavedTimers) -> Bool {
        devices == other.devices && holds.elementsEqual(other.holds) { $0.isSame(as: $1) }
            && silences.elementsEqual(other.silences) { $0.isSame(as: $1) }
            && outdatedValues.elementsEqual(other.outdatedValues) { $0.isSame(as: $1) }
    }

    /// Removes the timers of one alarm, and returns them.
    mutating func remove(of subject: String, duty: DutyID) -> Entries {
        func remove(from timers: inout [SavedTimer]) -> SavedTimer? {
            timers.firstIndex { $0.duty == duty && $0.subject == subject }.map { timers.remove(at: $0) }
        }
        return Entries(
            hold: remove(from: &holds), silence: remove(from: &silences), outdatedValue: remove(from: &outdatedValues))
    }

    func write(to bytes: inout [UInt8]) {
        for list in [holds, silences, outdatedValues] { bytes.append(list: list) { $1.write(to: &$0) } }
        if !devices.isEmpty { bytes.append(list: devices) { $1.write(to: &$0) } }
    }
}

extension SavedTimers {
    init(from reader: inout ByteReader) throws {
        holds = try SavedTimer.list(from: &reader)
        silences = try SavedTimer.list(from: &reader)
        outdatedValues = try SavedTimer.list(from: &reader)
        guard !reader.isAtEnd else { return }
        devices = try reader.list(limit: 2 * Limits.series, "devices") { try DeviceSilences.Saved(from: &$0) }
    }
}
