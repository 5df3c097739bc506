package import Environment
import LogFormat
package import Model

// For those who get some of a plan's readings from elsewhere, or who need them in no order.
extension QueryPlan {
    /// The offsets that the plan would read.
    package var ranges: [LogID: OffsetRanges] {
        var ranges: [LogID: OffsetRanges] = [:]
        for candidate in candidates { ranges[candidate.log, default: OffsetRanges()].insert(candidate.range) }
        return ranges
    }

    /// The times that readings of the result may have.
    package var times: Range<UnixTime> {
        let start = from ?? UnixTime(.min)
        let behind = newestFirst ? after.map { UnixTime(min($0.time.rawValue, .max - 1) + 1) } : nil
        return start..<max(start, min(to ?? UnixTime(.max), behind ?? UnixTime(.max)))
    }

    package mutating func exclude(_ ranges: [LogID: OffsetRanges]) {
        candidates = candidates.flatMap { candidate in
            (ranges[candidate.log]?.missing(in: candidate.range) ?? [candidate.range]).map { part in
                Candidate(
                    log: candidate.log, place: candidate.place, first: part.lowerBound.rawValue,
                    end: part.upperBound.rawValue, earliest: candidate.earliest, latest: candidate.latest,
                    isTrusted: candidate.isTrusted)
            }
        }
    }

    /// Keeps the blocks for which `isWanted` returns `true`. It gets their times if those are certain.
    package mutating func keep(where isWanted: (LogID, Range<Offset>, ClosedRange<UnixTime>?) -> Bool) {
        candidates.removeAll {
            !isWanted($0.log, $0.range, $0.isTrusted ? $0.earliest...max($0.earliest, $0.latest) : nil)
        }
    }

    /// Removes the blocks whose readings are all at `end` or later. Then removes the first blocks, which hold about so
    /// many readings, and returns a plan for them.
    package mutating func removeFirst(readings: Int, before end: UnixTime) -> QueryPlan {
        candidates.removeAll { $0.isTrusted && $0.earliest >= end }
        var room = readings
        var part = self
        part.candidates = Array(
            candidates.prefix { candidate in
                defer { room -= Int(candidate.end - candidate.first) }
                return room > 0
            })
        candidates.removeFirst(part.candidates.count)
        return part
    }

    /// Calls `body` for each reading of the plan's blocks whose series matches, whatever its time. Blocks the thread.
    package func forEach(
        on disk: any Disk, where matches: (Series) -> Bool, _ body: (LogID, Offset, Reading) -> Void
    ) -> (defects: QueryResult, overwritten: [LogID: OffsetRanges]) {
        var reader = SegmentReader(disk: disk, store: store, geometry: geometry, tables: tables)
        var defects = QueryResult(isTruncated: false, damage: [], overwritten: false, failure: nil)
        var overwritten: [LogID: OffsetRanges] = [:]
        for part in candidates {
            do {
                try reader.forEach(of: part.log, part.first, part.end, at: part.place, where: matches) {
                    offset, reading in
                    if let reading { return body(part.log, Offset(offset), reading) }
                    defects.damage.append(
                        DamagedRange(part.log, offset, offset + 1, at: part.place, "the series' definition is lost"))
                }
            } catch {
                switch error {
                case .damaged(let reason): defects.addDamage(part, reason)
                case .overwritten: overwritten[part.log, default: OffsetRanges()].insert(part.range)
                case .disk(let failure), .unreadable(let failure): defects.failure = failure
                }
            }
        }
        return (defects, overwritten)
    }
}

extension QueryPlan.Candidate {
    fileprivate var range: Range<Offset> { Offset(first)..<Offset(end) }
}

/// The readings of one log that a ring holds.
package struct HeldLog: Sendable {
    package let log: LogID
    package let ranges: OffsetRanges
    /// `true` for the log of this process, and for the one that each other gateway seems to be writing.
    package let isGrowing: Bool
}

extension RingLog {
    /// Own logs and copies that have readings.
    package var heldLogs: [HeldLog] {
        var newest: [NodeID: (log: LogID, time: Int64)] = [:]
        for log in logOrder {
            guard let node = indexes[log]?.origin.node, let time = indexes[log]?.entries.last?.latest,
                time >= newest[node]?.time ?? .min
            else { continue }
            newest[node] = (log, time)
        }
        let growing = Set(newest.values.map(\.log))
        return logOrder.compactMap { log in
            guard let ranges = indexes[log]?.ranges, !ranges.isEmpty else { return nil }
            return HeldLog(log: log, ranges: ranges, isGrowing: log == currentLog || growing.contains(log))
        }
    }
}
