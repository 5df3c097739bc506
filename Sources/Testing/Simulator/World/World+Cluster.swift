import Environment
import GatewayCore
import LogFormat
import Membership
import Model
import Replication
import RingLog

extension World {
    /// The cluster settings of a starting gateway; `nil` if the site has only one.
    func clusterSetup(_ gateway: SimulatedGateway, on ring: RingLog, sinks count: Int) -> ClusterSetup? {
        guard gateways.count > 1 else { return nil }
        // A ring contains its node id. With a blank ring the configured id counts, and without one a new id is drawn.
        let node = GatewayCore.storedNode(in: ring) ?? gateway.configuredNode ?? NodeID(using: &streams.cores)
        var setup = ClusterSetup(
            node: node, name: "g\(gateway.index)", address: Self.address(of: gateway.index), seeds: seeds(gateway),
            sinks: (0..<count).map { SinkID(UInt64($0) + 1) })
        setup.acks = has(.ignoredAcks) ? 1 : scenario.acks
        if hasKeys { setup.identifyKey = Self.identifyKey }
        setVersion(of: gateway, in: &setup)
        setup.coordinator.chunkReadings = scenario.chunkReadings
        setup.replication.pieceReadings = has(.slowCopies) ? 2 : scenario.pieceReadings
        if has(.endlessWait) || has(.agelessCopies) { setup.replication.stallTimeout = .seconds(86_400) }
        if has(.agelessCopies) { setup.replication.freshTime = .seconds(86_400) }
        if scenario.replicas < gateways.count { setup.replication.copies = .number(scenario.replicas) }
        return setup
    }

    /// The first gateway and the next one are the seeds of each: enough for all to find each other.
    private func seeds(_ gateway: SimulatedGateway) -> [PeerAddress] {
        let following = (1...gateways.count).map { (gateway.index + $0) % gateways.count }
        let others = [0, following.first { !gateways[$0].hasLeft } ?? 0].filter { $0 != gateway.index }
        return others.map { Self.address(of: $0) }
    }

    /// Records the changes in a gateway's ring since the last call.
    func noteHoldings(_ gateway: SimulatedGateway) {
        guard let ring = gateway.process?.core.ring else { return }
        var newestEvicted: Int64?
        for log in ring.logIDs + ring.copies.map(\.log) {
            let ranges = OffsetRanges(ring.ranges(of: log))
            let before = gateway.holdings[log] ?? OffsetRanges()
            guard before != ranges, let book = reference.logHistory(log) else { continue }
            var noted = before.intersection(ranges)
            for range in ranges.subtracting(before).ranges {
                for offset in range.lowerBound.rawValue..<range.upperBound.rawValue {
                    // A copy may arrive before its own gateway reports the reading as stored. A later call records it.
                    guard book.state(offset) != nil else { continue }
                    book.readings[Int(offset)]?.disks |= gateway.bit
                    noteArrival(book, Int(offset), at: gateway)
                    gateway.arrivals += 1
                    noted.insert(Offset(offset)..<Offset(offset + 1))
                }
            }
            gateway.holdings[log] = noted
            for range in before.subtracting(ranges).ranges {
                for offset in range.lowerBound.rawValue..<range.upperBound.rawValue {
                    leave(book, offset, gateway, ring)
                    guard let fate = book.state(offset), fate.evictedFrom & gateway.bit != 0 else { continue }
                    newestEvicted = max(newestEvicted ?? 0, fate.storedAt)
                }
            }
        }
        if let newestEvicted { checkEviction(ofReadingStoredAt: newestEvicted, at: gateway) }
    }

    /// Number of disks that should hold each log, as far as the gateway can know: by default all of up to five
    /// gateways, and three of more. A gateway that lost its disk and came back under a new id counts twice.
    func copiesWanted(by gateway: SimulatedGateway) -> Int {
        guard scenario.replicas == gateways.count, let cluster = gateway.process?.core.cluster else {
            return min(scenario.replicas, present.count)
        }
        let known = cluster.membership.members.count { $0.state != .left } + 1
        return min(known <= 5 ? known : 3, present.count)
    }

    /// Records that a reading has left a disk. It must be uploaded, counted as lost, or on enough other disks.
    private func leave(_ book: ReferenceLog, _ offset: UInt64, _ gateway: SimulatedGateway, _ ring: RingLog) {
        guard let fate = book.state(offset) else { return }
        book.readings[Int(offset)]?.disks &= ~gateway.bit
        if fate.sinks & requiredSinks == requiredSinks || fate.flags.contains(.poison) { return }
        let gaps = ring.copiedLog(book.log)?.lost ?? ring.gaps(of: book.log)
        if let gap = gaps.first(where: { $0.range.contains(Offset(offset)) }), gap.reason != .uploaded {
            guard gap.reason == .evicted else { return }
            book.readings[Int(offset)]?.evictedFrom |= gateway.bit
            gateway.evictedAt[book.log] = time
            return
        }
        let unheard = gateways.count {
            fate.evictedFrom & ~fate.disks & $0.bit != 0 && mayNotKnow(gateway, ofEvictionAt: $0, in: book.log)
        }
        // A peer's full ring evicts in spite of its hold, and counts that. The news may still be under way.
        let others = (fate.disks & ~gateway.bit).nonzeroBitCount + unheard
        if others >= max(min(copiesWanted(by: gateway), gateways.count - 1), 1) || gateway.history.isUnreliable {
            return
        }
        fail(.noSilentEviction, gateway, "\(book.log)/\(offset) has left the ring, on \(others) other disks")
    }

    /// Returns `true` if the peer's last eviction from the log is recent, or if faults may have held up the news.
    private func mayNotKnow(_ gateway: SimulatedGateway, ofEvictionAt peer: SimulatedGateway, in log: LogID) -> Bool {
        guard let evictedAt = peer.evictedAt[log] else { return false }
        let both = gateway.bit | peer.bit
        let newsTime = 10 * SimulatedTime.second
        return time - evictedAt < newsTime || soundGateways(in: time - newsTime...time) & both != both
    }
}
