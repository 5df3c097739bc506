package import LogFormat
package import Model

/// Statistics of a ring, for status and benchmarks.
package struct RingStatistics: Hashable, Sendable {
    /// Number of segments by their use. The sum is the size of the ring.
    package var freeSegments = 0
    package var hotSegments = 0
    package var coldSegments = 0
    package var retiredSegments = 0
    package var setAsideSegments = 0
    /// Since this process started.
    package var bytesWritten = 0
    package var commits = 0
    package var failedCommits = 0
    package var readingsStored = 0
    package var readingsMerged = 0
    /// Readings found damaged in that time, including those found at the start.
    package var damaged = 0
    /// Damaged own readings that peers have restored since this process started.
    package var restored = 0
    /// Own readings that are lost to damage, found by any process, and not restored.
    package var lost = 0
    package var evictedPending = 0
    package var evictedUploaded = 0
    /// Evicted because of their age, copies included. The counts of evicted readings contain them too.
    package var expired = 0
    /// Copies of other logs that were stored and evicted since the start. The counts above contain only own readings,
    /// except for damage, expiry and merging.
    package var copiesStored = 0
    package var evictedCopies = 0
    /// Readings on this disk now, copies included.
    package var readingsHeld = 0
    /// Number of copies of other logs among them.
    package var copiesHeld = 0
    /// Size of the blocks with readings, in bytes per reading; 0 if none are held.
    package var bytesHeldPerReading = 0.0
    /// Number of blocks in the index.
    package var blocks = 0
    /// Earliest wall estimate of the readings that are held.
    package var oldest: UnixTime?
    /// Reason why new readings are only in RAM; `nil` if commits work.
    package var memoryOnlyReason: String?
    package var waitingReadings = 0
}

extension RingLog {
    /// Walks over the whole index. For status pages, not for every commit.
    package var statistics: RingStatistics {
        var all = RingStatistics()
        for segment in segments {
            switch (segment.state, segment.kind) {
            case (.free, _), (.blank, _), (.leaving, _): all.freeSegments += 1
            case (.retired, _): all.retiredSegments += 1
            case (.setAside, _): all.setAsideSegments += 1
            case (_, .hot): all.hotSegments += 1
            case (_, .cold): all.coldSegments += 1
            }
        }
        all.bytesWritten = counters.bytesWritten
        all.commits = counters.commits
        all.failedCommits = counters.failedCommits
        all.readingsStored = counters.readingsStored
        all.readingsMerged = counters.mergedReadings
        all.damaged = counters.damaged
        all.restored = counters.restored
        all.lost = lostReadings
        all.evictedPending = counters.evictedPending
        all.evictedUploaded = counters.evictedUploaded
        all.copiesStored = counters.copiesStored
        all.evictedCopies = counters.evictedCopies
        all.expired = counters.expired
        var bytes = 0
        for log in logOrder {
            var last: (UInt16, UInt16)?
            if indexes[log]?.origin != .own { all.copiesHeld += Int(indexes[log]?.ranges.readings ?? 0) }
            for entry in indexes[log]?.entries ?? [] {
                all.readingsHeld += Int(entry.count)
                all.oldest = min(all.oldest ?? UnixTime(.max), UnixTime(entry.earliest))
                if last.map({ $0 != (entry.segment, entry.unit) }) ?? true {
                    all.blocks += 1
                    bytes += Int(entry.units) * Geometry.unit
                }
                last = (entry.segment, entry.unit)
            }
        }
        if all.readingsHeld > 0 { all.bytesHeldPerReading = Double(bytes) / Double(all.readingsHeld) }
        all.memoryOnlyReason = health.memoryOnlyReason
        all.waitingReadings = waitingReadings
        return all
    }
}

extension RingLog {
    /// Bytes that this process has made durable.
    package var bytesWritten: Int { counters.bytesWritten }

    /// The part of ``bytesWritten`` that has filled new segments with zeros. That ends once the ring has been full.
    package var zeroBytes: Int { counters.zeroBytes }
    /// Number of commits that this process has made durable.
    package var commits: Int { counters.commits }
    /// ``RingStatistics/damaged`` alone, without walking over the index.
    package var damagedReadings: Int { counters.damaged }
    /// ``RingStatistics/restored`` alone, without walking over the index.
    package var restoredReadings: Int { counters.restored }
    /// ``RingStatistics/memoryOnly`` alone, without walking over the index.
    package var memoryOnlyReason: String? { health.memoryOnlyReason }
    /// ``RingStatistics/lost`` alone, without walking over the index.
    package var lostReadings: Int {
        logOrder.reduce(0) { sum, log in
            guard let index = indexes[log], index.origin == .own else { return sum }
            return sum + index.gaps.reduce(0) { $0 + ($1.reason == .damaged ? $1.count : 0) }
        }
    }
}

/// Estimates how long an outage a ring can bridge.
package enum RingCapacity {
    /// Assumed size of a numeric reading in a merged block. Readings of a typical site take 2 to 3 bytes; those of a
    /// noisy series that arrives alone take 4.
    package static let bytesPerReading = 4.0

    /// Segments that must be free or receive commits.
    static let reservedSegments = 5

    /// Hours until the first reading that is not uploaded would be evicted, at `readingsPerSecond`.
    package static func hours(
        ringBytes: Int, readingsPerSecond: Double, geometry: Geometry = .standard
    ) -> Double {
        let segments = ringBytes / geometry.segmentBytes - reservedSegments
        guard segments > 0, readingsPerSecond > 0 else { return 0 }
        // Block headers, the footer and the rest of the last block take some hundredths of a segment.
        let usable = Double(segments * (geometry.segmentBytes - Geometry.headerBytes)) * 0.97
        return usable / (bytesPerReading * readingsPerSecond) / 3600
    }
}
