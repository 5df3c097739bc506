package import Environment
import Model

/// Places that the disk did not return although it returned others: a bus may have hung, or the place is lost. It
/// counts as lost if it fails again a minute later.
struct UnreadableRanges: Sendable {
    private struct Place: Sendable {
        let found: DamagedRange
        let since: MonotonicInstant
        var last: MonotonicInstant
    }

    /// No transient fault of a board lasts longer.
    private static let patience = Duration.seconds(60)
    /// Two failures that are further apart have different causes.
    private static let forgetAfter = Duration.seconds(3600)
    /// A card with more such places at a time has failed as a disk. Further places wait for their turn.
    private static let most = 256

    private var places: [Place] = []

    /// Returns `true` if the place counts as lost, else remembers it.
    mutating func isGone(_ found: DamagedRange, at now: MonotonicInstant) -> Bool {
        places.removeAll { $0.last.advanced(by: Self.forgetAfter) < now }
        guard let index = places.firstIndex(where: { $0.found.isSamePlace(as: found) }) else {
            if places.count < Self.most { places.append(Place(found: found, since: now, last: now)) }
            return false
        }
        guard places[index].since.advanced(by: Self.patience) <= now else {
            places[index].last = now
            return false
        }
        places.remove(at: index)
        return true
    }
}

extension DamagedRange {
    /// Ranges are compared by overlap, because each plan divides them differently.
    fileprivate func isSamePlace(as other: DamagedRange) -> Bool {
        segment == other.segment && generation == other.generation && log == other.log && range.overlaps(other.range)
    }
}

extension RingLog {
    /// Notes readings that the disk did not return although it returned others. Those that have failed for a minute are
    /// marked as damaged.
    package mutating func markUnreadable(_ unread: [DamagedRange], now: MonotonicInstant) -> [RingEvent] {
        let gone = unread.filter { unreadableRanges.isGone($0, at: now) }
        return gone.isEmpty ? [] : markDamaged(gone)
    }
}
