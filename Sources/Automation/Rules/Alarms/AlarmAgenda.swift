import Model

/// Says which alarms of one rule a tick must look at, so that thousands of calm ones cost nothing.
///
/// Invariant: an alarm that is not watched is not active, and has no deadline before ``calmUntil``.
struct AlarmAgenda: Sendable {
    private var watched: Set<Int> = []
    /// The earliest deadline of the other alarms, or an earlier time; `nil` if they have none.
    private(set) var calmUntil: Duration?
    /// The revision of the fact set for which the invariant holds; `nil` if it does not.
    private var revision: UInt64?

    /// Records that the alarm at this place has changed, or is still due.
    mutating func watch(_ place: Int) { watched.insert(place) }

    mutating func watchAll() { revision = nil }

    mutating func add(deadline: Duration) { calmUntil = calmUntil.orEarlier(deadline) }

    /// Returns the places to look at, in ascending order. Pass each that has a deadline to ``watch(_:)`` or
    /// ``add(deadline:)``.
    mutating func takePlaces(among all: Range<Int>, revision present: UInt64, now: Duration) -> [Int] {
        let changed: Set<Int> = exchange(&watched, with: [])
        guard exchange(&revision, with: present) != present || calmUntil.map({ $0 <= now }) == true else {
            return changed.sorted()
        }
        calmUntil = nil
        return Array(all)
    }
}
