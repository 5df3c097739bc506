package import Model

/// Delivers one batch to a receiver that explains its refusals, and finds the refused readings in few requests. Pure.
///
/// | refusal | next requests |
/// |---|---|
/// | of as many readings as were sent | none |
/// | names readings | the others, unless they are known to be stored |
/// | of a series | each half of the series |
/// | for age | single readings, in a binary search for the receiver's limit; then the newer ones |
/// | for the future | each half of the time, the earlier first |
/// | for order | each half of the series; of one series, single readings from the oldest until one is accepted |
///
/// Apart from the search for a limit of age, no request has a reading while an older one of its series is undecided: a
/// receiver that needs order would then refuse that one.
package struct RefusalSearch: Sendable {
    package typealias Item = NativeBatch.Item

    private enum Step: Sendable {
        case group([Item])
        /// Readings in the order of time, of which those below `low` are too old and those from `high` on are not.
        case ageProbe([Item], low: Int, high: Int, index: Int, Refusal)
        /// Readings of one series in the order of time, of which the first is tried.
        case orderProbe(ArraySlice<Item>)
    }

    let items: [Item]
    private(set) var found: RefusalMemory.SearchState
    private(set) var badSeries: [Series: String] = [:]
    /// The answer that has ended the search early.
    private(set) var interruption: SendOutcome?
    /// The last one is next.
    private var steps: [Step]
    private let suspects: [Series: String]
    private let isReview: Bool
    /// Readings that the receiver has stored unless it refused them, so that it may call their repetition late.
    private var perhapsStored: Set<Offset> = []

    private var hasSentAny = false
    /// `true` once a receiver that stores the rest has refused a series without naming it.
    private var seeksSeries = false

    /// Beyond the expected limit of age, so many readings are tried one by one. Then the steps double.
    private static let singleSteps = 16

    /// - Parameter isReview: `false` if the suspects are taken to be refused still when the answer names none.
    init(_ items: [Item], _ known: RefusalMemory.SearchState, suspects: [Series: String], isReview: Bool) {
        self.items = items
        self.suspects = suspects
        self.isReview = isReview
        found = known

        hasSentAny = !known.stored.isEmpty
        let isNew = known.stored.isEmpty && known.refused.isEmpty
        let open = isNew ? items : items.filter { !known.stored.contains($0.offset) && known.refused[$0.offset] == nil }
        let groups =
            suspects.isEmpty
            ? [open] : [open.filter { suspects[$0.series] != nil }, open.filter { suspects[$0.series] == nil }]
        // A batch without readings is a probe.
        steps = items.isEmpty ? [.group([])] : groups.filter { !$0.isEmpty }.map(Step.group)
    }

    /// The readings of the next request; `nil` at the end.
    package var request: [Item]? {
        switch steps.last {
        case .group(let items): items
        case .ageProbe(let items, _, _, let index, _): [items[index]]
        case .orderProbe(let items): items.first.map { [$0] }
        case nil: nil
        }
    }

    var outcome: SendOutcome {
        if let interruption { return interruption }
        let repeated = repetitions
        let refused = found.refused.values.filter { !repeated.contains($0.offset) }.sorted { $0.offset < $1.offset }
        guard !refused.isEmpty else { return hasSentAny ? .accepted : .omitted }
        return .partial(Verdict(refused: refused, hasStored: hasSentAny))
    }

    var hasLateReadings: Bool { !found.outOfOrder.isSubset(of: repetitions) }

    /// Readings that are out of order only because a request whose answer was lost has stored them. The receiver then
    /// accepts the last reading of their series in that request again, as it is its newest.
    private var repetitions: Set<Offset> {
        let unanswered = found.outOfOrder.isEmpty ? [] : items.filter { found.unanswered.contains($0.offset) }
        return Dictionary(grouping: unanswered, by: \.series).values.reduce(into: []) { repeated, items in
            guard let last = items.max(by: { ($0.time, $0.offset) < ($1.time, $1.offset) }),
                found.refused[last.offset] == nil
            else { return }
            repeated.formUnion(found.outOfOrder.intersection(items.map(\.offset)))
        }
    }

    package mutating func record(_ answer: ReceiverAnswer) {
        guard let sent = request, let step = steps.popLast() else { return }
        var refusal: Refusal?
        switch answer {
        case .refusal(let explained) where !sent.isEmpty: refusal = explained
        case .refusal(let explained): return interrupt(.refused(reason: explained.reason))
        case .outcome(.omitted): break
        case .outcome(.accepted): store(sent)
        case .outcome(.partial(let verdict)):
            for entry in verdict.refused { found.refused[entry.offset] = entry }
            store(sent.filter { found.refused[$0.offset] == nil }, unlessEmpty: true)
        case .outcome(let outcome): return interrupt(outcome)
        case .lost(let reason):
            found.unanswered.formUnion(sent.map(\.offset))
            return interrupt(.unavailable(reason: reason, retryAfter: nil))
        }
        switch step {
        case .group: if let refusal { divide(sent, by: refusal) }
        case .ageProbe(let items, let low, let high, let index, let first):
            let isOld = refusal?.cause == .age
            // Readings of one time share their fate.
            let time = items[index].time
            let low = isOld ? items[index...].firstIndex { $0.time > time } ?? items.count : low
            let high = isOld ? max(high, low) : items[..<index].lastIndex { $0.time < time }.map { $0 + 1 } ?? 0
            var next = (low + high) / 2
            if let horizon = first.horizon, high == items.count {
                // Upwards in small steps, as the readings before an accepted one would be late.
                let misses = items[..<low].count { $0.time >= horizon }
                next = min(low + max(misses - Self.singleSteps, 0), high - 1)
            }
            searchAge(items, low: low, high: high, index: next, first)
        case .orderProbe(let items):
            if let refusal { refuse(sent, refusal) }
            let rest = items.dropFirst()
            if !rest.isEmpty { steps.append(refusal?.cause == .order ? .orderProbe(rest) : .group(Array(rest))) }
        }
    }

    private mutating func interrupt(_ outcome: SendOutcome) { (interruption, steps) = (outcome, []) }

    private mutating func store(_ stored: [Item], unlessEmpty: Bool = false) {
        guard !unlessEmpty || !stored.isEmpty else { return }
        hasSentAny = true
        // Only a search that goes on needs to know them.
        if stored.count < items.count { found.stored.formUnion(stored.map(\.offset)) }
    }

    private mutating func refuse(_ refused: [Item], _ refusal: Refusal) {
        for item in refused {
            if refusal.cause == .order, perhapsStored.contains(item.offset) {
                store([item])
                continue
            }
            let isOfSeries = refusal.cause == .series
            // An answer gives the reason of one series only.
            let isUnnamed = isOfSeries && !refusal.culprits.contains(item.offset)
            let inferred = refusal.culprits.isEmpty ? refusal.reason : "with another series: " + refusal.reason
            let reason = isUnnamed ? suspects[item.series] ?? inferred : refusal.reason
            let isLate = refusal.cause == .age || refusal.cause == .order
            found.refused[item.offset] = Verdict.Entry(item, reason: reason, isLate: isLate)
            if isOfSeries { badSeries[item.series] = reason }
            if refusal.cause == .order { found.outOfOrder.insert(item.offset) }
        }
    }

    private mutating func divide(_ group: [Item], by refusal: Refusal) {
        let series = Set(group.map(\.series)).sorted()
        // The repetition of a good series may hide the fault that is sought.
        if seeksSeries, refusal.cause == .order, series.count > 1 { return halve(group, series) }
        let named = group.filter { refusal.culprits.contains($0.offset) }
        let rest = group.filter { !refusal.culprits.contains($0.offset) }
        let isSuspected = refusal.cause == .series && group.allSatisfy { suspects[$0.series] != nil }
        if group.count == 1 || refusal.count == group.count
            || isSuspected && !isReview && refusal.count == nil && refusal.isRestStored
        {
            refuse(group, refusal)
            return refuseLater(than: group, refusal)
        }
        refuse(named, refusal)
        if refusal.isComplete { return store(rest, unlessEmpty: true) }
        if refusal.isRestStored { perhapsStored.formUnion(rest.map(\.offset)) }
        guard named.isEmpty else {
            // If many more are refused, halves that are refused whole cost less than one request for each series.
            let others = Set(rest.map(\.series)).sorted()
            if others.count > 1, refusal.count ?? 0 > 4 * named.count { return halve(rest, others) }
            return steps += rest.isEmpty ? [] : [.group(rest)]
        }
        let byTime = group.sorted { ($0.time, $0.offset) < ($1.time, $1.offset) }
        switch refusal.cause {
        case .age:
            let expected = refusal.horizon.map { horizon in byTime.lastIndex { $0.time < horizon } ?? 0 }
            searchAge(byTime, low: 0, high: group.count, index: expected ?? group.count - 1, refusal)
        case .future:
            guard let first = byTime.first?.time, let last = byTime.last?.time, first < last else {
                refuse(group, refusal)
                return refuseLater(than: group, refusal)
            }
            let middle = min(byTime[group.count / 2].time, UnixTime(last.rawValue - 1))
            steps += [.group(byTime.filter { $0.time > middle }), .group(byTime.filter { $0.time <= middle })]
        case .series where series.count == 1:
            // The fault may be that of one type.
            let others = group.filter { !$0.value.hasSameType(as: group[0].value) }
            guard !others.isEmpty else { return refuse(group, refusal) }
            steps += [.group(others), .group(group.filter { $0.value.hasSameType(as: group[0].value) })]
        case .order where series.count == 1: steps.append(.orderProbe(byTime[...]))
        case .series, .order:
            seeksSeries = seeksSeries || refusal.cause == .series && refusal.isRestStored
            halve(group, series)
        }
    }

    /// - Parameter series: Those of the group, ascending; at least two.
    private mutating func halve(_ group: [Item], _ series: [Series]) {
        let middle = series[series.count / 2]
        steps += [.group(group.filter { $0.series >= middle }), .group(group.filter { $0.series < middle })]
    }

    /// If readings are too far in the future, so are all that come after them.
    private mutating func refuseLater(than group: [Item], _ refusal: Refusal) {
        guard refusal.cause == .future, let limit = group.map(\.time).min() else { return }
        while case .group(let next) = steps.last, next.allSatisfy({ $0.time >= limit }) {
            steps.removeLast()
            refuse(next, refusal)
        }
    }

    private mutating func searchAge(_ items: [Item], low: Int, high: Int, index: Int, _ refusal: Refusal) {
        guard low >= high else { return steps.append(.ageProbe(items, low: low, high: high, index: index, refusal)) }
        // The limit may have moved. The oldest reading is given up in any case, so that the search ends.
        let open = items.indices.filter { !found.stored.contains(items[$0].offset) }
        let oldCount = max(open.count { $0 < low }, 1)
        refuse(open.prefix(oldCount).map { items[$0] }, refusal)
        let rest = open.dropFirst(oldCount).map { items[$0] }
        if !rest.isEmpty { steps.append(.group(rest)) }
    }
}

extension Value {
    fileprivate func hasSameType(as other: Value) -> Bool {
        switch (self, other) {
        case (.number, .number), (.flag, .flag), (.text, .text): true
        default: false
        }
    }
}
