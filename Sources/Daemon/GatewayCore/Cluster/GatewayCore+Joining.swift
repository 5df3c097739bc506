import Environment
import GossipState
import LogFormat
import Membership
import Model
import Replication
import RingLog
import Uploads

// How a gateway joins its cluster: at its start, and again under another node id or address.
extension GatewayCore {
    /// Announces the logs of this ring to the machines. No message is sent before the end of the first
    /// ``ClusterStage``.
    mutating func joinCluster(_ setup: ClusterSetup, losses: [LossAtStart] = [], now: MonotonicInstant) {
        precondition(setup.sinks.count == sinks.count, "\(setup.sinks.count) sink ids for \(sinks.count) sinks")
        let key = StateKey(StateKind.incarnation, "")
        let stored = ring.state(key).flatMap { Incarnation(record: $0) } ?? Incarnation(0)
        var joining = Cluster(
            setup, incarnation: stored, start: StartID(using: &random), replacing: cluster, now: now)
        joining.incarnationVersion = putState(key, joining.membership.incarnation.record) ?? 0
        joining.formerNodes.merge(Self.formerNodes(in: ring))
        let digest = cluster.flatMap { catalogueDigest(of: $0.node) }
        cluster = joining
        clusterRevision += 1
        commits.schedule(by: now)
        restoreProgressOfCopies()
        let unannounced = unannouncedLogs(setup)
        cluster?.unannouncedLogs = unannounced
        for index in sinks.indices { restoreDeliveryRecords(at: index, now: now) }
        for loss in losses {
            reportLost(loss.gap.range, of: loss.gap.log, as: UploadResult(loss.gap.loss), at: loss.sink, now: now)
        }
        announceLogs(now: now)
        joinKeys(now: now)
        restoreMembers(now: now)
        serveAgain(now: now)
        publishConfigurationsAgain(now: now)
        publishEndsAgain(now: now)
        if let digest { publishCatalogueDigest(digest, now: now) }
    }

    /// Pauses all logs until the upload coordinator decides who uploads them.
    mutating func pauseUploads(now: MonotonicInstant) {
        for log in ring.logs.map(\.log) + ring.copies.map(\.log) {
            for index in sinks.indices { stepUpload(index, .paused(log, true), now: now) }
        }
    }

    /// A gateway that joins again has the progress already, also of copies of which nothing is left.
    private mutating func restoreProgressOfCopies() {
        for copy in ring.copies where copy.name != nil {
            for index in sinks.indices where !sinks[index].machine.contains(copy.log) {
                restoreProgress(index, copy.log, isRelayed: true)
            }
        }
    }

    /// Every start of a gateway begins a log, and a ring keeps logs for years, while gossip has room for some thousand.
    /// If there are more, the oldest ones are not announced, so that newer ones still are: first those that all sinks
    /// have.
    private func unannouncedLogs(_ setup: ClusterSetup) -> Set<LogName> {
        let logs = ring.logs.map(\.log).filter { $0 != ring.currentLog } + ring.copies.map(\.log)
        // Each log has an entry for each sink. A quarter of the room is left for logs that begin later.
        let room = setup.gossip.ownEntriesPerSpace / 4 * 3 / max(sinks.count, 1)
        guard logs.count > room else { return [] }
        let isUploaded = logs.map { log in
            let held = OffsetRanges(unchecked: ring.ranges(of: log))
            return sinks.allSatisfy { OffsetRanges($0.machine.completedRanges(log).map(\.range)).contains(held) }
        }
        let uploaded = zip(logs, isUploaded).filter(\.1).map(\.0)
        let pending = zip(logs, isUploaded).filter { !$0.1 }.map(\.0)
        return Set((uploaded + pending).prefix(logs.count - room).compactMap { name(of: $0) })
    }

    private mutating func announceLogs(now: MonotonicInstant) {
        updateRequiredSinks(now: now)
        for log in ring.logs where log.log != ring.currentLog { announceOldLog(log, now: now) }
        for copy in ring.copies {
            guard let name = copy.name else { continue }
            announceHoldings(name, lost: copy.lost, now: now)
            if name.node == cluster?.node { stepReplication(.closed(name, end: copy.end), now: now) }
        }
    }

    /// Announces a log that this ring wrote and that has ended.
    private mutating func announceOldLog(_ log: LogSummary, now: MonotonicInstant) {
        guard let name = name(of: log.log) else { return }
        stepReplication(.foundOwn(name), now: now)
        stepReplication(.closed(name, end: log.end), now: now)
        announceHoldings(name, lost: ring.gaps(of: log.log), now: now)
    }

    private mutating func announceHoldings(_ log: LogName, lost: [Gap], now: MonotonicInstant) {
        for range in ring.ranges(of: log.log) { stepReplication(.held(log, range), now: now) }
        for gap in lost where gap.reason != .uploaded || ring.isCopy(log.log) {
            stepReplication(.lost(log, gap.range, LossReason(gap.reason)), now: now)
        }
        for index in sinks.indices { reportProgress(of: log.log, at: index, now: now) }
        holdingsChanged(log, now: now)
        cluster?.logsToUpdate.append(log)
    }

    /// Tells the coordinator what an upload machine knows of a log.
    mutating func reportProgress(of log: LogID, at index: Int, now: MonotonicInstant) {
        guard let sink = cluster?.setup.sinks[index], let name = name(of: log) else { return }
        let machine = sinks[index].machine
        let counts = machine.counts(log)
        for (range, result) in machine.completedRanges(log) {
            // Where only counts are known, the sink has the whole range only if nothing of the log met another end.
            let isUploaded = result.map { $0 == .uploaded } ?? (counts.completed == counts.uploaded)
            stepCoordinator(.completed(sink, name, OffsetRanges(range), isUploaded: isUploaded), now: now)
        }
    }

    // MARK: Stages

    mutating func advanceStage(now: MonotonicInstant) {
        let version = cluster?.incarnationVersion ?? 0
        let isDurable = version > 0 && commits.durableVersion >= version
        guard cluster?.stage.advance(isIncarnationDurable: isDurable, now: now) ?? false else { return }
        switch cluster?.stage {
        case .listening:
            stepMembership(.started, now: now)
            stepGossip(.tick, now: now)
            stepReplication(.tick, now: now)
            stepCoordinator(.tick, now: now)
        case .joined:
            releaseUploadedReadings(now: now)
            cluster?.scheduleHealth(now: now)
        case .starting, nil: break
        }
    }

    /// Releases what all required sinks have, once the progress that says so is durable.
    private mutating func releaseUploadedReadings(now: MonotonicInstant) {
        for log in ring.logs.map(\.log) + ring.copies.map(\.log) {
            if sinks.isEmpty { release(log) }
            for index in sinks.indices { commits.scheduleProgress(of: index, in: log, now: now) }
        }
        commits.scheduleState(now: now)
    }

    mutating func storeIncarnation(_ incarnation: Incarnation, now: MonotonicInstant) {
        putState(StateKey(StateKind.incarnation, ""), incarnation.record)
        commits.scheduleState(now: now)
    }

    // MARK: Joining again

    /// Another process with this gateway's node id is alive and was there before: the card was cloned, or an image
    /// copied. The logs of this ring keep their names, and new ones get the new id.
    mutating func changeNodeID(sharedWith address: PeerAddress, now: MonotonicInstant) {
        guard var setup = cluster?.setup, let former = cluster?.node else { return }
        for log in cluster?.formerNodes.leave(former, logs: ring.logs.map(\.log)) ?? [] {
            putState(StateKey(StateKind.formerNode, log.description), former.record)
        }
        cluster?.logToEnd = ring.currentLog
        setup.node = NodeID(using: &random)
        storeIdentity(setup.node, name: setup.name)
        let text =
            "the gateway at \(address) has this one's node id \(former) and was there before: a cloned card or a copied "
            + "image. This one continues as \(setup.node)"
        report(.error, text)
        joinAgain(setup, now: now)
    }

    /// Joins from another address, as after a restart there: peers get no answer from the old address, and adopt the
    /// new one.
    mutating func move(to address: PeerAddress, now: MonotonicInstant) {
        guard var setup = cluster?.setup, setup.address != address else { return }
        setup.address = address
        // The present members lead back to the cluster, whatever seeds are configured.
        let members = cluster?.membership.members.filter(\.state.isPresent).map(\.address) ?? []
        setup.seeds = Array((members + setup.seeds).prefix(MembershipLimits.seeds))
        report(.notice, "this gateway has a new address: peers reach it at \(address)")
        joinAgain(setup, now: now)
    }

    private mutating func joinAgain(_ setup: ClusterSetup, now: MonotonicInstant) {
        pauseUploads(now: now)
        joinCluster(setup, now: now)
    }

    /// Ends ``Cluster/logToEnd`` once nothing of it is on its way to the disk. The next reading begins a log with the
    /// present node id.
    mutating func endLogIfDue(now: MonotonicInstant) {
        guard let log = cluster?.logToEnd, log == ring.currentLog, intake.pending.isEmpty, !commits.isWriting
        else { return }
        // Its last commit may be of this very step.
        extendCurrentLog(now: now)
        let end = ring.durableEnd
        guard ring.closeCurrentLog() else { return }
        cluster?.logToEnd = nil
        // Offsets begin anew. Sources that wait for copies of this log go on waiting.
        intake.tickets.endLog(name(of: log))
        // Undated readings go on waiting, as in any older log.
        holds.endCurrentLog(log, end: end)
        for index in sinks.indices { stepUpload(index, .closed(log), now: now) }
        uploadable.endLog()
        cluster?.announcedLog = nil
        if let summary = ring.logs.last(where: { $0.log == log }) { announceOldLog(summary, now: now) }
        drainBacklog(now: now)
    }
}
