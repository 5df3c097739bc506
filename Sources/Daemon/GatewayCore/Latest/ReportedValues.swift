package import Model
package import RingLog

/// The newest readings of other gateways, as peers have reported them: at most ``Limits/series``.
///
/// Copies do not show the whole site. In a large cluster a gateway copies only some logs, and no gateway copies
/// readings that were uploaded in its absence. Reports come only on request, so rules do not use them.
package struct ReportedValues: Sendable {
    private struct Key: Hashable {
        let series: Series
        let owner: NodeID?

        init(_ entry: LatestTable.Entry) {
            series = entry.stored.reading.series
            owner = entry.owner
        }
    }

    private var entries: [LatestTable.Entry] = []
    private var places: [Key: Int] = [:]

    package init() {}

    package mutating func insert(_ entry: LatestTable.Entry, clock: ClockTable) {
        let key = Key(entry)
        if let place = places[key] {
            if entry.follows(entries[place], clock) { entries[place] = entry }
        } else if entries.count < Limits.series {
            places[key] = entries.count
            entries.append(entry)
        }
    }

    package mutating func remove(_ devices: Set<DeviceID>, of owner: NodeID) {
        entries.removeAll { $0.owner == owner && devices.contains($0.stored.reading.series.device) }
        places = Dictionary(uniqueKeysWithValues: entries.indices.map { (Key(entries[$0]), $0) })
    }

    /// The newer of copy and report for each series and gateway, in no particular order.
    ///
    /// - Parameter values: How many of their last values the reports keep.
    package func merged(with copies: [LatestTable.Entry], matching globs: [Glob], values: Int, clock: ClockTable)
        -> [LatestTable.Entry]
    {
        guard !entries.isEmpty else { return copies }
        var merged = ReportedValues()
        for copy in copies { merged.insert(copy, clock: clock) }
        for entry in entries where globs.isEmpty || globs.contains(where: { $0.matches(entry.stored.reading.series) }) {
            let shortened = LatestTable.Entry(
                stored: entry.stored, owner: entry.owner, arrival: entry.arrival, history: entry.history.suffix(values),
                interval: entry.interval)
            merged.insert(shortened, clock: clock)
        }
        return merged.entries
    }
}

extension LatestTable.Entry {
    /// Compares two readings of one series and gateway. A later offset may have a record of a device's history.
    fileprivate func follows(_ other: Self, _ clock: ClockTable) -> Bool {
        guard stored.log == other.stored.log else { return other.isOlder(than: self, clock) }
        return stored.offset > other.stored.offset
            ? !stored.reading.predates(other.stored.reading) : other.stored.reading.predates(stored.reading)
    }
}
