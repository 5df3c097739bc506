import Environment
package import Model

/// Follows a query through time, page by page, so that its result is never in memory as a whole. A page can end within
/// a millisecond. Then the next page begins with that millisecond, and readings that were returned before are left out.
package struct QueryPager: Sendable {
    private struct Place: Hashable {
        let log: LogID
        let offset: Offset
    }

    /// Maximum number of readings in one page. They are held and sorted together.
    private static let pageReadings = 4096

    /// Start time of the next page; `nil` for the oldest reading held.
    package private(set) var from: UnixTime?
    /// `true` after the last page.
    package private(set) var isDone = false
    private var returned: Set<Place> = []

    package init(from: UnixTime?) {
        self.from = from
    }

    /// The limit for the plan of the next page.
    package var limit: Int { Self.pageReadings + returned.count }

    /// Accepts the result of a plan that was made with ``from``, ``limit`` and oldest first. Returns the readings that
    /// no earlier page had.
    package mutating func accept(_ result: QueryResult) -> [TimedReading] {
        let readings = result.readings
        let fresh = readings.filter { !returned.contains(Self.place($0)) }
        isDone = !result.isTruncated || fresh.isEmpty
        if let end = readings.last?.time {
            let last = Set(readings.reversed().prefix { $0.time == end }.map(Self.place))
            returned = end == from ? returned.union(last) : last
            from = end
        }
        return fresh
    }

    private static func place(_ reading: TimedReading) -> Place {
        Place(log: reading.stored.log, offset: reading.stored.offset)
    }
}

extension QueryResult {
    /// Maximum number for a query of the newest readings, which are held in memory together.
    package static let newestReadings = 1_000_000

    /// Warnings for the user about this result, a sentence each.
    package var notes: [String] {
        var notes = damage.map { damage in
            let count = damage.range.lowerBound.distance(to: damage.range.upperBound)
            return "segment \(damage.segment): \(count) readings of log \(damage.log) are missing: \(damage.reason)"
        }
        if let failure { notes.append("some readings are missing: \(failure.message)") }
        if overwritten { notes.append("some readings are missing: they were overwritten meanwhile") }
        return notes
    }
}
