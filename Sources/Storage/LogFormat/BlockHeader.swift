package import Model

/// The header of a block: its first ``bytes`` bytes.
package struct BlockHeader: Hashable, Sendable {
    /// Raw values are part of the stored format.
    package enum Kind: UInt8, Hashable, Sendable {
        /// One commit.
        case hot = 1
        /// Merged readings.
        case cold = 2
        /// A part of a segment's footer.
        case footer = 3
        /// The last part of a footer, at the very end of the segment.
        case footerEnd = 4
    }

    package var kind: Kind
    /// Completes the segment's snapshot: this segment has repeated every record that must outlive older segments, in
    /// this block or earlier ones.
    package var endsSnapshot: Bool
    /// Checksum of the previous block in this segment; ``chainStart(of:)`` in the first block.
    package var previous: UInt32
    package var generation: UInt64
    /// Number of blocks before this one in the segment.
    package var index: Int
    /// Length in units of ``Geometry/unit``.
    package var units: Int
    /// Length of the content after the header, in bytes; the rest of the block is zeros.
    package var payload: Int
    package var readings: Int
    /// First offset of the first run; 0 if the block has no readings.
    package var first: Offset
    /// Earliest and latest wall estimate; both 0 if the block has no readings.
    package var times: ClosedRange<UnixTime>

    package static let bytes = 64
    /// A plain block has at most 64 KiB, and a reading takes at least one byte.
    package static let maxReadings = 65_536
    /// `CvB1`.
    static let magic: UInt32 = 0x3142_7643

    package init(
        kind: Kind, endsSnapshot: Bool = false, previous: UInt32, generation: UInt64, index: Int, units: Int = 0,
        payload: Int = 0, readings: Int = 0, first: Offset = .zero,
        times: ClosedRange<UnixTime> = UnixTime(0)...UnixTime(0)
    ) {
        self.kind = kind
        self.endsSnapshot = endsSnapshot
        self.previous = previous
        self.generation = generation
        self.index = index
        self.units = units
        self.payload = payload
        self.readings = readings
        self.first = first
        self.times = times
    }

    /// ``previous`` of a segment's first block. Differs between the generations of a segment.
    package static func chainStart(of generation: UInt64) -> UInt32 {
        UInt32(truncatingIfNeeded: generation &* 0x9E37_79B9_7F4A_7C15 >> 32)
    }

    /// Writes the header with payload length, units and checksum into the first ``bytes`` bytes of `block`, which must
    /// be reserved for it, and pads the block to whole units. Returns the checksum.
    func seal(_ block: inout [UInt8], store: StoreID) -> UInt32 {
        let payload = block.count - Self.bytes
        let units = Geometry.units(covering: block.count)
        block.put(fixed: Self.magic, at: 0)
        block.put(fixed: store.bits, at: 8)
        block.put(fixed: previous, at: 12)
        block.put(fixed: generation, at: 16)
        block.put(fixed: UInt32(index), at: 24)
        block.put(fixed: UInt16(units), at: 28)
        block[30] = kind.rawValue
        block[31] = endsSnapshot ? 1 : 0
        block.put(fixed: UInt32(payload), at: 32)
        block.put(fixed: UInt32(readings), at: 36)
        block.put(fixed: first.rawValue, at: 40)
        block.put(fixed: UInt64(bitPattern: times.lowerBound.rawValue), at: 48)
        block.put(fixed: UInt64(bitPattern: times.upperBound.rawValue), at: 56)
        let checksum = CRC32C.checksum(block, 8..<block.count)
        block.put(fixed: checksum, at: 4)
        block.append(contentsOf: repeatElement(0, count: units * Geometry.unit - block.count))
        return checksum
    }
}

/// Result of reading a place where a block may begin.
package enum BlockState: Hashable, Sendable {
    /// A valid block of this ring. The next block's header repeats `checksum` as `previous`.
    case valid(BlockHeader, checksum: UInt32)
    /// Begins like a block of this ring, but is invalid. `generation` is the one that its header states.
    case invalid(generation: UInt64)
    /// Not the beginning of a block of this ring.
    case other

    /// ``StoreID/bits`` of a block at the start of `bytes`, valid or not; `nil` if there is no block.
    package static func storeBits(_ bytes: [UInt8]) -> UInt32? {
        var reader = ByteReader(bytes, 0..<12)
        guard let magic = try? reader.fixed(UInt32.self), magic == BlockHeader.magic,
            (try? reader.fixed(UInt32.self)) != nil
        else { return nil }
        return try? reader.fixed(UInt32.self)
    }

    /// Reads the block at `position` of `bytes`, which may have at most `limit` units.
    package static func read(_ bytes: [UInt8], at position: Int, store: StoreID, limit: Int) -> BlockState {
        var reader = ByteReader(bytes, position..<position + BlockHeader.bytes)
        do {
            guard try reader.fixed(UInt32.self) == BlockHeader.magic else { return .other }
            let checksum = try reader.fixed(UInt32.self)
            guard try reader.fixed(UInt32.self) == store.bits else { return .other }
            let previous = try reader.fixed(UInt32.self)
            let generation = try reader.fixed(UInt64.self)
            let index = Int(try reader.fixed(UInt32.self))
            let units = Int(try reader.fixed(UInt16.self))
            let kind = BlockHeader.Kind(rawValue: try reader.byte())
            let flags = try reader.byte()
            let payload = Int(try reader.fixed(UInt32.self))
            let readings = Int(try reader.fixed(UInt32.self))
            let first = Offset(try reader.fixed(UInt64.self))
            let earliest = UnixTime(Int64(bitPattern: try reader.fixed(UInt64.self)))
            let latest = UnixTime(Int64(bitPattern: try reader.fixed(UInt64.self)))
            let length = BlockHeader.bytes + payload
            guard let kind, (1...max(limit, 1)).contains(units), length <= units * Geometry.unit,
                position + length <= bytes.count, readings <= BlockHeader.maxReadings, earliest <= latest,
                CRC32C.checksum(bytes, position + 8..<position + length) == checksum
            else { return .invalid(generation: generation) }
            let header = BlockHeader(
                kind: kind, endsSnapshot: flags & 1 == 1, previous: previous, generation: generation, index: index,
                units: units, payload: payload, readings: readings, first: first, times: earliest...latest)
            return .valid(header, checksum: checksum)
        } catch {
            return .other
        }
    }
}

/// Consecutive readings of one log inside one block.
package struct Run: Hashable, Sendable {
    package var log: LogID
    package var first: Offset
    /// Readings, at least 1.
    package var count: Int
    /// Earliest and latest wall estimate among them.
    package var earliest: UnixTime
    package var latest: UnixTime
    /// `true` if all were stamped by a trusted clock, so that no anchor changes their times.
    package var isTrusted: Bool

    package init(
        log: LogID, first: Offset, count: Int, earliest: UnixTime, latest: UnixTime, isTrusted: Bool
    ) {
        self.log = log
        self.first = first
        self.count = count
        self.earliest = earliest
        self.latest = latest
        self.isTrusted = isTrusted
    }

    package var range: Range<Offset> { first..<first.advanced(by: count) }
    /// Maximum encoded size in a block or footer, in bytes.
    static let maxBytes = 8 + 9 + 4 + 10 + 10

    func write(to bytes: inout [UInt8]) {
        bytes.append(fixed: log.rawValue)
        bytes.append(varint: first.rawValue)
        bytes.append(varint: UInt64(count) << 1 | (isTrusted ? 1 : 0))
        bytes.append(signed: earliest.rawValue)
        bytes.append(varint: UInt64(bitPattern: latest.rawValue &- earliest.rawValue))
    }

    static func read(from reader: inout ByteReader) throws(FormatError) -> Run {
        let log = LogID(try reader.fixed(UInt64.self))
        let first = try reader.varint()
        guard first <= OffsetRange.maxOffset else { throw .invalid("first offset") }
        let token = try reader.varint()
        guard token >> 1 >= 1, token >> 1 <= UInt64(BlockHeader.maxReadings) else { throw .invalid("run length") }
        let earliest = try reader.signed()
        let latest = earliest &+ Int64(bitPattern: try reader.varint())
        guard earliest <= latest else { throw .invalid("run times") }
        return Run(
            log: log, first: Offset(first), count: Int(token >> 1), earliest: UnixTime(earliest),
            latest: UnixTime(latest), isTrusted: token & 1 == 1)
    }
}
