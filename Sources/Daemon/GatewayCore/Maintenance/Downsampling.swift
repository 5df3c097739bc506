import Environment
import LogFormat
import Model
import RingLog

/// Replaces readings that must be evicted, though some sink lacks them, with windows (``Downsampler``).
///
/// | step | cost of a crash |
/// |---|---|
/// | the ring names the segment that is evicted next | none |
/// | its readings are read, ``readAtOnce`` at a time | none |
/// | their windows are stored like other readings | some windows are stored twice, as the next start reads the segment again |
/// | once the windows are durable, the segment is evicted | none |
///
/// Windows are readings of their own: they are counted as received, uploaded and copied. The readings that they replace
/// are counted as evicted.
package struct Downsampling: Sendable {
    /// Of Unix time.
    package let window: Duration
    /// Totals since this process started: readings that were replaced …
    package private(set) var taken = 0
    /// … readings that were stored in their place …
    package private(set) var given = 0
    /// … and segments that held them.
    package private(set) var segments = 0
    private(set) var job: Job?
    /// Set after a disk that did not answer.
    private var restsUntil: MonotonicInstant?

    struct Job: Sendable {
        let next: EvictionCandidate
        /// Still to be read, oldest first.
        fileprivate(set) var left: [(log: LogID, range: Range<Offset>)]
        fileprivate(set) var state = State.reading

        enum State: Sendable {
            case reading
            /// The windows wait for room in the ring's buffer.
            case storing
            /// The windows are on their way to the disk, in that log, up to there.
            case committing(LogID?, upTo: Offset)
        }
    }

    static let readAtOnce = 8192
    /// Readings of one entry: few enough for a block, whatever they contain.
    private static let storedAtOnce = 16
    private static let rest = Duration.seconds(60)

    package init(window: Duration) {
        self.window = window
    }

    func isIdle(now: MonotonicInstant) -> Bool { job == nil && restsUntil.map { $0 <= now } ?? true }

    mutating func begin(_ next: EvictionCandidate) {
        restsUntil = nil
        job = Job(next: next, left: next.parts)
    }

    /// Processes the result of a read. Returns the windows to store if it was the last one.
    mutating func advance(
        _ downsampler: Downsampler, _ progress: DownsamplingRead.Progress, now: MonotonicInstant
    ) -> [Entry]? {
        guard let part = job?.left.first else { return nil }
        switch progress {
        case .failed:
            // The disk may give the readings before they must be evicted.
            job = nil
            restsUntil = now.advanced(by: Self.rest)
            return nil
        case .overwritten: job?.left = []
        case .upTo(let offset) where offset < part.range.upperBound: job?.left[0].range = offset..<part.range.upperBound
        case .upTo: job?.left.removeFirst()
        }
        guard job?.left.isEmpty ?? false else { return nil }
        job?.state = .storing
        let readings = downsampler.readings()
        taken += downsampler.taken
        given += readings.count
        segments += 1
        return stride(from: 0, to: readings.count, by: Self.storedAtOnce).map {
            Entry(Array(readings[$0..<min($0 + Self.storedAtOnce, readings.count)]))
        }
    }

    /// The ring has buffered all windows, which are durable with its next commits.
    mutating func buffered(in log: LogID?, upTo end: Offset) { job?.state = .committing(log, upTo: end) }

    mutating func end() { job = nil }
}

extension GatewayCore {
    /// Called after each commit. Begins with the segment that is evicted next, if some sink lacks its readings.
    mutating func downsampleIfNeeded(now: MonotonicInstant) {
        guard let current = maintenance.downsampling, !isMemoryOnly, !isStopping,
            intake.backlog.isEmpty, current.isIdle(now: now), let next = ring.nextEvictionCandidate()
        else { return }
        maintenance.downsampling?.begin(next)
        readOn(Downsampler(window: current.window))
    }

    private mutating func readOn(_ downsampler: Downsampler) {
        guard let part = maintenance.downsampling?.job?.left.first else { return }
        let plan = ring.readPlan(log: part.log, range: part.range, limit: Downsampling.readAtOnce)
        let read = DownsamplingRead(plan: plan, downsampler: downsampler, clock: ring.clock)
        directives.append(.read(ReaderWork(read)))
    }

    mutating func downsampled(
        _ downsampler: Downsampler, _ progress: DownsamplingRead.Progress, now: MonotonicInstant
    ) {
        if let windows = maintenance.downsampling?.advance(downsampler, progress, now: now) {
            submit(Submission(entries: windows, window: .seconds(1)), now: now)
        } else {
            readOn(downsampler)
        }
    }

    /// Evicts the segment whose windows are durable.
    mutating func finishDownsampling(now: MonotonicInstant) {
        guard let job = maintenance.downsampling?.job else { return }
        switch job.state {
        case .reading: break
        case .storing:
            if intake.backlog.isEmpty {
                maintenance.downsampling?.buffered(in: ring.currentLog, upTo: ring.nextOffset)
            }
        case .committing(let log, let end):
            // A log ends when all of it is durable.
            let isLogEnded = log != nil && log != ring.currentLog
            guard isLogEnded || intake.pending.first.map({ $0 >= end }) ?? true else { return }
            maintenance.downsampling?.end()
            handle(ring.evict(job.next), now: now)
        }
    }
}
