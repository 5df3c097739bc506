package import Environment
package import Model

/// Readings with too few copies in the cluster, as far as this gateway can see.
package struct UnderReplication: Hashable, Sendable {
    package var logs: Int
    package var readings: UInt64

    package init(logs: Int = 0, readings: UInt64 = 0) {
        self.logs = logs
        self.readings = readings
    }
}

/// Queries for the rest of the gateway. They change nothing.
extension Replicator {
    /// All known logs, ascending.
    package var knownLogs: [LogName] { sortedLogs }

    /// The ranges of the log that this gateway holds.
    package func held(of log: LogName) -> OffsetRanges { logs[log]?.held ?? OffsetRanges() }

    /// One past the last known offset of the log.
    package func end(of log: LogName) -> Offset { logs[log]?.end ?? .zero }

    /// `true` once the log's own gateway appends no more.
    package func isClosed(_ log: LogName) -> Bool { logs[log]?.isClosed ?? false }

    /// `true` if the log's own gateway is alive and its sources wait for copies.
    package func isAwaited(_ log: LogName) -> Bool {
        if log.node == node { return logs[log]?.isAwaited ?? false }
        return logs[log]?.claim(of: log.node)?.holdings.isAwaited == true && isAlive(log.node)
    }

    /// `true` if a chunk of an awaited log was given to the ring and is not durable yet.
    package var isStoringAwaited: Bool { storing.contains { isAwaited($0.log) } }

    /// The live gateways that hold the reading, ascending.
    package func holders(of log: LogName, at offset: Offset) -> [NodeID] {
        liveHoldings(of: log).filter { $0.ranges.contains(offset) }.map(\.node)
    }

    /// The other live gateways that should hold the log or claim to hold a part of it. The order has no meaning, but is
    /// always the same.
    package func holdersAndTargets(of log: LogName) -> [NodeID] {
        var keepers = placement(of: log).filter { $0 != node }
        for claim in logs[log]?.claims ?? [] where isAlive(claim.node) && !keepers.contains(claim.node) {
            if !claim.ranges.isEmpty { keepers.append(claim.node) }
        }
        return keepers
    }

    /// Number of live gateways that hold all of the range.
    package func liveCopies(of log: LogName, _ range: Range<Offset>) -> Int {
        liveHoldings(of: log).reduce(0) { $0 + ($1.ranges.contains(range) ? 1 : 0) }
    }

    /// End of the run from `start` on that at least `copies` live gateways hold; `start` if fewer hold the first
    /// reading. Uploaded readings count as held. If fewer gateways should hold the log, or can store it, that number is
    /// enough. A log that has ended does not wait for clones, which can never store its rest. Without `start`: from the
    /// end of the uploaded prefix.
    package func replicatedEnd(of log: LogName, copies: Int, from start: Offset? = nil) -> Offset {
        guard let state = logs[log] else { return start ?? .zero }
        let start = start ?? state.uploaded.prefixEnd
        let unable = state.isClosed ? state.clones.count(where: state.targets.contains) : 0
        let needed = min(copies, state.targets.count - unable)
        guard needed > 0 else { return max(start, state.end) }
        let ends = liveHoldings(of: log).map { state.end(of: start, in: $0.ranges) }.sorted(by: >)
        return ends.count >= needed ? ends[needed - 1] : start
    }

    /// The log's readings below this offset are reported as uploaded; `nil` if that does not matter, as this gateway
    /// has no back-fill of the log.
    package func reportedUploaded(of log: LogName) -> Offset? {
        logs[log].flatMap { $0.backfillWant.isEmpty && $0.underway.isEmpty ? nil : $0.reportedUploaded }
    }

    /// Number of readings of the open log that lack copies although they are older than
    /// ``ReplicatorSettings/stallTimeout``. Readings from before a gateway came or went are back-fill, and do not
    /// count.
    package func lateReadings(now: MonotonicInstant) -> UInt64 {
        let end = watch.end(settings.stallTimeout, before: now)
        guard let log = watch.log, watch.endAtLastChange < end else { return 0 }
        return heldByFewer(than: copies, of: log, in: watch.endAtLastChange..<end)
    }

    /// Readings that are not uploaded and held by fewer live gateways than ``copies``. Gateways count as holders of the
    /// readings that they have no space for.
    package var underReplicated: UnderReplication { heldByFewer(than: copies) }

    /// Number of gateways that would hold each log if all known ones were alive.
    package var targetCopies: Int { settings.copies.count(of: known.count) }

    /// Readings that are not uploaded and held by fewer live gateways than ``targetCopies``, because too few are alive.
    package var lackingGateways: UnderReplication {
        targetCopies > alive.count ? heldByFewer(than: targetCopies) : UnderReplication()
    }

    private func heldByFewer(than copies: Int) -> UnderReplication {
        var result = UnderReplication()
        for log in sortedLogs {
            let lacking = heldByFewer(than: copies, of: log, in: .zero..<Offset(.max))
            if lacking > 0 { result.logs += 1 }
            result.readings += lacking
        }
        return result
    }

    private func heldByFewer(than copies: Int, of log: LogName, in range: Range<Offset>) -> UInt64 {
        guard let state = logs[log] else { return 0 }
        let peers = state.claims.filter { isAlive($0.node) }
        let held = peers.reduce(state.held) { $0.union($1.ranges) }.intersection(range).subtracting(state.uploaded)
        guard !held.isEmpty else { return 0 }
        let sets =
            [state.held.union(OffsetRanges(.zero..<floor(of: state)))]
            + peers.map { $0.ranges.union(OffsetRanges(.zero..<$0.holdings.floor)) }
        return coverage(of: held, by: sets).reduce(0) { $1.holders < copies ? $0 + $1.range.length : $0 }
    }

    /// Number of readings that are here, are not uploaded, and have too few other live holders: fewer than there should
    /// be besides this gateway, or none.
    ///
    /// - Parameters:
    ///   - completed: The ranges of a log that need no copy, in addition to those that the replicator has as uploaded.
    ///   - claimed: Those that need none according to a peer. Others will not copy them, so it is enough that this
    ///     peer holds them.
    package func heldOnlyHere(besides completed: (LogName) -> OffsetRanges, claimed: (LogName, NodeID) -> OffsetRanges)
        -> UInt64
    {
        let needed = max(min(targetCopies, alive.count - stalledPeers.count) - 1, 1)
        var readings: UInt64 = 0
        for log in sortedLogs {
            guard let state = logs[log] else { continue }
            let here = rangesNeedingCopies(of: log, besides: completed, claimed: claimed)
            if here.isEmpty { continue }
            let others = state.claims.filter { isAlive($0.node) }.map(\.ranges)
            for piece in coverage(of: here, by: others) where piece.holders < needed { readings += piece.range.length }
        }
        return readings
    }

    /// The readings of the log that are here, and that others must hold before this gateway may leave.
    func rangesNeedingCopies(
        of log: LogName, besides completed: (LogName) -> OffsetRanges, claimed: (LogName, NodeID) -> OffsetRanges
    ) -> OffsetRanges {
        guard let state = logs[log] else { return OffsetRanges() }
        var here = state.held.subtracting(completed(log)).subtracting(state.uploaded)
        guard !here.isEmpty else { return here }
        for peer in state.claims where isAlive(peer.node) {
            here.subtract(peer.ranges.intersection(claimed(log, peer.node)))
        }
        return here
    }

    /// Readings that this gateway lacks and known peers claim to hold: each log with its holders and their ranges,
    /// ascending. The holders may be dead.
    package var remoteRanges: [(log: LogName, holders: [(node: NodeID, ranges: OffsetRanges)])] {
        sortedLogs.compactMap { log in
            guard let state = logs[log] else { return nil }
            let holders = state.claims.filter { isKnown($0.node) }.map { claim in
                (node: claim.node, ranges: claim.ranges.subtracting(state.held))
            }.filter { !$0.ranges.isEmpty }
            return holders.isEmpty ? nil : (log, holders)
        }
    }

    /// Readings that no known gateway, alive or dead, can deliver: no gateway claims them, and the log's own gateway
    /// has reported them as lost, has closed the log without them, or is no longer known. If such readings are found
    /// later, they are no longer a gap.
    package func gaps(of log: LogName) -> OffsetRanges {
        guard let state = logs[log] else { return OffsetRanges() }
        var gone = OffsetRanges(.zero..<state.end)
        gone.subtract(state.uploaded)
        gone.subtract(state.held)
        gone.subtract(state.underway)
        for claim in state.claims where isKnown(claim.node) { gone.subtract(claim.holdings.ranges) }
        guard !gone.isEmpty else { return gone }
        if log.node == node { return state.origin == .open ? gone.intersection(state.lost) : gone }
        guard isKnown(log.node) else { return gone }
        guard let owner = state.claim(of: log.node)?.holdings else { return OffsetRanges() }
        return owner.isClosed && !owner.isTruncated ? gone : gone.intersection(owner.lost)
    }

    private func liveHoldings(of log: LogName) -> [(node: NodeID, ranges: OffsetRanges)] {
        guard let state = logs[log] else { return [] }
        var result: [(node: NodeID, ranges: OffsetRanges)] = []
        result.reserveCapacity(state.claims.count + 1)
        var isOwnAdded = state.held.isEmpty
        for claim in state.claims where isAlive(claim.node) {
            if !isOwnAdded, node < claim.node {
                result.append((node, state.held))
                isOwnAdded = true
            }
            result.append((claim.node, claim.ranges))
        }
        if !isOwnAdded { result.append((node, state.held)) }
        return result
    }
}
