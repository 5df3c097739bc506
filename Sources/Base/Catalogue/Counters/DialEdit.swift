/// How an edit of `scale` or `offset` has changed a dial: each value is now `factor` times the old one, plus `addend`.
package struct DialEdit: Hashable, Sendable {
    package var factor: Double
    package var addend: Double
    /// That of ``addend``; `nil` for the unit of the series.
    package var unit: String?

    package init(factor: Double, addend: Double, unit: String?) {
        self.factor = factor
        self.addend = addend
        self.unit = unit
    }

    package func callAsFunction(_ value: Double) -> Double { factor * value + addend }
}

/// Finds the step in which an edit takes effect. The hourly statistics have no exact times, so it goes by the values.
/// An edit that fits no step changes nothing, as when two gateways have recorded the same one.
struct PendingEdits: Sendable {
    private var pending: [(hours: ClosedRange<Int64>, edit: DialEdit)] = []
    /// The corrections that it has had.
    private var ids: Set<String> = []

    mutating func add(_ edit: DialEdit, id: String, in hours: ClosedRange<Int64>) {
        if ids.insert(id).inserted { pending.append((hours, edit)) }
    }

    /// Returns the last value as the edited dial shows it, if that explains the step better, and uses these edits up.
    mutating func take(from last: CounterMark, to mark: CounterMark) -> Double? {
        let due: [Int] = pending.indices.filter {
            pending[$0].hours.lowerBound <= mark.firstHour && pending[$0].hours.upperBound >= last.lastHour
        }
        var best: (dial: Double, places: ArraySlice<Int>) = (last.value, [])
        // Several edits may lie between two readings.
        for start in due.indices {
            var dial: Double = last.value
            for end in start..<due.count {
                dial = pending[due[end]].edit(dial)
                if (mark.value - dial).magnitude < (mark.value - best.dial).magnitude {
                    best = (dial, due[start...end])
                }
            }
        }
        guard !best.places.isEmpty else { return nil }
        for place in best.places.reversed() { pending.remove(at: place) }
        let isRoundingError: Bool = (mark.value - best.dial).magnitude <= 1e-12 * mark.value.magnitude
        return isRoundingError ? mark.value : best.dial
    }
}
