import Model

// The stored form of the ledger: varints and short words. Total: arbitrary bytes give `nil`, never a trap.

/// The counts of one stream with their position. Each stream has its own, as a crash may separate their records.
struct StreamRecord: Hashable {
    /// `received` is not stored. Readings that were waiting are lost with the process, so after a restart it is the sum
    /// of the others.
    var counts: StreamCounts
    /// `nil` if no reading had been stored.
    var position: LedgerPosition?

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(varint: counts.stored)
        bytes.append(varint: counts.duplicate)
        for reasons in [counts.rejected, counts.dropped] {
            bytes.append(varint: UInt64(reasons.entries.count))
            for entry in reasons.entries {
                bytes.append(UInt8(min(entry.reason.utf8.count, 255)))
                bytes.append(contentsOf: entry.reason.utf8.prefix(255))
                bytes.append(varint: entry.count)
            }
        }
        return bytes + (position?.record ?? [])
    }

    init(counts: StreamCounts, position: LedgerPosition?) {
        self.counts = counts
        self.position = position
    }

    init?(_ bytes: [UInt8]) {
        var rest = bytes[...]
        guard let stored = readVarint(&rest), stored <= greatestCount, let duplicate = readVarint(&rest),
            duplicate <= greatestCount, let rejected = ReasonCounts(&rest),
            let dropped = ReasonCounts(&rest), rest.isEmpty || LedgerPosition(record: Array(rest)) != nil
        else { return nil }
        counts = StreamCounts()
        counts.stored = stored
        counts.duplicate = duplicate
        counts.rejected = rejected
        counts.dropped = dropped
        counts.received = counts.settled
        position = LedgerPosition(record: Array(rest))
    }
}

/// No stream reaches this. The limit keeps sums of damaged records from overflowing.
private let greatestCount: UInt64 = 1 << 48

extension ReasonCounts {
    /// The program has fewer reasons, so a record with more is damaged.
    private static let maximumReasons: UInt64 = 64

    fileprivate init?(_ rest: inout ArraySlice<UInt8>) {
        self.init()
        guard let count = readVarint(&rest), count <= Self.maximumReasons else { return nil }
        for _ in 0..<count {
            guard let length = rest.popFirst(), rest.count >= Int(length) else { return nil }
            let reason = String(decoding: rest.prefix(Int(length)), as: UTF8.self)
            rest = rest.dropFirst(Int(length))
            guard let value = readVarint(&rest), value <= greatestCount else { return nil }
            add(value, for: reason)
        }
    }
}

/// The position of stream counts. They include all readings of `log` below `offset`, and of every older log.
struct LedgerPosition: Hashable {
    let log: LogID
    let offset: Offset

    var record: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(varint: log.rawValue)
        bytes.append(varint: offset.rawValue)
        return bytes
    }

    init(log: LogID, offset: Offset) {
        self.log = log
        self.offset = offset
    }

    init?(record: [UInt8]) {
        var rest = record[...]
        guard let log = readVarint(&rest), let offset = readVarint(&rest) else { return nil }
        self.init(log: LogID(log), offset: Offset(offset))
    }
}

func readVarint(_ bytes: inout ArraySlice<UInt8>) -> UInt64? {
    var value: UInt64 = 0
    var shift: UInt64 = 0
    while shift < 64, let byte = bytes.popFirst() {
        value |= UInt64(byte & 0x7F) << shift
        if byte < 0x80 { return value }
        shift += 7
    }
    return nil
}
