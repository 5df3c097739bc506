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
    package let limit: Int
    var after: QueryPlace?
    /// From this time on, in the direction of the query, the plan lacks some blocks.
    var completeUntil: UnixTime?

    /// Maximum number of blocks that the plan reads.
    package var blocks: Int { candidates.count }

    /// Reads, decodes and filters. Blocks the thread. Holds little more than twice the limit of readings and one block
    /// in memory.
    ///
    /// - Parameter found: Readings of blocks that were excluded from the plan.
    package func perform(on disk: any Disk, found: [TimedReading] = [], where matches: (Series) -> Bool) -> QueryResult
    {
        var reader = SegmentReader(disk: disk, store: store, geometry: geometry, tables: tables)
        var result = QueryResult(readings: [], isTruncated: false, damage: [], overwritten: false, failure: nil)
        guard limit > 0 else { return result }
        result.readings = found
        var sorted = 0
        for candidate in candidates {
            if result.readings.count >= limit, result.readings.count != sorted {
                trim(&result)
                sorted = limit
            }
            if result.readings.count == limit, candidate.isTrusted, isBeyond(candidate, result) {
                result.isTruncated = true
                break
            }
            do {
                let found = try reader.readings(
                    of: candidate.log, candidate.first, candidate.end, at: candidate.place, where: matches)
                for case (let offset, let reading?) in found {
                    let time = clocks.time(of: reading.stamp)
                    guard includes(QueryPlace(time: time.time, log: candidate.log, offset: Offset(offset))) else {
                        continue
                    }
                    let stored = StoredReading(log: candidate.log, offset: Offset(offset), reading: reading)
                    result.readings.append(TimedReading(stored: stored, time: time.time, isTrusted: time.isTrusted))
                    if result.readings.count >= 2 * limit + 1024 { trim(&result) }
                }
            } catch {
                switch error {
                case .damaged(let reason): result.addDamage(candidate, reason)
                case .overwritten: result.overwritten = true
                case .disk(let failure), .unreadable(let failure): result.failure = failure
                }
            }
        }
        trim(&result)
        result.end = end(of: result)
        if let completeUntil {
            let place = QueryPlace(before: completeUntil, newestFirst: newestFirst)
            let whole = result.readings.count
            result.readings.removeAll { !$0.place.precedes(before: place, newestFirst: newestFirst) }
            if result.end == nil || result.readings.count < whole { result.end = place }
            result.isTruncated = true
        }
        return result
    }

    /// The last position in the result, if more readings may follow it.
    private func end(of result: QueryResult) -> QueryPlace? { result.isTruncated ? result.readings.last?.place : nil }

    /// `true` if a reading at this place is within the query's range.
    package func includes(_ place: QueryPlace) -> Bool {
        if let from, place.time < from { return false }
        if let to, place.time >= to { return false }
        return after?.precedes(before: place, newestFirst: newestFirst) ?? true
    }

    /// `true` if no reading of `candidate` can belong to the result, which must be full and sorted.
    private func isBeyond(_ candidate: Candidate, _ result: QueryResult) -> Bool {
        guard let last = result.readings.last else { return false }
        return newestFirst ? candidate.latest < last.time : candidate.earliest > last.time
    }

    private func trim(_ result: inout QueryResult) {
        result.readings.sort { left, right in
            let (one, other) = newestFirst ? (right, left) : (left, right)
            if one.time != other.time { return one.time < other.time }
            if one.stored.log != other.stored.log { return one.stored.log < other.stored.log }
            return one.stored.offset < other.stored.offset
        }
        if result.readings.count > limit {
            result.readings.removeLast(result.readings.count - limit)
            result.isTruncated = true
        }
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
    package internal(set) var readings: [TimedReading]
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

    mutating func addDamage(_ candidate: QueryPlan.Candidate, _ reason: String) {
        damage.append(DamagedRange(candidate.log, candidate.first, candidate.end, at: candidate.place, reason))
    }
}
