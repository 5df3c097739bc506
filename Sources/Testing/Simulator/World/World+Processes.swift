import DiskSimulator
import Environment
import GatewayCore
import KeySelection
import LogFormat
import Model
import RingLog
import Uploads

extension World {
    func start(_ gateway: SimulatedGateway) {
        guard gateway.process == nil, !gateway.isGone, !gateway.hasLeft else { return }
        // A process that waits for its disk ends only when the disk continues, and the next process starts after that.
        guard time >= gateway.hangsUntil else { return schedule(gateway.hangsUntil - time, .start(gateway.index)) }
        gateway.run += 1
        gateway.runStartedAt = time
        gateway.isStopping = false
        gateway.diskFaultsLeft = 2
        gateway.parked = nil
        traceLine("start \(gateway.index), life \(gateway.run)")
        var ring: RingLog
        do throws(RingError) {
            var options = ringOptions
            if has(.unboundedBuffer) { options.pendingBytes *= 100 }
            if has(.foreignGeometry), gateway.run > 1 {
                options.geometry = Geometry(segmentBytes: 128 << 10, blockBytes: 16 << 10)
            }
            ring = try RingLog.open(disk: gateway.disk, options: options, using: &streams.cores).ring
        } catch {
            guard gateway.history.isUnreliable else { return fail(.startsAlways, gateway, error.description) }
            // As the daemon does: a ring that cannot be opened is set aside, and a new one is created.
            traceLine("gateway \(gateway.index) sets its ring aside: \(error)")
            loseDisk(of: gateway, to: SimulatedDisk(size: gateway.disk.size))
            do throws(RingError) {
                ring = try RingLog.open(disk: gateway.disk, options: ringOptions, using: &streams.cores).ring
            } catch { return fail(.startsAlways, gateway, error.description) }
        }
        resume(gateway, on: ring)
    }

    private func resume(_ gateway: SimulatedGateway, on ring: RingLog) {
        gateway.recording?.start(ring)
        var settings = GatewayCore.Settings()
        settings.accountReadings = scenario.accountReadings
        settings.accountWindow = .seconds(scenario.accountSeconds)
        settings.scrubInterval = Self.scrubInterval
        settings.clockWait = has(.hastyClock) ? .seconds(1) : Self.clockWait
        if scenario.retention == .downsample { settings.downsampleWindow = Self.downsampleWindow }
        let uploads = uploads(of: gateway)
        let setup = clusterSetup(gateway, on: ring, sinks: uploads.count)
        let seed = has(.sameDice) ? 1 : streams.cores.next()
        let setups = uploads.map { sink in
            has(.silentEviction) || has(.hastyExpiry)
                ? GatewayCore.SinkSetup(name: sink.name, isRequired: false, settings: sink.settings) : sink
        }
        let (core, directives) = GatewayCore.resume(
            ring: ring, disk: gateway.disk, sinks: setups, settings: settings, random: SeededRandom(seed: seed),
            boot: gateway.clock.boot,
            cluster: setup, now: now(gateway))
        gateway.process = SimulatedProcess(core)
        if let setup { gateway.process?.core.storeIdentity(setup.node, name: setup.name) }
        openConnections(of: gateway)
        checkStart(gateway)
        checkStarted(gateway)
        act(directives, of: gateway)
        loadKeys(of: gateway)
        openSiteLink(of: gateway)
        checkAll(gateway)
        if let plant { return startRules(on: gateway, plant) }
        guard !gateway.clock.isTrusted else { return }
        schedule(streams.clocks.draw(1, 90) * SimulatedTime.second, .faultEnd(.clock(gateway.index)))
    }

    /// Time that readings without a valid time wait for the clock.
    static let clockWait = Duration.seconds(30)
    /// Allows one or two passes between the repairs and the end of a run.
    static let scrubInterval = Duration.seconds(120)

    func now(_ gateway: SimulatedGateway) -> MonotonicInstant { gateway.clock.now(time) }

    /// Ends a process without warning. A power cut also loses what the disk had not written.
    func crash(_ gateway: SimulatedGateway, powerCut: Bool, absence: Int64 = 0) {
        guard gateway.process != nil else { return }
        traceLine("\(powerCut ? "power cut" : "crash") of \(gateway.index)")
        if powerCut {
            gateway.hangsUntil = 0
            gateway.disk = afterPowerCut(gateway)
            let knowsTime = !scenario.faults.contains(.clock1970) || streams.clocks.isOne(in: 2) || isHealed
            gateway.clock.restart(at: time, knowsTime: knowsTime)
            if !knowsTime { countFault(.clock1970) }
        } else {
            gateway.disk.reopen()
        }
        if time < gateway.refusesUntil { gateway.disk.refuse(.readOnly) }
        end(gateway, absence: absence)
    }

    private func afterPowerCut(_ gateway: SimulatedGateway) -> SimulatedDisk {
        let style = streams.disk.draw(0, scenario.faults.contains(.tornSectors) ? 4 : 3)
        let kept = streams.disk.draw(0, 40)
        if style == 4 { countFault(.tornSectors) }
        return gateway.disk.afterPowerCut(fates: { index in
            switch style {
            case 0: .lost
            case 1: index < kept ? .kept : .lost
            case 2: index >= kept ? .kept : .lost
            case 3: streams.disk.isOne(in: 2) ? .kept : .lost
            default: .torn(Int(streams.disk.draw(0, 512)))
            }
        })
    }

    func end(_ gateway: SimulatedGateway, absence: Int64 = 0) {
        // Peers rely on the copies that this disk got since the last periodic check.
        noteHoldings(gateway)
        noteTrouble(of: gateway)
        gateway.openTickets = []
        gateway.process = nil
        gateway.leaving = nil
        gateway.isAnnounced = false
        gateway.unsynced = []
        gateway.run += 1
        gateway.parked = nil
        closeConnections(of: gateway)
        closeSiteLink(of: gateway)
        schedule(streams.processes.draw(0, 5) * SimulatedTime.second + absence, .start(gateway.index))
    }

    func stop(_ gateway: SimulatedGateway) {
        guard gateway.process != nil, gateway.parked == nil, hasStampedLinkStopped(of: gateway) else { return }
        stopSiteLink(of: gateway)
        gateway.isStopping = true
        step(gateway, .stopping)
    }

    /// Replaces the disk. Readings that only the old one had are lost.
    func loseDisk(of gateway: SimulatedGateway, to disk: SimulatedDisk) {
        reference.forgetDisk(gateway.index)
        gateway.disk = disk
        giveKeys(to: gateway)
        gateway.history.wasRolledBack = true
        gateway.storedByDevice = [:]
        gateway.refusedByDevice = [:]
    }

    // MARK: Steps

    func step(_ gateway: SimulatedGateway, _ event: GatewayEvent) {
        guard let process = gateway.process else { return }
        let first = process.core.ring.nextOffset
        let directives = process.core.step(event, now: now(gateway))
        if case .submitted(let submission) = event, let ticket = submission.ticket {
            let offsets = first..<max(first, process.core.ring.nextOffset)
            gateway.openTickets.append(OpenTicket(ticket: ticket, since: time, offsets: offsets))
        }
        if process.core.isMemoryOnly { gateway.history.wasMemoryOnly = true }
        if case .written = event { recordCommit(gateway) }
        act(directives, of: gateway)
        if case .written = event {
            recordWindows(of: gateway)
            noteHoldings(gateway)
        }
        checkStep(gateway)
        if gateway.isStopping, gateway.process?.core.isQuiet ?? false { end(gateway) }
    }

    func deliver(_ event: ProcessEvent, to gateway: SimulatedGateway, life: Int) {
        guard gateway.run == life, let process = gateway.process else { return }
        if gateway.parked != nil {
            gateway.parked?.append(event)
            return
        }
        if postponeIfHung(event, of: gateway) { return }
        switch event {
        case .written(let plan): finish(plan, of: gateway)
        case .maintained(let plan): step(gateway, .maintained(plan.perform(on: gateway.disk)))
        case .tallied(let plan): step(gateway, .tallied(plan.perform(on: gateway.disk)))
        case .read(let sink, let request, let source): read(sink, request, source, of: gateway)
        case .sent(let sink, let id, let outcome, let devices):
            if has(.oldMemory), process.core.isQuiet {
                if isTurn(7), let old = gateway.oldCore {
                    process.core = old
                    gateway.oldCore = nil
                } else if gateway.oldCore == nil {
                    gateway.oldCore = process.core
                }
            }
            endSend(to: sink, of: process)
            step(gateway, .sent(sink: sink, id, outcome, devices))
            checkWatermark(gateway, sink)
            exchangeUploads(of: gateway)
        case .tick(let number): if number == gateway.tickNumber { step(gateway, .tick) }
        case .datagram(let bytes, let sender): step(gateway, .datagram(bytes, from: sender))
        case .frame(let bytes, let sender):
            if !receiveSiteFrame(bytes, from: sender, at: gateway) { step(gateway, .frame(bytes, from: sender)) }
        case .unreachable(let peer):
            lostStream(of: gateway, to: peer)
            step(gateway, .unreachable(peer))
        case .worked(let work): step(gateway, .readCompleted(work.perform(on: gateway.disk, cache: &process.blocks)))
        case .storeKeys(let keys, let version): storeKeys(keys, version: version, of: gateway)
        case .clockSynchronized:
            gateway.clock.trust()
            step(gateway, .clockTrusted(gateway.clock.anchor(time)))
        case .link(let source, let turn): takeTurn(gateway, source, turn)
        case .site(let event): perform(event, of: gateway)
        case .rules(let event): perform(event, of: gateway)
        }
    }

    // MARK: Directives

    func act(_ directives: [GatewayDirective], of gateway: SimulatedGateway) {
        for directive in directives {
            switch directive {
            case .write(let plan): begin(plan, of: gateway)
            case .maintain(let plan):
                schedule(streams.disk.draw(1, 400) * SimulatedTime.millisecond, gateway, .maintained(plan))
            case .tally(let plan):
                schedule(streams.disk.draw(1, 400) * SimulatedTime.millisecond, gateway, .tallied(plan))
            case .left: gateway.isAnnounced = true
            case .storeKeys(let keys, let version):
                let delay = streams.faults[FaultKind.keyRotation.rawValue].draw(1, 200) * SimulatedTime.millisecond
                schedule(delay, gateway, .storeKeys(keys, version: version))
            case .peersWithPrimaryKey(let peers): gateway.link.setPeersWithFirstKey(peers)
            case .brokers(let news): if site != nil { schedule(0, gateway, .site(.news(news))) }
            case .query: break
            case .acknowledge(let tickets): if !(has(.lostTicket) && isTurn(10)) { acknowledge(tickets, of: gateway) }
            case .stored(let readings): stored(readings, at: gateway)
            case .observed(let readings):
                if plant != nil { schedule(0, gateway, .rules(.observed(readings.map(\.reading)))) }
            case .notStored(let readings): if plant != nil { schedule(0, gateway, .rules(.observed(readings))) }
            case .send(let sink, let request, let source):
                gateway.process?.sends.append(sink)
                trace.note(request.log.rawValue ^ request.range.lowerBound.rawValue << 8 ^ UInt64(sink))
                checkSend(request, of: gateway)
                traceLine("gateway \(gateway.index) sends \(request.range) of \(request.log) to sink \(sink)")
                guard uploads(gateway) else {
                    schedule(0, gateway, .sent(sink: sink, request.id, Self.noUploader, nil))
                    break
                }
                let delay = streams.sinks.draw(0, 50) * SimulatedTime.millisecond
                schedule(delay, gateway, .read(sink: sink, request, source))
            case .datagram(let bytes, let peer): send(datagram: bytes, from: gateway, to: peer)
            case .frame(let bytes, let peer): send(frame: bytes, from: gateway, to: peer)
            case .read(let work):
                schedule(streams.disk.draw(1, 30) * SimulatedTime.millisecond, gateway, .worked(work))
            case .wake(let moment):
                gateway.tickNumber += 1
                schedule(gateway.clock.moment(of: moment) - time, gateway, .tick(gateway.tickNumber))
            case .report(let report): traceLine("gateway \(gateway.index) reports: \(report.text)")
            }
        }
    }

    /// Performs the writes of a plan at once. The sync follows later, and may fail.
    private func begin(_ plan: WritePlan, of gateway: SimulatedGateway) {
        trace.note(plan.id << 32 | UInt64(plan.bytes))
        recordCut(gateway)
        let isSlow = time < gateway.slowUntil
        let delay = isSlow ? streams.disk.draw(1, 6000) : streams.disk.draw(1, 40)
        schedule(delay * SimulatedTime.millisecond, gateway, .written(plan))
        gateway.pendingResult = .success(())
        for write in plan.writes {
            do throws(DiskError) { try gateway.disk.write(write.bytes, at: write.position) } catch {
                gateway.pendingResult = .failure(error)
                return
            }
        }
    }

    private func finish(_ plan: WritePlan, of gateway: SimulatedGateway) {
        var result = gateway.pendingResult
        if case .success = result {
            do throws(DiskError) {
                if !has(.unsyncedCommit) { try gateway.disk.sync() }
            } catch { result = .failure(error) }
        }
        if case .success = result, !gateway.unsynced.isEmpty, gateway.disk.pendingSectors == 0 {
            for key in gateway.unsynced {
                guard let book = reference.logHistory(key.log),
                    gateway.holdings[key.log]?.contains(Offset(key.offset)) ?? false
                else { continue }
                book.readings[Int(key.offset)]?.flags.insert(.durable)
                book.readings[Int(key.offset)]?.disks |= gateway.bit
            }
            gateway.unsynced = []
        }
        switch result {
        case .success: gateway.process?.syncedAt = time
        case .failure(let error):
            noteCardFailure(of: gateway)
            let segments = plan.writes.map { $0.position / ringOptions.geometry.segmentBytes }
            if error.code == .failed { gateway.process?.failedSegments.formUnion(segments) }
        }
        step(gateway, .written(plan.id, result))
    }

    private func acknowledge(_ tickets: [Ticket], of gateway: SimulatedGateway) {
        for ticket in tickets {
            trace.note(ticket.rawValue)
            checkDisks(of: ticket, at: gateway)
            if acknowledgeSite(ticket, of: gateway) || acknowledgeSensors(ticket, of: gateway) { continue }
            guard let index = gateway.sources.firstIndex(where: { $0.ticket == ticket }) else {
                return fail(.answersOnce, gateway, "no source waits for ticket \(ticket.rawValue)")
            }
            acknowledge(gateway, index)
        }
    }

    private func stored(_ readings: [StoredReading], at gateway: SimulatedGateway) {
        let isInMemory = gateway.process?.core.isMemoryOnly ?? false
        for reading in readings {
            recordReading(reading, from: gateway)
            guard let book = reference.logHistory(reading.log) else { continue }
            let place = Int(reading.offset.rawValue)
            if isInMemory {
                book.readings[place]?.flags.insert(.fromMemory)
            } else {
                book.readings[place]?.flags.insert(.durable)
                book.readings[place]?.disks |= gateway.bit
                // Recorded at once, so that the next look notices if the reading is lost before it.
                let next = reading.offset.advanced(by: 1)
                gateway.holdings[reading.log, default: OffsetRanges()].insert(reading.offset..<next)
                count(book, place)
                noteArrival(book, place, at: gateway)
            }
        }
        guard !isInMemory, let first = readings.first, let last = readings.last,
            let book = reference.logHistory(first.log)
        else { return }
        let offsets = Int(first.offset.rawValue)...Int(last.offset.rawValue)
        reference.fresh.append(OwnCommit(book: book, offsets: offsets, storedAt: time))
    }
}
