import Environment
package import Model

/// How the site's view of a sink differs from the counts of this gateway's upload, which knows only its own ring.
package struct LossCorrection: Hashable, Sendable {
    /// Readings that the upload counts as lost, and that a peer has delivered.
    package var delivered: UInt64 = 0
    /// Readings that the upload counts as lost, and that a peer still holds.
    package var held: UInt64 = 0
    /// Lost readings of logs that other rings wrote, and that their gateways cannot count any more.
    package var inherited: UInt64 = 0

    package init() {}
}

/// Counts the readings that a sink will never get.
///
/// Invariant 4: for each sink, the site's count of lost readings equals those that neither the sink nor any remaining
/// card has. That holds for unfiltered sinks, up to each log's last announced offset, once the live gateways have met
/// and the dead are forgotten. After a restart the count can be too high, by the short ranges that did not fit the
/// ``DeliveryRecord``: those that a peer holds cannot be summed up.
///
/// The count is derived from what is known now, and not from events. So it falls again if a gateway returns with
/// readings that seemed lost. Each reading is counted by one gateway, and the site's count is the sum:
///
/// | the log's own gateway | the reading is counted by |
/// |---|---|
/// | is a member, alive or dead, and has the sink | that gateway |
/// | is forgotten, has left, or lacks the sink | the member with the lowest node id that has the sink |
///
/// Any gateway may be the last survivor, so each follows all logs, and saves and publishes the readings that it misses.
extension UploadCoordinator {
    /// - Parameter ownEnd: The end of a log if this gateway's ring wrote it, and else zero.
    package func lossCorrection(at sink: SinkID, ownEnd: (LogName) -> Offset) -> LossCorrection {
        var correction = LossCorrection()
        for index in assignments.indices where assignments[index].key.sink == sink {
            let log = assignments[index].key.log
            let state = assignments[index].delivery
            guard !state.counted.isEmpty || !state.delivered.contains(state.owed) || state.past.sum.end > .zero else {
                continue
            }
            var lost = missing(index)
            for peer in logs[log]?.peers ?? [] { lost.subtract(peer.holds) }
            let undelivered = state.counted.subtracting(state.delivered)
            correction.delivered += state.past.revived + state.counted.readings - undelivered.readings
            correction.held += undelivered.intersection(state.owed).subtracting(lost).readings
            guard countsLosses(of: log, at: sink) else { continue }
            let ownEnd = ownEnd(log)
            lost.remove(below: ownEnd)
            correction.inherited += lost.subtracting(state.counted).readings
            if ownEnd < state.past.sum.end { correction.inherited += state.past.uncounted }
        }
        return correction
    }

    /// The offset below which every required sink has the readings of the log, according to any gateway.
    package func reportedUploaded(_ log: LogName) -> Offset {
        let ends = required.map { sink -> Offset in
            guard let slot = slots[UploadKey(sink: sink, log: log)] else { return .zero }
            // Readings that no card has do not matter.
            let stored = (logs[log]?.peers ?? []).reduce(OffsetRanges()) { $0.union($1.holds) }
            return stored.subtracting(assignments[slot].delivery.delivered).lowest ?? stored.end
        }
        return ends.min() ?? .zero
    }

    private func countsLosses(of log: LogName, at sink: SinkID) -> Bool {
        if log.node == node { return true }
        if known.contains(log.node), mayHaveSink(log.node, sink) { return false }
        return !known.contains { $0 < node && hasSink($0, sink) }
    }

    /// The readings that neither the sink nor this gateway has.
    private func missing(_ slot: Int) -> OffsetRanges {
        let state = assignments[slot].delivery
        return state.owed.subtracting(state.delivered)
            .subtracting(logs[assignments[slot].key.log]?.holds ?? OffsetRanges())
    }

    /// The readings that may still be uploaded: those on some card, and own ones that are evicted while they are sent.
    func unsettled(_ slot: Int) -> OffsetRanges {
        let assignment = assignments[slot]
        let isOwn = !assignment.delivery.counted.isEmpty
        let open = isOwn ? assignment.delivery.owed.subtracting(assignment.completed) : OffsetRanges()
        guard let log = logs[assignment.key.log] else { return open }
        return log.peers.reduce(open.union(log.holds)) { $0.union($1.holds) }
    }

    // MARK: Events

    /// See ``CoordinatorEvent/lost(_:_:_:isOwed:)``.
    mutating func markLost(_ key: UploadKey, _ ranges: OffsetRanges, isOwed: Bool, now: MonotonicInstant) {
        let slot = slot(for: key)
        assignments[slot].delivery.addCounted(ranges, isOwed: isOwed)
        assignments[slot].isRecordDue = true
        markCompleted(key, ranges, isUploaded: false, now: now)
    }

    /// The ring's readings of the log have changed.
    mutating func holdingsChanged(_ slot: Int, removed: OffsetRanges, held: OffsetRanges) {
        let restored = assignments[slot].delivery.counted.intersection(held)
        guard !removed.isEmpty || !restored.isEmpty else { return }
        assignments[slot].delivery.counted.subtract(restored)
        assignments[slot].delivery.overdue.formUnion(removed)
        assignments[slot].isRecordDue = true
    }

    mutating func restoreRecord(_ record: DeliveryRecord, of key: UploadKey, now: MonotonicInstant) {
        let slot = slot(for: key)
        assignments[slot].delivery.addOwed(record.missing)
        assignments[slot].delivery.delivered.formUnion(record.delivered)
        assignments[slot].delivery.counted = record.counted
        assignments[slot].delivery.past = record.past
        assignments[slot].delivery.delivered.insert(.zero..<record.past.sum.end)
        assignments[slot].delivery.overdue.formUnion(record.missing)
        assignments[slot].delivery.record = record
        scheduleClaim(slot, at: now.advanced(by: settings.provedDelay))
        changedKeys.append(key)
    }

    /// Takes note of a peer's claim. Without a record, all its completed readings are delivered.
    mutating func receiveDeliveries(_ claim: UploadClaim, _ slot: Int, now: MonotonicInstant) {
        assignments[slot].delivery.addOwed(claim.record?.missing ?? OffsetRanges())
        assignments[slot].delivery.delivered.formUnion(claim.delivered)
        // A claim may leave out short ranges, but it has the receipts of the latest ones.
        for receipt in claim.receipts { assignments[slot].delivery.delivered.insert(receipt.range) }
        if assignments[slot].delivery.record != nil || claim.record != nil { scheduleCheck(slot, now: now) }
    }

    // MARK: The record

    /// Notes the readings that the cards hold, and brings the record up to date if that is due.
    mutating func reviewDeliveries(
        _ slot: Int, now: MonotonicInstant, _ next: inout [MonotonicInstant], _ out: inout [CoordinatorDirective]
    ) {
        let log = assignments[slot].key.log
        assignments[slot].delivery.addOwed(logs[log]?.holds ?? OffsetRanges())
        for peer in logs[log]?.peers ?? [] where assignments[slot].delivery.addOwed(peer.holds) {
            scheduleCheck(slot, now: now)
        }
        if exchange(&assignments[slot].isRecordDue, with: false) { updateRecord(slot, now: now, &out) }
        if let due = assignments[slot].delivery.checkDue, due <= now {
            assignments[slot].delivery.checkDue = nil
            updateRecord(slot, now: now, &out)
            let missing = missing(slot)
            if !assignments[slot].delivery.overdue.contains(missing) { scheduleCheck(slot, now: now) }
            assignments[slot].delivery.overdue = missing
        }
        if let due = assignments[slot].delivery.checkDue { next.append(due) }
    }

    private mutating func scheduleCheck(_ slot: Int, now: MonotonicInstant) {
        guard assignments[slot].delivery.checkDue == nil else { return }
        assignments[slot].delivery.checkDue = now.advanced(by: settings.deliveryCheckInterval)
    }

    /// Saves and publishes the record if it lacks something. It is not written again for each upload.
    private mutating func updateRecord(_ slot: Int, now: MonotonicInstant, _ out: inout [CoordinatorDirective]) {
        let key = assignments[slot].key
        let unsettled = unsettled(slot)
        for sum in assignments[slot].peers.map(\.sum).sorted(by: { $0.end < $1.end }) {
            assignments[slot].delivery.adopt(sum, unsettled: unsettled)
        }
        assignments[slot].delivery.sumUpOldRanges(unsettled: unsettled)
        let state = assignments[slot].delivery
        guard ownSinks[key.sink] != nil || state.record != nil || !state.counted.isEmpty else { return }
        let new = DeliveryRecord(
            missing: missing(slot).intersection(state.overdue), delivered: state.delivered, counted: state.counted,
            past: state.past)
        let needed = deliveredUnknownToPeers(slot).union(state.counted.intersection(state.delivered))
        let old = state.record ?? DeliveryRecord()
        let isNeeded = !(new.missing.isEmpty && new.counted.isEmpty && needed.isEmpty) || new.past.sum.end > .zero
        let isCurrent =
            old.missing == new.missing && old.counted == new.counted && old.past == new.past
            && old.delivered.contains(needed)
        guard isNeeded ? !isCurrent : state.record != nil else { return }
        assignments[slot].delivery.record = isNeeded ? new : nil
        out.append(.save(key, assignments[slot].delivery.record))
        scheduleClaim(slot, at: now)
    }

    /// Readings that this gateway has uploaded for a peer and holds no more, while some peer holds or misses them
    /// without knowing that. The upload progress of a copy is removed with its last reading.
    private func deliveredUnknownToPeers(_ slot: Int) -> OffsetRanges {
        let assignment = assignments[slot]
        guard assignment.key.log.node != node, let log = logs[assignment.key.log] else { return OffsetRanges() }
        let known = assignment.proved.union(assignment.delivery.record?.delivered ?? OffsetRanges())
        func delivered(by peer: NodeID) -> OffsetRanges {
            assignment.peers.first { $0.node == peer }?.delivered ?? OffsetRanges()
        }
        let doubted = assignment.peers.reduce(OffsetRanges()) { $0.union($1.missing) }
        let held = log.peers.reduce(OffsetRanges()) { $0.union($1.holds.subtracting(delivered(by: $1.node))) }
        return doubted.union(held).intersection(known).subtracting(log.holds)
            .subtracting(delivered(by: assignment.key.log.node))
    }
}
