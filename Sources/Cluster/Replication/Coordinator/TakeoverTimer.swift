import Environment
import Model

/// What the pending readings of a peer's log wait for, and since when: for an upload, or for the receipts of an upload
/// that peers claim. The two times are separate, as the time of an outage must not count as a wait for receipts.
struct TakeoverTimer: Sendable {
    /// Time since which some readings are in no peer's claim; `nil` if all are.
    private var unclaimedSince: MonotonicInstant?
    /// Time at which claims covered all readings, which were those below `end`. It holds until none of these is
    /// pending, so that new readings cannot prolong the wait for a receipt that never comes.
    private var claimed: (since: MonotonicInstant, end: Offset)?

    /// Start of the present wait; `nil` if nothing is pending.
    var since: MonotonicInstant? { unclaimedSince ?? claimed?.since }

    /// `true` if only receipts are missing.
    var isAwaitingReceipts: Bool { unclaimedSince == nil && claimed != nil }

    /// `isClaimed`: the claims of peers cover all of `pending`.
    mutating func update(pending: OffsetRanges, isClaimed: Bool, now: MonotonicInstant) {
        guard let first = pending.ranges.first?.lowerBound else { return self = TakeoverTimer() }
        if let end = claimed?.end, first >= end { claimed = nil }
        unclaimedSince = isClaimed ? nil : unclaimedSince ?? now
        if isClaimed, claimed == nil { claimed = (now, pending.end) }
    }
}
