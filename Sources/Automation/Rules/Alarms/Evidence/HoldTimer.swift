import Model

/// Counts an alarm's `hold`, from the first reading beyond the limit until one within it.
///
/// In a *gap*, the value has ended or no gateway can get it. The timer stands still then. The gap counts afterwards if
/// the next reading is still beyond the limit.
struct HoldTimer: Sendable {
    enum Gap: Sendable {
        case noValue, outOfReach
    }

    /// The time of the first reading beyond the limit, moved on by ``uncounted``; `nil` while the value is within it.
    private(set) var start: Duration?
    /// The length of the gaps since the last reading.
    private var uncounted: Duration = .zero
    private(set) var gap: (cause: Gap, since: Duration)?

    init(start: Duration? = nil) { self.start = start }

    /// Returns for how long the value is known to have been beyond its limit; `nil` if it is not.
    func elapsed(at time: Duration) -> Duration? {
        guard let start else { return nil }
        let knownUntil = gap.map { max($0.since, start) } ?? time
        return min(time, knownUntil) - start
    }

    /// Starts the timer, unless it runs.
    ///
    /// - Parameter uncounted: A time before `start` that counts if a reading confirms the violation.
    mutating func begin(at start: Duration, uncounted: Duration = .zero) {
        guard self.start == nil else { return }
        self.start = start
        self.uncounted = max(uncounted, .zero)
    }

    /// Records a reading beyond the limit. The timer starts, or its gaps count from now on.
    mutating func confirm(at time: Duration) { start = (start ?? time) - exchange(&uncounted, with: .zero) }

    mutating func stop() {
        start = nil
        uncounted = .zero
    }

    /// Moves the start back, because another gateway has counted the same violation since that earlier time.
    mutating func extend(to earlier: Duration) {
        guard let start, earlier < start else { return }
        uncounted = max(uncounted - (start - earlier), .zero)
        self.start = earlier
    }

    mutating func beginGap(_ cause: Gap, at time: Duration) {
        if gap?.cause != .noValue { gap = (cause, gap?.since ?? time) }
    }

    /// Ends the gap with a reading of this time. A reading from before the end of the value ends nothing, as it has
    /// only waited for its commit.
    mutating func endGap(at time: Duration) {
        guard let gap, time >= gap.since || gap.cause == .outOfReach else { return }
        self.gap = nil
        guard let start else { return }
        let length = max(time - max(start, gap.since), .zero)
        self.start = start + length
        uncounted += length
    }
}
