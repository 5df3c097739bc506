import Model
import Uploads

/// The current log as the sinks have it: its end, and up to where its readings may be sent.
struct UploadableLog: Sendable {
    private var last: (log: LogID, end: Offset, ready: Offset)?

    /// The durable readings that must not wait for others, until the sinks have been told.
    var urgent: [Offset] = []

    /// `nil` until the sinks get the current log.
    var end: Offset? { last?.end }

    /// The end of the readings that may be sent.
    var ready: Offset { last?.ready ?? .zero }

    /// Returns the event for every sink; `nil` if nothing has changed.
    ///
    /// - Parameters:
    ///   - end: The end of the readings that sinks may have.
    ///   - firstHeld: The first reading that waits for a trusted clock (``ClockHolds``).
    mutating func extend(_ log: LogID, to end: Offset, firstHeld: Offset?) -> UploadEvent? {
        let end = max(end, last?.end ?? .zero)
        let ready = max(min(end, firstHeld ?? end), last?.ready ?? .zero)
        guard end > .zero, last.map({ $0.log != log || $0.end < end || $0.ready < ready }) ?? true else { return nil }
        defer { last = (log, end, ready) }
        return last?.log == log
            ? .extended(log, end: end, ready: ready) : .opened(log, end: end, ready: ready, isCurrent: true)
    }

    /// The log has ended. The next one begins at offset 0.
    mutating func endLog() {
        last = nil
        urgent = []
    }
}
