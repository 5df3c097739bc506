import Model

// Results of scanning a segment, place by place, and their meaning. `ours`: of this ring and of this generation of the
// segment. `chain`: checksums back to the last good block.
//
// | at this place              | chain                | good block of ours behind | meaning                          |
// |----------------------------|----------------------|---------------------------|----------------------------------|
// | valid, ours                | unbroken             | -                         | good: use it                     |
// | valid, ours                | broken, index higher | -                         | good; blocks in between are lost |
// | valid, ours                | index not higher     | -                         | misplaced: skip it               |
// | valid, ours, not decodable | -                    | yes                       | damage                           |
// | valid, ours, not decodable | -                    | no                        | damage: no crash writes that     |
// | invalid, claims to be ours | -                    | yes                       | damage                           |
// | invalid, claims to be ours | -                    | no                        | torn tail                        |
// | not ours, or no block      | -                    | yes                       | damage, if blocks are missing    |
// | not ours, or no block      | -                    | no                        | end of the segment               |
//
// A scan deletes nothing: it skips a bad place, and the offsets of its readings become a hole.

/// A valid block that a scan found.
package struct ScannedBlock: Sendable {
    package let unit: Int
    /// Without the state records, which ``SegmentScan/states`` contains.
    package fileprivate(set) var frame: BlockFrame
    /// Runs of the readings that can be decoded: all of the frame's, unless series definitions are lost.
    package fileprivate(set) var runs: [Run]

    /// `true` if all readings of the block can be decoded.
    package var isReadable: Bool { runs == frame.runs }
}

/// Result of scanning a whole segment.
package struct SegmentScan: Sendable {
    package private(set) var blocks: [ScannedBlock] = []
    package private(set) var table = SeriesTable()
    /// Positions, in units, of bad blocks with a good one behind them, and of blocks that cannot be decoded.
    package private(set) var damaged: [Int] = []
    /// Positions, in units, before which blocks are missing according to the chain.
    package private(set) var breaks: [Int] = []
    /// Positions, in units, of valid blocks that do not belong there.
    package private(set) var misplaced: [Int] = []
    /// Position, in units, of an incomplete last write.
    package private(set) var tornTail: Int?
    /// The first unit behind the last good block.
    package private(set) var endUnit = Geometry.firstUnit
    /// Index and `previous` of the next block.
    package private(set) var nextIndex = 0
    package private(set) var chain: UInt32
    /// Readings of valid blocks that cannot be decoded, because their series were defined in lost blocks.
    package private(set) var undecodable: [Run] = []
    /// `true` if readings of this segment are lost. The loss of the last block cannot be detected: it looks like an
    /// incomplete write.
    package var isDamaged: Bool { !(damaged.isEmpty && breaks.isEmpty && undecodable.isEmpty) }
    /// `true` if this segment repeats every record that must outlive older segments, and all of them can be read.
    package private(set) var hasSnapshot = false
    /// The state records of all blocks with their latest values, in the order in which the keys first occur.
    package private(set) var states: [(key: StateKey, value: [UInt8])] = []
    private var places: [StateKey: Int] = [:]

    /// Maximum number of marks that are kept, the newest of all blocks. A session has no more message ids. With a
    /// thousand messages per second, a scan thus holds the marks of a minute or two, not those of the whole segment.
    private static let maxMarks = 65_536
    private var marks = 0
    /// The first block whose marks are kept.
    private var firstMarked = 0
    private var brokenTail: [Int] = []

    /// Scans a segment. Only blocks of `generation` count.
    package init(_ bytes: [UInt8], store: StoreID, generation: UInt64, geometry: Geometry) {
        chain = BlockHeader.chainStart(of: generation)
        let limit = geometry.blockBytes / Geometry.unit
        var unit = Geometry.firstUnit
        let end = bytes.count / Geometry.unit
        while unit < end {
            switch BlockState.read(bytes, at: unit * Geometry.unit, store: store, limit: min(limit, end - unit)) {
            case .valid(let header, _) where header.generation != generation:
                unit += 1
            case .valid(let header, _) where header.kind == .footer || header.kind == .footerEnd:
                unit = end
            case .valid(let header, _) where header.index < nextIndex:
                misplaced.append(unit)
                unit += header.units
            case .valid(let header, let checksum):
                accept(bytes, unit: unit, header: header, checksum: checksum)
                unit += header.units
            case .invalid(let claimed) where claimed == generation:
                brokenTail.append(unit)
                unit += 1
            case .invalid, .other:
                unit += 1
            }
        }
        tornTail = brokenTail.first
        if !isContiguous { dropUndecodable() }
    }

    /// Frees the bytes of the segment. Afterwards the blocks have their runs and records, but no readings.
    package mutating func forgetReadings() {
        for place in blocks.indices { blocks[place].frame.forgetReadings() }
    }

    /// `true` if no block is missing between the first and the last good one.
    package var isContiguous: Bool { damaged.isEmpty && breaks.isEmpty && misplaced.isEmpty }

    /// Finds readings whose series were defined in missing blocks. They are damaged too, and must not hide a copy of
    /// the same readings elsewhere. The other readings of their blocks, and the small records, remain valid.
    private mutating func dropUndecodable() {
        for place in blocks.indices where !blocks[place].runs.isEmpty {
            let frame = blocks[place].frame
            let readings = (try? frame.readings(table)) ?? Array(repeating: nil, count: frame.header.readings)
            guard readings.contains(nil) else { continue }
            damaged.append(blocks[place].unit)
            blocks[place].runs = []
            var start = 0
            for run in frame.runs {
                for (part, isReadable) in run.parts(readings[start..<start + run.count].map { $0 != nil }) {
                    if isReadable { blocks[place].runs.append(part) } else { undecodable.append(part) }
                }
                start += run.count
            }
        }
    }

    private mutating func accept(_ bytes: [UInt8], unit: Int, header: BlockHeader, checksum: UInt32) {
        let isChained = header.index == nextIndex && header.previous == chain
        if !isChained { breaks.append(unit) }
        damaged.append(contentsOf: brokenTail)
        brokenTail = []
        nextIndex = header.index + 1
        chain = checksum
        endUnit = unit + header.units
        guard var frame = try? BlockFrame(bytes, at: unit * Geometry.unit, header: header) else {
            damaged.append(unit)
            return
        }
        for (index, definition) in frame.definitions { table.define(index, definition) }
        for (key, value) in frame.removeStates() {
            if let place = places[key] {
                states[place].value = value
            } else {
                places[key] = states.count
                states.append((key, value))
            }
        }
        marks += frame.marks
        blocks.append(ScannedBlock(unit: unit, frame: frame, runs: frame.runs))
        while marks - blocks[firstMarked].frame.marks >= Self.maxMarks {
            marks -= blocks[firstMarked].frame.marks
            blocks[firstMarked].frame.forgetMarks()
            firstMarked += 1
        }
        if header.endsSnapshot { hasSnapshot = breaks.isEmpty && damaged.isEmpty }
    }
}

extension Run {
    /// Splits the run into readable and unreadable parts. `isReadable` has one entry per reading. Each part keeps the
    /// time bounds of the whole run.
    fileprivate func parts(_ isReadable: [Bool]) -> [(part: Run, isReadable: Bool)] {
        var parts: [(part: Run, isReadable: Bool)] = []
        for (index, readable) in isReadable.enumerated() {
            if parts.last?.isReadable == readable {
                parts[parts.count - 1].part.count += 1
            } else {
                var part = self
                part.first = first.advanced(by: index)
                part.count = 1
                parts.append((part, readable))
            }
        }
        return parts
    }
}
