package import Environment
import LogFormat
package import Model

/// The places of readings that were evicted a moment ago. The readings can be read until their segment is reused. For
/// use on any thread.
package struct EvictedPlaces: Sendable {
    let store: StoreID
    let geometry: Geometry
    var tables: [Int: SeriesTable] = [:]
    private(set) var parts: [(log: LogID, place: BlockPlace, first: UInt64, end: UInt64)] = []

    /// More than the blocks of two segments. Further places are left out.
    private static let maxParts = 4096

    init(store: StoreID, geometry: Geometry) {
        self.store = store
        self.geometry = geometry
    }

    mutating func add(_ entry: IndexEntry, of log: LogID, at place: BlockPlace) {
        if parts.count < Self.maxParts { parts.append((log, place, entry.first, entry.end)) }
    }

    /// Calls `body` for every reading that can still be read, in the blocks whose log and range satisfy `isWanted`.
    /// Blocks the thread.
    package func read(
        on disk: any Disk, where isWanted: (LogID, Range<Offset>) -> Bool, _ body: (StoredReading) -> Void
    ) {
        var reader = SegmentReader(disk: disk, store: store, geometry: geometry, tables: tables)
        for (log, place, first, end) in parts where isWanted(log, Offset(first)..<Offset(end)) {
            // Readings that are overwritten or unreadable stay unknown: they are lost already.
            guard let found = try? reader.readings(of: log, first, end, at: place) else { continue }
            for case (let offset, let reading?) in found {
                body(StoredReading(log: log, offset: Offset(offset), reading: reading))
            }
        }
    }
}

extension RingLog {
    /// The places of the readings that were evicted since the last call; `nil` if there are none.
    package mutating func drainEvicted() -> EvictedPlaces? {
        defer { evicted = nil }
        return evicted
    }

    mutating func recordEvicted(_ entry: IndexEntry, of log: LogID) {
        var places = evicted ?? EvictedPlaces(store: store, geometry: options.geometry)
        let segment = Int(entry.segment)
        if places.tables[segment] == nil, let table = table(of: segment) { places.tables[segment] = table }
        places.add(entry, of: log, at: place(of: entry))
        evicted = places
    }
}
