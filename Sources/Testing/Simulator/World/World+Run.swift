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
            checkBacklog()
            nextLook = time + 5 * SimulatedTime.second
        }
        heal()
        waitForHungDisks()
        let ending = gateways.count > 1 ? scenario.ending : .plain
        if ending != .plain {
            waitUntil(within: Self.backfillTime) { $0.isCopied }
            checkCopied()
            if ending == .loneSurvivor, failures.isEmpty { loneSurvivor() }
        }
        for index in sinks.indices { sinks[index].health = .good }
        healedAt = time
        waitUntil(within: Self.patience) { $0.isAtRest }
        guard failures.isEmpty else { return }
        checkRest()
        if gateways.count > 1, failures.isEmpty { checkQuiet() }
        if failures.isEmpty { forgetTheDead() }
        if failures.isEmpty { checkEnd() }
    }

    /// Limit for all uploads. The longest back-offs, and waits that a sink asks for, last minutes.
    private static let patience = 3600 * SimulatedTime.second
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
}
