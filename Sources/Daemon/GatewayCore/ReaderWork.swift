package import Environment
package import History
import LogFormat
import Model
import Replication
package import RingLog

/// A read of the ring that is no upload and no query of this gateway: for peers, for a scrub, or to downsample readings
/// before their eviction.
package struct ReaderWork: Sendable {
    enum Purpose: Sendable {
        /// A peer copies the start of the range, at most `limit` bytes of it.
        case chunk(ReadID, limit: Int)
        /// A peer's receipt is checked against the readings here.
        case digest
    }

    private enum Task: Sendable {
        case range(RangeRead)
        case page(PageRead)
        case scrub(ScrubPlan)
        case downsample(DownsamplingRead)
    }

    private let task: Task

    init(_ read: RangeRead) { task = .range(read) }
    init(_ read: PageRead) { task = .page(read) }
    init(_ plan: ScrubPlan) { task = .scrub(plan) }
    init(_ read: DownsamplingRead) { task = .downsample(read) }

    /// Blocks. Work and memory are bounded by the plan's limit.
    package func perform(on disk: any Disk, cache: inout BlockCache, index: HistoryIndex? = nil) -> ReaderResult {
        switch task {
        case .range(let read): return read.perform(on: disk, cache: &cache)
        case .page(let read):
            let (outcome, damage) = read.perform(on: disk, index: index)
            return ReaderResult(answer: .page(read.asked, outcome), damage: damage)
        case .scrub(let plan):
            let result = plan.perform(on: disk)
            return ReaderResult(answer: .scrub(result), damage: result.damage, unread: result.unreadable)
        case .downsample(let read): return read.perform(on: disk)
        }
    }
}

/// Reads a range of one log.
struct RangeRead: Sendable {
    let purpose: ReaderWork.Purpose
    let name: LogName
    let range: Range<Offset>
    let plan: ReadPlan
    let anchors: [ClockAnchor]

    fileprivate func perform(on disk: any Disk, cache: inout BlockCache) -> ReaderResult {
        let read = plan.perform(on: disk, cache: &cache)
        let answer: ReaderResult.Answer =
            switch purpose {
            case .chunk(let id, let limit): .chunk(id, chunk(of: read, limit: limit))
            case .digest: .digest(name, range, whole(read))
            }
        return ReaderResult(answer: answer, damage: read.damage, unread: read.unreadable)
    }

    /// The first run of readings without a hole, as much of it as fits. Readings count as missing only if the disk has
    /// answered.
    private func chunk(of read: ReadResult, limit: Int) -> ChunkOutcome {
        guard read.failure == nil, !read.overwritten else { return .failed }
        guard let first = read.readings.first else {
            let covered = range.lowerBound..<max(min(read.next, range.upperBound), range.lowerBound)
            guard !covered.isEmpty else { return .failed }
            return .chunk(covered: covered, missing: OffsetRanges(covered), bytes: [])
        }
        var run: [Reading] = []
        for stored in read.readings {
            guard stored.offset == first.offset.advanced(by: run.count) else { break }
            run.append(stored.reading)
        }
        let made = LogChunk.encode(name: name, first: first.offset, readings: run, anchors: anchors, limitBytes: limit)
        guard made.count > 0 else { return .failed }
        return .chunk(
            covered: range.lowerBound..<first.offset.advanced(by: made.count),
            missing: OffsetRanges(range.lowerBound..<first.offset), bytes: made.bytes)
    }

    private func whole(_ read: ReadResult) -> BatchDevices? {
        guard read.readings.count == range.lowerBound.distance(to: range.upperBound) else { return nil }
        return BatchDevices(read.readings)
    }
}

/// Adds the readings that are evicted next to their windows. This takes some microseconds for each reading, so it runs
/// on the storage thread.
struct DownsamplingRead: Sendable {
    let plan: ReadPlan
    let downsampler: Downsampler
    let clock: ClockTable

    /// How far the read got.
    enum Progress: Sendable {
        case upTo(Offset)
        /// The rest has been overwritten.
        case overwritten
        /// The disk gave an error.
        case failed
    }

    fileprivate func perform(on disk: any Disk) -> ReaderResult {
        var downsampler = downsampler
        let read = plan.perform(on: disk)
        for stored in read.readings {
            downsampler.add(stored.reading, at: clock.time(of: stored.reading.timestamp).time)
        }
        let progress: Progress = read.failure != nil ? .failed : read.overwritten ? .overwritten : .upTo(read.next)
        return ReaderResult(answer: .downsample(downsampler, progress), damage: read.damage, unread: read.unreadable)
    }
}

/// The result of a ``ReaderWork``.
package struct ReaderResult: Sendable {
    enum Answer: Sendable {
        case chunk(ReadID, ChunkOutcome)
        /// The devices of the range; `nil` if it could not be read completely.
        case digest(LogName, Range<Offset>, BatchDevices?)
        case page(AskedQuestion, PageOutcome)
        case scrub(ScrubResult)
        case downsample(Downsampler, DownsamplingRead.Progress)
    }

    let answer: Answer
    let damage: [DamagedRange]
    var unread: [DamagedRange] = []
}
