import LogFormat
import Model

/// When a reading was first stored on any gateway, as far as a ring can tell. A lower age is older.
struct ReadingAge: Comparable, Sendable {
    /// Unix time in milliseconds.
    let time: Int64
    /// The place of its segment in the order of writing, which decides among equal times; -1 if only the time is known.
    var place: Int = -1

    static let oldest = ReadingAge(time: .min)

    static func < (left: ReadingAge, right: ReadingAge) -> Bool {
        (left.time, left.place) < (right.time, right.place)
    }
}

/// The ages of the readings in a ring.
///
/// Own readings and fresh copies are written when they are first stored, so the order of writing gives their age.
/// Neither a wrong clock nor a logger that delivers old measurements can change it. Only back-fill is written later,
/// which here includes history. It is dated by its timestamps, but is never older than the readings before it in its
/// log.
///
/// To compare both, each segment gets the latest timestamp that the ring had stored when that segment was written.
struct RingAges: Sendable {
    /// The age of readings that were written in order, by segment.
    private var written: [ReadingAge]
    /// The age of the newest pending reading, by segment.
    private(set) var newestPending: [ReadingAge]

    /// Walks over the whole index.
    init(_ ring: RingLog) {
        let indexes = ring.logOrder.compactMap { ring.indexes[$0] }
        var latest = [Int64](repeating: .min, count: ring.segments.count)
        for index in indexes {
            for entry in index.entries { latest[Int(entry.segment)] = max(latest[Int(entry.segment)], entry.latest) }
        }
        written = Array(repeating: .oldest, count: latest.count)
        newestPending = written
        var time = Int64.min
        for (place, segment) in ring.segments.indices.sorted(by: ring.isWrittenEarlier).enumerated() {
            time = max(time, latest[segment])
            written[segment] = ReadingAge(time: time, place: place)
        }
        for index in indexes {
            var before = ReadingAge.oldest
            for entry in index.entries {
                let age = age(of: entry, in: index, after: before)
                before = max(before, age)
                guard entry.end > index.released else { continue }
                newestPending[Int(entry.segment)] = max(newestPending[Int(entry.segment)], age)
            }
        }
    }

    /// The age of back-fill that ends at `end`, and whose latest timestamp is `latest`.
    func age(ofBackfillBelow end: Offset, latest: UnixTime, in index: LogIndex?) -> ReadingAge {
        guard let index else { return ReadingAge(time: latest.rawValue) }
        return index.entries[..<index.firstIndex(behind: end.rawValue)].reduce(ReadingAge(time: latest.rawValue)) {
            max($0, age(of: $1, in: index, after: $0))
        }
    }

    private func age(of entry: IndexEntry, in index: LogIndex, after before: ReadingAge) -> ReadingAge {
        guard index.backfilled.contains(entry.range) else { return written[Int(entry.segment)] }
        return max(before, ReadingAge(time: entry.latest))
    }
}

// Blocks do not show whether their readings were back-filled, so a small record of each log lists those ranges.
extension RingLog {
    /// Name: log. Value: the first offset and the length of each range, as varints.
    private static let backfillKind: UInt8 = 23
    /// A log has one range for each time that this ring was away. Shorter ones beyond this limit count as fresh.
    private static let backfillRanges: Int = 16

    /// `true` if the first segment has the readings that were written earlier. Merging keeps that order.
    func isWrittenEarlier(_ left: Int, _ right: Int) -> Bool {
        let one = segments[left]
        let other = segments[right]
        if (one.kind == .cold) != (other.kind == .cold) { return one.kind == .cold }
        return one.generation < other.generation
    }

    mutating func markBackfilled(_ range: Range<Offset>, of log: LogID) {
        indexes[log]?.backfilled.insert(range)
        var record: [UInt8] = []
        for range in indexes[log]?.backfilled.bounded(to: Self.backfillRanges).ranges ?? [] {
            record.append(varint: range.lowerBound.rawValue)
            record.append(varint: range.length)
        }
        // Without the record, the readings count as fresh after the next start.
        _ = try? put(StateKey(Self.backfillKind, log.description), record)
    }

    /// Removes the records of logs whose back-fill is released or gone, so that no new segment repeats them. After a
    /// power cut, a record may also belong to a log of which no copy was written.
    mutating func forgetFinishedBackfill() {
        for log in logOrder {
            guard let index = indexes[log], !index.backfilled.isEmpty, !copyQueue.contains(log),
                index.backfilled.intersection(index.ranges).end.rawValue <= index.released
            else { continue }
            indexes[log]?.backfilled = OffsetRanges()
        }
        for (key, _) in states where key.kind == Self.backfillKind {
            if LogID(hex: key.name).flatMap({ indexes[$0] })?.backfilled.isEmpty ?? true { records.remove(key) }
        }
    }

    mutating func recoverBackfill() {
        for (key, record) in states where key.kind == Self.backfillKind {
            guard let log = LogID(hex: key.name) else { continue }
            var reader = ByteReader(record, 0..<record.count)
            while let first = try? reader.varint(), let length = try? reader.varint(),
                max(first, length) <= LogChunk.maxOffset
            {
                indexes[log]?.backfilled.insert(Offset(first)..<Offset(first + length))
            }
        }
    }
}
