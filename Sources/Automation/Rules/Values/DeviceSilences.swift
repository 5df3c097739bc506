import Model

/// For how long each device that an alarm watches has sent nothing, although a gateway has listened.
struct DeviceSilences: Sendable {
    /// The part of a record that outlasts a restart.
    struct Saved: Hashable, Sendable {
        /// A hash of the device's name, as there may be thousands.
        let key: UInt64
        var quietTime: Duration = .zero
        /// The number of days on which the device was heard, up to ``regularDays``.
        var days: Int = 0
        var lastDay: Int64 = 0
    }

    /// What one fault check has found out about a device.
    struct Look: Sendable {
        var heardAt: Duration?
        var canBeHeard: Bool = true
        var isUnderPattern: Bool = false
    }

    private struct Record: Sendable {
        var saved: Saved
        var heardAt: Duration?
    }

    /// A device that a pattern matches may be a neighbour's, or on a passing car, until it was heard on so many days.
    private static let regularDays: Int = 3
    /// A power cut costs a silence at most this time. Sound sensors seldom pause as long, and so cause no writes.
    private static let saveStep: Int64 = 2 * 3600
    /// From then on, the shell looks for signs that no rule reads.
    private static let suspectTime: Duration = RuleTiming.longestSilence - .seconds(3600)

    private var records: [SiteSeries: Record] = [:]
    private var restored: [UInt64: Saved] = [:]
    private var checkedAt: Duration?

    init(restoring saved: [Saved] = []) { restored = Dictionary(saved.map { ($0.key, $0) }) { $1 } }

    /// The devices that are silent, or soon will be.
    var suspects: [SiteSeries] { records.filter { $0.value.saved.quietTime >= Self.suspectTime }.map(\.key) }

    func isSilent(_ source: SiteSeries, underPattern: Bool) -> Bool {
        guard let saved = records[source.wholeDevice]?.saved else { return false }
        return saved.quietTime >= RuleTiming.longestSilence && (!underPattern || saved.days >= Self.regularDays)
    }

    func heardAt(_ source: SiteSeries) -> Duration? { records[source.wholeDevice]?.heardAt }

    /// Call it at each fault check, with all devices that alarms watch.
    mutating func update(_ looks: [SiteSeries: Look], at timestamp: Timestamp) {
        let now = timestamp.sinceBoot
        let elapsed = min(now - (exchange(&checkedAt, with: now) ?? now), RuleTiming.faultCheckInterval * 2)
        let today = timestamp.wall.rawValue / 86_400_000
        records = records.filter { looks[$0.key] != nil }
        for (device, look) in looks {
            var record = records[device] ?? firstRecord(of: device)
            if look.canBeHeard {
                record.saved.quietTime = min(record.saved.quietTime + elapsed, RuleTiming.longestSilence)
            }
            if let time = look.heardAt, Self.hear(&record, at: time, now: now), look.isUnderPattern,
                record.saved.days < Self.regularDays, record.saved.days == 0 || record.saved.lastDay != today
            {
                record.saved.days += 1
                record.saved.lastDay = today
            }
            records[device] = record
        }
    }

    mutating func noteSign(of device: SiteSeries, at time: Duration, now: Duration) {
        guard var record = records[device] else { return }
        if Self.hear(&record, at: time, now: now) { records[device] = record }
    }

    /// - Parameter isFinal: `true` at a stop, which also saves the silences that have only just begun.
    func saved(isFinal: Bool) -> [Saved] {
        (Array(restored.values) + records.values.map(\.saved)).compactMap { record in
            var saved = record
            let seconds = saved.quietTime.components.seconds
            if saved.quietTime < RuleTiming.longestSilence {
                saved.quietTime = .seconds(seconds - seconds % (isFinal ? 600 : Self.saveStep))
            }
            return saved.quietTime > .zero || saved.days > 0 ? saved : nil
        }.sorted { $0.key < $1.key }
    }

    /// Forgets the saved records of the devices that the ring has not brought back.
    mutating func endRestoring() { restored = [:] }

    private mutating func firstRecord(of device: SiteSeries) -> Record {
        // The key has no board, which a gateway gains when it joins a site.
        let key = device.series.device.rawValue.stableHash
        return Record(saved: restored.removeValue(forKey: key) ?? Saved(key: key))
    }

    /// Returns `false` if the sign is no news.
    private static func hear(_ record: inout Record, at time: Duration, now: Duration) -> Bool {
        guard record.heardAt.map({ $0 < time }) ?? true else { return false }
        record.heardAt = time
        record.saved.quietTime = min(record.saved.quietTime, max(.zero, now - time))
        return true
    }
}

/// | field | form |
/// |---|---|
/// | key | 8 bytes |
/// | quiet time in seconds, days | varint each |
/// | last day since 1970 | signed varint |
extension DeviceSilences.Saved {
    init(from reader: inout ByteReader) throws {
        key = try reader.fixed(UInt64.self)
        quietTime = .seconds(try reader.count(limit: 1 << 20, "silence"))
        days = try reader.count(limit: 255, "days")
        lastDay = try reader.signed()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.append(fixed: key)
        bytes.append(varint: UInt64(quietTime.components.seconds))
        bytes.append(varint: UInt64(days))
        bytes.append(signed: lastDay)
    }
}
