import LogFormat
package import Model

/// Pending own readings, all of one segment. They are evicted next when new readings need the space.
package struct EvictionCandidate: Sendable {
    let segment: Int
    let generation: UInt64
    /// By log, oldest first; ascending, disjoint.
    package let parts: [(log: LogID, range: Range<Offset>)]
}

// With ``RingOptions/Retention/downsample``, the owner of the ring reads what is evicted next, and stores fewer
// readings in its place. It is asked two segments early, to have time for that. If readings arrive faster than it can
// work, they are evicted as with ``RingOptions/Retention/dropOldest``.
extension RingLog {
    /// Number of unused segments beyond the usual reserve. While these fill, the announced readings can be read.
    static let segmentsAhead = 2

    /// The readings that are evicted next. `nil` if no eviction is due soon, if the next one is no loss, or if merging
    /// frees space first. Merging loses nothing, and merged readings would be in another segment by the time of their
    /// eviction.
    package mutating func nextEvictionCandidate() -> EvictionCandidate? {
        guard options.retention == .downsample, usable + leavingCount < wantedUnused + Self.segmentsAhead,
            let segment = victim(), !canMerge(segment, minRetainedGeneration: minRetainedGeneration)
        else { return nil }
        var parts: [(log: LogID, range: Range<Offset>)] = []
        for log in logOrder {
            guard let index = indexes[log], index.origin == .own else { continue }
            for entry in index.entries[index.firstIndex(behind: index.released)...] where Int(entry.segment) == segment
            {
                let range = Offset(max(entry.first, index.released))..<Offset(entry.end)
                if let last = parts.last, last.log == log, last.range.upperBound == range.lowerBound {
                    parts[parts.count - 1].range = last.range.lowerBound..<range.upperBound
                } else {
                    parts.append((log, range))
                }
            }
        }
        guard !parts.isEmpty else { return nil }
        return EvictionCandidate(segment: segment, generation: segments[segment].generation, parts: parts)
    }

    /// Evicts the candidate, if it still exists.
    package mutating func evict(_ next: EvictionCandidate) -> [RingEvent] {
        if segments[next.segment].generation == next.generation, evictable.contains(next.segment) {
            evict(next.segment)
        }
        return drainEvents()
    }
}
