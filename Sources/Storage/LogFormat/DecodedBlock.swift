package import Model

/// A reading as a block stores it: series and clock context are indexes. In this order the fields take 48 bytes.
struct BlockRow: Sendable {
    let value: Value
    let quality: Quality
    var series: Int32
    let uptime: Int64
    let deviceTime: UnixTime?
    let context: Int32

    @inline(__always)
    func timestamp(_ clock: ClockContext) -> Timestamp {
        Timestamp(
            boot: clock.boot, uptime: Microseconds(uptime), wallOffset: clock.wallOffset, isTrusted: clock.isTrusted)
    }

    @inline(__always)
    func reading(of series: Series, _ clock: ClockContext) -> Reading {
        Reading(series: series, timestamp: timestamp(clock), value: value, quality: quality, deviceTime: deviceTime)
    }
}

/// All readings of a block, for those who want several parts of it. Needs no dictionary any more.
package struct DecodedBlock: Sendable {
    package let runs: [Run]
    /// `false` if the series definition of a reading is lost.
    package private(set) var isComplete = true
    /// Approximate size in memory.
    package private(set) var bytes: Int
    private let contexts: [ClockContext]
    /// Only the series that ``rows`` use: a segment's dictionary may be much larger than a block.
    private var series: [Series] = []
    private var rows: [BlockRow?] = []

    /// The least ``bytes`` of a block with so many readings.
    package static func minBytes(readings: Int) -> Int { readings * MemoryLayout<BlockRow?>.stride }

    /// `table` must be that of the block's segment.
    package init(_ frame: BlockFrame, _ table: SeriesTable) throws(FormatError) {
        var series: [Series] = []
        var rows: [BlockRow?] = []
        rows.reserveCapacity(frame.header.readings)
        var places = [Int32](repeating: -1, count: table.definitions.count)
        var textBytes = 0
        var isComplete = true
        try frame.forEachRow(table, at: 0..<frame.header.readings) { _, row in
            guard var row else {
                isComplete = false
                return rows.append(nil)
            }
            let index = Int(row.series)
            if places[index] < 0, let definition = table[index] {
                places[index] = Int32(series.count)
                series.append(definition.series)
            }
            row.series = places[index]
            if case .text(let text) = row.value { textBytes += text.utf8.count }
            rows.append(row)
        }
        (runs, contexts) = (frame.runs, frame.contexts)
        self.series = series
        self.rows = rows
        self.isComplete = isComplete
        bytes = Self.minBytes(readings: rows.count) + series.count * MemoryLayout<Series>.stride + textBytes
    }

    /// The reading at `place`, counted from the block's first; `nil` if its series definition is lost.
    package subscript(place: Int) -> Reading? {
        guard let row = rows[place] else { return nil }
        return row.reading(of: series[Int(row.series)], contexts[Int(row.context)])
    }
}
