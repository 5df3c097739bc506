import Environment
import RingLog

/// The work on the ring that no reading waits for, and its results.
package struct RingMaintenance: Sendable {
    /// `nil` if the ring is not scrubbed.
    package internal(set) var scrub: Scrub?
    /// The last repair that was ordered, under way or over; `nil` if there was none.
    package internal(set) var repair: RepairPass?
    /// `nil` if evicted readings leave nothing in their place.
    package internal(set) var downsampling: Downsampling?
    var wear: WearMeter

    /// Segments that the disk has failed since the start, with its error: at most one entry for each.
    package private(set) var retired: [(segment: Int, reason: String)] = []
    /// The part of the ring that holds readings which some sink lacks, in percent. Measured after a commit, every few
    /// seconds.
    package private(set) var pendingPercent = 0
    private var pendingDueAt: MonotonicInstant?

    /// A walk over the pending readings takes a millisecond if they fill a whole card.
    private static let pendingInterval = Duration.seconds(5)

    init(startedAt: MonotonicInstant) {
        wear = WearMeter(startedAt: startedAt)
    }

    /// When the next segment is to be read. Only one is read at a time.
    var wake: MonotonicInstant? {
        scrub?.isReading == true ? nil : (scrub?.dueAt).orEarlier(repair?.wake)
    }

    mutating func measurePending(in ring: inout RingLog, now: MonotonicInstant) {
        guard pendingDueAt.map({ $0 <= now }) ?? true else { return }
        pendingDueAt = now.advanced(by: Self.pendingInterval)
        pendingPercent = Int(ring.pendingFraction() * 100)
    }

    mutating func retire(_ segment: Int, _ reason: String) {
        reuse(segment)
        retired.append((segment, reason))
    }

    /// The ring uses a retired segment again.
    mutating func reuse(_ segment: Int) { retired.removeAll { $0.segment == segment } }
}
