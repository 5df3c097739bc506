/// Reports a level when it has been stable for a period, like the kernel's debounce. Pure.
///
/// A change has the time of the last edge before the stable period, not of its end.
struct Debouncer {
    struct Change: Equatable {
        let level: Bool
        let nanoseconds: Int64
    }

    private let period: Int64
    private(set) var stable: Bool
    private var candidate: Bool
    private var since: Int64

    init(period: Int64, level: Bool, at now: Int64) {
        self.period = period
        stable = level
        candidate = level
        since = now
    }

    /// Records an edge to `level`. Returns the change that had been stable for long enough before it. An edge to the
    /// current level means that an edge in between was missed, so the period starts again.
    mutating func edge(to level: Bool, at now: Int64) -> Change? {
        let change = stableChange(at: now)
        candidate = level
        since = now
        return change
    }

    /// Returns the change that has been stable for long enough at `now`.
    mutating func stableChange(at now: Int64) -> Change? {
        guard candidate != stable, now - since >= period else { return nil }
        stable = candidate
        return Change(level: candidate, nanoseconds: since)
    }

    /// When ``stableChange(at:)`` can return the pending change; `nil` if there is none.
    var deadline: Int64? { candidate == stable ? nil : since + period }
}
