package import Model

/// Identifies a request for a chunk. The requester draws it at random, so that it can recognise answers to
/// requests from before its restart.
package struct FetchID: Hashable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }
}

/// Identifies one round of requests for holds on a log. The requester draws it at random, so that it can recognise
/// grants of an earlier round.
package struct HoldID: Hashable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }
}

/// Messages between replicators, one per frame. Each may be repeated, delayed or lost.
package enum ReplicationFrame: Hashable, Sendable {
    /// Requests the first 64 KiB of the range.
    case request(FetchID, LogName, Range<Offset>)
    /// `covered` begins where the request began. `bytes` has the readings of `covered` that are not `missing`.
    case answer(FetchID, covered: Range<Offset>, missing: OffsetRanges, bytes: [UInt8])
    /// Too many requests are waiting: ask another peer.
    case busy(FetchID)
    /// Requests permission to evict these ranges, as the sender has surplus copies of them, or leaves.
    case holdRequest(HoldID, LogName, OffsetRanges)
    /// The sender should hold these ranges, holds them, and has stored that it keeps them.
    case holdGranted(HoldID, LogName, OffsetRanges)
}

/// | field | form |
/// |---|---|
/// | version | one byte, 1 |
/// | kind | one byte: 1 request, 2 answer, 3 busy, 4 hold request, 5 hold granted |
/// | fetch id (1, 2, 3), hold id (4, 5) | 8 bytes |
/// | log (1, 4, 5) | node id 16 bytes, log id 8 bytes |
/// | range (1, 2) | varint lower bound, varint length |
/// | ranges (2 missing, 4, 5) | see ``OffsetRanges`` |
/// | bytes (2) | varint length, bytes |
///
/// Further bytes are ignored: fields of later versions.
extension ReplicationFrame {
    private static let version: UInt8 = 1

    /// At most 97 KiB.
    package var encoded: [UInt8] {
        var bytes = [Self.version]
        switch self {
        case .request(let id, let log, let range):
            bytes.append(1)
            bytes.append(fixed: id.rawValue)
            bytes.append(logName: log)
            bytes.append(range)
        case .answer(let id, let covered, let missing, let chunk):
            bytes.reserveCapacity(chunk.count + 64)
            bytes.append(2)
            bytes.append(fixed: id.rawValue)
            bytes.append(covered)
            missing.append(to: &bytes, limit: ReplicatorLimits.ranges)
            bytes.append(blob: chunk)
        case .busy(let id):
            bytes.append(3)
            bytes.append(fixed: id.rawValue)
        case .holdRequest(let id, let log, let ranges):
            bytes.append(4)
            bytes.append(fixed: id.rawValue)
            bytes.append(logName: log)
            ranges.append(to: &bytes, limit: ReplicatorLimits.ranges)
        case .holdGranted(let id, let log, let ranges):
            bytes.append(5)
            bytes.append(fixed: id.rawValue)
            bytes.append(logName: log)
            ranges.append(to: &bytes, limit: ReplicatorLimits.ranges)
        }
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(FormatError) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard try reader.byte() == Self.version else { throw .invalid("version of a frame") }
        switch try reader.byte() {
        case 1:
            let id = FetchID(try reader.fixed(UInt64.self))
            let log = try reader.logName()
            self = .request(id, log, try reader.range())
        case 2:
            let id = FetchID(try reader.fixed(UInt64.self))
            let covered = try reader.range()
            let missing = try OffsetRanges(from: &reader, limit: ReplicatorLimits.ranges)
            guard OffsetRanges(covered).contains(missing) else { throw .invalid("missing") }
            let chunk = try reader.blob(limit: ReplicatorLimits.maxReceivedChunkBytes, "chunk")
            self = .answer(id, covered: covered, missing: missing, bytes: chunk)
        case 3:
            self = .busy(FetchID(try reader.fixed(UInt64.self)))
        case 4:
            let id = HoldID(try reader.fixed(UInt64.self))
            let log = try reader.logName()
            self = .holdRequest(id, log, try OffsetRanges(from: &reader, limit: ReplicatorLimits.ranges))
        case 5:
            let id = HoldID(try reader.fixed(UInt64.self))
            let log = try reader.logName()
            self = .holdGranted(id, log, try OffsetRanges(from: &reader, limit: ReplicatorLimits.ranges))
        default: throw .invalid("kind of a frame")
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ range: Range<Offset>) {
        append(varint: range.lowerBound.rawValue)
        append(varint: range.length)
    }
}

extension ByteReader {
    /// Not empty.
    fileprivate mutating func range() throws(FormatError) -> Range<Offset> {
        let lower = try offset().rawValue
        let length = try varint()
        guard length > 0, length <= OffsetRanges.greatest, lower + length <= OffsetRanges.greatest else {
            throw .invalid("range")
        }
        return Offset(lower)..<Offset(lower + length)
    }
}
