import LogFormat
import Model

/// Place of a run of readings. Compact, because a ring of 1 GiB has some 100,000 runs.
struct IndexEntry: Hashable, Sendable {
    var first: UInt64
    var earliest: Int64
    var latest: Int64
    var count: UInt32
    var segment: UInt16
    /// Position in the segment, in units.
    var unit: UInt16
    var units: UInt8
    var isTrusted: Bool

    var end: UInt64 { first + UInt64(count) }
    var range: Range<Offset> { Offset(first)..<Offset(end) }

    /// The part from `lower` up to `upper`, which must overlap the entry.
    func clamped(_ lower: UInt64, _ upper: UInt64) -> IndexEntry {
        var part = self
        part.first = max(first, lower)
        part.count = UInt32(min(end, upper) - part.first)
        return part
    }
}

extension IndexEntry {
    init(_ run: Run, segment: Int, unit: Int, units: Int) {
        self.init(
            first: run.first.rawValue, earliest: run.earliest.rawValue, latest: run.latest.rawValue,
            count: UInt32(run.count), segment: UInt16(segment), unit: UInt16(unit), units: UInt8(units),
            isTrusted: run.isTrusted)
    }
}

/// The owner of a log.
enum LogOrigin: Hashable, Sendable {
    /// Created by this ring.
    case own
    /// A copy for this node, which may be this gateway under an earlier ring.
    case copy(NodeID)
    /// No record that names the owner is left.
    case unknown

    var node: NodeID? { if case .copy(let node) = self { node } else { nil } }
}

/// The readings of one log that are held, and those that are missing: entries and gaps, each sorted and without
/// overlap.
struct LogIndex: Sendable {
    private(set) var entries: [IndexEntry] = []
    /// The offsets that the entries cover. Stored, because they are needed after every commit.
    private(set) var ranges = OffsetRanges()
    private(set) var gaps: [Gap] = []
    var origin = LogOrigin.unknown
    /// One past the last offset known to have been used.
    var end: UInt64 = 0
    var isClosed = true
    /// Everything below may be overwritten.
    var released: UInt64 = 0
    /// Ranges that were not stored as ``CopyKind/fresh``. Some of them may be gone.
    var backfilled = OffsetRanges()

    /// Index of the first entry that ends behind `offset`.
    func firstIndex(behind offset: UInt64) -> Int {
        entries.partitioningIndex { $0.end > offset }
    }

    /// Entries that overlap the range, not clamped to it.
    func overlapping(_ lower: UInt64, _ upper: UInt64) -> ArraySlice<IndexEntry> {
        let start = firstIndex(behind: lower)
        var stop = start
        while stop < entries.count, entries[stop].first < upper { stop += 1 }
        return entries[start..<stop]
    }

    /// Adds the parts of `entry` that no other entry covers, and returns the number of readings in them.
    mutating func insert(_ entry: IndexEntry) -> Int {
        end = max(end, entry.end)
        ranges.insert(entry.range)
        guard entry.first < entries.last?.end ?? 0 else {
            entries.append(entry)
            return Int(entry.count)
        }
        let start = firstIndex(behind: entry.first)
        var parts: [IndexEntry] = []
        var added = 0
        var next = entry.first
        var stop = start
        while stop < entries.count, entries[stop].first < entry.end {
            let other = entries[stop]
            if next < other.first {
                parts.append(entry.clamped(next, other.first))
                added += Int(other.first - next)
            }
            parts.append(other)
            next = max(next, other.end)
            stop += 1
        }
        if next < entry.end {
            parts.append(entry.clamped(next, entry.end))
            added += Int(entry.end - next)
        }
        entries.replaceSubrange(start..<stop, with: parts)
        return added
    }

    /// Removes everything in the range and, if `segment` is given, in that segment. Returns the removed parts.
    mutating func remove(_ lower: UInt64, _ upper: UInt64, segment: UInt16? = nil) -> [IndexEntry] {
        let touched = overlapping(lower, upper)
        guard !touched.isEmpty else { return [] }
        var kept: [IndexEntry] = []
        var taken: [IndexEntry] = []
        for entry in touched {
            guard segment == nil || entry.segment == segment else {
                kept.append(entry)
                continue
            }
            if entry.first < lower { kept.append(entry.clamped(entry.first, lower)) }
            let part = entry.clamped(lower, upper)
            taken.append(part)
            ranges.remove(part.range)
            if entry.end > upper { kept.append(entry.clamped(upper, entry.end)) }
        }
        entries.replaceSubrange(touched.startIndex..<touched.endIndex, with: kept)
        return taken
    }

    /// Adds the parts of the range that are in no gap yet, and returns them.
    mutating func addGap(log: LogID, _ lower: UInt64, _ upper: UInt64, _ reason: GapReason) -> [Gap] {
        guard lower < upper else { return [] }
        end = max(end, upper)
        var added: [Gap] = []
        var next = lower
        for gap in gaps where gap.range.upperBound.rawValue > lower && gap.range.lowerBound.rawValue < upper {
            if next < gap.range.lowerBound.rawValue {
                added.append(Gap(log: log, range: Offset(next)..<gap.range.lowerBound, reason: reason))
            }
            next = max(next, gap.range.upperBound.rawValue)
        }
        if next < upper { added.append(Gap(log: log, range: Offset(next)..<Offset(upper), reason: reason)) }
        guard !added.isEmpty else { return [] }
        var joined: [Gap] = []
        for gap in (gaps + added).sorted(by: { $0.range.lowerBound < $1.range.lowerBound }) {
            if let last = joined.last, last.range.upperBound == gap.range.lowerBound, last.reason == gap.reason {
                joined[joined.count - 1] = Gap(
                    log: log, range: last.range.lowerBound..<gap.range.upperBound, reason: gap.reason)
            } else {
                joined.append(gap)
            }
        }
        gaps = joined
        return added
    }

    /// The parts of the range that are lost to damage.
    func damaged(in range: Range<Offset>) -> [Range<Offset>] {
        gaps.filter { $0.reason == .damaged }.map { $0.range.clamped(to: range) }.filter { !$0.isEmpty }
    }

    /// Removes a restored range from the gaps. Returns `true` if any of it was in one.
    mutating func fillGap(_ range: Range<Offset>) -> Bool {
        guard gaps.contains(where: { $0.range.overlaps(range) }) else { return false }
        gaps = gaps.flatMap { $0.without(range) }
        return true
    }

    /// Ranges below ``end`` that are neither held nor in a gap.
    func holes() -> [Range<UInt64>] {
        var covered = entries.map { $0.first..<$0.end }
        covered.append(contentsOf: gaps.map { $0.range.lowerBound.rawValue..<$0.range.upperBound.rawValue })
        covered.sort { $0.lowerBound < $1.lowerBound }
        var holes: [Range<UInt64>] = []
        var next: UInt64 = 0
        for range in covered {
            if next < range.lowerBound { holes.append(next..<range.lowerBound) }
            next = max(next, range.upperBound)
        }
        if next < end { holes.append(next..<end) }
        return holes
    }
}

extension Gap {
    var count: Int { range.lowerBound.distance(to: range.upperBound) }

    /// The parts of the gap before and behind `other`.
    func without(_ other: Range<Offset>) -> [Gap] {
        guard range.overlaps(other) else { return [self] }
        let before = range.lowerBound..<max(range.lowerBound, other.lowerBound)
        let behind = min(range.upperBound, other.upperBound)..<range.upperBound
        return [before, behind].filter { !$0.isEmpty }.map { Gap(log: log, range: $0, reason: reason) }
    }
}
