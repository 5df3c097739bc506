package import Devices
package import Environment
package import GatewayCore
package import Logging
package import Model
package import SupervisionCore
import Synchronization

/// Limits the log lines of each source, so that a bad sensor or an unstable link cannot fill the journal. In addition,
/// ``LogCeiling`` limits all lines of the gateway together.
package final class LimitedLog: Sendable {
    /// For lines that do not repeat. Only the common limit applies to them.
    package let logger: Logger
    private let ceiling: LogCeiling
    private let clock: any Environment.Clock
    private let limiter = Mutex(LineLimiter())

    package init(logger: Logger, clock: any Environment.Clock) {
        ceiling = LogCeiling(clock: clock)
        self.logger = ceiling.over(logger)
        self.clock = clock
    }

    /// Writes a line, unless `source` has reached its limit within the last minute.
    ///
    /// - Parameters:
    ///   - source: The part of the gateway and the kind of event. A line may replace others of the same source.
    ///   - count: The number of events that the line reports.
    ///   - burst: The limit of the source: lines within a minute.
    package func line(
        _ level: Logger.Level, source: String, count: Int = 1, burst: Int = 1,
        _ text: @autoclosure @escaping LineLimiter.Text
    ) {
        guard level >= logger.logLevel else { return }
        let now = clock.now
        let line = limiter.withLock { $0.admit(level, from: source, count: count, burst: burst, now: now, text) }
        if let line { write(line) }
    }

    /// Writes suppressed lines that are due. Call it every few seconds.
    package func flush() {
        let now = clock.now
        for line in limiter.withLock({ $0.overdue(now: now) }) { write(line) }
        ceiling.flush(to: logger)
    }

    /// For the metrics: the lines that were written, by level, and those that were suppressed by each of the two
    /// limits.
    package var counts: (written: [Logger.Level: UInt64], bySource: UInt64, byCeiling: UInt64) {
        let (written, suppressed) = ceiling.counts
        return (written, limiter.withLock(\.suppressed), suppressed)
    }

    private func write(_ line: LineLimiter.Line) {
        let more = line.more > 0 ? " (and \(line.more) more since the last line)" : ""
        let seconds = line.age.components.seconds
        let age = seconds > 0 ? "\(seconds) s ago: " : ""
        logger.log(level: line.level, "\(age)\(line.text())\(more)")
    }

    // MARK: Sources

    /// Writes the lines about a batch of one device. Its rejections have been limited already.
    package func device(_ id: DeviceID, _ outcome: DeviceOutcome) {
        if let report = outcome.report { rejections(of: id, report) }
        for notice in outcome.notices { line(.notice, source: "device \(id)", burst: 4, "device \(id): \(notice)") }
        guard outcome.counts.received > outcome.readings.count else { return }
        let surplus = outcome.counts.dropped[.quota]
        if surplus > 0 {
            line(
                .warning, source: "\(id) \(DropReason.quota.rawValue)", count: surplus,
                "device \(id): sends more than its max_rate: \(surplus) readings dropped")
        }
        let shed = outcome.counts.dropped[.lowPriority]
        if shed > 0 {
            line(
                .warning, source: "\(id) \(DropReason.lowPriority.rawValue)", count: shed,
                "device \(id): the ring fills with readings not yet uploaded: \(shed) readings of low priority dropped")
        }
    }

    package func rejections(of id: DeviceID, _ report: RejectionReport) {
        let more = report.suppressed > 0 ? " (and \(report.suppressed) more since the last line)" : ""
        logger.warning(
            "device \(id): rejected (\(report.rejection.reason.rawValue)): \(report.rejection.detail)\(more)")
    }

    package func rejection(of id: DeviceID, _ rejection: Rejection) {
        let whose = id == Ledger.unrouted ? "" : "device \(id): "
        line(
            .warning, source: "\(id) \(rejection.reason.rawValue)",
            "\(whose)rejected (\(rejection.reason.rawValue)): \(rejection.detail)")
    }

    /// Writes a report of the core. Its first two words are the source, such as `sink cloud` or `segment 3`.
    package func report(_ report: Report) {
        let level: Logger.Level =
            switch report.severity {
            case .notice: .notice
            case .warning: .warning
            case .error: .error
            }
        let kind = report.text.split(separator: " ", maxSplits: 2).prefix(2).joined(separator: " ")
        line(level, source: "core \(level) \(kind)", burst: 4, report.text)
    }

    package func supervision(_ event: SupervisionEvent) {
        let place = (event.path + [event.child]).joined(separator: "/")
        line(event.level, source: "\(place) \(event.word)", "\(event)")
    }
}

extension SupervisionEvent {
    package var level: Logger.Level {
        switch severity {
        case .debug: .debug
        case .info: .info
        case .warning: .warning
        case .error: .error
        }
    }

    /// The kind of event without its details.
    fileprivate var word: String {
        switch kind {
        case .started: "started"
        case .failed: "failed"
        case .restarting: "restarting"
        case .finished: "finished"
        case .stuck: "stuck"
        case .abandoned: "abandoned"
        case .returned: "returned"
        case .quarantined: "quarantined"
        case .released: "released"
        case .stopped: "stopped"
        case .removed: "removed"
        case .escalated: "escalated"
        }
    }
}
