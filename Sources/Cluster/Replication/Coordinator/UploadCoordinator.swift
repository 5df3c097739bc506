package import Environment
package import Model

// Two rules apply to the uploads for peers.
//
// Order. A gateway uploads fresh readings before copies, and a gap in a copy does not count as a loss. For a sink that
// needs order, current logs wait for logs that have ended or whose gateway is unreachable, but for at most five minutes
// without progress.
//
// Refusals. Refused readings get receipts too, and a gateway remembers the last 256 of each log for peers that have
// missed them. A peer without the receipt sends the reading itself. Normally a refusal counts only while the sink
// accepts other readings. Here the peer believes the refusal at once, if another holder has reported that it has
// finished with this reading.

/// Decides which gateway uploads which log to which sink, and which readings count as uploaded. Pure.
///
/// - *Receipts*: a range counts as uploaded only if the sink accepted it from this gateway, or if the digest of a
///   peer's receipt matches. See `UploadCoordinator+Receipts.swift`, and `UploadCoordinator+Republishing.swift` for
///   peers that missed receipts.
/// - *Ranks*: one gateway at a time uploads a log to a sink. If it dies or its heartbeats end, the next rank takes
///   over. See `UploadCoordinator+Ranks.swift`.
/// - *Losses*: readings that neither the sink nor any card has are counted once in the site. See
///   `UploadCoordinator+Losses.swift`.
/// - *Claims*: this gateway publishes the state of its uploads, and nothing while it is idle. See
///   `UploadCoordinator+Claims.swift`.
package struct UploadCoordinator: Sendable {
    package let node: NodeID
    package let settings: CoordinatorSettings

    /// The other members, dead ones included; sorted.
    var known: [NodeID] = []
    /// The live ones of these; sorted.
    var alive: [NodeID] = []
    /// Sinks of this gateway and of the known members, sorted by node.
    var statuses: [(node: NodeID, sinks: [SinkStatus])] = []
    /// Sinks that this gateway or a known member requires, sorted.
    package internal(set) var required: [SinkID] = []
    /// Sinks of this gateway.
    var ownSinks: [SinkID: SinkStatus] = [:]

    var logs: [LogName: LogHolders] = [:]
    var assignments: [LogAssignment] = []
    /// Indices in ``assignments``.
    var slots: [UploadKey: Int] = [:]
    /// Times of the next reviews, ascending.
    var timers: [(at: MonotonicInstant, key: UploadKey)] = []
    /// Keys that this step must review.
    var changedKeys: [UploadKey] = []
    /// Keys with receipts that the next rank has not acknowledged, sorted.
    var throttled: [UploadKey] = []
    /// Keys that may need digests, to check receipts of peers or to complete own ones. Sorted, and served in turn.
    var digestQueue: [UploadKey] = []
    /// The key that was served last.
    var lastDigested: UploadKey?
    /// Requested digests without an answer.
    var digestReads: [(log: LogName, range: Range<Offset>)] = []
    /// The version of this gateway's gossip that each peer has.
    var acknowledgedVersions: [NodeID: UInt64] = [:]
    /// The end of the pause of each sink that is paused.
    var sinkWaits: [SinkID: MonotonicInstant] = [:]
    /// Time of the first event.
    var startedAt: MonotonicInstant?
    /// When each sink was added that this gateway has not had from its start.
    var addedAt: [SinkID: MonotonicInstant] = [:]
    var announcedWake: MonotonicInstant?

    package init(node: NodeID, settings: CoordinatorSettings = CoordinatorSettings()) {
        self.node = node
        self.settings = settings
    }

    /// Processes one event and returns the directives to perform now, in order.
    package mutating func step(
        _ event: CoordinatorEvent, now: MonotonicInstant, using rng: inout some RandomNumberGenerator
    ) -> [CoordinatorDirective] {
        var out: [CoordinatorDirective] = []
        if startedAt == nil { startedAt = now }
        apply(event, now: now, &out)
        while let first = timers.first, first.at <= now {
            timers.removeFirst()
            if let slot = slots[first.key] { assignments[slot].reviewDue = nil }
            changedKeys.append(first.key)
        }
        if changedKeys.count > 1 { changedKeys.sort() }
        var last: UploadKey?
        for key in changedKeys where key != last {
            last = key
            review(key, now: now, &out)
        }
        changedKeys.removeAll(keepingCapacity: true)
        requestDigests(&out)
        if let first = timers.first?.at, first != announcedWake {
            announcedWake = first
            out.append(.wake(at: first))
        }
        return out
    }

    private mutating func apply(_ event: CoordinatorEvent, now: MonotonicInstant, _ out: inout [CoordinatorDirective]) {
        switch event {
        case .members(let alive, let known): setMembers(alive: alive, known: known)
        case .sinks(let node, let sinks): setSinks(sinks, of: node)
        case .sinkAdded(let sink): addedAt[sink] = now
        case .uploads(let node, let key, let claim): receiveClaim(claim, of: key, from: node, now: now, &out)
        case .created(let log): edit(log) { $0.isNew = true }
        case .holds(let log, let ranges): setHeld(ranges, of: log)
        case .peerHolds(let peer, let log, let ranges):
            guard peer != node, ranges != nil || logs[log] != nil else { return }
            edit(log) { $0.peer(peer, holds: ranges ?? OffsetRanges()) }
            addAssignments(of: log)
        case .completed(let sink, let log, let ranges, let isUploaded):
            markCompleted(UploadKey(sink: sink, log: log), ranges, isUploaded: isUploaded, now: now)
        case .lost(let sink, let log, let ranges, let isOwed):
            markLost(UploadKey(sink: sink, log: log), ranges, isOwed: isOwed, now: now)
        case .recordFound(let key, let record): restoreRecord(record, of: key, now: now)
        case .restored(let sink, let log, let ranges): restore(UploadKey(sink: sink, log: log), ranges)
        case .uploaded(let sink, let log, let range, let digest):
            accept(UploadKey(sink: sink, log: log), range, digest, now: now)
        case .refused(let sink, let log, let range): refuse(UploadKey(sink: sink, log: log), range, now: now)
        case .refusedOnce(let sink, let log, let offset):
            confirmRefusal(UploadKey(sink: sink, log: log), offset, now: now, &out)
        case .digested(let log, let range, let digest): compare(log, range, digest, now: now, &out)
        case .published(let key, let version):
            guard let slot = slots[key] else { return }
            assignments[slot].own.setVersionOfNextClaim(version)
            changedKeys.append(key)
        case .acknowledged(let peer, let version):
            guard acknowledgedVersions.updateValue(version, forKey: peer) != version else { return }
            changedKeys.append(contentsOf: throttled)
        case .sinkPaused(let sink, let until): setWait(of: sink, until: until, now: now)
        case .forgotten(let log): forget(log, &out)
        case .tick: break
        }
    }

    /// Changes the holders of a log, and marks all its keys for review.
    mutating func edit(_ log: LogName, _ change: (inout LogHolders) -> Void) {
        change(&logs[log, default: LogHolders()])
        for sink in logs[log]?.sinks ?? [] { changedKeys.append(UploadKey(sink: sink, log: log)) }
    }

    /// The index of a key in ``assignments``. Adds an assignment if there is none.
    mutating func slot(for key: UploadKey) -> Int {
        if let slot = slots[key] { return slot }
        slots[key] = assignments.count
        assignments.append(LogAssignment(key: key))
        var log = logs[key.log] ?? LogHolders()
        log.sinks.insert(key.sink, at: log.sinks.firstIndex { $0 > key.sink } ?? log.sinks.endIndex)
        logs[key.log] = log
        return assignments.count - 1
    }

    /// Adds an assignment for each sink of interest, if any gateway holds readings of the log.
    mutating func addAssignments(of log: LogName) {
        guard let holders = logs[log] else { return }
        guard !holders.holds.isEmpty || !holders.peers.isEmpty && assignments.count < settings.maxKeys else { return }
        for sink in sinksOfInterest where !holders.sinks.contains(sink) {
            let key = UploadKey(sink: sink, log: log)
            _ = slot(for: key)
            changedKeys.append(key)
        }
    }

    private mutating func setHeld(_ ranges: OffsetRanges, of log: LogName) {
        guard logs[log]?.holds != ranges else { return }
        let removed = logs[log]?.holds.subtracting(ranges) ?? OffsetRanges()
        edit(log) {
            $0.holds = ranges
            $0.unreadable = []
        }
        addAssignments(of: log)
        for sink in logs[log]?.sinks ?? [] {
            let key = UploadKey(sink: sink, log: log)
            changedKeys.append(key)
            guard let slot = slots[key] else { continue }
            holdingsChanged(slot, removed: removed, held: ranges)
            if assignments[slot].peers.contains(where: { !$0.receipts.isEmpty }) || assignments[slot].own.needsDigests {
                digestQueue.insertSorted(key)
            }
        }
    }

    private mutating func forget(_ log: LogName, _ out: inout [CoordinatorDirective]) {
        for sink in logs[log]?.sinks ?? [] {
            let key = UploadKey(sink: sink, log: log)
            guard let slot = slots.removeValue(forKey: key) else { continue }
            if assignments[slot].lastClaim != nil { out.append(.withdraw(key)) }
            if let due = assignments[slot].reviewDue { timers.removeSorted(due, key) }
            assignments.swapAt(slot, assignments.count - 1)
            assignments.removeLast()
            if slot < assignments.count { slots[assignments[slot].key] = slot }
            digestQueue.removeSorted(key)
            throttled.removeSorted(key)
        }
        logs[log] = nil
    }

    /// Sets the time of the next review. With `nil`, only an event causes one.
    mutating func schedule(_ slot: Int, at moment: MonotonicInstant?) {
        let key = assignments[slot].key
        let old = assignments[slot].reviewDue
        guard old != moment else { return }
        if let old { timers.removeSorted(old, key) }
        if let moment { timers.insertSorted(moment, key) }
        assignments[slot].reviewDue = moment
    }
}

extension [UploadKey] {
    /// Keeps the array sorted and without duplicates.
    mutating func insertSorted(_ key: UploadKey) {
        let index = insertionIndex(of: key)
        if index == endIndex || self[index] != key { insert(key, at: index) }
    }

    mutating func removeSorted(_ key: UploadKey) {
        let index = insertionIndex(of: key)
        if index < endIndex, self[index] == key { remove(at: index) }
    }

    /// The index of the first key that is not less than `key`.
    func insertionIndex(of key: UploadKey) -> Int {
        partitioningIndex { $0 >= key }
    }
}

extension [(at: MonotonicInstant, key: UploadKey)] {
    mutating func insertSorted(_ moment: MonotonicInstant, _ key: UploadKey) {
        insert((moment, key), at: insertionIndex(moment, key))
    }

    mutating func removeSorted(_ moment: MonotonicInstant, _ key: UploadKey) {
        let index = insertionIndex(moment, key)
        if index < endIndex, self[index] == (moment, key) { remove(at: index) }
    }

    private func insertionIndex(_ moment: MonotonicInstant, _ key: UploadKey) -> Int {
        partitioningIndex { $0 >= (moment, key) }
    }
}
