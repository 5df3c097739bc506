/// How an edit of `scale` or `offset` has changed a dial: each value is now `factor` times the old one, plus `addend`.
package struct DialEdit: Hashable, Sendable {
    package var factor: Double
    package var addend: Double
    /// The unit of ``addend`` and ``origin``; `nil` for the unit of the series.
    package var unit: String?
    /// The last stored value before the edit; `nil` except for a pulse meter, whose dial never falls by itself.
    package var origin: Double?

    package init(factor: Double, addend: Double, unit: String?) {
        self.factor = factor
        self.addend = addend
        self.unit = unit
    }

    package func callAsFunction(_ value: Double) -> Double { factor * value + addend }

    /// Returns the start of a step as the edited dial shows it; `nil` if the edit cannot lie within that step.
    fileprivate func start(ofStepFrom start: Double, to end: Double) -> Double? {
        guard let origin else { return self(start) }
        // The hourly statistics may join the edit with the use before it.
        let isJoined = start < origin - 1e-12 * origin.magnitude
        if isJoined, end <= origin { return nil }
        return isJoined ? start + self(origin) - origin : self(start)
    }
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

    /// Returns `true` if an edit takes effect in this step.
    func explainStep(from last: CounterMark, to mark: CounterMark) -> Bool {
        var trial = self
        return !pending.isEmpty && trial.take(from: last, to: mark) != nil
    }

    /// Returns the last value as the edited dial shows it, if that explains the step better, and uses these edits up.
    mutating func take(from last: CounterMark, to mark: CounterMark) -> Double? {
        let due = pending.indices.filter {
            pending[$0].hours.lowerBound <= mark.firstHour && pending[$0].hours.upperBound >= last.lastHour
        }
        var best: (dial: Double, places: ArraySlice<Int>) = (last.value, [])
        // Several edits may lie between two readings.
        for start in due.indices {
            var dial = last.value
            // Edits with an origin keep their order, unless the dial is exactly at the origin of a later one.
            if start > 0, pending[due[0]].edit.origin != nil, let origin = pending[due[start]].edit.origin,
                origin != dial
            {
                continue
            }
            for end in start..<due.count {
                let edit = pending[due[end]].edit
                guard let edited = edit.start(ofStepFrom: dial, to: mark.value) else { break }
                dial = edited
                let roundingError = 1e-12 * (dial.magnitude + edit.addend.magnitude)
                if edit.origin != nil, dial > mark.value + roundingError { continue }
                if (mark.value - dial).magnitude < (mark.value - best.dial).magnitude {
                    best = (dial, due[start...end])
                }
            }
        }
        guard !best.places.isEmpty else { return nil }
        for place in best.places.reversed() { pending.remove(at: place) }
        let isRoundingError = (mark.value - best.dial).magnitude <= 1e-12 * mark.value.magnitude
        return isRoundingError ? mark.value : best.dial
    }
}
