import LogFormat
import Model

extension RingLog {
    /// Number of segments that can be opened now.
    var usable: Int {
        segments.count { $0.state.isUnused }
    }

    var canRoll: Bool { usable > 0 || emptyRetired != nil }

    /// A retired segment that holds nothing, for example because its first commit failed. It is opened again if no
    /// other segment is left. Everything in it is then written again, and valid after a successful sync.
    private var emptyRetired: Int? {
        segments.indices.first { segments[$0].state == .retired && segments[$0].held == 0 }
    }

    var leavingCount: Int { segments.count { $0.state == .leaving } }

    /// With ``RingOptions/Retention/rejectNew``: `true` if new readings are refused. Two segments are reserved for
    /// small records. Merging frees space only while it has a segment to write to.
    var isFull: Bool {
        !releasedSinceLastPlan && usable + leavingCount <= 2 && !(hasMergeable && (canRoll || leavingCount > 0))
    }

    /// Opens a segment: a free one if there is one, the longest unused first.
    mutating func openSegment(kind: SegmentKind) -> Int? {
        let ready = segments.indices.filter { segments[$0].state == .free }
        let blank = segments.indices.first { if case .blank = segments[$0].state { true } else { false } }
        guard let next = ready.min(by: { segments[$0].generation < segments[$1].generation }) ?? blank ?? emptyRetired
        else { return nil }
        if segments[next].state == .retired { pendingEvents.append(.reused(segment: next)) }
        generation += 1
        segments[next] = Segment(state: .open, kind: kind, generation: generation)
        return next
    }

    /// Hot segments of this generation and later ones are always kept: the newest two, and all back to one with a
    /// complete snapshot, so that recovery finds every small record.
    var minRetainedGeneration: UInt64 {
        let generations = segments.filter { $0.kind == .hot && $0.state != .free && $0.state != .leaving && $0.isOurs }
            .sorted { $0.generation > $1.generation }
        var seen = 0
        for segment in generations {
            seen += 1
            if seen >= 2, generations.prefix(seen).contains(where: { $0.hasSnapshot }) { return segment.generation }
        }
        return 0
    }

    var hasMergeable: Bool {
        let kept = minRetainedGeneration
        return segments.indices.contains { canMerge($0, minRetainedGeneration: kept) }
    }

    func canMerge(_ index: Int, minRetainedGeneration: UInt64) -> Bool {
        let segment = segments[index]
        return segment.kind == .hot && (segment.state == .sealed || segment.state == .retired) && segment.held > 0
            && !segment.cannotMerge && segment.generation < minRetainedGeneration
    }

    /// Frees sealed segments that hold nothing.
    mutating func freeEmpty() {
        let kept = minRetainedGeneration
        let isRecorded = records.dirty.isEmpty && inFlight == nil
        for index in segments.indices where segments[index].state == .sealed && segments[index].held == 0 {
            guard index != background.source, index != background.headAfter?.segment else { continue }
            guard segments[index].kind == .cold || segments[index].generation < kept else { continue }
            segments[index].state = isRecorded ? .free : .leaving
        }
    }

    /// Evicts until there is a free segment for each kind, or a single one if merging will free others.
    mutating func makeRoom() {
        releasedSinceLastPlan = false
        guard usable + leavingCount < maxUnused else { return }
        let wanted = wantedUnused
        while usable + leavingCount < wanted, let victim = victim() { evict(victim) }
    }

    /// If nothing may be dropped, released segments are evicted one segment earlier. Otherwise readings would be
    /// refused although there are released ones.
    private var maxUnused: Int { options.retention.mayDrop ? 2 : 3 }

    /// Target number of unused segments. If there are fewer, segments are evicted.
    var wantedUnused: Int { hasMergeable && cold != nil ? 1 : maxUnused }

    /// The segment whose loss costs least. The first row that finds one decides. "Oldest": cold before hot, then by
    /// generation.
    ///
    /// | pending copies occupy             | the victim is the oldest evictable segment that             |
    /// |-----------------------------------|-------------------------------------------------------------|
    /// | -                                 | has no pending readings: all are released                   |
    /// | more than their share of the ring | has at least as many pending copies as own pending readings |
    /// | -                                 | has any readings                                            |
    ///
    /// The last two rows apply only if pending readings may be dropped. ``store(_:first:readings:anchors:)`` refuses
    /// copies beyond their share once there is no space. So own readings keep their part even if both are mixed in all
    /// segments.
    mutating func victim() -> Int? {
        let candidates = evictable
        let census = updatedPendingCounts()
        func older(_ left: Int, _ right: Int) -> Bool {
            let one = segments[left]
            let other = segments[right]
            if (one.kind == .cold) != (other.kind == .cold) { return one.kind == .cold }
            return one.generation < other.generation
        }
        if let released = candidates.filter({ !census.isPending($0) }).min(by: older) { return released }
        guard options.retention.mayDrop else { return nil }
        if census.copiesFraction > options.copiesShare,
            let copies = candidates.filter({ census.holdsMostlyCopies($0) }).min(by: older)
        {
            return copies
        }
        return candidates.min(by: older)
    }

    /// Segments that hold readings and may be evicted.
    var evictable: [Int] {
        let kept = minRetainedGeneration
        return segments.indices.filter { index in
            let segment = segments[index]
            return segment.state == .sealed && segment.held > 0 && index != background.source
                && (segment.kind == .cold || segment.generation < kept)
        }
    }

    /// A start needs a segment to write to before it can record evictions. The last free segments may be in use again,
    /// because readings of logs without an owner were found in them. The eviction of copies needs no record.
    mutating func makeRoomAtStart() {
        guard usable < 2 else { return }
        let own = ownSegments()
        var victims = evictable.filter { !own.contains($0) }
            .sorted { segments[$0].generation > segments[$1].generation }
        // If this start is interrupted, the next one evicts the remains of such a segment again.
        while usable < 2, let victim = victims.popLast() {
            evict(victim)
            segments[victim].state = .free
        }
    }

    /// Segments that hold own readings.
    private func ownSegments() -> Set<Int> {
        var found: Set<Int> = []
        for log in logOrder where indexes[log]?.origin == .own {
            for entry in indexes[log]?.entries ?? [] { found.insert(Int(entry.segment)) }
        }
        return found
    }

    /// Evicted readings must be recorded before they can be overwritten. Otherwise, a power cut in between would leave
    /// a footer that lists missing blocks, and this ring would tell peers that it holds copies which it does not have.
    mutating func evict(_ segment: Int) {
        for log in logOrder {
            guard let index = indexes[log] else { continue }
            for entry in index.entries where Int(entry.segment) == segment {
                if index.origin == .own { recordEvicted(entry, of: log) }
                _ = indexes[log]?.remove(entry.first, entry.end, segment: UInt16(segment))
                let edge = min(max(index.released, entry.first), entry.end)
                recordEviction(log, entry.first, edge, .uploaded)
                recordEviction(log, edge, entry.end, .evicted)
            }
        }
        segments[segment].held = 0
        segments[segment].state = .leaving
        pendingCounts = nil
    }

    mutating func recordEviction(_ log: LogID, _ lower: UInt64, _ upper: UInt64, _ reason: GapReason) {
        guard lower < upper else { return }
        addGap(log, lower, upper, reason)
        let count = Int(upper - lower)
        switch (indexes[log]?.origin, reason) {
        case (.own?, .evicted): counters.evictedPending += count
        case (.own?, _): counters.evictedUploaded += count
        default: counters.evictedCopies += count
        }
        if case .evicted(log, let range, reason == .evicted)? = pendingEvents.last, range.upperBound == Offset(lower) {
            pendingEvents[pendingEvents.count - 1] = .evicted(
                log: log, range: range.lowerBound..<Offset(upper), pending: reason == .evicted)
        } else {
            pendingEvents.append(.evicted(log: log, range: Offset(lower)..<Offset(upper), pending: reason == .evicted))
        }
    }

    /// Removes readings that readers found unreadable from the index. They become gaps, which the next commit records.
    package mutating func markDamaged(_ damage: [DamagedRange]) -> [RingEvent] {
        for found in damage {
            guard segments.indices.contains(found.segment), segments[found.segment].generation == found.generation,
                let taken = indexes[found.log]?.remove(
                    found.range.lowerBound.rawValue, found.range.upperBound.rawValue, segment: UInt16(found.segment))
            else { continue }
            for part in taken {
                segments[found.segment].held -= Int(part.count)
                // Merging may have failed because of these readings.
                segments[found.segment].cannotMerge = false
                counters.damaged += Int(part.count)
                addGap(found.log, part.first, part.end, .damaged)
                pendingEvents.append(
                    .damaged(log: found.log, range: Offset(part.first)..<Offset(part.end), reason: found.reason))
            }
        }
        pendingCounts = nil
        freeEmpty()
        return drainEvents()
    }
}

extension Segment {
    /// `true` if it can hold data of this ring.
    var isOurs: Bool {
        switch state {
        case .blank, .setAside: false
        default: true
        }
    }
}
