// Pure.
import Environment
import Model
import Uploads

/// Finds an upload that works, but is slower than its readings come.
struct BacklogTrend: Sendable {
    private struct Sample {
        let time: MonotonicInstant
        let stored: UInt64
        let pending: UInt64
    }

    /// Besides the time for which readings wait on purpose.
    private static let period = Duration.seconds(300)

    private var sample: Sample?
    /// What the last period has shown; `nil` if all was well.
    private var finding: String?

    /// Returns the numbers in words, if the readings that waited a period ago are not uploaded, and their number has not fallen.
    mutating func update(_ machine: UploadMachine, now: MonotonicInstant) -> String? {
        let counts = machine.counts
        let present = Sample(time: now, stored: counts.stored, pending: counts.pending)
        // An outage has its own condition.
        guard let earlier = sample, machine.breaker.state == .closed, counts.stored - counts.pending < earlier.stored,
            counts.stored >= earlier.stored
        else {
            sample = present
            finding = nil
            return nil
        }
        let elapsed = earlier.time.duration(to: now)
        guard elapsed >= Self.period + machine.settings.linger else { return finding }
        sample = present
        let new = counts.stored - earlier.stored
        let sent = Int64(new + earlier.pending) - Int64(counts.pending)
        finding =
            counts.pending < earlier.pending
            ? nil
            : "\(counts.pending) readings wait; within \(elapsed.components.seconds / 60) min, \(new) came and \(max(sent, 0)) were sent"
        return finding
    }
}
