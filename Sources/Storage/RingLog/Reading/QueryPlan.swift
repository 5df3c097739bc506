package import Environment
import LogFormat
package import Model

/// A query for a range of time over all logs. Can be performed on any thread.
package struct QueryPlan: Sendable {
    struct Candidate: Sendable {
        let log: LogID
        let place: BlockPlace
        let first: UInt64
        let end: UInt64
        let earliest: UnixTime
        let latest: UnixTime
        /// `earliest` and `latest` bound the reported times only if this is `true`.
        let isTrusted: Bool
    }

    let store: StoreID
    let geometry: Geometry
    let tables: [Int: SeriesTable]
    package let clocks: ClockTable
    var candidates: [Candidate]
    let from: UnixTime?
    let to: UnixTime?
    package let newestFirst: Bool
    package var limit: Int
    var after: QueryPlace?
    /// From this time on, in the direction of the query, the plan lacks some blocks.
    var completeUntil: UnixTime?

    /// The limit for the pages of a long answer. Each page decodes all blocks that overlap it in time, such as the
    /// daily batches of all loggers, so pages are as large as the memory allows.
    package static let largePage: Int = 262_144

    /// Maximum number of blocks that the plan reads.
    package var blocks: Int { candidates.count }

    /// Runs a whole ``QueryScan``. Blocks the thread.
    package func perform(on disk: any Disk, where matches: (Series) -> Bool) -> QueryResult {
        var scan = QueryScan(self, on: disk)
        return scan.run(where: matches)
    }

    /// `true` if a reading at this place is within the query's range.
    package func includes(_ place: QueryPlace) -> Bool {
        if let from, place.time < from { return false }
        if let to, place.time >= to { return false }
        return after?.precedes(before: place, newestFirst: newestFirst) ?? true
    }
}

/// A reading with the time to report for it.
package struct TimedReading: Hashable, Sendable {
    package let stored: StoredReading
    package let time: UnixTime
    /// `true` if the clock was correct at that time, or an anchor has corrected it since.
    package let isTrusted: Bool

    package init(stored: StoredReading, time: UnixTime, isTrusted: Bool) {
        self.stored = stored
        self.time = time
        self.isTrusted = isTrusted
    }
}

/// Result of a ``QueryPlan``.
package struct QueryResult: Sendable {
    /// In the requested order.
    package internal(set) var page: PackedReadings = PackedReadings()
    /// There are more readings than these.
    package internal(set) var isTruncated: Bool
    /// Position behind which the next query continues; `nil` if the result is complete.
    package internal(set) var end: QueryPlace?
    /// For ``RingLog/markDamaged(_:)``.
    package internal(set) var damage: [DamagedRange]
    /// Some blocks were overwritten or moved in the meantime. Repeat the query to get their readings.
    package internal(set) var overwritten: Bool
    /// The disk did not return some blocks.
    package internal(set) var failure: DiskError?

    /// Unpacks the whole page with each call.
    package var readings: [TimedReading] { Array(page) }

    mutating func addDamage(_ candidate: QueryPlan.Candidate, _ reason: String) {
        damage.append(DamagedRange(candidate.log, candidate.first, candidate.end, at: candidate.place, reason))
    }
}
