import LogFormat
package import Model

extension RingLog {
    /// Evicts readings that were measured before `limit` and are released: only queries of the past need them. Readings
    /// that are not released stay, whatever their age, and so do those with uncertain times. Thus a wrong clock can
    /// cost history, but no reading that a sink lacks.
    ///
    /// Only whole blocks are evicted, when even their newest reading is old enough, and when their segment is merged or
    /// no commit needs it.
    package mutating func expire(before limit: UnixTime) -> [RingEvent] {
        let candidates = Set(evictable.map { UInt16($0) })
        for log in logOrder {
            guard let index = indexes[log] else { continue }
            for range in expired(in: index, before: limit, candidates) {
                let taken = indexes[log]?.remove(range.lowerBound, range.upperBound) ?? []
                for entry in taken {
                    if index.origin == .own { recordEvicted(entry, of: log) }
                    segments[Int(entry.segment)].held -= Int(entry.count)
                    counters.expired += Int(entry.count)
                }
                recordEviction(log, range.lowerBound, range.upperBound, .uploaded)
            }
        }
        pendingCounts = nil
        freeEmpty()
        return drainEvents()
    }

    /// Ranges of offsets, ascending; adjacent ones are joined.
    private func expired(
        in index: LogIndex, before limit: UnixTime, _ candidates: Set<UInt16>
    ) -> [Range<UInt64>] {
        var ranges: [Range<UInt64>] = []
        for entry in index.entries {
            guard entry.first < index.released else { break }
            guard entry.isTrusted, entry.latest < limit.rawValue, candidates.contains(entry.segment) else { continue }
            let end = min(entry.end, index.released)
            if let last = ranges.last, last.upperBound == entry.first {
                ranges[ranges.count - 1] = last.lowerBound..<end
            } else {
                ranges.append(entry.first..<end)
            }
        }
        return ranges
    }
}
