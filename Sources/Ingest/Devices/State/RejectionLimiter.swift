package import Environment

/// Limits the log to one line per source and interval. Each line says how many rejections were not logged.
package struct RejectionLimiter: Hashable, Sendable {
    private let interval: Duration
    private var reportedAt: MonotonicInstant?
    private var suppressed = 0

    package init(interval: Duration = .seconds(60)) {
        self.interval = interval
    }

    /// Counts `count` rejections that happened now. Returns the number of rejections without a log line since the last
    /// report if another report is due, else `nil`. The first rejection is reported at once.
    package mutating func admit(_ count: Int = 1, now: MonotonicInstant) -> Int? {
        guard count > 0 else { return nil }
        if let reportedAt, reportedAt.duration(to: now) < interval {
            suppressed += count
            return nil
        }
        defer { suppressed = 0 }
        reportedAt = now
        return suppressed + count - 1
    }

    /// Returns the number of rejections without a log line if a report is due although no new rejection came, else
    /// `nil`.
    package mutating func overdue(now: MonotonicInstant) -> Int? {
        guard suppressed > 0, let last = reportedAt, last.duration(to: now) >= interval else { return nil }
        defer { suppressed = 0 }
        reportedAt = now
        return suppressed
    }
}
