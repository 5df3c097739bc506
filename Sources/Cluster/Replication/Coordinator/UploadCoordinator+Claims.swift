import Environment
import Model

/// Publishes the state of this gateway's uploads, and limits the uploads whose receipts the next rank lacks.
///
/// | news | published |
/// |---|---|
/// | a receipt | at once, but at least 250 ms after the last claim |
/// | the upload continues | 2 s after the last claim (heartbeat); if the sink requests a wait, at its start and end |
/// | the upload has ended, or takes over from a peer | at once |
/// | any other upload has begun | with its first receipt, or after 2 s |
/// | the ``DeliveryRecord`` has changed | at once |
/// | ranges were completed without an upload from here, for example by a peer's receipt | after 5 s |
extension UploadCoordinator {
    mutating func scheduleClaim(_ slot: Int, at moment: MonotonicInstant) {
        assignments[slot].scheduleClaim(at: moment, settings: settings)
    }

    mutating func setWait(of sink: SinkID, until: MonotonicInstant?, now: MonotonicInstant) {
        guard sinkWaits[sink] != until else { return }
        sinkWaits[sink] = until
        for slot in assignments.indices where assignments[slot].key.sink == sink && assignments[slot].isWorking {
            scheduleClaim(slot, at: now)
            changedKeys.append(assignments[slot].key)
        }
    }

    mutating func publishClaim(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant], _ out: inout [CoordinatorDirective]
    ) {
        // Without a cluster, there are no peers to inform.
        guard settings.isClustered, let due = assignments[slot].claimDue else { return }
        guard due <= now else { return next.append(due) }
        let key = assignments[slot].key
        let isWorking = assignments[slot].isWorking
        if isWorking { assignments[slot].heartbeat &+= 1 }
        assignments[slot].own.recordClaim()
        assignments[slot].lastClaim = now
        assignments[slot].claimDue = nil
        out.append(.publish(key, currentClaim(slot, now: now)))
        guard isWorking else { return }
        let heartbeatDue = now.advanced(by: settings.heartbeatInterval)
        scheduleClaim(slot, at: max(heartbeatDue, sinkWaits[key.sink] ?? heartbeatDue))
        if let due = assignments[slot].claimDue { next.append(due) }
    }

    private func currentClaim(_ slot: Int, now: MonotonicInstant) -> UploadClaim {
        let assignment = assignments[slot]
        var claim = UploadClaim()
        claim.watermark = assignment.completed.prefixEnd
        var above = assignment.completed
        above.remove(below: claim.watermark)
        claim.completed = above.bounded(to: UploadClaim.maxCompletedRanges)
        claim.receipts = assignment.own.entries.map(\.receipt)
        claim.record = assignment.delivery.claimed(unsettled: unsettled(slot))
        claim.heartbeat = assignment.heartbeat
        claim.isWorking = assignment.isWorking
        if assignment.isWorking, let until = sinkWaits[assignment.key.sink], until > now {
            let nanoseconds = min(now.duration(to: until).nanoseconds, Int64(UploadClaim.maxWait) * 1_000_000_000)
            claim.waitSeconds = UInt32((nanoseconds + 999_999_999) / 1_000_000_000)
        }
        return claim
    }

    /// The gateway that would continue the upload if this one failed: the highest rank among the eligible live peers
    /// that reach the sink and hold readings of the log. It would repeat all uploads whose receipts it lacks.
    private func nextRank(_ slot: Int, where isEligible: (NodeID) -> Bool = { _ in true }) -> NodeID? {
        let key = assignments[slot].key
        var best: NodeID?
        for (peer, _) in logs[key.log]?.peers ?? [] where isAlive(peer) && reaches(peer, key.sink) && isEligible(peer) {
            if best.map({ ranksHigher(peer, than: $0, key) }) ?? true { best = peer }
        }
        return best
    }

    private func chunksUnknown(_ slot: Int, to peer: NodeID) -> Int {
        assignments[slot].own.unacknowledgedChunks(at: acknowledgedVersions[peer] ?? 0, chunk: settings.chunkReadings)
    }

    /// Number of chunks whose receipts the next rank lacks; `nil` if there is no next rank.
    ///
    /// A next rank that is alive, but has acknowledged no receipts for ``CoordinatorSettings/acknowledgementTimeout``,
    /// only lacks a connection to this gateway. The next one that acknowledges receipts replaces it. Otherwise the
    /// upload would stop until the connection is restored.
    private mutating func chunksUnknown(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant]
    ) -> Int? {
        guard let first = nextRank(slot) else { return nil }
        let unknown = chunksUnknown(slot, to: first)
        guard unknown >= settings.maxUnacknowledgedChunks else {
            assignments[slot].throttledSince = nil
            return unknown
        }
        let since = assignments[slot].throttledSince ?? now
        assignments[slot].throttledSince = since
        let limit = since.advanced(by: settings.acknowledgementTimeout)
        if limit > now {
            next.append(limit)
            return unknown
        }
        let responsive = nextRank(slot) { chunksUnknown(slot, to: $0) < settings.maxUnacknowledgedChunks }
        return responsive.map { chunksUnknown(slot, to: $0) } ?? unknown
    }

    /// Pauses the upload before the next rank lacks the receipts of more than ``CoordinatorSettings/chunksUnknown``
    /// chunks.
    mutating func allow(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant], _ out: inout [CoordinatorDirective]
    ) {
        guard assignments[slot].isStarted else { return }
        let key = assignments[slot].key
        var allowance = LogAssignment.Allowance.unlimited
        if let unknown = chunksUnknown(slot, now: now, &next) {
            allowance = .chunks(max(settings.maxUnacknowledgedChunks - unknown, 0))
            if unknown > 0 { throttled.insertSorted(key) } else { throttled.removeSorted(key) }
        } else {
            assignments[slot].throttledSince = nil
            throttled.removeSorted(key)
        }
        let isUsed = assignments[slot].isAllowanceUsed && allowance != .unlimited
        assignments[slot].isAllowanceUsed = false
        guard isUsed || allowance != assignments[slot].announcedAllowance else { return }
        assignments[slot].announcedAllowance = allowance
        switch allowance {
        case .unlimited: out.append(.allow(key.sink, key.log, chunks: nil))
        case .chunks(let count): out.append(.allow(key.sink, key.log, chunks: count))
        }
    }
}
