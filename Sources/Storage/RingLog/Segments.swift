import LogFormat
import Model

/// State of one segment.
struct Segment: Sendable {
    enum State: Hashable, Sendable {
        /// Never used, or unreadable. Filled with zeros up to this unit.
        case blank(zeroed: Int)
        /// Ready to be opened.
        case free
        case open
        /// Full, or left in this state by an earlier process.
        case sealed
        /// Evicted. It becomes free as soon as the records of the eviction are durable.
        case leaving
        /// A write to it failed. It is not used again while there are others. Its content can still be read.
        case retired
        /// Belongs to another ring, and is left alone.
        case setAside

        /// `true` if it can be opened now.
        var isUnused: Bool {
            switch self {
            case .free, .blank: true
            default: false
            }
        }
    }

    var state: State
    var kind: SegmentKind
    var generation: UInt64
    /// Every record that must outlive older segments is repeated in it, and durable.
    var hasSnapshot = false
    /// Number of readings that the index locates here.
    var held = 0
    /// Merging it failed with a read error. It is not tried again, because that could go on forever.
    var cannotMerge = false
}

/// Write position in an open segment.
struct Head: Sendable {
    let segment: Int
    let generation: UInt64
    var unit: Int
    var index: Int
    var chain: UInt32
    var dictionary: SeriesDictionary
    /// Durable blocks with readings, for the footer.
    var blocks: [BlockEntry]
    /// Number of runs in `blocks` and in blocks that are being written.
    var runs: Int
    /// `true` if the header has been written.
    var hasHeader: Bool

    /// A newly opened segment.
    init(segment: Int, generation: UInt64) {
        self.segment = segment
        self.generation = generation
        unit = Geometry.firstUnit
        index = 0
        chain = BlockHeader.chainStart(of: generation)
        dictionary = SeriesDictionary()
        blocks = []
        runs = 0
        hasHeader = false
    }

    /// A segment that an earlier process left open.
    init(segment: Int, generation: UInt64, continuing scan: SegmentScan) {
        self.segment = segment
        self.generation = generation
        unit = scan.endUnit
        index = scan.nextIndex
        chain = scan.chain
        dictionary = SeriesDictionary(continuing: scan.table, floor: 0)
        blocks = scan.blocks.filter { !$0.runs.isEmpty }.map {
            BlockEntry(unit: $0.unit, units: $0.frame.header.units, runs: $0.runs)
        }
        runs = blocks.reduce(0) { $0 + $1.runs.count }
        hasHeader = true
    }

    func room(_ geometry: Geometry) -> Int { geometry.segmentBytes - unit * Geometry.unit }

    /// A builder for the next block, which leaves `spare` units of the segment unused.
    func builder(_ geometry: Geometry, spare: Int) -> BlockBuilder {
        BlockBuilder(
            dictionary: dictionary, capacity: geometry.blockBytes, room: room(geometry) - spare * Geometry.unit,
            footerRuns: runs, geometry: geometry)
    }

    /// Encodes the builder's block as the next one in this segment.
    mutating func finishBlock(
        _ builder: consuming BlockBuilder, endsSnapshot: Bool, store: StoreID
    ) -> (unit: Int, block: EncodedBlock) {
        dictionary = builder.dictionary
        let block = builder.finish(header(.hot, endsSnapshot: endsSnapshot), store: store)
        return (append(block), block)
    }

    /// Encodes the first readings of the builder as the next block in this segment; `nil` if there is no space for one.
    mutating func finishBlock(
        _ builder: inout ColdBuilder, isLast: Bool, store: StoreID, geometry: Geometry
    ) -> (unit: Int, block: EncodedBlock)? {
        guard
            let block = builder.finishBlock(
                header(.cold, endsSnapshot: false), store: store, room: room(geometry), footerRuns: runs, isLast: isLast
            )
        else { return nil }
        dictionary = builder.dictionary
        return (append(block), block)
    }

    private func header(_ kind: BlockHeader.Kind, endsSnapshot: Bool) -> BlockHeader {
        BlockHeader(kind: kind, endsSnapshot: endsSnapshot, previous: chain, generation: generation, index: index)
    }

    private mutating func append(_ block: EncodedBlock) -> Int {
        defer { unit += block.units }
        index += 1
        chain = block.checksum
        runs += block.runs.count
        return unit
    }
}
