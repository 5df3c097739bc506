import Environment
import Model

/// Tracks which readings this gateway and its peers hold.
extension Replicator {
    mutating func setOrigin(_ origin: LogOrigin, of log: LogName) {
        update(log) { state in
            state.origin = origin
            if origin == .open { state.isClosed = false }
        }
        if (origin == .open) != (watch.log == log) {
            watch = CopyWatch(origin == .open ? log : nil)
            updateStalledPeers()
            place(log)
        }
        markUnpublished(log)
    }

    mutating func close(_ log: LogName, _ end: Offset) {
        update(log) { state in
            state.isClosed = true
            state.end = max(state.end, end)
        }
        markUnpublished(log)
    }

    mutating func setAwaited(_ isAwaited: Bool, _ log: LogName) {
        update(log) { $0.isAwaited = isAwaited }
        markUnpublished(log)
    }

    mutating func addHeld(_ range: Range<Offset>, of log: LogName) {
        guard !range.isEmpty else { return }
        update(log) { state in
            state.held.insert(range)
            state.lost.remove(range)
            state.evicted.remove(range)
            state.released.remove(range)
            state.underway.remove(range)
            state.end = max(state.end, range.upperBound)
        }
        markDurable(range, of: log)
        markUnpublished(log)
    }

    private mutating func markDurable(_ range: Range<Offset>, of log: LogName) {
        // The ring has space again, at least in memory.
        if log != watch.log {
            freshPause = RefusalPause()
            backfillPause = RefusalPause()
        }
        for index in storing.indices where storing[index].log == log {
            storing[index].ranges.remove(range)
            // The ring has stored the chunk, which proves that the peer sent valid data.
            if storing[index].ranges.isEmpty { peers[storing[index].peer]?.failures = 0 }
        }
        storing.removeAll { $0.ranges.isEmpty }
    }

    mutating func recordLoss(_ range: Range<Offset>, of log: LogName, _ reason: LossReason) {
        guard !range.isEmpty else { return }
        update(log) { state in
            state.held.remove(range)
            state.holds.releasable.remove(range)
            state.holds.heldForPeers.remove(range)
            switch reason {
            case .evicted:
                state.lost.insert(range)
                state.evicted.insert(range)
                state.end = max(state.end, range.upperBound)
            case .damaged:
                state.lost.insert(range)
                state.end = max(state.end, range.upperBound)
            case .released: state.released.insert(range)
            }
        }
        markUnpublished(log)
    }

    mutating func markUploaded(_ log: LogName, _ ranges: OffsetRanges) {
        guard !(logs[log]?.uploaded ?? OffsetRanges()).contains(ranges) else { return }
        update(log) { $0.uploaded.formUnion(ranges) }
    }

    mutating func setClaim(_ holdings: Holdings?, of peer: NodeID, _ log: LogName, _ now: MonotonicInstant) {
        guard peer != node else { return setOwnClaim(holdings, log) }
        guard let holdings else { return removeClaim(of: peer, log) }
        guard prepare(log) else {
            counts.ignoredClaims += 1
            return
        }
        let isOwn = log.node == node
        let before = logs[log]?.claim(of: peer)?.holdings
        update(log) { state in
            let claim = PeerClaim(node: peer, holdings: holdings, ranges: holdings.ranges)
            let (index, isThere) = state.claimIndex(of: peer)
            if isThere { state.claims[index] = claim } else { state.claims.insert(claim, at: index) }
            if state.origin == .open {
                state.clones.removeAll { $0 == peer }
                if holdings.isClone { state.clones.append(peer) }
            }
            // Only this process moves the end of its open log.
            if state.origin != .open { state.end = max(state.end, holdings.end) }
            // An own log that exists only as a copy was written by an earlier installation, which has ended.
            if isOwn, state.origin == .copied { state.isClosed = true }
            guard peer == log.node else { return }
            state.isClosed = state.isClosed || holdings.isClosed
            if !state.isClosed, state.followedFrom == nil { state.followedFrom = holdings.freshStart }
        }
        if peer == log.node {
            setStalledPeers(holdings.stalledPeers, of: log)
            if holdings.end > before?.end ?? .zero { shortenPause(of: peer, now) }
        }
        if holdings.isClone != before?.isClone ?? false { place(log) }
        let decidesOnClone = peer == log.node && logs[log]?.origin == .own && holdings.isClosed != before?.isClosed
        // A claim without readings stays only while peers hold the ones that this gateway has no space for.
        let isFloorOnly = logs[log].map { $0.held.isEmpty && floor(of: $0) > .zero } ?? false
        if isOwn || decidesOnClone || isFloorOnly { markUnpublished(log) }
    }

    /// The claim that peers still have from before this gateway's start. It is corrected if it is outdated.
    private mutating func setOwnClaim(_ holdings: Holdings?, _ log: LogName) {
        guard holdings != logs[log]?.published, prepare(log) else { return }
        logs[log]?.published = holdings
        markUnpublished(log)
    }

    private mutating func removeClaim(of peer: NodeID, _ log: LogName) {
        guard let (index, isThere) = logs[log]?.claimIndex(of: peer), isThere else { return }
        let wasClone = logs[log]?.claims[index].holdings.isClone == true
        update(log) { $0.claims.remove(at: index) }
        if wasClone { place(log) }
        if peer == log.node { setStalledPeers([], of: log) }
        markUnpublished(log)
    }

    mutating func forget(_ peer: NodeID) {
        for log in sortedLogs { removeClaim(of: peer, log) }
        peers[peer] = nil
        pausedPeers.removeAll { $0 == peer }
    }

    /// Subtracts readings that the peer could not deliver, as its claim is outdated.
    mutating func removeUndeliverable(_ missing: OffsetRanges, of peer: NodeID, _ log: LogName) {
        guard let (index, isThere) = logs[log]?.claimIndex(of: peer), isThere else { return }
        update(log) { $0.claims[index].ranges.subtract(missing) }
    }
}
