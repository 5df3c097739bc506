/// Tracks the level from edge to edge, before the debounce, and detects missing edges. Pure.
///
/// | observation | missed edges |
/// |---|---|
/// | a gap in the sequence numbers | the size of the gap |
/// | two edges of the same direction in a row (beyond a gap) | one |
/// | a full buffer without sequence numbers | at least one, as the kernel may have dropped any number |
/// | a level that still differs from the last edge after ``confirmation`` | one |
struct EdgeTracker {
    /// Nanoseconds. An edge changes the level before it is reported, so an edge that a level read already includes may
    /// be reported up to this much later.
    static let reportDelay: Int64 = 1_000_000
    /// Nanoseconds. A level that differs from the last edge is adopted only if no edge explains it within this time.
    static let confirmation: Int64 = 20_000_000

    /// `true` if edges of both directions are reported, so that they determine the level.
    private let followsLevel: Bool
    /// `true` if the driver debounces. Then a repeated direction is a very short bounce and not a missing edge.
    private let allowsRepeats: Bool
    private(set) var level: Bool
    private var nextSequence: UInt32 = 1
    private var gapIsCounted = false
    private var disagreesSince: Int64?
    /// Set by the first edge after the first level read. No later edge can be included in that level.
    private var hasMoved = false
    /// When the first level was read. Earlier edges are included in it.
    private let levelReadFrom: Int64
    private let levelReadUntil: Int64

    /// `from` and `until` enclose the time at which `level` was read.
    init(followsLevel: Bool, allowsRepeats: Bool, level: Bool, from: Int64, until: Int64) {
        self.followsLevel = followsLevel
        self.allowsRepeats = allowsRepeats
        self.level = level
        levelReadFrom = from
        levelReadUntil = until
    }

    /// The meaning of an edge: the number of missed edges before it, and `true` if the first level read already
    /// includes it.
    struct Verdict: Equatable {
        var missed: UInt64 = 0
        var isInFirstLevel = false
    }

    mutating func edge(_ edge: EdgeEvent) -> Verdict {
        disagreesSince = nil
        var verdict = Verdict(missed: sequenceGap(before: edge))
        if isInFirstLevel(edge) {
            verdict.isInFirstLevel = true
            return verdict
        }
        hasMoved = true
        let levelBefore = verdict.missed.isMultiple(of: 2) ? level : !level
        if followsLevel, !allowsRepeats, !gapIsCounted, levelBefore == edge.isRising { verdict.missed += 1 }
        gapIsCounted = false
        level = edge.isRising
        return verdict
    }

    /// Records a full buffer of edges without sequence numbers. Returns the known minimum of missed edges.
    mutating func bufferWasFull() -> UInt64 {
        gapIsCounted = true
        return 1
    }

    enum LevelVerdict: Equatable {
        case agrees
        /// Read the level again at this time, as an edge may still be reported.
        case disagrees(readAgainAt: Int64)
        /// An edge was missed, and the level that was read is adopted.
        case adopted
    }

    mutating func levelRead(_ read: Bool, at now: Int64) -> LevelVerdict {
        guard followsLevel, read != level else {
            disagreesSince = nil
            return .agrees
        }
        let since = disagreesSince ?? now
        guard now - since >= Self.confirmation else {
            disagreesSince = since
            return .disagrees(readAgainAt: since + Self.confirmation)
        }
        disagreesSince = nil
        level = read
        return .adopted
    }

    private mutating func sequenceGap(before edge: EdgeEvent) -> UInt64 {
        guard edge.sequence != 0 else { return 0 }
        let gap = edge.sequence &- nextSequence
        // The counter skips 0 when it wraps, because 0 means "no number" here.
        nextSequence = edge.sequence == .max ? 1 : edge.sequence + 1
        return gap < UInt32.max / 2 ? UInt64(gap) : 0
    }

    private func isInFirstLevel(_ edge: EdgeEvent) -> Bool {
        if hasMoved { return false }
        if edge.nanoseconds < levelReadFrom { return true }
        return followsLevel && edge.isRising == level && edge.nanoseconds <= levelReadUntil + Self.reportDelay
    }
}
