import Environment
import Model

/// Decides which gateway uploads one log to one sink.
///
/// Candidates are alive, reach the sink, and hold readings that the sink lacks according to their claims. The log's own
/// gateway ranks first, the others follow by rendezvous hash.
///
/// | this gateway | condition | result |
/// |---|---|---|
/// | any | has no such sink | stops |
/// | is the log's own | this process created the log, or has run for 10 s | starts |
/// | - | holds nothing of the log | stops |
/// | - | a live peer claims that some pending readings were uploaded | waits for the receipts, a minute at most |
/// | - | another gateway uploads the log | announces itself, and starts once the other has stopped, or after 5 s |
/// | any other | is no candidate | stops |
/// | uploads | a live gateway of higher rank uploads, with a heartbeat in the last 5 s | stops |
/// | does not upload | any live gateway uploads, with a heartbeat in the last 5 s | waits |
/// | - | peers claim that all pending readings were uploaded | waits for the receipts, a minute from that claim |
/// | is the first candidate | unclaimed readings are pending for 1 s | starts |
/// | ranks r below the first | the same for 5·(r + d) + 1 s, without a heartbeat in this time | starts |
///
/// A log's own gateway uploads for as long as readings flow. So a gateway that would wait still uploads the undelivered
/// readings that the live gateways of higher rank have evicted.
///
/// d is the number of gateways of higher rank that died during their upload. While the sink makes an uploader wait, its
/// heartbeat does not time out. The log's own gateway stops for no peer: only its own attempts show when the sink is
/// available again.
///
/// Except for logs that this process created, no upload starts before this gateway has run for 10 s: it would repeat
/// uploads whose receipts it has not received yet. Nor does one start before all receipts are checked whose readings
/// are held here. A sink that a reload adds waits likewise: 2 s for own logs, and 10 s for those of others.
extension UploadCoordinator {
    /// Brings one key up to date after an event or at its time: upload, allowance, missed receipts, claim.
    mutating func review(_ key: UploadKey, now: MonotonicInstant, _ out: inout [CoordinatorDirective]) {
        guard let slot = slots[key] else { return }
        var next: [MonotonicInstant] = []
        reviewDeliveries(slot, now: now, &next, &out)
        decide(slot, now: now, &next, &out)
        allow(slot, now: now, &next, &out)
        republish(slot, now: now, &next)
        publishClaim(slot, now: now, &next, &out)
        schedule(slot, at: next.min())
    }

    private mutating func decide(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant], _ out: inout [CoordinatorDirective]
    ) {
        let key = assignments[slot].key
        let isPending = logs[key.log].map { !assignments[slot].completed.contains($0.holds) } ?? false
        if key.log.node != node {
            let pending = isPending ? pending(slot) : OffsetRanges()
            assignments[slot].takeoverTimer.update(
                pending: pending, isClaimed: isWhollyClaimed(pending, slot), now: now)
        }
        guard let status = ownSinks[key.sink] else { return stop(slot, &out) }
        if key.log.node == node {
            if logs[key.log]?.isAvailable ?? false {
                startOwn(slot, now: now, &next, &out)
            } else {
                assignments[slot].announcedAt = nil
                stop(slot, &out)
            }
        } else if !isPending || !status.isReachable {
            stop(slot, &out)
        } else {
            decideRelayed(slot, now: now, &next, &out)
        }
        let isAssigned = assignments[slot].isStarted || assignments[slot].announcedAt != nil
        let isWorking = isAssigned && isPending && status.isReachable
        if isWorking != assignments[slot].isWorking {
            assignments[slot].isWorking = isWorking
            // The end of an upload and a takeover are published at once. The start of an own upload is published with
            // its first receipt or heartbeat.
            let canWait = isWorking && key.log.node == node && !isContested(slot)
            scheduleClaim(slot, at: canWait ? now.advanced(by: settings.heartbeatInterval) : now)
        }
    }

    private mutating func startOwn(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant], _ out: inout [CoordinatorDirective]
    ) {
        guard !assignments[slot].isStarted else { return }
        let key = assignments[slot].key
        if settings.isClustered, logs[key.log]?.isNew != true || addedAt[key.sink] != nil {
            // Peers that had the sink earlier may be uploading even the newest log.
            var earliest = earliestTakeover(now)
            if let added = addedAt[key.sink] { earliest = max(earliest, added.advanced(by: settings.grace * 2)) }
            guard earliest <= now else { return next.append(earliest) }
            let proofDeadline = earliest.advanced(by: settings.proofTimeout)
            if proofDeadline > now, isPartlyClaimed(slot) { return next.append(proofDeadline) }
            if hasReceiptToCheck(slot) { return }
            if rankedPeers(slot, now: now).contains(where: \.isActive) {
                let announcedAt = assignments[slot].announcedAt ?? now
                assignments[slot].announcedAt = announcedAt
                let limit = announcedAt.advanced(by: settings.heartbeatTimeout)
                if limit > now { return next.append(limit) }
            }
        }
        start(slot, now: now, &next, &out)
    }

    private mutating func decideRelayed(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant], _ out: inout [CoordinatorDirective]
    ) {
        let peers = rankedPeers(slot, now: now)
        let uploadsAll = assignments[slot].isStarted && assignments[slot].limit == nil
        if uploadsAll, !peers.contains(where: { $0.ranksHigher && $0.isActive }) { return }
        let takeover = takeoverTime(slot, peers, now: now)
        let end = takeover <= now ? nil : endOfReadingsLeftHere(slot)
        if takeover > now {
            next.append(takeover)
            let earliest = earliestTakeover(now)
            if end != nil, earliest > now { next.append(earliest) }
            guard end != nil, earliest <= now else { return stop(slot, &out) }
        }
        guard assignments[slot].isStarted && end != nil || !hasReceiptToCheck(slot) else { return }
        let key = assignments[slot].key
        if exchange(&assignments[slot].limit, with: end) != end { out.append(.limit(key.sink, key.log, below: end)) }
        if !assignments[slot].isStarted { start(slot, now: now, &next, &out) }
    }

    /// The end of the undelivered readings that the log's own gateway, and all others of higher rank, hold no more;
    /// `nil` if there are none, or if that gateway is dead.
    private func endOfReadingsLeftHere(_ slot: Int) -> Offset? {
        let key = assignments[slot].key
        guard isAlive(key.log.node), let origin = assignments[slot].peers.first(where: { $0.node == key.log.node }),
            !origin.missing.isEmpty
        else { return nil }
        var left = pending(slot).intersection(origin.missing).subtracting(assignments[slot].delivery.delivered)
        for (peer, holds) in logs[key.log]?.peers ?? [] where isAlive(peer) && reaches(peer, key.sink) {
            if ranksHigher(peer, than: node, key) { left.subtract(holds) }
        }
        return left.isEmpty ? nil : left.end
    }

    /// The time from which this gateway may upload a peer's log.
    private func takeoverTime(_ slot: Int, _ peers: [RankedPeer], now: MonotonicInstant) -> MonotonicInstant {
        let pendingSince = assignments[slot].takeoverTimer.since ?? now
        var at = max(earliestTakeover(now), pendingSince.advanced(by: settings.grace))
        // The log's own gateway may get the same new sink a moment later.
        if let added = addedAt[assignments[slot].key.sink] { at = max(at, added.advanced(by: settings.startupWait)) }
        for peer in peers where peer.isActive {
            at = max(at, (peer.timeoutStart ?? now).advanced(by: settings.heartbeatTimeout))
        }
        let rank = peers.count { $0.ranksHigher && $0.isCandidate }
        if rank > 0 {
            let dead = deadPeers(slot)
            let since = (peers.compactMap(\.timeoutStart) + dead.compactMap(\.reportedAt)).max() ?? pendingSince
            let effectiveRank =
                rank + dead.count { $0.isWorking && ranksHigher($0.node, than: node, assignments[slot].key) }
            let delay = settings.rankWait * effectiveRank + settings.grace
            at = max(at, max(since, pendingSince).advanced(by: delay))
        }
        if assignments[slot].takeoverTimer.isAwaitingReceipts {
            at = max(at, pendingSince.advanced(by: settings.proofTimeout))
        }
        return at
    }

    /// The time from which this gateway may upload logs that others may be uploading: by then it has their claims.
    private func earliestTakeover(_ now: MonotonicInstant) -> MonotonicInstant {
        settings.isClustered ? (startedAt ?? now).advanced(by: settings.startupWait) : now
    }

    /// `true` if the claims of known peers, alive or dead, cover all pending readings, so that only receipts are
    /// missing.
    private func isWhollyClaimed(_ readings: OffsetRanges, _ slot: Int) -> Bool {
        var pending = readings
        for peer in assignments[slot].peers where peer.wrongReceipts.isEmpty {
            if pending.isEmpty { break }
            pending.subtract(peer.ranges)
        }
        return pending.isEmpty
    }

    /// `true` if a live peer claims that some of the pending readings were uploaded. It will publish their receipts
    /// again. After a power failure, only peers have the receipts of this gateway's last uploads.
    private func isPartlyClaimed(_ slot: Int) -> Bool {
        let pending = pending(slot)
        return assignments[slot].peers.contains { peer in
            peer.wrongReceipts.isEmpty && isAlive(peer.node) && !peer.ranges.intersection(pending).isEmpty
        }
    }

    /// Readings that are held here and need an upload.
    func pending(_ slot: Int) -> OffsetRanges {
        (logs[assignments[slot].key.log]?.holds ?? OffsetRanges()).subtracting(assignments[slot].completed)
    }

    private mutating func start(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant], _ out: inout [CoordinatorDirective]
    ) {
        let key = assignments[slot].key
        assignments[slot].isStarted = true
        assignments[slot].announcedAt = nil
        assignments[slot].isAllowanceUsed = true
        allow(slot, now: now, &next, &out)
        out.append(.start(key.sink, key.log))
    }

    private func isContested(_ slot: Int) -> Bool {
        assignments[slot].peers.contains { $0.isWorking && isAlive($0.node) }
    }

    private mutating func stop(_ slot: Int, _ out: inout [CoordinatorDirective]) {
        guard assignments[slot].isStarted else { return }
        let key = assignments[slot].key
        assignments[slot].isStarted = false
        assignments[slot].announcedAllowance = nil
        assignments[slot].throttledSince = nil
        throttled.removeSorted(key)
        out.append(.stop(key.sink, key.log))
    }

    struct RankedPeer {
        /// `true` if the peer ranks higher than this gateway.
        let ranksHigher: Bool
        let isActive: Bool
        let isCandidate: Bool
        let timeoutStart: MonotonicInstant?
    }

    /// Dead peers with claims about the log. Gateways detect a death at different times. Therefore a peer that died
    /// during its upload keeps its rank, and its last heartbeat counts. Otherwise a lower rank that has detected the
    /// death could start at the same time as a higher one.
    private func deadPeers(_ slot: Int) -> [PeerUploads] {
        assignments[slot].peers.filter { $0.node != node && !isAlive($0.node) }
    }

    /// Live peers that hold readings of the log, or have published a claim about it.
    private func rankedPeers(_ slot: Int, now: MonotonicInstant) -> [RankedPeer] {
        let key = assignments[slot].key
        let claims = assignments[slot].peers
        let pending = pending(slot)
        let holders = logs[key.log]?.peers ?? []
        var peers: [RankedPeer] = []
        peers.reserveCapacity(holders.count + 1)
        for holder in holders where isAlive(holder.node) {
            let peer = claims.indices.first { claims[$0].node == holder.node }.map { claims[$0] }
            peers.append(rankedPeer(holder.node, peer, holds: holder.holds, pending, key, now: now))
        }
        for index in claims.indices {
            let peer = claims[index].node
            guard isAlive(peer), !holders.contains(where: { $0.node == peer }) else { continue }
            peers.append(rankedPeer(peer, claims[index], holds: OffsetRanges(), pending, key, now: now))
        }
        return peers
    }

    private func rankedPeer(
        _ peer: NodeID, _ uploads: PeerUploads?, holds: OffsetRanges, _ pending: OffsetRanges, _ key: UploadKey,
        now: MonotonicInstant
    ) -> RankedPeer {
        let isReaching = reaches(peer, key.sink)
        let isActive = isReaching && uploads?.isActive(now, timeout: settings.heartbeatTimeout) ?? false
        let claimed = uploads?.ranges ?? OffsetRanges()
        // The readings here came from the log's own gateway. It has them as well, even if it has not published that
        // yet.
        let isOrigin = peer == key.log.node && !holds.isEmpty
        let isPending = !claimed.contains(holds) || isOrigin && !claimed.contains(pending)
        return RankedPeer(
            ranksHigher: ranksHigher(peer, than: node, key), isActive: isActive,
            isCandidate: isReaching && (isPending || isActive), timeoutStart: uploads?.timeoutStart)
    }

    func ranksHigher(_ one: NodeID, than other: NodeID, _ key: UploadKey) -> Bool {
        if one == key.log.node || other == key.log.node { return one == key.log.node }
        let left = weight(one, key)
        let right = weight(other, key)
        return left == right ? one < other : left > right
    }

    private func weight(_ peer: NodeID, _ key: UploadKey) -> UInt64 {
        rendezvous(key.sink.rawValue, key.log.node.high, key.log.node.low, key.log.log.rawValue, node: peer)
    }
}
