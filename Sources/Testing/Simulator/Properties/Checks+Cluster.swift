import DiskSimulator
import Environment
import GatewayCore
import GossipState
import LogFormat
import Membership
import Model
import Replication
import RingLog

extension World {
    /// Records a gateway's own incarnation after every step.
    func noteIncarnation(_ gateway: SimulatedGateway) {
        guard let (node, incarnation) = gateway.withCore({ $0.identity }) ?? nil else { return }
        guard gateway.lastIncarnation != incarnation || gateway.lastNode != node else { return }
        gateway.lastIncarnation = incarnation
        gateway.lastNode = node
        reference.incarnations[node] = max(reference.incarnations[node] ?? incarnation, incarnation)
    }

    /// Fails if a gateway knows an incarnation that its owner never had. Runs after every membership message, as an
    /// owner refutes a false incarnation within a second.
    func checkIncarnations(_ gateway: SimulatedGateway) {
        for member in gateway.withCore({ $0.peers }) ?? [] {
            guard let raised = reference.incarnations[member.node] else {
                fail(.strangersChangeNothing, gateway, "a member \(member.node) that does not exist")
                continue
            }
            if member.incarnation > raised {
                fail(.ownIncarnation, gateway, "\(member.node) at \(member.incarnation), it is at \(raised) itself")
            }
        }
    }

    /// Fails if a gateway's view of a log goes back. Runs every few seconds.
    func checkLogViews(_ gateway: SimulatedGateway) {
        guard let cluster = gateway.process?.core.cluster else { return }
        // A clone that continues under a new node id knows nothing yet.
        if gateway.logViewsNode != cluster.setup.node { gateway.logViews = [:] }
        gateway.logViewsNode = cluster.setup.node
        // A log is forgotten if nothing of it is left anywhere. A gateway that brings it back may know less of it.
        if cluster.replicator.forgotten > gateway.forgotten { gateway.logViews = [:] }
        gateway.forgotten = cluster.replicator.forgotten
        for log in cluster.replicator.knownLogs {
            let belief = SimulatedGateway.LogView(
                end: cluster.replicator.end(of: log), isClosed: cluster.replicator.isClosed(log))
            if let before = gateway.logViews[log] {
                if belief.end < before.end || (before.isClosed && !belief.isClosed) {
                    fail(.nothingGoesBack, gateway, "\(log) ended at \(before.end), now at \(belief.end)")
                }
                if before.isClosed == belief.isClosed, before.end == belief.end { continue }
            }
            gateway.logViews[log] = belief
        }
    }

    // MARK: At the very end

    /// Checks the cluster at rest: all members know each other and have the same state, nothing is uploaded, traffic is
    /// low, and replayed packets change nothing.
    func checkQuiet() {
        checkKeys()
        guard failures.isEmpty else { return }
        // During a hand-over both gateways upload for a moment.
        waitUntil(within: Self.handOver) { $0.contestedUpload == nil }
        checkUploaders()
        waitUntil(within: Self.settling) { world in
            world.disagreement == nil && world.contexts.count <= 1 && !world.isAnybodyUploading
        }
        waitForEqualContexts()
        if let text = disagreement { fail(.membersAgree, nil, text) }
        if contexts.count > 1 { fail(.replicasAgree, nil, "\(contexts.count) contexts for one cluster") }
        checkSameState()
        guard failures.isEmpty else { return }
        checkTraffic()
        guard failures.isEmpty else { return }
        checkReplay()
    }

    /// Gossip has ``handOver`` to agree, counted from the last change. A rejected reading at the end of a log stays
    /// pending, and each retry is a change. The retries back off, so they leave such a pause within ``settling``.
    private func waitForEqualContexts() {
        let end = time + Self.settling
        var refusals: [Int]
        repeat {
            refusals = sinks.map(\.refusals)
            waitUntil(within: Self.handOver) { $0.contexts.count <= 1 }
        } while contexts.count > 1 && sinks.map(\.refusals) != refusals && time < end && failures.isEmpty
    }

    /// A difference between a member list and the gateways that run, which all do by now; `nil` if there is none.
    private var disagreement: String? {
        let nodes = present.compactMap { $0.process?.core.cluster?.node }.sorted()
        for gateway in present {
            guard let cluster = gateway.process?.core.cluster else {
                return "gateway \(gateway.index) is in no cluster"
            }
            let seen = cluster.membership.members.filter { $0.state == .alive }.map(\.node) + [cluster.node]
            if seen.sorted() != nodes {
                let states = cluster.membership.members.map { "\($0.identity.name) \($0.state)" }
                return "gateway \(gateway.index) sees \(states)"
            }
        }
        return nil
    }

    private var contexts: Set<UInt64> { Set(gateways.compactMap { $0.process?.core.cluster?.gossip.context }) }

    /// Fails if gateways have different entries in any gossip space.
    private func checkSameState() {
        guard failures.isEmpty, let first = present.first?.process?.core.cluster?.gossip else { return }
        for gateway in present.dropFirst() {
            guard let gossip = gateway.process?.core.cluster?.gossip else { continue }
            for space in Self.spaces where gossip.ownEntries(space) != first.ownEntries(space) {
                fail(.replicasAgree, gateway, "gossip space \(space.rawValue) differs from that of gateway 0")
            }
        }
    }

    private static let spaces = [
        ClusterSpace.holdings, ClusterSpace.uploads, ClusterSpace.sinks, ClusterSpace.anchors, ClusterSpace.health,
    ]

    /// A log that several gateways upload to one sink; `nil` if there is none. One gateway may upload all that it has.
    /// Others may upload readings that it has evicted, as the sink would never get those otherwise, but their ranges
    /// must not overlap.
    private var contestedUpload: String? {
        for sink in sinks.indices {
            for book in reference.logs {
                let uploads = gateways.compactMap { upload(of: book.log, to: sink, by: $0) }
                for (place, one) in uploads.enumerated() {
                    guard let other = uploads[(place + 1)...].first(where: one.competes) else { continue }
                    return "\(book.log) to sink \(sink) by \([one.gateway, other.gateway])"
                }
            }
        }
        return nil
    }

    private struct Upload {
        let gateway: Int
        /// `nil` if the gateway uploads all that it has.
        let limitedRanges: OffsetRanges?

        func competes(with other: Upload) -> Bool {
            guard let own = limitedRanges, let others = other.limitedRanges else {
                return limitedRanges == nil && other.limitedRanges == nil
            }
            return !own.intersection(others).isEmpty
        }
    }

    private func upload(of log: LogID, to sink: Int, by gateway: SimulatedGateway) -> Upload? {
        guard let cluster = gateway.process?.core.cluster, cluster.setup.sinks.indices.contains(sink) else {
            return nil
        }
        let id = cluster.setup.sinks[sink]
        return cluster.replicator.knownLogs.first { $0.log == log && cluster.coordinator.isWorking(id, $0) }
            .map { Upload(gateway: gateway.index, limitedRanges: cluster.coordinator.limitedRanges(id, $0)) }
    }

    private func checkUploaders() {
        if let text = contestedUpload { fail(.oneUploader, nil, text) }
        for sink in sinks.indices {
            // Duplicates of one hand-over for each log, and of a few receipts without proof. After a lone survivor
            // there are more of these.
            let bound = reference.logs.count * 8 * scenario.chunkReadings + 500
            if scenario.ending != .loneSurvivor, sinks[sink].duplicatesAfterRepair > bound {
                fail(
                    .oneUploader, nil,
                    "\(sinks[sink].duplicatesAfterRepair) duplicates at sink \(sink) after the repairs")
            }
        }
    }

    /// `true` if any gateway uploads, or waits to do so. Copies are uploaded too, until it is proved that the sink has
    /// them. Nothing is sent during the minute in which a gateway waits for that proof, but the cluster is not at rest.
    private var isAnybodyUploading: Bool {
        present.contains { gateway in
            guard let core = gateway.core, let cluster = core.cluster else { return true }
            return cluster.setup.sinks.contains { sink in
                cluster.replicator.knownLogs.contains { cluster.coordinator.isWorking(sink, $0) }
                    || cluster.coordinator.overview(of: sink, now: now(gateway)).contains { $0.pending > 0 }
            }
        }
    }

    private static let handOver = 30 * SimulatedTime.second

    /// For each of a peer's last receipts a gateway waits up to a minute for the proof, and then uploads again.
    private static let settling = 600 * SimulatedTime.second

    /// Gossip can take a while to settle, so one minute of five must be quiet. A full ring fetches piece by piece what
    /// it had no room for, and each commit writes only a portion of the merged blocks. So for up to half an hour, a
    /// minute does not count if a disk has got readings, or has written while it has not yet written its own size.
    private func checkTraffic() {
        var loud = 0
        var text = ""
        let first = gateways.map(\.disk.counts.bytesWritten)
        for _ in 0..<30 where loud < 5 {
            let before = gateways.map { (arrivals: $0.arrivals, bytes: $0.disk.counts.bytesWritten) }
            guard let found = trafficAtRest() else { return }
            text = found
            let hasMovedReadings = gateways.contains { gateway in
                let (arrivals, earlier) = before[gateway.index]
                let bytes = gateway.disk.counts.bytesWritten
                let mayMerge = earlier - first[gateway.index] < gateway.disk.size
                return gateway.arrivals > arrivals || mayMerge && bytes - earlier >= ringOptions.geometry.blockBytes
            }
            if !hasMovedReadings { loud += 1 }
        }
        fail(.trafficRests, nil, text)
    }

    /// Measures traffic for a minute. Returns the excess; `nil` if there is none.
    private func trafficAtRest() -> String? {
        let before = network.counts
        let writes = gateways.map { $0.disk.counts.writes }
        let arrivals = sinks.map(\.arrivals)
        pass(Self.listening)
        let after = network.counts
        let perSecond = Int64(gateways.count) * Self.listening
        let datagrams = Int64(after.datagrams - before.datagrams)
        let bytes = Int64(after.datagramBytes - before.datagramBytes + after.frameBytes - before.frameBytes)
        if datagrams > perSecond * Self.idleDatagrams || bytes > perSecond * Self.idleBytes {
            return "\(datagrams) datagrams, \(bytes) bytes in \(Self.listening) s at rest"
        }
        for gateway in gateways where gateway.disk.counts.writes - writes[gateway.index] > 6 {
            let count = gateway.disk.counts.writes - writes[gateway.index]
            return "\(count) writes of gateway \(gateway.index) in \(Self.listening) s at rest"
        }
        for index in sinks.indices where sinks[index].arrivals > arrivals[index] {
            return "\(sinks[index].arrivals - arrivals[index]) chunks came to sink \(index) at rest"
        }
        return nil
    }

    /// Length of a measurement in seconds.
    private static let listening: Int64 = 60
    /// Per gateway and second. A ping and its answer, in both roles, are 4; small clusters also probe by streams.
    private static let idleDatagrams: Int64 = 12
    private static let idleBytes: Int64 = 1500

    /// Sends every recorded datagram again. No member may come, go or change by that. Only an incarnation may rise: if
    /// the sender of a suspicion lost its power early, the replay is the first that the suspected member gets of it.
    private func checkReplay() {
        let before = gateways.map { beliefs(of: $0) }
        for old in network.recorded {
            let delay = streams.network.draw(0, 5000) * SimulatedTime.millisecond
            schedule(delay, .datagram(old.bytes, from: old.from, to: old.to))
        }
        countFault(.datagramReplay)
        pass(40)
        for (gateway, before) in zip(gateways, before) {
            let after = beliefs(of: gateway)
            let isSame =
                before.count == after.count
                && zip(before, after).allSatisfy { $0.text == $1.text && $0.incarnation <= $1.incarnation }
            if !isSame { fail(.strangersChangeNothing, gateway, "\(before), after a replay \(after)") }
        }
    }

    private func beliefs(of gateway: SimulatedGateway) -> [(text: String, incarnation: UInt64)] {
        guard let cluster = gateway.process?.core.cluster else { return [] }
        return [("itself", UInt64(cluster.membership.incarnation.rawValue))]
            + cluster.membership.members.map { ("\($0.identity.name) \($0.state)", UInt64($0.incarnation.rawValue)) }
    }
}
