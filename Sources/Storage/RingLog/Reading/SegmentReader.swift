import Environment
import LogFormat
import Model

/// Reason why a block could not be read.
enum ReadFailure: Error, Hashable, Sendable {
    /// The segment was reused after the plan was made.
    case overwritten
    case damaged(String)
    /// The disk failed, which says nothing about what is stored.
    case disk(DiskError)
    /// The disk fails at this place, but returns others. If that persists, the content is lost.
    case unreadable(DiskError)
}

/// Position of a block and the generation of its segment.
struct BlockPlace: Hashable, Sendable {
    let segment: Int
    let generation: UInt64
    let unit: Int
    let units: Int
}

/// Reads blocks for plans, on any thread. Checks checksum, ring and generation of every block.
struct SegmentReader {
    let disk: any Disk
    let store: StoreID
    let geometry: Geometry
    /// Series definitions known so far, by segment.
    var tables: [Int: SeriesTable]
    /// Keeps decoded blocks for later readers; by default none.
    var cache = BlockCache(bytes: 0)
    private var last: OpenBlock?
    /// The last block of which all readings were decoded.
    private var decoded: (place: BlockPlace, block: DecodedBlock)?
    /// For each segment: which of its series are wanted.
    private var wanted: [Int: [Bool]] = [:]

    private struct OpenBlock {
        let place: BlockPlace
        let frame: BlockFrame
        let table: SeriesTable
        /// The readings of the wanted series and times.
        var chosen: [ChosenReading]?
    }

    private struct ChosenReading {
        let place: Int
        let reading: Reading
    }

    init(disk: any Disk, store: StoreID, geometry: Geometry, tables: [Int: SeriesTable]) {
        self.disk = disk
        self.store = store
        self.geometry = geometry
        self.tables = tables
    }

    /// The readings of `log` from `lower` up to `upper` in a block, which must hold them; `nil` for those whose series
    /// definition is lost.
    ///
    /// In a cluster a block holds readings of several logs, of which most readers want one. Therefore all readings of a
    /// block are decoded only when it is requested a second time, or if the cache has room for them.
    mutating func readings(
        of log: LogID, _ lower: UInt64, _ upper: UInt64, at place: BlockPlace
    ) throws(ReadFailure) -> [(offset: UInt64, reading: Reading?)] {
        var found: [(offset: UInt64, reading: Reading?)] = []
        found.reserveCapacity(Int(upper - lower))
        if let block = try decodedBlock(at: place) {
            for (first, places) in Self.parts(of: log, lower, upper, in: block.runs) {
                for index in places { found.append((first + UInt64(index - places.lowerBound), block[index])) }
            }
            return found
        }
        let block = try block(at: place)
        for (first, places) in Self.parts(of: log, lower, upper, in: block.frame.runs) {
            do {
                try block.frame.forEach(block.table, at: places) {
                    found.append((first + UInt64($0 - places.lowerBound), $1))
                }
            } catch { throw Self.undecodable }
        }
        return found
    }

    /// The places of the readings of `log` from `lower` up to `upper` in a block: for each run, with their first
    /// offset.
    private static func parts(
        of log: LogID, _ lower: UInt64, _ upper: UInt64, in runs: [Run]
    ) -> [(first: UInt64, places: Range<Int>)] {
        var parts: [(first: UInt64, places: Range<Int>)] = []
        var start = 0
        for run in runs {
            let first = run.first.rawValue
            let wanted = max(first, lower)..<max(min(first + UInt64(run.count), upper), first, lower)
            if run.log == log, !wanted.isEmpty {
                let from = start + Int(wanted.lowerBound - first)
                parts.append((wanted.lowerBound, from..<from + wanted.count))
            }
            start += run.count
        }
        return parts
    }

    /// Calls `body` for the readings of series that satisfy `matches`, which must be the same for all calls on one
    /// reader. It decodes a block once, however many logs it has.
    ///
    /// - Parameter isTimely: Lets it skip readings. It must refuse all that it has refused in earlier calls.
    mutating func select(
        of log: LogID, _ lower: UInt64, _ upper: UInt64, at place: BlockPlace, where matches: (Series) -> Bool,
        when isTimely: (Timestamp) -> Bool, _ body: (UInt64, Reading) -> Void
    ) throws(ReadFailure) {
        let block = try block(at: place)
        if block.frame.runs.count == 1, let run = block.frame.runs.first, run.log == log,
            lower <= run.first.rawValue, run.first.rawValue + UInt64(run.count) <= upper
        {
            // No other call can need a part of it.
            let wanted = wantedSeries(of: block, matches)
            do {
                return try block.frame.forEach(block.table, at: 0..<run.count, wanted: wanted, when: isTimely) {
                    if let reading = $1 { body(run.first.rawValue + UInt64($0), reading) }
                }
            } catch { throw Self.undecodable }
        }
        let chosen = try chosen(at: place, where: matches, when: isTimely)
        var start = 0
        var next = 0
        for run in chosen.runs {
            while next < chosen.readings.count, chosen.readings[next].place < start + run.count {
                let offset = run.first.rawValue + UInt64(chosen.readings[next].place - start)
                if run.log == log, offset >= lower, offset < upper { body(offset, chosen.readings[next].reading) }
                next += 1
            }
            start += run.count
        }
    }

    /// The same for readers that go through each block once. They get `nil` if the series definition is lost.
    mutating func forEach(
        of log: LogID, _ lower: UInt64, _ upper: UInt64, at place: BlockPlace, where matches: (Series) -> Bool,
        _ body: (UInt64, Reading?) -> Void
    ) throws(ReadFailure) {
        let block = try block(at: place)
        let wanted = wantedSeries(of: block, matches)
        for (first, places) in Self.parts(of: log, lower, upper, in: block.frame.runs) {
            do {
                try block.frame.forEach(block.table, at: places, wanted: wanted) {
                    body(first + UInt64($0 - places.lowerBound), $1)
                }
            } catch { throw Self.undecodable }
        }
    }

    private mutating func wantedSeries(of block: OpenBlock, _ matches: (Series) -> Bool) -> [Bool] {
        let found = wanted[block.place.segment] ?? block.table.definitions.map { $0.map { matches($0.series) } ?? true }
        wanted[block.place.segment] = found
        return found
    }

    private mutating func chosen(
        at place: BlockPlace, where matches: (Series) -> Bool, when isTimely: (Timestamp) -> Bool
    ) throws(ReadFailure) -> (runs: [Run], readings: [ChosenReading]) {
        var block = try block(at: place)
        if let chosen = block.chosen { return (block.frame.runs, chosen) }
        let wanted = wantedSeries(of: block, matches)
        var chosen: [ChosenReading] = []
        let all = 0..<block.frame.header.readings
        do {
            try block.frame.forEach(block.table, at: all, wanted: wanted, when: isTimely) { place, reading in
                if let reading { chosen.append(ChosenReading(place: place, reading: reading)) }
            }
        } catch { throw Self.undecodable }
        block.chosen = chosen
        last = block
        return (block.frame.runs, chosen)
    }

    private static let undecodable = ReadFailure.damaged("a block cannot be decoded")

    /// All readings of a block; `nil` if it is better to decode only a part.
    private mutating func decodedBlock(at place: BlockPlace) throws(ReadFailure) -> DecodedBlock? {
        if let decoded, decoded.place == place { return decoded.block }
        let block: DecodedBlock
        if let last, last.place == place {
            block = try Self.decode(last)
        } else {
            let (bytes, header, checksum) = try validBlock(at: place)
            if let known = cache.block(at: place, checksum: checksum) {
                block = known
            } else {
                let open = try open(bytes, header, at: place)
                guard cache.makeRoom(for: DecodedBlock.minBytes(readings: header.readings)) else { return nil }
                block = try Self.decode(open)
                cache.insert(block, at: place, checksum: checksum)
            }
        }
        decoded = (place, block)
        return block
    }

    private static func decode(_ block: OpenBlock) throws(ReadFailure) -> DecodedBlock {
        do { return try DecodedBlock(block.frame, block.table) } catch { throw undecodable }
    }

    private mutating func block(at place: BlockPlace) throws(ReadFailure) -> OpenBlock {
        if let last, last.place == place { return last }
        let (bytes, header, _) = try validBlock(at: place)
        return try open(bytes, header, at: place)
    }

    private func validBlock(
        at place: BlockPlace
    ) throws(ReadFailure) -> (bytes: [UInt8], header: BlockHeader, checksum: UInt32) {
        let position = place.segment * geometry.segmentBytes + place.unit * Geometry.unit
        let bytes = try read(at: position, count: place.units * Geometry.unit)
        guard case .valid(let header, let checksum) = BlockState.read(bytes, at: 0, store: store, limit: place.units),
            header.generation == place.generation
        else { throw try defect(at: place, "the checksum of a block does not match") }
        return (bytes, header, checksum)
    }

    private mutating func open(
        _ bytes: [UInt8], _ header: BlockHeader, at place: BlockPlace
    ) throws(ReadFailure) -> OpenBlock {
        let table = try table(of: place)
        do {
            let block = OpenBlock(
                place: place, frame: try BlockFrame(bytes, at: 0, header: header, readingsAlone: true), table: table)
            last = block
            return block
        } catch {
            throw Self.undecodable
        }
    }

    private func read(at position: Int, count: Int) throws(ReadFailure) -> [UInt8] {
        do { return try disk.read(at: position, count: count) } catch {
            throw error.code == .failed && canReadOtherSegments(than: position) ? .unreadable(error) : .disk(error)
        }
    }

    /// `true` if the headers of two other segments can be read from the medium.
    private func canReadOtherSegments(than position: Int) -> Bool {
        disk.dropCache()
        let segment = position / geometry.segmentBytes
        let count = disk.size / geometry.segmentBytes
        return [1, count / 2].allSatisfy { step in
            let other = (segment + step) % count * geometry.segmentBytes
            return (try? disk.read(at: other, count: Geometry.headerBytes)) != nil
        }
    }

    /// Distinguishes an overwritten block from a damaged one by the segment's current header.
    private func defect(at place: BlockPlace, _ what: String) throws(ReadFailure) -> ReadFailure {
        let bytes = try read(at: place.segment * geometry.segmentBytes, count: Geometry.headerBytes)
        if case .found(let header, _) = SegmentHeaderState.read(bytes), header.generation != place.generation {
            return .overwritten
        }
        return .damaged(what)
    }

    private mutating func table(of place: BlockPlace) throws(ReadFailure) -> SeriesTable {
        if let known = tables[place.segment] { return known }
        let start = place.segment * geometry.segmentBytes
        let table: SeriesTable
        if let footer = try footer(segment: place.segment, generation: place.generation) {
            table = footer.table
        } else {
            let bytes = try read(at: start, count: geometry.segmentBytes)
            table = SegmentScan(bytes, store: store, generation: place.generation, geometry: geometry).table
        }
        tables[place.segment] = table
        return table
    }

    /// The footer of a sealed segment; `nil` if there is no valid one.
    func footer(segment: Int, generation: UInt64) throws(ReadFailure) -> Footer? {
        let start = segment * geometry.segmentBytes
        let end = try read(at: start + geometry.segmentBytes - Geometry.unit, count: Geometry.unit)
        guard let position = Footer.start(end, store: store, generation: generation, geometry: geometry) else {
            return nil
        }
        let bytes = try read(at: start + position, count: geometry.segmentBytes - position)
        return Footer.read(bytes, store: store, generation: generation, geometry: geometry)
    }
}
