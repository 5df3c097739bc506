import Environment
import Model
import RingLog

/// Reads the ring over and over, a segment at a time, so that damage on the card is found while a peer still has the
/// readings.
package struct Scrub: Sendable {
    /// The duration of one pass over the ring.
    package let interval: Duration
    /// Totals since this process started, those of a ``RepairPass`` included.
    package private(set) var segmentsRead = 0
    package private(set) var bytesRead = 0
    /// Times that every segment has had its turn.
    package private(set) var passes = 0
    /// Readings found damaged.
    package private(set) var damaged = 0

    /// The segment whose turn is next. Passes begin anywhere, or the ring of a gateway that often starts would never be
    /// read to its end.
    private var next: Int
    /// Turns since the last pass ended.
    private var turns = 0
    private(set) var dueAt: MonotonicInstant?
    /// A segment that the disk did not give completely. It is read once more, soon.
    private var again: Int?
    private(set) var isReading = false

    /// Longer than the ring waits before it counts such places as damaged.
    static let secondLook = Duration.seconds(65)

    init(interval: Duration, first segment: Int, segments: Int, now: MonotonicInstant) {
        self.interval = interval
        next = segment
        dueAt = now.advanced(by: interval / segments)
    }

    /// Returns the segment to read now. Every segment has its turn in the interval, empty or not, so a pass takes as
    /// long whatever the ring holds.
    ///
    /// - Parameter isPaused: The turn passes, and no segment is read.
    mutating func nextSegment(of segments: Int, isPaused: Bool, now: MonotonicInstant) -> Int? {
        guard let due = dueAt, due <= now, !isReading else { return nil }
        dueAt = now.advanced(by: interval / segments)
        if isPaused { return nil }
        if let segment = again {
            again = nil
            return segment
        }
        defer { next = (next + 1) % segments }
        turns += 1
        if turns >= segments {
            turns = 0
            passes += 1
        }
        return next
    }

    /// The segment that was returned last is being read.
    mutating func begin() { isReading = true }

    mutating func end(_ result: ScrubResult, now: MonotonicInstant) {
        isReading = false
        guard !result.unreadable.isEmpty else { return }
        again = result.segment
        dueAt = now.advanced(by: Self.secondLook)
    }

    mutating func count(_ result: ScrubResult, damaged: Int) {
        segmentsRead += 1
        bytesRead += result.bytes
        self.damaged += damaged
    }
}

extension GatewayCore {
    mutating func startScrubbing(now: MonotonicInstant) {
        guard settings.scrubInterval > .zero else { return }
        let first = Int.random(in: 0..<ring.segmentCount, using: &random)
        maintenance.scrub = Scrub(
            interval: settings.scrubInterval, first: first, segments: ring.segmentCount, now: now)
    }

    /// Reads the next segment if it is due. Without a writable disk there is no scrub, as a read that fails then proves
    /// no damage; and a repair reads all segments anyway.
    mutating func scrubIfDue(now: MonotonicInstant) {
        let isPaused = isMemoryOnly || isStopping || maintenance.repair?.isUnderWay ?? false
        guard
            let segment = maintenance.scrub?.nextSegment(of: ring.segmentCount, isPaused: isPaused, now: now),
            let plan = ring.scrubPlan(of: segment)
        else { return }
        maintenance.scrub?.begin()
        directives.append(.read(ReaderWork(plan)))
    }

    /// - Parameter damaged: Readings that the ring now counts as damaged.
    mutating func scrubbed(_ result: ScrubResult, damaged: Int, now: MonotonicInstant) {
        if maintenance.scrub?.isReading == true {
            maintenance.scrub?.end(result, now: now)
        } else {
            repaired(result, damaged: damaged, now: now)
        }
        maintenance.scrub?.count(result, damaged: damaged)
    }
}
