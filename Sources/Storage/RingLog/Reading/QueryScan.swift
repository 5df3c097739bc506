package import Environment
import LogFormat
package import Model

/// Performs a ``QueryPlan`` in steps of bounded work: it reads, decodes and filters.
///
/// It holds a quarter more readings than the plan's limit, and one block. Sorting copies half of them.
package struct QueryScan {
    /// A step ends with the block that brings it to so many readings, or after so many blocks, as each is a read.
    private static let stepReadings: UInt64 = 65_536
    private static let stepBlocks: Int = 64

    private let plan: QueryPlan
    private var reader: SegmentReader
    private var rest: ArraySlice<QueryPlan.Candidate>
    private var result: QueryResult
    /// The place of the last reading when the result was last full and sorted. No later reading can belong to it.
    private var cutoff: QueryPlace?

    /// - Parameter found: Readings of blocks that were excluded from the plan.
    package init(_ plan: QueryPlan, on disk: any Disk, found: [TimedReading] = []) {
        self.plan = plan
        reader = SegmentReader(disk: disk, store: plan.store, geometry: plan.geometry, tables: plan.tables)
        rest = plan.candidates[...]
        result = QueryResult(isTruncated: false, damage: [], overwritten: false, failure: nil)
        for reading in found where plan.limit > 0 {
            result.page.append(reading.stored.reading, at: reading.place, isTrusted: reading.isTrusted)
        }
    }

    /// Blocks the thread. Returns `nil` until the scan is complete.
    ///
    /// - Parameter matches: The same in each step.
    package mutating func step(where matches: (Series) -> Bool) -> QueryResult? {
        guard plan.limit > 0 else { return result }
        var readings: UInt64 = 0
        for _ in 0..<Self.stepBlocks where readings < Self.stepReadings {
            guard let candidate = nextCandidate() else { return finish() }
            read(candidate, where: matches)
            readings += candidate.end - candidate.first
        }
        return nil
    }

    /// Performs all remaining steps.
    package mutating func run(where matches: (Series) -> Bool) -> QueryResult {
        while true {
            if let result = step(where: matches) { return result }
        }
    }

    /// Returns `nil` if no further block can change the result.
    private mutating func nextCandidate() -> QueryPlan.Candidate? {
        guard let candidate = rest.popFirst() else { return nil }
        if cutoff == nil, result.page.count >= plan.limit { trim() }
        guard candidate.isTrusted, isBeyond(candidate) else { return candidate }
        result.isTruncated = true
        return nil
    }

    /// No reading of another time can change the result.
    private var remainingTimes: ClosedRange<UnixTime> {
        // A reading beyond the cutoff shows that the result is truncated.
        let ends: (start: UnixTime?, end: UnixTime?) = (plan.after?.time, result.isTruncated ? cutoff?.time : nil)
        let (early, late) = plan.newestFirst ? (ends.end, ends.start) : (ends.start, ends.end)
        let first = max(plan.from ?? UnixTime(.min), early ?? UnixTime(.min))
        return first...max(first, min(plan.to ?? UnixTime(.max), late ?? UnixTime(.max)))
    }

    private mutating func read(_ candidate: QueryPlan.Candidate, where matches: (Series) -> Bool) {
        let (plan, cutoff, times) = (plan, cutoff, remainingTimes)
        let count = result.page.count
        do {
            try reader.select(
                of: candidate.log, candidate.first, candidate.end, at: candidate.place, where: matches,
                when: { times.contains(plan.clocks.time(of: $0).time) }
            ) { offset, reading in
                let time = plan.clocks.time(of: reading.timestamp)
                let place = QueryPlace(time: time.time, log: candidate.log, offset: Offset(offset))
                guard plan.includes(place) else { return }
                if let cutoff, cutoff.precedes(before: place, newestFirst: plan.newestFirst) {
                    return result.isTruncated = true
                }
                result.page.append(reading, at: place, isTrusted: time.isTrusted)
            }
            if result.page.count - plan.limit > plan.limit / 4 { trim() }
        } catch {
            result.page.keepFirst(count)
            switch error {
            case .damaged(let reason): result.addDamage(candidate, reason)
            case .overwritten: result.overwritten = true
            case .disk(let failure), .unreadable(let failure): result.failure = failure
            }
        }
    }

    private mutating func finish() -> QueryResult {
        trim()
        result.end = result.isTruncated ? result.page.last?.place : nil
        if let completeUntil = plan.completeUntil {
            let newestFirst = plan.newestFirst
            let place = QueryPlace(before: completeUntil, newestFirst: newestFirst)
            let whole = result.page.count
            let complete = result.page.prefix { $0.place.precedes(before: place, newestFirst: newestFirst) }.count
            result.page.keepFirst(complete)
            if result.end == nil || complete < whole { result.end = place }
            result.isTruncated = true
        }
        return result
    }

    /// `true` if no reading of `candidate` can belong to the result.
    private func isBeyond(_ candidate: QueryPlan.Candidate) -> Bool {
        guard let cutoff else { return false }
        return plan.newestFirst ? candidate.latest < cutoff.time : candidate.earliest > cutoff.time
    }

    private mutating func trim() {
        let count = result.page.count
        result.page.sort(newestFirst: plan.newestFirst)
        result.page.keepFirst(plan.limit)
        if count > plan.limit { result.isTruncated = true }
        if count >= plan.limit { cutoff = result.page.last?.place }
    }
}
