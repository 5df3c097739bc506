package import Environment
package import Model

// Pure: no clock, randomness, I/O or unordered iteration of its own.

/// Keeps each reading on as many live gateways as it should be: tracks the holders of every log, and decides what this
/// gateway fetches, serves, publishes and evicts. See `Documentation/Internals/Cluster.md`.
///
/// The invariants of copies continue those of space in `RingLog+Space.swift`:
///
/// 5. If a commit leaves due readings or copies behind, the next follows at once (`GatewayCore+Commit.swift`). Fresh
///    copies go before back-fill. The bytes written per reading do not rise at ordinary loads.
/// 6. A fresh reading is on its holders' cards within 2 s and their commits, whatever the backlog, at rates that link
///    and cards sustain.
/// 7. A gateway that cannot store counts as absent for everything that concerns copies. Missing progress within a
///    fixed time decides that, not the cause (``CopyWatch``). No acknowledgement waits without limit.
/// 8. When 6 fails, the status says so (``lateReadings(now:)``). Readings that a holder has evicted do not count.
package struct Replicator: Sendable {
    package let node: NodeID
    let settings: ReplicatorSettings
    package internal(set) var counts = ReplicationCounts()
    /// Number of logs that were removed because no known gateway held anything of them.
    package internal(set) var forgotten = 0
    /// See ``ReplicationEvent/sinksRequired(_:)``.
    package internal(set) var areSinksRequired = true

    // Members.
    /// Live gateways and all known gateways, this one included; ascending.
    var alive: [NodeID]
    var known: [NodeID]
    var peers: [NodeID: PeerBackoff] = [:]
    /// Peers to which requests are paused.
    var pausedPeers: [NodeID] = []
    var watch = CopyWatch()
    /// The ``Holdings/stalledPeers`` of the open logs of peers, where there are any.
    var stallReports: [(log: LogName, peers: [NodeID])] = []
    /// Live peers that do not store their copies, ascending.
    package internal(set) var stalledPeers: [NodeID] = []

    // Logs.
    var logs: [LogName: LogState] = [:]
    /// The keys of `logs`, ascending.
    var sortedLogs: [LogName] = []
    var dirty: [LogName] = []
    var unpublished: [LogName] = []
    var nextClaims: MonotonicInstant?
    var lastClaims: MonotonicInstant?

    // Fetching.
    var freshQueue = FetchQueue()
    var backfillQueue = FetchQueue()
    /// Logs that have left the queues because requests to all their holders are paused.
    var blocked: [LogName] = []
    var fetches: [Fetch] = []
    var storing: [PendingStore] = []
    var bucket: ByteBudget
    var freshPause = RefusalPause()
    var backfillPause = RefusalPause()

    // Serving.
    var reads: [PeerRead] = []
    var nextRead: UInt64 = 1

    // Surplus copies.
    var surplus: [LogName] = []
    var nextSurplus: MonotonicInstant?
    var surplusCursor: LogName?
    var pendingHolds: [PendingHold] = []
    /// See ``ReplicationEvent/overflowing(_:)``.
    package internal(set) var isOverflowing = false

    // Leaving.
    var confirmations = Confirmations()

    var wakeAt: MonotonicInstant?

    package init(node: NodeID, settings: ReplicatorSettings = ReplicatorSettings()) {
        self.node = node
        self.settings = settings
        alive = [node]
        known = [node]
        bucket = ByteBudget(
            bytesPerSecond: settings.backfillBytesPerSecond, burst: 2 * ReplicatorLimits.chunkBytes)
    }

    /// Processes one event. The directives must be performed in order.
    package mutating func step(
        _ event: ReplicationEvent, now: MonotonicInstant, using generator: inout some RandomNumberGenerator
    ) -> [ReplicationDirective] {
        var directives: [ReplicationDirective] = []
        switch event {
        case .members(let alive, let known): setMembers(alive: alive, known: known)
        case .forgotten(let node): forget(node)
        case .claim(let node, let log, let holdings): setClaim(holdings, of: node, log, now)
        case .opened(let log): setOrigin(.open, of: log)
        case .foundOwn(let log): setOrigin(.own, of: log)
        case .closed(let log, let end): close(log, end)
        case .awaited(let log, let isAwaited): setAwaited(isAwaited, log)
        case .held(let log, let range): addHeld(range, of: log)
        case .lost(let log, let range, let reason): recordLoss(range, of: log, reason)
        case .uploaded(let log, let ranges): markUploaded(log, ranges)
        case .reportedUploaded(let log, let end): update(log) { $0.reportedUploaded = end }
        case .sinksRequired(let areRequired):
            areSinksRequired = areRequired
            for log in sortedLogs { markDirty(log) }
        case .frame(let bytes, let peer): receive(bytes, from: peer, now, &directives, &generator)
        case .unreachable(let peer): failFetches(from: peer, now, &generator)
        case .chunkRead(let id, let outcome): serve(id, outcome, &directives)
        case .refused(let id, let refusal): refuse(id, refusal, now, &directives, &generator)
        case .spaceAvailable(let log):
            update(log) { $0.refusedEnd = .zero }
            markUnpublished(log)
        case .overflowing(let isOverflowing): self.isOverflowing = isOverflowing
        case .holdKept(let id): grant(id, &directives)
        case .confirmCopies(let logs): requestConfirmations(of: logs, now, &directives, &generator)
        case .forgetConfirmations: confirmations = Confirmations()
        case .tick: break
        }
        expire(now, &generator)
        watchHolders(now)
        plan(&directives)
        fetch(now, &directives, &generator)
        publish(now, &directives)
        requestHolds(now, &directives, &generator)
        wake(now, &directives)
        return directives
    }

    /// Requests a tick for the next time at which something is due.
    private mutating func wake(_ now: MonotonicInstant, _ directives: inout [ReplicationDirective]) {
        var next: MonotonicInstant?
        func consider(_ moment: MonotonicInstant?) {
            guard let moment else { return }
            next = min(next ?? moment, moment)
        }
        for fetch in fetches { consider(fetch.deadline) }
        consider(storing.first?.deadline)
        consider(nextClaims)
        consider(nextSurplus)
        consider(stallDeadline)
        if canFetch {
            if !freshQueue.isEmpty { consider(freshPause.until) }
            if !backfillQueue.isEmpty { consider(backfillPause.until ?? bucket.nextToken(now)) }
            if !(freshQueue.isEmpty && backfillQueue.isEmpty && blocked.isEmpty) {
                for peer in pausedPeers { consider(peers[peer]?.pausedUntil) }
            }
        }
        guard next != wakeAt else { return }
        wakeAt = next
        if let next { directives.append(.wake(at: next)) }
    }
}

extension Replicator {
    /// Changes the state of a log and marks it for planning. Ignores new logs beyond ``ReplicatorLimits/logs``.
    mutating func update(_ log: LogName, _ change: (inout LogState) -> Void) {
        guard prepare(log) else { return }
        change(&logs[log]!)
        markDirty(log)
    }

    /// Adds the log if it is unknown. Returns `false` if there are too many.
    mutating func prepare(_ log: LogName) -> Bool {
        if logs[log] != nil { return true }
        if sortedLogs.count >= ReplicatorLimits.logs { removeFinished() }
        guard sortedLogs.count < ReplicatorLimits.logs else { return false }
        var state = LogState()
        state.place(on: targets(of: log), self: node)
        logs[log] = state
        sortedLogs.insert(log, at: sortedLogs.position(of: log).index)
        return true
    }

    mutating func markDirty(_ log: LogName) {
        guard logs[log]?.isDirty == false else { return }
        logs[log]?.isDirty = true
        dirty.append(log)
    }

    /// Marks the log's claim for publication.
    mutating func markUnpublished(_ log: LogName) {
        guard logs[log]?.isUnpublished == false else { return }
        logs[log]?.isUnpublished = true
        unpublished.append(log)
    }
}
