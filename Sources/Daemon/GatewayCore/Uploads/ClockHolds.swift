import Environment
import Model

/// Holds back readings without a trusted time, and all readings behind them, until the clock is synchronized or their
/// wait is over.
struct ClockHolds: Sendable {
    /// Moments of release in one wait at most.
    private static let maxMoments = 32

    private let wait: Duration
    /// Readings of the current log, oldest first. Those that came shortly after each other share an entry.
    private(set) var undated: [(from: Offset, until: MonotonicInstant)] = []
    /// Older logs that are held back from an offset on.
    private(set) var older: [(log: LogID, end: Offset, until: MonotonicInstant)] = []

    init(wait: Duration) {
        self.wait = wait
    }

    /// The first reading of the current log that is held back.
    var first: Offset? { undated.first?.from }

    var wake: MonotonicInstant? { older.reduce(undated.first?.until) { $0.orEarlier($1.until) } }

    mutating func hold(from offset: Offset, now: MonotonicInstant) {
        let until = now.advanced(by: wait)
        if let last = undated.last, last.until.duration(to: until) < wait / Self.maxMoments { return }
        undated.append((offset, until))
    }

    mutating func hold(_ log: LogID, end: Offset, now: MonotonicInstant) {
        older.append((log, end, now.advanced(by: wait)))
    }

    /// The current log ends there. Its readings go on waiting, as in any older log.
    mutating func endCurrentLog(_ log: LogID, end: Offset) {
        if let last = undated.last { older.append((log, end, last.until)) }
        undated.removeAll()
    }

    /// Releases the readings whose wait is over, or all if `moment` is `nil`. Returns the older logs among them.
    mutating func release(until moment: MonotonicInstant?) -> [(log: LogID, end: Offset)] {
        func isDue(_ until: MonotonicInstant) -> Bool { moment.map { until <= $0 } ?? true }
        undated.removeAll { isDue($0.until) }
        let due = older.filter { isDue($0.until) }
        older.removeAll { isDue($0.until) }
        return due.map { ($0.log, $0.end) }
    }
}
