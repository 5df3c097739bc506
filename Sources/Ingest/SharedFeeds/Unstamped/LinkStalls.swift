// Pure.
import Environment

/// The last long time in which the link did not read, as its batch waited for a decision, for the disk or for peers.
/// Messages that are read right after it may have reached other gateways at any moment of it.
struct LinkStalls: Sendable {
    private var last: Range<MonotonicInstant>?
    /// When the link offered its present batch first.
    private var offeredAt: MonotonicInstant?
    /// The batch whose commit the link waits for.
    private var committing: (id: BatchID, since: MonotonicInstant)?
    /// Since when the link may not acknowledge.
    private var pausedAt: MonotonicInstant?

    mutating func begin(now: MonotonicInstant) { offeredAt = offeredAt ?? now }

    /// - Parameter batch: `nil` if this gateway processes none of the messages.
    mutating func admitted(_ batch: BatchID?, now: MonotonicInstant, _ settings: SharedFeedSettings) {
        let since = offeredAt.take() ?? now
        committing = batch.map { ($0, since) }
        if batch == nil { record(since..<now, settings) }
    }

    mutating func finished(_ batch: BatchID, now: MonotonicInstant, _ settings: SharedFeedSettings) {
        guard let committing, committing.id == batch else { return }
        record(committing.since..<now, settings)
    }

    mutating func setPaused(_ isPaused: Bool, now: MonotonicInstant, _ settings: SharedFeedSettings) {
        if isPaused {
            pausedAt = pausedAt ?? now
        } else if let since = pausedAt.take() {
            record(since..<now, settings)
        }
    }

    func earliestArrival(_ arrival: MonotonicInstant, _ settings: SharedFeedSettings) -> MonotonicInstant {
        guard let last, arrival <= last.upperBound.advanced(by: settings.simultaneousArrivalSkew) else {
            return arrival
        }
        return min(arrival, last.lowerBound)
    }

    private mutating func record(_ stall: Range<MonotonicInstant>, _ settings: SharedFeedSettings) {
        if stall.lowerBound.duration(to: stall.upperBound) > settings.stallThreshold { last = stall }
    }
}
