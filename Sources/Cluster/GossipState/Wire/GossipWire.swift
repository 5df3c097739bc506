// Pure.
import Model

/// The messages between members. First the kind (1 byte), then the sender's run. Integers are varints. A datagram has
/// at most 1,100 bytes, a frame 64 KiB. All messages may be duplicated, late or out of order. If 0x80 is added to the
/// kind, a varint length and that many bytes of a later version follow, which are skipped. Unknown kinds are ignored.
///
/// | kind | message | answered by |
/// |---|---|---|
/// | (on pings) | root digest (8 bytes), number of streams | an exchange if roots differ |
/// | 11 | summary: digests of 32 buckets of streams | pages of those that differ |
/// | 12 | page: stream, version, `collected`, `alive` | deltas, listings, wants |
/// | 13 | wants: the same, for streams that the sender lacks | deltas, listings |
/// | 14 | delta: from, through, goal, collected, entries | ack, if requested; wants, if a push left a gap |
/// | 15 | ack: the sender's version of the recipient's stream, and a reserved 0 | |
/// | 16 | alive: versions of live entries | |
enum GossipMessage: Hashable, Sendable {
    /// Digests of the writers by bucket. Requests pages of the buckets that differ.
    case summary(RunID, buckets: [UInt64])
    /// The sender's versions of all writers with a tag in `tags`. Requests missing entries, and offers those that the
    /// recipient lacks.
    case page(RunID, tags: ClosedRange<UInt64>, [StreamVersion])
    /// The sender's versions of streams of which it lacks entries. Ends the recipient's wait for an answer.
    case wants(RunID, [StreamVersion])
    /// `answers`: the answer to an exchange. `hasMore`: the sender has more than it sent. `wantsAck`: the recipient
    /// must acknowledge its version of the sender's stream.
    case delta(RunID, flags: DeltaFlags, [StateSection])
    /// The live entries of streams for which the recipient has missed deletions.
    case liveEntries(RunID, [StateListing])
    /// The sender's version of the recipient's stream in the run `of`.
    case ack(RunID, of: RunID, version: UInt64)
}

struct DeltaFlags: OptionSet, Hashable, Sendable {
    let rawValue: UInt8
    static let answers = DeltaFlags(rawValue: 1)
    static let hasMore = DeltaFlags(rawValue: 2)
    static let wantsAck = DeltaFlags(rawValue: 4)
}

enum GossipWire {
    enum Kind: UInt8 {
        case summary = 0x11
        case page = 0x12
        case wants = 0x13
        case delta = 0x14
        case ack = 0x15
        case liveEntries = 0x16
    }

    /// Flag in the byte of the kind: a varint length and that many bytes follow, which are fields of a later version
    /// and are skipped. They cannot be at the end, as most messages are lists up to their last byte.
    static let laterFields: UInt8 = 0x80
    /// The first byte of a stream's id. Kind 1 and the flag 2 of an entry are reserved: earlier versions give them a
    /// meaning, but never send them.
    static let streamKind: UInt8 = 0

    /// Upper limit: kind, flags, run.
    static let messageHeaderBytes = 20
    /// Upper limit: flags, node, run, four versions, count.
    static let sectionHeaderBytes = 1 + 16 + 18 + 4 * 9 + 2

    static func append(_ life: RunID, to bytes: inout [UInt8]) {
        bytes.append(varint: life.incarnation.rawValue)
        bytes.append(fixed: life.start.rawValue)
    }

    static func append(_ writer: WriterID, to bytes: inout [UInt8]) {
        bytes.append(streamKind)
        bytes.append(node: writer.node)
        append(writer.run, to: &bytes)
    }

    static func append(_ known: StreamVersion, to bytes: inout [UInt8]) {
        append(known.writer, to: &bytes)
        bytes.append(varint: known.version)
        bytes.append(varint: known.collected)
        bytes.append(fixed: known.alive)
    }

    static func append(_ cell: StateCell, at place: EntryKey, after version: UInt64, to bytes: inout [UInt8]) {
        bytes.append(varint: cell.version - version)
        bytes.append(place.space)
        bytes.append(flag: cell.isRemoval)
        bytes.append(blob: place.key)
        bytes.append(blob: cell.body)
    }

    static func sectionHeader(_ record: WriterRecord, from: UInt64, through: UInt64, count: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        append(record.id, to: &bytes)
        bytes.append(varint: from)
        bytes.append(varint: through - from)
        bytes.append(varint: max(record.version, record.goal, through) - through)
        bytes.append(varint: record.collected)
        bytes.append(varint: UInt64(count))
        return bytes
    }

    static func delta(_ life: RunID, _ flags: DeltaFlags, sections: [UInt8]) -> [UInt8] {
        var bytes = [Kind.delta.rawValue, flags.rawValue]
        append(life, to: &bytes)
        return bytes + sections
    }

    /// Not for deltas: their sections are encoded when they are selected.
    static func encode(_ message: GossipMessage) -> [UInt8] {
        var bytes: [UInt8] = []
        switch message {
        case .summary(let life, let buckets):
            bytes.append(Kind.summary.rawValue)
            append(life, to: &bytes)
            for bucket in buckets { bytes.append(fixed: bucket) }
        case .page(let life, let tags, let lines):
            bytes.append(Kind.page.rawValue)
            append(life, to: &bytes)
            bytes.append(fixed: tags.lowerBound)
            bytes.append(fixed: tags.upperBound)
            for line in lines { append(line, to: &bytes) }
        case .wants(let life, let lines):
            bytes.append(Kind.wants.rawValue)
            append(life, to: &bytes)
            for line in lines { append(line, to: &bytes) }
        case .liveEntries(let life, let listings):
            bytes.append(Kind.liveEntries.rawValue)
            append(life, to: &bytes)
            for listing in listings {
                append(listing.writer, to: &bytes)
                bytes.append(varint: listing.from)
                bytes.append(varint: listing.through - listing.from)
                bytes.append(varint: listing.collected)
                bytes.append(varint: UInt64(listing.versions.count))
                var last = listing.from
                for version in listing.versions {
                    bytes.append(varint: version - last)
                    last = version
                }
            }
        case .delta(let life, let flags, _):
            return delta(life, flags, sections: [])
        case .ack(let life, let of, let version):
            bytes.append(Kind.ack.rawValue)
            append(life, to: &bytes)
            append(of, to: &bytes)
            bytes.append(varint: version)
            bytes.append(varint: 0)
        }
        return bytes
    }
}

extension GossipWire {
    /// Bytes of a line of a page.
    static func size(_ known: StreamVersion) -> Int {
        33 + width(known.writer.run.incarnation.rawValue) + width(known.version) + width(known.collected)
    }

    /// Bytes of a variable-length integer.
    static func width(_ value: UInt64) -> Int { max(1, (70 - value.leadingZeroBitCount) / 7) }
}
