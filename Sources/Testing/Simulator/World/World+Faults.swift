import DiskSimulator
import Environment
import GatewayCore
import LogFormat
import Model
import RingLog

extension World {
    /// Plans the next fault of the kind, at a random time.
    func plan(_ kind: FaultKind) {
        guard let interval = FaultAtlas.interval(kind), !isHealed else { return }
        let place = kind.rawValue
        let factor = kind == .burst || kind == .lostBoard ? 1 : scenario.faultIntervalFactor
        let seconds = streams.faults[place].draw(interval.lowerBound, interval.upperBound) * factor
        let delay = seconds * SimulatedTime.second - streams.faults[place].draw(0, 999) * SimulatedTime.millisecond
        schedule(delay, .fault(kind))
    }

    func inject(_ kind: FaultKind) {
        guard !isHealed else { return }
        if ![.wipedDisk, .oldImage, .clonedCard].contains(kind) { plan(kind) }
        let victim = gateways[Int(streams.faults[kind.rawValue].draw(0, Int64(gateways.count) - 1))]
        switch kind {
        case .crash, .powerCut:
            guard victim.process != nil else { return }
            countFault(kind)
            crash(victim, powerCut: kind == .powerCut)
        case .gracefulStop:
            countFault(kind)
            stop(victim)
        case .massRestart:
            countFault(kind)
            for gateway in gateways { crash(gateway, powerCut: streams.processes.isOne(in: 2)) }
        case .pause: pause(victim)
        case .hungDisk: hang(diskOf: victim)
        case .expiry: expire(on: victim)
        case .leave: beginToLeave(victim)
        case .keyRotation: rotateKey(at: victim)
        case .reload: reload(victim)
        case .failedWrite, .failedSync, .slowDisk, .readOnlyDisk, .fullDisk: trouble(kind, diskOf: victim)
        case .lyingSync, .bitRot, .misdirectedWrite, .unreadableSectors: spoil(kind)
        case .wipedDisk, .oldImage, .clonedCard: replaceDisk(kind, of: victim)
        case .sinkUnavailable: setHealth(.unavailable)
        case .sinkLate: setHealth(.late)
        case .sinkForgetsToAnswer: setHealth(.storesAndTimesOut)
        case .sinkThrottles: setHealth(.throttles)
        case .sinkGone: setHealth(.gone)
        case .subscriberAway: setHealth(.defers)
        case .sinkClaimsSuccess: setHealth(.claimsSuccess)
        case .sinkOutOfReach: hideSink(from: victim)
        case .clockStep, .clockFreeze: disturbClock(kind, of: victim)
        case .partition, .oneWayPartition, .clog, .brokenStream, .datagramReplay: disturbNetwork(kind)
        case .tornSectors, .poison, .clock1970, .clockDrift, .datagramLoss, .datagramDuplication, .datagramReorder,
            .slowNetwork, .smallMTU, .forgetfulBroker, .rejectNew, .downsample, .mixedVersions, .shortSession,
            .packetIDsAnew, .copyPerFilter, .queueOverflow, .sharedBroker, .sinkRetention, .sinkOrder, .sinkLimits,
            .stamps, .sharedQueueLimit, .slowUplink, .forgottenConnection, .longStrings, .longOutage, .lateMeeting,
            .sinkRateLimit:
            return
        case .brokenConnection, .brokerCrash, .brokerSetBack: disturbBroker(kind, of: victim)
        case .routeChange: changeRoutes(of: victim)
        case .announcement: announceDevice()
        case .lostSharedBroker: breakSiteConnection(of: victim)
        case .lostSharedSession: loseSharedSessions()
        case .renamedDevice: renameDevice()
        case .sharedBrokerRestart: restartSharedBroker()
        case .longAbsence: sendAway(victim)
        case .burst: emitBurst(at: victim)
        case .lostBoard: lose(victim)
        }
        if [.brokenStream, .keyRotation].contains(kind) { noteNetworkTrouble() }
        noteTroubles()
        traceLine("fault \(kind)")
        trace.note(UInt64(kind.rawValue))
    }

    // MARK: Processes

    private func pause(_ gateway: SimulatedGateway) {
        guard gateway.process != nil, gateway.parked == nil, !gateway.isStopping else { return }
        countFault(.pause)
        gateway.parked = []
        let isLong = streams.processes.isOne(in: 4)
        let pause = streams.processes.draw(50, isLong ? 40_000 : 3000) * SimulatedTime.millisecond
        site?.record.noteDisturbance(time...time + pause)
        site?.plugin?.wakeTimes[gateway.index] = time + pause
        schedule(pause, .faultEnd(.wake(gateway.index)))
    }

    private func wake(_ gateway: SimulatedGateway) {
        guard let waiting = gateway.parked else { return }
        gateway.parked = nil
        for event in waiting { deliver(event, to: gateway, life: gateway.run) }
    }

    // MARK: Disks

    private func trouble(_ kind: FaultKind, diskOf gateway: SimulatedGateway) {
        let counts = gateway.disk.counts
        switch kind {
        case .failedWrite, .failedSync:
            guard gateway.diskFaultsLeft > 0, gateway.process != nil else { return }
            gateway.diskFaultsLeft -= 1
            if kind == .failedSync {
                gateway.disk.failSync(number: counts.syncs)
            } else {
                gateway.disk.failWrite(number: counts.writes + Int(streams.disk.draw(0, 2)))
            }
        case .slowDisk: gateway.slowUntil = time + streams.disk.draw(1, 10) * SimulatedTime.second
        default:
            guard time >= gateway.refusesUntil else { return }
            gateway.disk.refuse(kind == .fullDisk ? .full : .readOnly)
            gateway.refusesUntil = time + streams.disk.draw(1, 60) * SimulatedTime.second
            schedule(gateway.refusesUntil - time, .faultEnd(.disk(gateway.index)))
        }
        countFault(kind)
    }

    /// Only this gateway of a history can have a damaged card.
    private var rotten: SimulatedGateway { gateways[Int(scenario.seed % UInt64(gateways.count))] }

    private func spoil(_ kind: FaultKind) {
        let gateway = rotten
        guard gateways.count == 1 || reference.isSafe(without: gateway.index, sinks: requiredSinks, rotten: 0) else {
            return
        }
        gateway.history.isRotten = true
        let size = Int64(gateway.disk.size)
        switch kind {
        case .lyingSync:
            gateway.history.hasIgnoredSyncs = true
            gateway.disk.setIgnoresSyncs(true)
            schedule(streams.disk.draw(1, 10) * SimulatedTime.second, .faultEnd(.disk(gateway.index)))
        case .bitRot:
            let start = streams.disk.draw(0, size / 4096 - 1) * 4096
            for _ in 0..<streams.disk.draw(1, 12) {
                let position = Int(start + streams.disk.draw(0, 4095))
                gateway.disk.flip(at: position, mask: UInt8(streams.disk.draw(1, 255)))
            }
        case .misdirectedWrite:
            let pages = streams.disk.draw(1, 32) * (streams.disk.isOne(in: 2) ? 1 : -1)
            gateway.disk.misdirectWrite(number: gateway.disk.counts.writes, by: Int(pages * 4096))
        default:
            let start = Int(streams.disk.draw(0, size / 512 - 8) * 512)
            gateway.disk.makeUnreadable(start..<start + 512 * Int(streams.disk.draw(1, 8)))
            schedule(streams.disk.draw(5, 60) * SimulatedTime.second, .faultEnd(.disk(gateway.index)))
        }
        countFault(kind)
    }

    private var rottenBits: UInt16 {
        gateways.reduce(0) { $1.history.isRotten ? $0 | $1.bit : $0 }
    }

    /// Replaces a card by a blank one, an old image or a clone of another gateway's, if that loses no reading.
    private func replaceDisk(_ kind: FaultKind, of gateway: SimulatedGateway) {
        if kind == .oldImage, gateway.image == nil {
            gateway.image = gateway.disk.image()
            return plan(kind)
        }
        for gateway in gateways { noteHoldings(gateway) }
        guard reference.isSafe(without: gateway.index, sinks: requiredSinks, rotten: rottenBits | leavingBits) else {
            // Not safe yet: try again in a second.
            return schedule(SimulatedTime.second, .fault(kind))
        }
        plan(kind)
        let disk: SimulatedDisk
        switch kind {
        case .wipedDisk: disk = SimulatedDisk(size: gateway.disk.size)
        case .oldImage:
            guard let image = gateway.image else { return }
            disk = image
            gateway.image = nil
        default:
            let others = gateways.filter { $0.index != gateway.index && $0.disk.size == gateway.disk.size }
            guard let other = others.first else { return }
            disk = other.disk.image()
        }
        crash(gateway, powerCut: true)
        loseDisk(of: gateway, to: disk)
        countFault(kind)
    }

    // MARK: Sinks and clocks

    private func setHealth(_ health: SharedSink.Health) {
        let sink = Int(streams.sinks.draw(0, Int64(sinks.count) - 1))
        sinks[sink].health = health
        let isLong = health == .gone && streams.sinks.isOne(in: 3)
        schedule(streams.sinks.draw(1, isLong ? 300 : 40) * SimulatedTime.second, .faultEnd(.health(sink: sink)))
    }

    private func hideSink(from gateway: SimulatedGateway) {
        let sink = Int(streams.sinks.draw(0, Int64(sinks.count) - 1))
        guard gateway.reaches[sink] else { return }
        gateway.reaches[sink] = false
        countFault(.sinkOutOfReach)
        let back = FaultEnd.reach(gateway: gateway.index, sink: sink)
        schedule(streams.sinks.draw(5, 200) * SimulatedTime.second, .faultEnd(back))
    }

    private func disturbClock(_ kind: FaultKind, of gateway: SimulatedGateway) {
        guard gateway.process != nil else { return }
        countFault(kind)
        if kind == .clockFreeze {
            gateway.clock.freeze(at: time)
        } else {
            let hours = streams.clocks.draw(-48, 48)
            gateway.clock.jump(by: hours * 3_600_000_000, at: time)
        }
        schedule(streams.clocks.draw(1, 90) * SimulatedTime.second, .faultEnd(.clock(gateway.index)))
    }

    // MARK: Relief

    func endFault(_ relief: FaultEnd) {
        switch relief {
        case .disk(let index):
            let gateway = gateways[index]
            gateway.disk.setIgnoresSyncs(false)
            gateway.disk.makeAllReadable()
            if time >= gateway.refusesUntil { gateway.disk.refuse(nil) }
        case .wake(let index): wake(gateways[index])
        case .clock(let index):
            let gateway = gateways[index]
            if !gateway.clock.isTrusted { schedule(0, gateway, .clockSynchronized) }
        case .reach(let gateway, let sink): gateways[gateway].reaches[sink] = true
        case .health(let sink): sinks[sink].health = .good
        case .network(let split): mend(split)
        }
    }

    /// Ends the fault phase. All processes, clocks and networks work again, and sinks according to the ``Ending``.
    func heal() {
        isHealed = true
        traceLine("the fault phase ends")
        for gateway in gateways {
            gateway.refusesUntil = 0
            gateway.slowUntil = 0
            gateway.isStopping = false
            gateway.disk.refuse(nil)
            gateway.disk.setIgnoresSyncs(false)
            gateway.disk.makeAllReadable()
            gateway.disk.reopen()
            gateway.reaches = gateway.reaches.map { _ in true }
            wake(gateway)
            if gateway.process == nil {
                schedule(0, .start(gateway.index))
            } else if !gateway.clock.isTrusted {
                schedule(0, gateway, .clockSynchronized)
            }
        }
        restoreConfigurations()
        let sinksReturn = gateways.count == 1 || scenario.ending == .plain
        for index in sinks.indices { sinks[index].health = sinksReturn ? .good : .gone }
        network.heal(at: time)
        heap.removeAll { happening in
            switch happening {
            case .fault, .faultEnd(.health): true
            default: false
            }
        }
    }
}
