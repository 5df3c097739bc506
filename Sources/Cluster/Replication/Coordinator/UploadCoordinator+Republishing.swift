import Environment
import Model

/// Publishes receipts again for peers that missed them: a peer may have been away until the receipts had left the
/// claim, or no peer was connected.
///
/// Such a live peer holds readings that the sink is proved to have or to have refused, and its own claim does not
/// include them. It has some time to prove them as usual. Then the highest rank among the gateways that hold and have
/// proved the readings computes their digest again, and publishes it. Otherwise the peer would repeat the upload when
/// its rank starts.
///
/// Refusals are published again, too. A claim shows only a few ranges above the first gap. A peer that lacked one
/// refusal in every forty readings could not show which others it has proved.
extension UploadCoordinator {
    mutating func republish(_ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant]) {
        if let due = assignments[slot].republishDue, due > now { return next.append(due) }
        let isDue = assignments[slot].republishDue != nil
        assignments[slot].republishDue = nil
        guard settings.isClustered, isLagging(slot) else { return }
        // A peer whose claim does not change may have no room to show what it has proved. Therefore the pause doubles.
        let pause = settings.republishPause.doubled(
            assignments[slot].republishCount, upTo: settings.republishPause * Self.longestPauseFactor)
        let again = now.advanced(by: isDue ? pause : settings.republishAfter)
        if isDue {
            let uploaded = missed(assignments[slot].proved, slot)
            let refused = missed(assignments[slot].refused, slot)
            let evicted = missedRefusalsOfEvicted(slot)
            for refusal in evicted { assignments[slot].own.republishFormer(refusal) }
            if !evicted.isEmpty { scheduleClaim(slot, at: now) }
            for range in uploaded { assignments[slot].own.addPending(range, .acceptedEarlier) }
            for range in refused { assignments[slot].own.addPending(range, .refusedEarlier) }
            // If there is nothing to publish for the lagging peers, only an event can change that.
            guard !uploaded.isEmpty || !refused.isEmpty || !evicted.isEmpty else { return }
            assignments[slot].republishCount += 1
            digestQueue.insertSorted(assignments[slot].key)
        }
        assignments[slot].republishDue = again
        next.append(again)
    }

    /// The longest pause is 64 times the first: a minute and a half.
    private static let longestPauseFactor = 64

    /// `true` if a live peer holds proved or refused readings that its claim does not include.
    private func isLagging(_ slot: Int) -> Bool {
        let proved = assignments[slot].proved
        let refused = assignments[slot].refused
        guard !proved.isEmpty || !refused.isEmpty, let peers = logs[assignments[slot].key.log]?.peers else {
            return false
        }
        return peers.contains { peer, holds in
            guard isAlive(peer) else { return false }
            let claimed = assignments[slot].claimed(by: peer) ?? OffsetRanges()
            return !claimed.contains(holds.intersection(proved)) || !claimed.contains(holds.intersection(refused))
        }
    }

    /// Former refusals that a live holder lacks, and whose digest this gateway can no longer compute.
    private func missedRefusalsOfEvicted(_ slot: Int) -> [UploadReceipt] {
        let assignment = assignments[slot]
        guard let log = logs[assignment.key.log] else { return [] }
        let missed = assignment.own.formerRefusals.filter { refusal in
            !log.holds.contains(refusal.range)
                && log.peers.contains { peer, holds in
                    isAlive(peer) && holds.contains(refusal.range)
                        && assignment.claimed(by: peer)?.contains(refusal.range) != true
                }
        }
        return Array(missed.prefix(settings.republishedAtOnce))
    }

    /// Ranges of `known` that are held here, and whose receipts a live holder lacks. Leaves out those that this
    /// gateway has published or queued, or that a higher rank publishes. Each range fits into one receipt.
    private func missed(_ known: OffsetRanges, _ slot: Int) -> [Range<Offset>] {
        let assignment = assignments[slot]
        guard let log = logs[assignment.key.log], !known.isEmpty else { return [] }
        let known = log.holds.intersection(known)
        var ranges: [Range<Offset>] = []
        for (peer, holds) in log.peers where isAlive(peer) {
            var lacking = holds.intersection(known).subtracting(assignment.claimed(by: peer) ?? OffsetRanges())
            for entry in assignment.own.entries where holds.contains(entry.receipt.range) {
                lacking.remove(entry.receipt.range)
            }
            for range in assignment.own.pendingRanges(.accepted, .acceptedEarlier, .refusedEarlier) {
                lacking.remove(range)
            }
            for (other, held) in log.peers where other != peer && isAlive(other) {
                guard ranksHigher(other, than: node, assignment.key), let claimed = assignment.claimed(by: other) else {
                    continue
                }
                lacking.subtract(held.intersection(claimed))
            }
            for range in lacking.ranges where ranges.count < settings.republishedAtOnce {
                let size = UInt64(UploadClaim.receiptReadings)
                let end = Offset((range.lowerBound.rawValue / size + 1) * size)
                let piece = range.lowerBound..<min(range.upperBound, end)
                if !ranges.contains(piece), !log.unreadable.contains(piece) { ranges.append(piece) }
            }
        }
        return ranges
    }
}
