import Environment
import Model

// These cases need more than copying the end of a log.
//
// - Damage. A gateway fetches damaged readings of its own logs even if they are uploaded, so that its history is
//   complete. They become pending again for the sinks that lack them.
// - Old card images. A gateway never appends to a log of an earlier run. If its card is restored from an old image,
//   later readings of such a log stay with the peers, which upload them.
// - Cloned cards. For the same reason, a clone cannot store the rest of the original's open log, and ranks last as its
//   holder. If the clone is needed anyway, as in a cluster of two, the original begins a new log. The rest of the old
//   log has one copy fewer until it is uploaded, and is acknowledged without the clone.
// - Surplus copies. Before a gateway evicts a surplus copy, it asks all intended holders for a hold, a stored promise
//   to keep theirs. A peer grants no hold while its next eviction would lose pending readings.
// - Leaving. A peer that is cut off may have evicted readings that it announced. `covey leave` therefore waits for
//   enough announced copies, and then for a hold on each reading that a required sink lacks.

/// Decides which readings this gateway must fetch, and their order. Only changed logs are examined.
extension Replicator {
    mutating func plan(_ directives: inout [ReplicationDirective]) {
        guard !dirty.isEmpty else { return }
        let touched = dirty
        dirty.removeAll(keepingCapacity: true)
        for log in touched {
            logs[log]?.isDirty = false
            plan(log, &directives)
            removeIfUnused(log)
        }
    }

    private mutating func plan(_ log: LogName, _ directives: inout [ReplicationDirective]) {
        guard var state = logs[log] else { return }
        let want = wantedRanges(state)
        if want.isEmpty {
            state.freshWant = want
            state.backfillWant = want
        } else {
            // The newest readings of an open log are the most urgent.
            let tail = state.end.rawValue - min(state.end.rawValue, ReplicatorLimits.freshReadings)
            let isFresh = state.isClosed ? Offset(OffsetRanges.greatest) : Offset(tail)
            state.freshWant = want.intersection(isFresh..<Offset(.max))
            state.backfillWant = want
            state.backfillWant.remove(isFresh..<Offset(.max))
            // They would be released and fetched in turn for ever. Fresh ones are needed, as sources may wait for them.
            if !areSinksRequired { state.backfillWant.subtract(state.released) }
        }
        queueFresh(&state, log)
        queueBackfill(&state, log)
        if state.mustCancelRelease {
            state.holds.releasable = OffsetRanges()
            directives.append(.retain(log))
        }
        if state.origin == .open, state.clones.contains(where: state.targets.contains) { directives.append(.end(log)) }
        updateSurplus(&state, log)
        logs[log] = state
    }

    /// The ranges that live peers hold and that this gateway still has to request. For a copy: all readings that may be
    /// needed. For a log that this gateway wrote: damaged readings only.
    private func wantedRanges(_ state: LogState) -> OffsetRanges {
        let isCopy = state.origin == .copied
        guard isCopy ? state.isTarget : !state.lost.isEmpty else { return OffsetRanges() }
        var want = OffsetRanges()
        for claim in state.claims where isAlive(claim.node) { want.formUnion(claim.ranges) }
        if isCopy {
            want.subtract(state.uploaded)
            want.subtract(state.held)
        } else {
            want = want.intersection(state.lost)
        }
        want.subtract(state.evicted)
        want.subtract(state.underway)
        return want
    }

    /// First come, first served.
    private mutating func queueFresh(_ state: inout LogState, _ log: LogName) {
        if state.freshWant.isEmpty {
            if let rank = state.freshRank { freshQueue.remove(.init(rank: rank, log: log)) }
            state.freshRank = nil
        } else if state.freshRank == nil {
            lastFreshRank += 1
            state.freshRank = lastFreshRank
            freshQueue.insert(.init(rank: lastFreshRank, log: log))
        }
    }

    /// Fewest live holders first; among equals closed logs first, as they are older.
    private mutating func queueBackfill(_ state: inout LogState, _ log: LogName) {
        var rank: UInt64?
        if !state.backfillWant.isEmpty {
            let sets = state.claims.filter { isAlive($0.node) }.map(\.ranges)
            let fewest = coverage(of: state.backfillWant, by: sets).reduce(Int.max) { min($0, $1.holders) }
            rank = UInt64(fewest) * 2 + (state.isClosed ? 0 : 1)
        }
        guard rank != state.backfillRank else { return }
        if let old = state.backfillRank { backfillQueue.remove(.init(rank: old, log: log)) }
        state.backfillRank = rank
        if let rank { backfillQueue.insert(.init(rank: rank, log: log)) }
    }
}
