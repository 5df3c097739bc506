import Model

/// The rows of one series that are only in memory. Finished hours are packed as in the store, where they take a
/// twentieth of the memory.
struct UnsavedHours: Sendable {
    /// By hour: the row that is being filled, and those that cannot be packed. They replace packed rows.
    private var unpacked: [Int64: Summary] = [:]
    /// ``HourBlock``s by their numbers. Each was decoded once, so it can be read.
    private var blocks: [Int64: [UInt8]] = [:]
    private(set) var lastHour = Int64.min

    /// The periods that have rows.
    var periods: Set<Int64> { Set((unpacked.keys + blocks.keys.map { $0 * HourBlock.hours }).map(HourChunk.period)) }

    /// The row of that hour, if it needs no decoding.
    func unpackedRow(of hour: Int64) -> Summary? { unpacked[hour] }

    /// Ascending.
    func rows(in hours: Range<Int64>) -> [Summary] {
        var rows: [Summary] = []
        guard hours.lowerBound <= lastHour else { return rows }
        for (number, bytes) in blocks.sorted(by: { $0.key < $1.key }) where hours.overlaps(Self.hours(of: number)) {
            try? HourBlock.decode(bytes, block: number, hours: hours, into: &rows)
        }
        rows.replace(with: unpacked.values.filter { hours.contains($0.hour) })
        return rows
    }

    /// Returns the first hour from this one on that has a row.
    func nextHour(from hour: Int64) -> Int64? {
        let packed = blocks.values.flatMap { (try? HourBlock.hours(in: $0)) ?? [] }
        return (packed + unpacked.keys).filter { $0 >= hour }.min()
    }

    /// Each row replaces that of its hour. Returns the number of hours that had no row.
    mutating func put(_ new: [Summary]) -> Int {
        let opened = Set(new.map(\.hour).filter { unpacked[$0] == nil })
        var added = opened
        if let first = opened.min(), let last = opened.max(), first <= lastHour {
            added.subtract(rows(in: first..<last + 1).map(\.hour))
        }
        for row in new { unpacked[row.hour] = row }
        if !opened.isEmpty, let current = new.map(\.hour).max() {
            lastHour = max(lastHour, current)
            pack(except: current)
        }
        return added.count
    }

    private mutating func pack(except current: Int64) {
        func isPackable(_ row: Summary) -> Bool { row.hour != current && HourBlock.keepsAll(of: row) }
        let numbers = Set(unpacked.values.filter(isPackable).map { $0.hour.flooredDivision(by: HourBlock.hours) })
        for number in numbers.sorted() {
            let hours = Self.hours(of: number)
            let bytes = HourBlock.encode(rows(in: hours).filter(isPackable))
            var decoded: [Summary] = []
            guard (try? HourBlock.decode(bytes, block: number, hours: hours, into: &decoded)) != nil else { continue }
            blocks[number] = bytes
            for row in decoded { unpacked[row.hour] = nil }
        }
        // A dictionary keeps its capacity when entries are removed.
        unpacked = Dictionary(uniqueKeysWithValues: unpacked.map { ($0.key, $0.value) })
    }

    private static func hours(of block: Int64) -> Range<Int64> {
        block * HourBlock.hours..<(block + 1) * HourBlock.hours
    }
}
