package import Model

/// A valid block, decoded as far as is possible without the segment's dictionary.
package struct BlockFrame: Sendable {
    package let header: BlockHeader
    package let runs: [Run]
    package let definitions: [(index: Int, definition: SeriesDefinition)]
    package private(set) var records: [Record]
    let contexts: [ClockContext]
    private var columns: Columns

    private struct Columns: Sendable {
        var context: ByteReader?
        var series: ByteReader?
        var times: ByteReader?
        /// If `true`, the column is an ``IntegerColumn``. It is decoded only when its readings are read, because a scan
        /// holds hundreds of blocks.
        var hasPackedSeries = false
        var hasPackedTimes = false
        var values: ByteReader?
        var qualities: ByteReader?
        var deviceTimes: ByteReader?
        /// In blocks of a ``ColdBuilder``: replaces the columns from `series` on.
        var groups: ByteReader?
        /// Checksum of the series definitions; `nil` in blocks of versions that did not write it.
        var names: UInt32?
    }

    /// Decodes the block at `position` of `bytes`. `header` must have been read from there and be valid.
    ///
    /// - Parameter readingsAlone: Skips definitions, records and marks.
    package init(
        _ bytes: [UInt8], at position: Int, header: BlockHeader, readingsAlone: Bool = false
    ) throws(FormatError) {
        let start = position + BlockHeader.bytes
        var content = Content()
        try content.read(
            ByteReader(bytes, start..<start + header.payload), readingsAlone: readingsAlone)
        guard content.runs.reduce(0, { $0 + $1.count }) == header.readings else { throw .invalid("count of readings") }
        self.header = header
        runs = content.runs
        definitions = content.definitions
        records = content.records + content.repeatedMarks.map { .repeatedMark($0) } + content.marks.map { .mark($0) }
        contexts = content.contexts
        columns = content.columns
    }

    /// Removes the state records of which only the latest counts, and returns them, oldest first.
    mutating func removeStates() -> [(key: StateKey, value: [UInt8])] {
        var states: [(key: StateKey, value: [UInt8])] = []
        records.removeAll { record in
            guard case .state(let key, let value) = record, key.kind != StateKey.stampsKind else { return false }
            states.append((key, value))
            return true
        }
        return states
    }

    /// Frees the columns, so that readings cannot be decoded afterwards. A caller that needs only the records of a
    /// segment's blocks then does not keep all of its bytes in memory.
    mutating func forgetReadings() { columns = Columns() }

    /// Number of marks, of the block's own readings and repeated ones.
    var marks: Int {
        records.count { record in
            switch record {
            case .mark, .repeatedMark: true
            default: false
            }
        }
    }

    mutating func forgetMarks() {
        records.removeAll { record in
            switch record {
            case .mark, .repeatedMark: true
            default: false
            }
        }
    }

    /// The decoded sections, which may come in any order.
    private struct Content {
        var runs: [Run] = []
        var definitions: [(index: Int, definition: SeriesDefinition)] = []
        var records: [Record] = []
        var marks: [DeliveryMark] = []
        var repeatedMarks: [DeliveryMark] = []
        var contexts: [ClockContext] = []
        var columns = Columns()

        mutating func read(
            _ reader: ByteReader, readingsAlone: Bool, isCompressed: Bool = false
        ) throws(FormatError) {
            var reader = reader
            while !reader.isAtEnd {
                let tag = try reader.byte()
                var part = try reader.part(try reader.count(limit: PackedPayload.maxBytes, "section length"))
                let section = Section(rawValue: tag)
                if readingsAlone, section?.isOptionalForReadings ?? true { continue }
                switch section {
                case .runs: while !part.isAtEnd { runs.append(try Run.read(from: &part)) }
                case .definitions: while !part.isAtEnd { definitions.append(try SeriesDefinition.read(from: &part)) }
                case .records: while !part.isAtEnd { records.append(try Record.read(from: &part)) }
                case .marks: marks = try MarkReader.read(from: &part)
                case .repeatedMarks: repeatedMarks = try MarkReader.read(from: &part)
                case .singleMarks: marks = try MarkReader.readSingle(from: &part)
                case .singleRepeatedMarks: repeatedMarks = try MarkReader.readSingle(from: &part)
                case .contexts: contexts = try BlockFrame.contexts(&part)
                case .contextColumn: columns.context = part
                case .seriesColumn: columns.series = part
                case .packedSeries: (columns.series, columns.hasPackedSeries) = (part, true)
                case .timeColumn: columns.times = part
                case .packedTimes: (columns.times, columns.hasPackedTimes) = (part, true)
                case .valueColumn: columns.values = part
                case .qualityColumn: columns.qualities = part
                case .deviceTimeColumn: columns.deviceTimes = part
                case .groups: columns.groups = part
                case .definitionsChecksum: columns.names = try part.fixed(UInt32.self)
                case .compressedColumns, .compressedRecords:
                    guard !isCompressed else { throw .invalid("section") }
                    let bytes = try Deflate.decompressed(part, limit: PackedPayload.maxBytes)
                    try read(
                        ByteReader(bytes, 0..<bytes.count), readingsAlone: readingsAlone, isCompressed: true)
                case nil: break
                }
            }
        }
    }

    private static func contexts(_ part: inout ByteReader) throws(FormatError) -> [ClockContext] {
        var contexts: [ClockContext] = []
        while !part.isAtEnd {
            let flags = try part.byte()
            var boot = contexts.last?.boot
            if flags & 2 == 0 {
                boot = try part.boot()
            }
            guard let boot else { throw .invalid("clock context") }
            let offset = (contexts.last?.wallOffset.rawValue ?? 0) &+ (try part.signed())
            guard offset.magnitude <= ClockContext.maxMicroseconds else { throw .invalid("wall offset") }
            contexts.append(
                ClockContext(boot: boot, wallOffset: Microseconds(offset), isTrusted: flags & 1 == 1))
        }
        return contexts
    }

    /// Returns the indexes of the series that the readings use, each once, and for each reading the place of its series
    /// in that list. A block may have only a few of its segment's thousands.
    private func usedSeries(_ column: DeltaReader, limit: Int) throws(FormatError) -> (used: [Int], places: [Int32]) {
        var steps = column
        // Each place plus one, so that the list begins as zeros.
        var known = [Int32](repeating: 0, count: limit)
        var used: [Int] = []
        var places: [Int32] = []
        places.reserveCapacity(header.readings)
        for _ in 0..<header.readings {
            let index = try steps.next(limit: Limits.series)
            if index >= known.count { known += repeatElement(0, count: index + 1 - known.count) }
            if known[index] == 0 {
                used.append(index)
                known[index] = Int32(used.count)
            }
            places.append(known[index] - 1)
        }
        return (used, places)
    }

    /// `true` if `table` has the definitions with which the block was written. If one differs, the checksum does not
    /// show which.
    private func isNamed(by table: SeriesTable, _ used: [Int]) -> Bool {
        guard let names = columns.names else { return true }
        var sum: UInt32 = 0
        for index in used {
            // A lost definition has no checksum, so the sum proves nothing.
            guard let check = table.check(of: index) else { return true }
            sum &+= check
        }
        return sum == names
    }

    /// All readings in order; `nil` for a reading whose series definition is lost. `table` must be that of the block's
    /// segment.
    package func readings(_ table: SeriesTable) throws(FormatError) -> [Reading?] {
        try readings(table, at: 0..<header.readings)
    }

    /// Only the readings at `places`, counted from the block's first; `places` must lie in the block. Does not build
    /// the other readings.
    package func readings(_ table: SeriesTable, at places: Range<Int>) throws(FormatError) -> [Reading?] {
        var readings: [Reading?] = []
        readings.reserveCapacity(places.count)
        try forEach(table, at: places) { _, reading in readings.append(reading) }
        return readings
    }

    /// Calls `body` for each reading at `places`, in order, with its place and the reading, which is `nil` if its
    /// series definition is lost.
    ///
    /// - Parameters:
    ///   - wanted: For each series of `table`, `true` if its readings are wanted. Others are skipped, which costs
    ///     almost nothing in cold blocks.
    ///   - isTimely: Returns `false` to skip a reading before it is built.
    package func forEach(
        _ table: SeriesTable, at places: Range<Int>, wanted: [Bool]? = nil,
        when isTimely: (Timestamp) -> Bool = { _ in true }, _ body: (Int, Reading?) -> Void
    ) throws(FormatError) {
        try forEachRow(table, at: places, wanted: wanted ?? []) { place, row in
            if let row, !isTimely(row.timestamp(contexts[Int(row.context)])) { return }
            guard let row, let definition = table[Int(row.series)] else { return body(place, nil) }
            body(place, row.reading(of: definition.series, contexts[Int(row.context)]))
        }
    }

    /// As ``forEach(_:at:wanted:_:)``, with the readings as they are stored.
    func forEachRow(
        _ table: SeriesTable, at places: Range<Int>, wanted: [Bool] = [], _ body: (Int, BlockRow?) -> Void
    ) throws(FormatError) {
        guard !places.isEmpty else { return }
        guard let context = columns.context else { throw .truncated }
        if let groups = columns.groups {
            try forEach(in: try ColdColumns(groups, readings: header.readings), context, table, places, wanted, body)
        } else {
            try forEachHotRow(context, table, places, wanted, body)
        }
    }

    private func forEach(
        in cold: ColdColumns, _ context: ByteReader, _ table: SeriesTable, _ places: Range<Int>,
        _ wanted: [Bool], _ body: (Int, BlockRow?) -> Void
    ) throws(FormatError) {
        let isNamed = isNamed(by: table, cold.series)
        var contextSteps = DeltaReader(context)
        var next = 0
        var clock = 0
        try cold.forEach(at: places, isWanted: { $0 >= wanted.count || wanted[$0] }) {
            (place, series, uptime, value, quality, deviceTime) throws(FormatError) in
            while next <= place {
                clock = try contextSteps.next(limit: contexts.count)
                next += 1
            }
            guard uptime.magnitude <= ClockContext.maxMicroseconds else { throw .invalid("uptime") }
            guard isNamed, table.check(of: series) != nil else { return body(place, nil) }
            body(
                place,
                BlockRow(
                    value: value, quality: quality, series: Int32(series), uptime: uptime, deviceTime: deviceTime,
                    context: Int32(clock)))
        }
    }

    private func seriesSteps() throws(FormatError) -> DeltaReader? {
        guard var column = columns.series, columns.hasPackedSeries else {
            return columns.series.map { DeltaReader($0) }
        }
        return DeltaReader(try IntegerColumn.read(header.readings, from: &column))
    }

    private func times() throws(FormatError) -> TimeReader? {
        guard var column = columns.times else { return nil }
        guard columns.hasPackedTimes else { return try TimeReader(column) }
        return TimeReader(try IntegerColumn.read(header.readings, from: &column))
    }

    private func forEachHotRow(
        _ context: ByteReader, _ table: SeriesTable, _ places: Range<Int>, _ wanted: [Bool],
        _ body: (Int, BlockRow?) -> Void
    ) throws(FormatError) {
        guard let series = try seriesSteps(), var times = try times(), var values = columns.values else {
            throw .truncated
        }
        let (used, slots) = try usedSeries(series, limit: table.definitions.count)
        let isNamed = isNamed(by: table, used)
        var contextSteps = DeltaReader(context)
        var qualities = QualityReader(columns.qualities)
        var deviceTimes = try DeviceTimeReader(columns.deviceTimes)
        var states = used.map { SeriesValueState(scale: table[$0]?.scale ?? 0) }
        for place in 0..<places.upperBound {
            let clock = try contextSteps.next(limit: contexts.count)
            let slot = Int(slots[place])
            let index = used[slot]
            let uptime = try times.next()
            guard uptime.magnitude <= ClockContext.maxMicroseconds else { throw .invalid("uptime") }
            let value = try ValueReader.read(from: &values, state: &states[slot])
            let quality = try qualities.next()
            let deviceTime = try deviceTimes.next()
            guard place >= places.lowerBound, index >= wanted.count || wanted[index] else { continue }
            guard isNamed, table.check(of: index) != nil else {
                body(place, nil)
                continue
            }
            body(
                place,
                BlockRow(
                    value: value, quality: quality, series: Int32(index), uptime: uptime, deviceTime: deviceTime,
                    context: Int32(clock)))
        }
    }
}
