import Environment
import Model

/// Decides which readings count as uploaded.
///
/// | receipt of a peer, dead or alive | result |
/// |---|---|
/// | its range is proved already; or it is a refusal, and none of its readings are pending | ignored |
/// | it extends an earlier receipt of that peer whose range is proved | only the added range counts below |
/// | this gateway holds the whole range | the range is read, and its digest is compared |
/// | - digests match | the range is proved: the sink has these readings, or refused exactly them |
/// | - digests match, for an upload by one peer and a refusal by another | the sink has the readings |
/// | - digests differ | alarm; the receipt is ignored, and the readings stay pending until another one proves them |
/// | - the range cannot be read | checked again when the holdings change |
/// | this gateway lacks a part of the range | checked when it holds all of it |
///
/// Claimed ranges without a matching receipt prove nothing. So no claim, however old, repeated or invented, can
/// complete readings that its writer does not have. A claim can only confirm a refusal that this gateway got itself.
extension UploadCoordinator {
    mutating func receiveClaim(
        _ claim: UploadClaim?, of key: UploadKey, from peer: NodeID, now: MonotonicInstant,
        _ out: inout [CoordinatorDirective]
    ) {
        guard let claim else {
            if let slot = slots[key] { assignments[slot].peers.removeAll { $0.node == peer } }
            changedKeys.append(key)
            return
        }
        guard slots[key] != nil || assignments.count < settings.maxKeys else { return }
        let slot = slot(for: key)
        // After a restart, the heartbeats continue to count from the last claim of the earlier process.
        if peer == node { assignments[slot].heartbeat = max(assignments[slot].heartbeat, claim.heartbeat) }
        let (unproved, merged) = assignments[slot].unproved(claim.receipts, of: peer, chunk: settings.chunkReadings)
        var hasNewRanges = false
        assignments[slot].edit(peer) { uploads in
            if uploads.heartbeat != claim.heartbeat || uploads.isWorking != claim.isWorking { uploads.reportedAt = now }
            uploads.heartbeat = claim.heartbeat
            uploads.isWorking = claim.isWorking
            uploads.sinkWaitEnd =
                claim.waitSeconds > 0 ? now.advanced(by: .seconds(Int64(claim.waitSeconds))) : nil
            hasNewRanges = uploads.ranges != claim.ranges
            uploads.ranges = claim.ranges
            uploads.delivered = claim.delivered
            uploads.missing = claim.record?.missing ?? OffsetRanges()
            uploads.sum = claim.record?.past.sum ?? DeliverySum()
            let isTrusted = uploads.wrongReceipts.count < settings.maxWrongReceipts
            uploads.receipts = isTrusted ? unproved.filter { !uploads.wrongReceipts.contains($0) } : []
            uploads.merged = merged
        }
        receiveDeliveries(claim, slot, now: now)
        if hasNewRanges { assignments[slot].republishCount = 0 }
        if hasNewRanges, claim.isWorking, peer != node { out.append(.sinkReachedByPeer(key.sink)) }
        digestQueue.insertSorted(key)
        changedKeys.append(key)
    }

    /// Completes ranges without an upload by this process.
    mutating func markCompleted(_ key: UploadKey, _ ranges: OffsetRanges, isUploaded: Bool, now: MonotonicInstant) {
        let slot = slot(for: key)
        if isUploaded {
            for range in ranges.ranges where !assignments[slot].proved.contains(range) {
                assignments[slot].prove(range)
                scheduleClaim(slot, at: now.advanced(by: settings.provedDelay))
            }
        } else if !assignments[slot].completed.contains(ranges) {
            assignments[slot].completed.formUnion(ranges)
            let delivered = ranges.subtracting(assignments[slot].delivery.counted)
            assignments[slot].delivery.delivered.formUnion(delivered)
            scheduleClaim(slot, at: now.advanced(by: settings.provedDelay))
        }
        changedKeys.append(key)
    }

    /// Makes restored readings pending again, unless the sink is proved to have them.
    mutating func restore(_ key: UploadKey, _ ranges: OffsetRanges) {
        guard let slot = slots[key] else { return }
        assignments[slot].completed.subtract(ranges.subtracting(assignments[slot].proved))
        digestQueue.insertSorted(key)
        changedKeys.append(key)
    }

    mutating func accept(_ key: UploadKey, _ range: Range<Offset>, _ digest: UInt64?, now: MonotonicInstant) {
        guard !range.isEmpty else { return }
        precondition(
            range.length <= UInt64(UploadClaim.receiptReadings), "an upload of \(range.length) readings at once")
        let slot = slot(for: key)
        assignments[slot].prove(range)
        assignments[slot].isAllowanceUsed = true
        if let digest {
            assignments[slot].own.add(UploadReceipt(range: range, digest: digest))
        } else {
            assignments[slot].own.addPending(range, .accepted)
            digestQueue.insertSorted(key)
        }
        scheduleClaim(slot, at: now)
        changedKeys.append(key)
    }

    mutating func refuse(_ key: UploadKey, _ range: Range<Offset>, now: MonotonicInstant) {
        guard !range.isEmpty else { return }
        precondition(
            range.length <= UInt64(UploadClaim.receiptReadings), "\(range.length) readings refused at once")
        let slot = slot(for: key)
        assignments[slot].refuse(range)
        assignments[slot].isAllowanceUsed = true
        changedKeys.append(key)
        // Without a cluster, no peer needs the receipt.
        guard settings.isClustered else { return }
        assignments[slot].own.addPending(range, .refused)
        digestQueue.insertSorted(key)
    }

    /// Usually an accepted reading confirms that a refused one is bad. If peers have uploaded all good ones and the
    /// ring is full, none will come. The claim of a peer serves as well. But the log's own gateway also claims the
    /// readings that it has lost, so it must still hold this one.
    mutating func confirmRefusal(
        _ key: UploadKey, _ offset: Offset, now: MonotonicInstant, _ out: inout [CoordinatorDirective]
    ) {
        let range = offset..<offset.advanced(by: 1)
        guard let slot = slots[key], !assignments[slot].completed.contains(range) else { return }
        let isAtOrigin = logs[key.log]?.peers.contains { $0 == key.log.node && $1.contains(range) } ?? false
        let isClaimed = assignments[slot].peers.contains { peer in
            (peer.node != key.log.node || isAtOrigin) && peer.wrongReceipts.isEmpty && peer.ranges.contains(range)
        }
        guard isClaimed else { return }
        refuse(key, range, now: now)
        out.append(.complete(key.sink, key.log, range, isRefused: true))
    }

    /// Requests digests up to the limit of concurrent reads, one key after the other.
    mutating func requestDigests(_ out: inout [CoordinatorDirective]) {
        while digestReads.count < settings.digestsInFlight, !digestQueue.isEmpty {
            var index = lastDigested.map { digestQueue.insertionIndex(of: $0) } ?? 0
            if index < digestQueue.count, digestQueue[index] == lastDigested { index += 1 }
            let key = digestQueue[index < digestQueue.count ? index : 0]
            guard let range = nextDigestRange(key) else {
                digestQueue.removeSorted(key)
                continue
            }
            lastDigested = key
            digestReads.append((key.log, range))
            out.append(.digest(key.log, range))
        }
    }

    /// The next range of a key whose digest is needed, can be read, and has not been requested yet.
    private func nextDigestRange(_ key: UploadKey) -> Range<Offset>? {
        guard let slot = slots[key], isOfInterest(key.sink) else { return nil }
        for range in assignments[slot].own.pendingRanges(.accepted, .acceptedEarlier)
        where !isBeingRead(key.log, range) {
            return range
        }
        // A reading may be refused before it is durable. Its digest is then requested when the holdings change.
        for range in assignments[slot].own.pendingRanges(.refused, .refusedEarlier)
        where !isBeingRead(key.log, range) {
            if logs[key.log]?.holds.contains(range) == true { return range }
        }
        return checkableRange(slot) { !isBeingRead(key.log, $0) }
    }

    private func isBeingRead(_ log: LogName, _ range: Range<Offset>) -> Bool {
        digestReads.contains { $0.log == log && $0.range == range }
    }

    /// The range of a peer's receipt that has not been checked yet, and is completely held here.
    private func checkableRange(_ slot: Int, where isWanted: (Range<Offset>) -> Bool) -> Range<Offset>? {
        guard let log = logs[assignments[slot].key.log], !log.holds.isEmpty else { return nil }
        for peer in assignments[slot].peers {
            for receipt in peer.receipts where log.holds.contains(receipt.range) {
                if !log.unreadable.contains(receipt.range), isWanted(receipt.range) { return receipt.range }
            }
        }
        return nil
    }

    /// `true` if the check of a receipt is running or queued.
    func hasReceiptToCheck(_ slot: Int) -> Bool {
        isOfInterest(assignments[slot].key.sink) && checkableRange(slot) { _ in true } != nil
    }

    mutating func compare(
        _ log: LogName, _ range: Range<Offset>, _ digest: UInt64?, now: MonotonicInstant,
        _ out: inout [CoordinatorDirective]
    ) {
        guard let index = digestReads.firstIndex(where: { $0.log == log && $0.range == range }) else { return }
        digestReads.remove(at: index)
        guard logs[log] != nil else { return }
        if digest == nil { logs[log]?.unreadable.append(range) }
        for sink in logs[log]?.sinks ?? [] {
            let key = UploadKey(sink: sink, log: log)
            guard let slot = slots[key] else { continue }
            if assignments[slot].own.setDigest(of: range, digest) { scheduleClaim(slot, at: now) }
            if let digest { compare(slot, range, digest, now: now, &out) }
            changedKeys.append(key)
            digestQueue.insertSorted(key)
        }
    }

    private mutating func compare(
        _ slot: Int, _ range: Range<Offset>, _ digest: UInt64, now: MonotonicInstant,
        _ out: inout [CoordinatorDirective]
    ) {
        let key = assignments[slot].key
        var isProved = false
        var isRefused = false
        for index in assignments[slot].peers.indices {
            for receipt in assignments[slot].peers[index].receipts where receipt.range == range {
                if receipt.digest == digest {
                    if receipt.isRefused { isRefused = true } else { isProved = true }
                } else {
                    assignments[slot].peers[index].wrongReceipts.append(receipt)
                    let low = range.lowerBound
                    let high = range.upperBound
                    out.append(
                        .alarm(
                            """
                            the receipt of \(assignments[slot].peers[index].node) for \(key.log) \(low)..<\(high) \
                            at sink \(key.sink) does not match the readings stored here
                            """))
                }
            }
            assignments[slot].peers[index].receipts.removeAll { $0.range == range }
        }
        guard isProved || isRefused else { return }
        if isProved { assignments[slot].prove(range) } else { assignments[slot].refuse(range) }
        scheduleClaim(slot, at: now.advanced(by: settings.provedDelay))
        if ownSinks[key.sink] != nil { out.append(.complete(key.sink, key.log, range, isRefused: !isProved)) }
    }
}
