package import Model

/// The header of a segment. The first two units of a segment each contain a copy of it.
package struct SegmentHeader: Hashable, Sendable {
    package let store: StoreID
    package let kind: SegmentKind
    /// It increases with each segment that the ring opens, and so orders the segments. Numbers may be skipped.
    package let generation: UInt64
    /// Index of the segment in the ring when it was written.
    package let index: Int
    /// Number of segments in the ring at that time.
    package let segments: Int
    package let geometry: Geometry
    /// The log that was being written when the segment was opened, and its next offset.
    package let log: LogID
    package let next: Offset
    /// `true` if the segment may contain logs of other gateways. A program that does not support copies must not treat
    /// them as its own.
    package let mayHoldCopies: Bool
    /// `true` if the segment may contain blocks of a ``ColdBuilder``.
    package let mayHoldGroups: Bool
    /// `true` if the segment may contain packed blocks (``PackedPayload``) and marks with 32 bits of their hashes.
    package let mayHoldPacked: Bool
    /// Evictions for whose records no other segment had space, at most ``maxEvictions``. Programs that do not know this
    /// field ignore it, and count the readings as damaged if no record follows.
    package let evictions: [Gap]

    package init(
        store: StoreID, kind: SegmentKind, generation: UInt64, index: Int, segments: Int, geometry: Geometry,
        log: LogID, next: Offset, mayHoldCopies: Bool = false, mayHoldGroups: Bool = false,
        mayHoldPacked: Bool = false, evictions: [Gap] = []
    ) {
        self.store = store
        self.kind = kind
        self.generation = generation
        self.index = index
        self.segments = segments
        self.geometry = geometry
        self.log = log
        self.next = next
        self.mayHoldCopies = mayHoldCopies
        self.mayHoldGroups = mayHoldGroups
        self.mayHoldPacked = mayHoldPacked
        self.evictions = Array(evictions.prefix(Self.maxEvictions))
    }

    /// The newest format version that this code reads. It writes the oldest version that supports everything the
    /// segment may contain.
    package static let version: UInt16 = packedVersion
    /// The first version with copies. Older programs refuse the ring and change nothing.
    static let copiesVersion: UInt16 = 2
    /// The first version with blocks of groups. From this version on, a flag marks segments with copies.
    static let groupsVersion: UInt16 = 3
    static let copiesFlag: UInt8 = 1
    /// The first version with packed blocks. From this version on, flags state everything that a segment may contain.
    static let packedVersion: UInt16 = 4
    static let groupsFlag: UInt8 = 2
    static let packedFlag: UInt8 = 4
    /// Each takes 25 bytes, and all must fit into one unit.
    package static let maxEvictions = 160
    /// `COVEYRNG`.
    static let magic: UInt64 = 0x474E_5259_4556_4F43

    /// Both copies, ``Geometry/headerBytes`` long.
    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Geometry.headerBytes)
        bytes.append(fixed: Self.magic)
        bytes.append(fixed: UInt32(0))
        bytes.append(fixed: ownVersion)
        bytes.append(kind.rawValue)
        bytes.append(flags)
        bytes.append(fixed: store.high)
        bytes.append(fixed: store.low)
        bytes.append(fixed: generation)
        bytes.append(fixed: UInt32(index))
        bytes.append(fixed: UInt32(segments))
        bytes.append(fixed: UInt32(geometry.segmentBytes))
        bytes.append(fixed: UInt32(geometry.blockBytes))
        bytes.append(fixed: log.rawValue)
        bytes.append(fixed: next.rawValue)
        bytes.append(UInt8(evictions.count))
        for gap in evictions {
            bytes.append(fixed: gap.log.rawValue)
            bytes.append(fixed: gap.range.lowerBound.rawValue)
            bytes.append(fixed: gap.range.upperBound.rawValue)
            bytes.append(gap.reason.rawValue)
        }
        bytes.append(contentsOf: repeatElement(0, count: Geometry.unit - bytes.count))
        bytes.put(fixed: CRC32C.checksum(bytes, 12..<Geometry.unit), at: 8)
        return bytes + bytes
    }

    private var ownVersion: UInt16 {
        if mayHoldPacked { return Self.packedVersion }
        return mayHoldGroups ? Self.groupsVersion : mayHoldCopies ? Self.copiesVersion : 1
    }

    private var flags: UInt8 {
        let copies = mayHoldCopies ? Self.copiesFlag : 0
        switch ownVersion {
        case Self.packedVersion: return copies | (mayHoldGroups ? Self.groupsFlag : 0) | Self.packedFlag
        case Self.groupsVersion: return copies
        default: return 0
        }
    }
}

/// Result of reading the place of a segment header.
package enum SegmentHeaderState: Hashable, Sendable {
    /// Nothing but zeros.
    case blank
    /// At least one copy is valid. `spoiled` is the number of copies that are not.
    case found(SegmentHeader, spoiled: Int)
    /// Valid, but written by a newer Covey.
    case newer(version: UInt16)
    /// Neither copy is valid.
    case unreadable

    /// Reads ``Geometry/headerBytes`` bytes.
    package static func read(_ bytes: [UInt8]) -> SegmentHeaderState {
        precondition(bytes.count == Geometry.headerBytes, "\(bytes.count) bytes of header")
        if isBlank(bytes) { return .blank }
        let copies = [copy(in: bytes, at: 0), copy(in: bytes, at: Geometry.unit)]
        for case .newer(let version) in copies { return .newer(version: version) }
        var found: [SegmentHeader] = []
        for case .found(let header, _) in copies { found.append(header) }
        // After an interrupted rewrite, one copy may still be that of the previous generation. The blocks belong to the
        // newer one.
        guard let newest = found.max(by: { $0.generation < $1.generation }) else { return .unreadable }
        return .found(newest, spoiled: copies.count - found.count { $0 == newest })
    }

    /// Compares whole words, because a start does this for every segment of a young ring.
    private static func isBlank(_ bytes: [UInt8]) -> Bool {
        bytes.withUnsafeBytes { buffer in
            var place = 0
            while place < buffer.count {
                guard buffer.loadUnaligned(fromByteOffset: place, as: UInt64.self) == 0 else { return false }
                place += 8
            }
            return true
        }
    }

    private static func copy(in bytes: [UInt8], at start: Int) -> SegmentHeaderState {
        var reader = ByteReader(bytes, start..<start + Geometry.unit)
        do {
            guard try reader.fixed(UInt64.self) == SegmentHeader.magic,
                try reader.fixed(UInt32.self) == CRC32C.checksum(bytes, start + 12..<start + Geometry.unit)
            else { return .unreadable }
            let version = try reader.fixed(UInt16.self)
            if version > SegmentHeader.version { return .newer(version: version) }
            guard let kind = SegmentKind(rawValue: try reader.byte()) else { return .unreadable }
            let flags = try reader.byte()
            let isFlagged = version >= SegmentHeader.packedVersion
            let mayHoldGroups =
                isFlagged ? flags & SegmentHeader.groupsFlag != 0 : version == SegmentHeader.groupsVersion
            let store = StoreID(high: try reader.fixed(UInt64.self), low: try reader.fixed(UInt64.self))
            let generation = try reader.fixed(UInt64.self)
            let index = Int(try reader.fixed(UInt32.self))
            let segments = Int(try reader.fixed(UInt32.self))
            let segmentBytes = Int(try reader.fixed(UInt32.self))
            let blockBytes = Int(try reader.fixed(UInt32.self))
            guard segmentBytes % Geometry.unit == 0, blockBytes % Geometry.unit == 0, blockBytes >= 2 * Geometry.unit,
                segmentBytes >= Geometry.headerBytes + 2 * blockBytes, segmentBytes <= 65_535 * Geometry.unit
            else { return .unreadable }
            let header = SegmentHeader(
                store: store, kind: kind, generation: generation, index: index, segments: segments,
                geometry: Geometry(segmentBytes: segmentBytes, blockBytes: blockBytes),
                log: LogID(try reader.fixed(UInt64.self)), next: Offset(try reader.fixed(UInt64.self)),
                mayHoldCopies: version >= SegmentHeader.groupsVersion
                    ? flags & SegmentHeader.copiesFlag != 0 : version >= SegmentHeader.copiesVersion,
                mayHoldGroups: mayHoldGroups, mayHoldPacked: isFlagged && flags & SegmentHeader.packedFlag != 0,
                evictions: try evictions(from: &reader))
            return .found(header, spoiled: 0)
        } catch {
            return .unreadable
        }
    }

    private static func evictions(from reader: inout ByteReader) throws(FormatError) -> [Gap] {
        var gaps: [Gap] = []
        for _ in 0..<(try reader.byte()) {
            let log = LogID(try reader.fixed(UInt64.self))
            let (first, end) = (Offset(try reader.fixed(UInt64.self)), Offset(try reader.fixed(UInt64.self)))
            guard let reason = GapReason(rawValue: try reader.byte()), first < end else { continue }
            gaps.append(Gap(log: log, range: first..<end, reason: reason))
        }
        return gaps
    }
}
