// Pure.
package import Devices
package import Model

/// Makes the readings of one GPIO output. A stored level holds until the next one, so a run needs its end also if the
/// gateway was not there to see it. The relay's series `switched` gets the same end.
///
/// | the gateway | the level ends |
/// |---|---|
/// | stops, or loses the output service | at once, with the safe level |
/// | has crashed or hung | when the output service has set the safe level |
/// | has ended together with that service, as in a power cut | after its last sign of life, with the quality `bad` |
package struct OutputHistory: Sendable {
    package static let metric: String = "level"

    private let safeLevel: Bool
    private var last: Sample?
    /// The last time at which the gateway is known to have run, while ``last`` is of an earlier process.
    private var lastSignOfLife: Timestamp?
    private var isConnected: Bool = false

    package init(safeLevel: Bool, stored: Sample?, lastSignOfLife: Timestamp?) {
        self.safeLevel = safeLevel
        last = stored
        self.lastSignOfLife = lastSignOfLife
    }

    /// Returns the readings for a level that the service reports.
    ///
    /// - Parameter changedAt: When the line has taken this level; `nil` if the service has seen no other.
    package mutating func reported(_ level: Bool, changedAt: Timestamp?, now: Timestamp) -> [Sample] {
        let samples =
            isConnected
            ? [sample(level, at: changedAt ?? now)]
            : inBothSeries(missedEnd(before: level, changedAt: changedAt, now: now)) + [sample(level, at: now)]
        isConnected = true
        last = samples.last
        lastSignOfLife = nil
        return samples
    }

    /// Returns the readings for the end of the connection, which gives the line its safe level.
    package mutating func disconnected(now: Timestamp) -> [Sample] {
        guard exchange(&isConnected, with: false), mayRun else { return [] }
        let safe = sample(safeLevel, at: now)
        last = safe
        return inBothSeries(safe)
    }

    private func inBothSeries(_ end: Sample?) -> [Sample] {
        guard let end else { return [] }
        return [
            end, Sample(metric: Series.relayMetric, value: end.value, quality: end.quality, timestamp: end.timestamp),
        ]
    }

    /// It is `false` for an output that is off, and stays off without its gateway.
    private var mayRun: Bool { safeLevel || last?.value == .flag(true) }

    private func missedEnd(before level: Bool, changedAt: Timestamp?, now: Timestamp) -> Sample? {
        guard let last, mayRun else { return nil }
        if last.timestamp.boot == now.boot {
            if last.value == .flag(level) { return nil }
            if let changedAt, last.timestamp.isEarlier(than: changedAt) { return sample(level, at: changedAt) }
        }
        guard let lastSignOfLife, !lastSignOfLife.isEarlier(than: last.timestamp) else { return nil }
        // Queries order readings by milliseconds.
        let end = lastSignOfLife.earlier(by: Microseconds(-1000))
        return Sample(metric: Self.metric, value: .flag(safeLevel), quality: .bad, timestamp: end)
    }

    private func sample(_ level: Bool, at timestamp: Timestamp) -> Sample {
        Sample(metric: Self.metric, value: .flag(level), timestamp: timestamp)
    }
}
