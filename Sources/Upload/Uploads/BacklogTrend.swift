package import Environment
import Model

/// Finds an upload that works, but is slower than its readings come. Pure.
package struct BacklogTrend: Sendable {
    private struct Sample {
        let time: MonotonicInstant
        let stored: UInt64
        let pending: UInt64
    }

    private static let period = Duration.seconds(300)
    /// An upload keeps up if no more readings wait than come in this time. Its `linger` is added to both.
    private static let usualLag = Duration.seconds(30)

    private var sample: Sample?
    /// What the last period has shown; `nil` if all was well.
    private var finding: String?

    package init() {}

    /// Returns the numbers in words, if the upload has been behind for a period, and its backlog has not shrunk.
    package mutating func update(_ machine: UploadMachine, now: MonotonicInstant) -> String? {
        let counts = machine.counts
        let present = Sample(time: now, stored: counts.stored, pending: counts.pending)
        // An outage has its own condition, and a subscriber may be away.
        guard let earlier = sample, machine.breaker.state == .closed, machine.breaker.deferral == nil,
            counts.stored >= earlier.stored,
            !Self.keepsUp(from: earlier, to: present, lag: Self.usualLag + machine.settings.linger)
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

    private static func keepsUp(from earlier: Sample, to present: Sample, lag: Duration) -> Bool {
        let elapsed = earlier.time.duration(to: present.time)
        return present.pending == 0
            || elapsed >= lag && Double(present.pending) <= Double(present.stored - earlier.stored) * (lag / elapsed)
    }
}
