import Environment
import Model
import RingLog

/// One read of the whole ring, ordered by a person: at once, where a ``Scrub`` takes a week. One segment is read at a
/// time, and the pause after it is as long as the read was.
///
/// | result of reading a segment | first round | second round |
/// |---|---|---|
/// | complete, or with damage | done | done |
/// | places that the disk does not give | read again in the second round | the ring counts them as damaged |
/// | nothing | read again in the second round | counted as unanswered, which proves no damage |
package struct RepairPass: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        case reading
        /// Waits for the second round, until the ring would count places that the disk does not give as damaged.
        case waiting
        case done
        /// Given up, for this reason.
        case ended(String)
    }

    package private(set) var state = State.reading
    /// All segments of the ring.
    package let segments: Int
    /// Segments that have had their turn, empty ones included.
    package private(set) var segmentsRead = 0
    package private(set) var bytesRead = 0
    /// Readings found damaged, copies of other gateways' readings included.
    package private(set) var damaged = 0
    /// Segments of which the disk gave nothing, twice.
    package private(set) var unanswered = 0
    /// Readings that peers had restored in this process before the order.
    let restoredBefore: Int

    /// Segments that the present round must still read.
    private var queue: ArraySlice<Int>
    private var later: [Int] = []
    private var isSecondRound = false
    private var readingSince: MonotonicInstant?
    private var dueAt: MonotonicInstant

    /// The shortest pause between two segments. A ring of 1 GiB still takes only minutes, and commits find the disk
    /// idle.
    static let leastPause = Duration.milliseconds(50)

    init(segments: Int, restoredBefore: Int, now: MonotonicInstant) {
        self.segments = segments
        self.restoredBefore = restoredBefore
        queue = Array(0..<segments)[...]
        dueAt = now
    }

    package var isUnderWay: Bool { state == .reading || state == .waiting }

    /// When the next segment is due; `nil` while one is being read, and at the end.
    var wake: MonotonicInstant? { isUnderWay && readingSince == nil ? dueAt : nil }

    /// Returns the segment to read now. Call ``begin(now:)`` or ``skip(now:)`` next.
    mutating func nextSegment(now: MonotonicInstant) -> Int? {
        guard let wake, wake <= now else { return nil }
        state = .reading
        return queue.popFirst()
    }

    /// The segment that was returned last is being read.
    mutating func begin(now: MonotonicInstant) { readingSince = now }

    /// The segment that was returned last holds no readings.
    mutating func skip(now: MonotonicInstant) { endTurn(now: now) }

    /// - Parameter damaged: Readings that the ring now counts as damaged.
    mutating func hasRead(_ result: ScrubResult, damaged: Int, now: MonotonicInstant) {
        let took = readingSince?.duration(to: now) ?? .zero
        readingSince = nil
        dueAt = now.advanced(by: max(Self.leastPause, took))
        bytesRead += result.bytes
        self.damaged += damaged
        if isSecondRound {
            if result.failure != nil { unanswered += 1 }
        } else if result.failure != nil || !result.unreadable.isEmpty {
            later.append(result.segment)
        }
        endTurn(now: now)
    }

    mutating func end(because reason: String) { state = .ended(reason) }

    private mutating func endTurn(now: MonotonicInstant) {
        if !isSecondRound { segmentsRead += 1 }
        guard queue.isEmpty else { return }
        guard !isSecondRound, !later.isEmpty else { return state = .done }
        isSecondRound = true
        queue = later[...]
        later = []
        state = .waiting
        dueAt = now.advanced(by: Scrub.secondLook)
    }
}
