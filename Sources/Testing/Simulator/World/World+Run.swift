import GatewayCore
import LogFormat
import Replication
import Model
import RingLog
import Uploads

/// The order in which a site is repaired after the fault phase.
enum Ending: CaseIterable, Sendable {
    /// Everything at once.
    case plain
    /// The sinks return when all pending readings have enough copies.
    case copiesFirst
    /// As ``copiesFirst``. Then all gateways but one are down until that one has uploaded everything.
    case loneSurvivor
}

extension World {
    /// Runs the fault phase, repairs everything, and checks liveness in bounded time and the final state.
    package func run() {
        let badDays = scenario.seconds * SimulatedTime.second
        var nextLook: Int64 = 0
        while let next = heap.nextAt, next < badDays, failures.isEmpty {
            performNextEvent()
            guard time >= nextLook else { continue }
            checkDelivery()
            nextLook = time + 5 * SimulatedTime.second
        }
        heal()
        waitForHungDisks()
        let ending = gateways.count > 1 ? scenario.ending : .plain
        if ending != .plain {
            waitUntil(within: Self.copyingTime) { $0.isCopied }
            checkCopied()
            if ending == .loneSurvivor, failures.isEmpty { loneSurvivor() }
        }
        for index in sinks.indices { sinks[index].health = .good }
        healedAt = time
        waitUntil(within: Self.patience) { $0.isAtRest }
        guard failures.isEmpty else { return }
        checkRest()
        if gateways.count > 1, failures.isEmpty { checkQuiet() }
        if failures.isEmpty { checkEnd() }
    }

    /// Limit for all uploads. The longest back-offs, and waits that a sink asks for, last minutes.
    private static let patience = 3600 * SimulatedTime.second
    /// Limit for replication, at half a megabyte per second and with rings of one or two megabytes.
    private static let copyingTime = 600 * SimulatedTime.second
    /// Limit for a lone survivor with a small backlog. It includes the detection of the deaths, and the back-offs.
    private static let survivorTime = 900 * SimulatedTime.second
    /// The longest time to read a chunk and get the answer of a healthy sink. The mean is half of it.
    private static let longestSend = 350 * SimulatedTime.millisecond

    /// Runs until `isDone`, called once per simulated second, returns `true`, or `limit` nanoseconds have passed.
    func waitUntil(within limit: Int64, _ isDone: (World) -> Bool) {
        let end = time + limit
        var nextLook = time
        while let next = heap.nextAt, next < end, failures.isEmpty {
            if next >= nextLook {
                nextLook = next + SimulatedTime.second
                if isDone(self) { return }
            }
            performNextEvent()
        }
    }

    func pass(_ seconds: Int64) { waitUntil(within: seconds * SimulatedTime.second) { _ in false } }

    // MARK: A lone survivor

    /// Stops all gateways but one, which must then upload everything that it holds.
    private func loneSurvivor() {
        let sound = gateways.filter { !$0.history.isRotten && $0.process != nil }
        guard !sound.isEmpty else { return }
        let survivor = sound[Int(scenario.seed / 7 % UInt64(sound.count))]
        traceLine("only \(survivor.index) survives")
        for gateway in gateways where gateway.index != survivor.index {
            // A recorded disk keeps all writes, as its power is cut in the replay.
            crash(gateway, powerCut: !options.records)
            gateway.isGone = true
        }
        for index in sinks.indices { sinks[index].health = .good }
        let limit = max(Self.survivorTime, Int64(sendsNeeded(by: survivor)) * Self.longestSend)
        traceLine("the survivor has \(SimulatedTime.text(limit))")
        waitUntil(within: limit) { $0.hasUploadedAll(survivor) }
        if failures.isEmpty, let lacking = firstLacking(survivor) {
            fail(.loneSurvivor, survivor, "\(lacking) is on its disk and not at every sink")
        }
        for gateway in gateways {
            gateway.isGone = false
            if gateway.process == nil { schedule(0, .start(gateway.index)) }
        }
    }

    /// The number of sends in which the gateway can upload its backlog to the sink that lacks most.
    ///
    /// A chunk with a bad reading is halved until that reading is alone, which takes two sends for each halving. For
    /// example, in chunks of 8 readings each bad reading costs 6 more sends. A survivor may thus need thousands of
    /// sends to one sink, one at a time, which take a quarter of an hour without any pause.
    private func sendsNeeded(by gateway: SimulatedGateway) -> Int {
        let halvings = Int.bitWidth - (scenario.chunkReadings - 1).leadingZeroBitCount
        let counts = (gateway.core?.sinks ?? []).map { sink in
            var sends = 0
            for book in reference.logs {
                // Without a receipt, the gateway also uploads readings that the sink has.
                let completed = OffsetRanges(sink.machine.completedRanges(book.log).map(\.range))
                var lastChunk: Int?
                for (offset, fate) in book.readings.enumerated() {
                    guard let fate, fate.disks & gateway.bit != 0, !completed.contains(Offset(UInt64(offset))) else {
                        continue
                    }
                    if lastChunk != offset / scenario.chunkReadings { sends += 1 }
                    lastChunk = offset / scenario.chunkReadings
                    if fate.flags.contains(.poison) { sends += 2 * halvings }
                }
            }
            return sends
        }
        return counts.max() ?? 0
    }

    private func hasUploadedAll(_ gateway: SimulatedGateway) -> Bool { firstLacking(gateway) == nil }

    private func firstLacking(_ gateway: SimulatedGateway) -> Key? {
        let all = UInt8((1 << sinks.count) - 1)
        for book in reference.logs {
            for (offset, fate) in book.readings.enumerated() {
                guard let fate, fate.disks & gateway.bit != 0, fate.sinks != all else { continue }
                if fate.flags.contains(.poison) { continue }
                return Key(book.log, UInt64(offset))
            }
        }
        return nil
    }

    // MARK: Copies

    /// `true` if every reading that a required sink lacks is on min(K, N) disks.
    private var isCopied: Bool {
        guard isCalm else { return false }
        for gateway in gateways { noteHoldings(gateway) }
        return firstUncopied == nil
    }

    /// `true` if the sources are silent and all processes idle.
    private var isCalm: Bool {
        isSiteAtRest
            && present.allSatisfy { gateway in
                (gateway.process?.core.isQuiet ?? false) && gateway.sources.allSatisfy(\.isDone)
            }
    }

    /// The smallest number that any gateway wants, as not all may know of one that came back under a new id.
    private var copiesWanted: Int { present.map { copiesWanted(by: $0) }.min() ?? 0 }

    private var firstUncopied: Key? {
        // If no sink is required, no reading is pending.
        guard requiredSinks != 0 else { return nil }
        let wanted = copiesWanted
        for book in reference.logs {
            var barred: UInt16?
            var restorable: [OffsetRanges]?
            let evicted = gateways.map { evictedRanges(of: book.log, at: $0) }
            for (offset, fate) in book.readings.enumerated() {
                guard let fate, fate.disks != 0, fate.disks.nonzeroBitCount < wanted else { continue }
                if fate.sinks & requiredSinks == requiredSinks || fate.flags.contains(.poison) { continue }
                let unable = barred ?? gateways.filter { isBarred($0, book.log) }.reduce(0) { $0 | $1.bit }
                barred = unable
                let spoilt = restorable ?? gateways.map { restorableRanges(of: book.log, at: $0) }
                restorable = spoilt
                let able = gateways.reduce(0) { $0 | (spoilt[$1.index].contains(Offset(UInt64(offset))) ? $1.bit : 0) }
                let full = gateways.reduce(0) { $0 | (evicted[$1.index].contains(Offset(UInt64(offset))) ? $1.bit : 0) }
                let lacking = (unable & ~able | full) & ~fate.disks
                guard fate.disks.nonzeroBitCount < wanted - lacking.nonzeroBitCount else { continue }
                return Key(book.log, UInt64(offset))
            }
        }
        return nil
    }

    /// `true` if the gateway should hold the log, and cannot store what it lacks of it.
    private func isBarred(_ gateway: SimulatedGateway, _ log: LogID) -> Bool {
        guard let core = gateway.core, let cluster = core.cluster else { return false }
        // Of logs that it wrote itself, a ring restores only damaged readings. An old image may have made them shorter.
        if core.ring.logIDs.contains(log) { return true }
        guard let name = cluster.replicator.knownLogs.first(where: { $0.log == log }),
            cluster.replicator.placement(of: name).contains(cluster.node)
        else { return false }
        // A ring full of pending readings stores no copies, and does not restore evicted readings.
        var ring = core.ring
        return gateway.hasEvicted || ring.statistics.evictedPending > 0 || !ring.hasRoomForCopies()
    }

    /// The readings of a copy that the gateway evicted from its full ring, and therefore does not fetch again. They are
    /// taken from the ring, as `hasEvicted` misses an eviction between the last periodic check and a crash.
    private func evictedRanges(of log: LogID, at gateway: SimulatedGateway) -> OffsetRanges {
        let lost = gateway.withCore { $0.ring.copiedLog(log)?.lost ?? [] } ?? []
        return OffsetRanges(lost.filter { $0.reason == .evicted }.map(\.range))
    }

    /// The readings of an own log that the gateway lost by damage, and can restore.
    private func restorableRanges(of log: LogID, at gateway: SimulatedGateway) -> OffsetRanges {
        guard var ring = gateway.process?.core.ring, ring.isOwn(log), !gateway.hasEvicted,
            ring.statistics.evictedPending == 0, ring.hasRoomForCopies()
        else { return OffsetRanges() }
        return OffsetRanges(ring.gaps(of: log).filter { $0.reason == .damaged }.map(\.range))
    }

    private func checkCopied() {
        guard failures.isEmpty else { return }
        for gateway in gateways { noteHoldings(gateway) }
        guard let key = firstUncopied else { return }
        let disks = reference.state(key).map { String($0.disks, radix: 2) } ?? ""
        for gateway in gateways { traceLine("gateway \(gateway.index): \(replicationText(gateway, key))") }
        fail(.fullyReplicated, nil, "\(key) is on disks \(disks), wanted are \(copiesWanted)")
    }

    private func replicationText(_ gateway: SimulatedGateway, _ key: Key) -> String {
        guard let cluster = gateway.process?.core.cluster, let owner = reference.logHistory(key.log)?.owner,
            let node = gateways[owner].process?.core.cluster?.node
        else { return "none" }
        let log = LogName(node: node, log: key.log)
        let replicator = cluster.replicator
        return "holds \(replicator.held(of: log)) of \(replicator.end(of: log)), closed \(replicator.isClosed(log)), "
            + "wants it on \(replicator.placement(of: log).count), lacks \(replicator.underReplicated), "
            + "settled \(String(describing: cluster.coordinator.completedRanges(log))), ring \(gateway.process?.core.ring.ranges(of: key.log) ?? []),"
            + "stats \(gateway.process?.core.ring.statistics.freeSegments ?? 0) holdings \(gateway.holdings[key.log] ?? OffsetRanges())"
    }
}
