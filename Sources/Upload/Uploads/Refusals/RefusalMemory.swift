package import Model

/// What earlier searches have found out about one receiver.
package struct RefusalMemory: Sendable {
    /// The state of a search that a fault of the receiver has interrupted.
    struct SearchState: Sendable {
        let log: LogID
        var stored: Set<Offset> = []
        var refused: [Offset: Verdict.Entry] = [:]
        /// Those of the refused readings that the receiver has called out of order.
        var outOfOrder: Set<Offset> = []
        /// Readings of requests whose answers were lost.
        var unanswered: Set<Offset> = []
    }

    /// Series that were refused in their last batch, with the reason. They are sent apart from the others.
    private(set) var suspects: [Series: String] = [:]
    private var interrupted: [(range: ClosedRange<Offset>, state: SearchState)] = []
    private var searches = 0
    /// The number of complete searches since one has found late readings; `nil` if none has.
    private var searchesSinceLate: Int?

    /// More than can be under way at a time.
    private static let maxInterrupted = 2 * Limits.chunksInFlight
    /// One search in this many tries each suspect alone.
    private static let searchesPerReview = 16
    /// The number of searches after late readings in which an unanswered request is assumed to have been refused. One
    /// is too few, as batches of fresh readings are accepted between those of a late backlog.
    private static let doubtfulSearches: Int = 16

    package init() {}

    /// Begins the delivery of a batch. It goes on where an interrupted search of the same readings has stopped.
    package mutating func search(_ batch: NativeBatch) -> RefusalSearch {
        searches += 1
        var known = SearchState(log: batch.log)
        guard batch.repetition == nil else { return RefusalSearch(batch.items, known, suspects: [:], isReview: true) }
        let offsets = interrupted.isEmpty ? [] : Set(batch.items.map(\.offset))
        for (_, state) in interrupted where state.log == batch.log {
            known.stored.formUnion(state.stored.intersection(offsets))
            known.unanswered.formUnion(state.unanswered.intersection(offsets))
            known.outOfOrder.formUnion(state.outOfOrder.intersection(offsets))
            // Any other fault may have been repaired since.
            known.refused.merge(state.refused.filter { $0.value.subject.isLate && offsets.contains($0.key) }) { $1 }
        }
        return RefusalSearch(
            batch.items, known, suspects: suspects, isReview: searches.isMultiple(of: Self.searchesPerReview))
    }

    /// Returns the outcome of a search that has no further request.
    package mutating func finish(_ search: RefusalSearch) -> SendOutcome {
        guard let first = search.items.first?.offset, let last = search.items.last?.offset, first <= last else {
            return search.outcome
        }
        var found = search.found
        if searchesSinceLate ?? .max < Self.doubtfulSearches { found.unanswered = [] }
        interrupted.removeAll {
            $0.state.log == found.log && first <= $0.range.lowerBound && $0.range.upperBound <= last
        }
        if search.interruption == nil {
            searchesSinceLate = search.hasLateReadings ? 0 : searchesSinceLate.map { $0 + 1 }
            if !suspects.isEmpty { for item in search.items { suspects[item.series] = nil } }
            for (series, reason) in search.badSeries where suspects.count < Limits.series { suspects[series] = reason }
        } else if !(found.stored.isEmpty && found.refused.isEmpty && found.unanswered.isEmpty) {
            interrupted = interrupted.suffix(Self.maxInterrupted - 1) + [(first...last, found)]
        }
        return search.outcome
    }
}
