import Duties
import Environment
import GatewayCore
import GatewaySetup
import LogFormat
import Membership
import Model
import Plant
import RingLog
import Rules
import TOMLConfiguration

/// The machines of a site in one simulated process.
final class RuleProcess {
    enum Event {
        case tick
        case observed([Reading])
        /// The sensors' last messages are on enough disks.
        case acknowledged
        case report(PlantDevice, RelayReport)
        case order(Order)
        case edit
        /// The relays that the edit removes have until then.
        case reload(deadline: Int64)
        /// An MQTT message of a sensor, and when it has reached the gateway.
        case message(Sensor, Double, isQueued: Bool, arrival: Int64? = nil)
        /// The last will of a sensor, or its third failed poll.
        case departure(Sensor)
        case history([HistoryRequest])
        case saved([UInt8], revision: UInt64)
    }

    var configuration: GatewayConfiguration
    var edition = Edition.original
    /// The state of the rules that the card has refused.
    var unsaved: [UInt8]?
    /// When the last save will be done.
    var savingUntil: Int64 = 0
    /// The owner's orders that wait for the engine's answer, by ticket.
    var orders: [UInt64: Order] = [:]
    var duties: DutyMachine
    var address: AddressMachine
    var engine: RuleEngine
    /// Without a site, says whether peers have the same series.
    var isCommon: (Series) -> Bool = { _ in false }
    var retained = RetainedSchedule()
    var isTotalOverdue = false
    /// The broker that its link has reached in the last tick, and the number of its connections.
    var link: (broker: Int?, connections: UInt64) = (nil, 0)
    /// Messages of sensors that stay at the broker until ``ticket`` is answered.
    var unread: [Reading] = []
    var ticket: Ticket?
    var ticks = 0
    /// The revision of the duties at the last tick of the rules.
    var dutyRevision: UInt64 = 0
    var alive: [String] = []
    var known: [String] = []
    var receivedPackets: UInt64 = 0
    /// The levels of the GPIO lines, as last reported.
    var float: Bool?
    var drain: Bool?
    var failedPolls: [PlantDevice: Int] = [:]
    /// The notifications that wait for the engine's answer, by ticket.
    var deliveries: [UInt64: (notifier: DutyID, delivery: Delivery)] = [:]
    var retries: [DutyID: RetrySchedule] = [:]

    init(_ configuration: GatewayConfiguration, saved: [UInt8]?, now: Duration, random: inout SeededRandom) {
        self.configuration = configuration
        duties = DutyMachine(
            name: configuration.gateway.name, run: random.next(), isAlone: configuration.cluster == nil, now: now)
        address = AddressMachine(now: now)
        engine = RuleEngine(name: configuration.gateway.name, run: random.next(), saved: saved)
    }

    func name(of relay: PlantDevice) -> String { edition.name(of: relay) }
}

// The gateways' side of the plant: it passes events to their machines, and performs the directives.
extension World {
    private static let tickInterval = 250 * SimulatedTime.millisecond
    /// The first byte of a frame for the duties or the rules. The core has no such kind.
    private static let siteFrame: UInt8 = 0x17
    private static let dutyChannel: UInt8 = 0
    private static let ruleChannel: UInt8 = 1

    func uptime(_ gateway: SimulatedGateway) -> Duration { .nanoseconds(now(gateway).nanoseconds) }

    /// The gateway whose hardware the device is; `nil` for a device of the site.
    static func board(of device: DeviceID) -> String? {
        [Plant.sump.sensor.name, PlantDevice.drain.rawValue].contains(device.rawValue) ? "g0" : nil
    }

    func startRules(on gateway: SimulatedGateway, _ site: PlantSite) {
        guard let process = gateway.process else { return }
        site.note("g\(gateway.index) starts")
        for entry in site.boards[gateway.index].quietSeries { process.core.recall(entry.stored, of: entry.owner) }
        let plan = process.core.ring.queryPlan(from: nil, to: nil, newestFirst: true, limit: 16_384, copies: true)
        for timed in plan.perform(on: gateway.disk, where: { _ in true }).readings.reversed() {
            process.core.recall(timed.stored)
        }
        let configuration = site.configuration(of: gateway.index)
        let rules = RuleProcess(
            configuration, saved: site.boards[gateway.index].savedRules, now: uptime(gateway), random: &streams.cores)
        process.rules = rules
        configureOutputs(of: configuration, site)
        reload(gateway, rules, site)
        schedule(0, gateway, .rules(.tick))
        if site.plant.has(.frozen, on: gateway.index) { gateway.parked = [] }
    }

    func perform(_ event: RuleProcess.Event, of gateway: SimulatedGateway) {
        guard let site = plant, let process = gateway.process?.rules else { return }
        switch event {
        case .tick: tick(gateway, process, site)
        case .report(let relay, let report): step(gateway, rules: .relay(process.name(of: relay), report))
        case .order(let order): submit(order, to: gateway, process)
        case .edit:
            if site.bug != .removalNotAnnounced {
                step(gateway, rules: .nextRelays(site.configuration(of: gateway.index).relays))
            }
            perform(.reload(deadline: time + RuleEngine.releaseTime.nanoseconds), of: gateway)
        case .reload(let deadline) where time < deadline && !process.engine.unreleasedRelays.isEmpty:
            schedule(50 * SimulatedTime.millisecond, gateway, .rules(event))
        case .reload: reload(gateway, process, site)
        case .message(let sensor, let value, let isQueued, let arrival):
            let timestamp = timestamp(gateway).earlier(by: Microseconds((time - (arrival ?? time)) / 1000))
            let names = sensor.name.split(separator: "/").map(String.init) + ["value"]
            let series = Series(device: DeviceID(names[0]), metric: names[1])
            process.unread.append(
                Reading(series: series, timestamp: timestamp, value: .number(value), quality: isQueued ? .stale : .good)
            )
            readSensors(at: gateway, process, site)
        case .departure(let sensor):
            let device = DeviceID(String(sensor.name.prefix { $0 != "/" }))
            let will: RuleInput = .ended(ValueEnd(of: device, at: timestamp(gateway)))
            step(gateway, rules: .inputs([sensor == Yard.inverter ? .unreachable(device, timestamp(gateway)) : will]))
        case .acknowledged: if !process.unread.isEmpty { readSensors(at: gateway, process, site) }
        case .history(let requests): step(gateway, rules: .history(requests.map { answer($0, at: gateway) }))
        case .observed(let readings):
            step(gateway, rules: .inputs(readings.map(RuleInput.stored)))
            guard let total = readings.last(where: { $0.series.description == "derived/energy" }) else { break }
            let lifetime = RetainedSchedule.lifetime(of: total, commitWindow: .seconds(1), at: timestamp(gateway))
            process.isTotalOverdue = lifetime <= .zero || !publish(total, from: gateway, site)
        case .saved(let bytes, let revision):
            process.unsaved = bytes
            writeRules(of: gateway, process, site)
            step(gateway, rules: .saved(revision: revision))
        }
    }

    private func answer(_ empty: HistoryRequest, at gateway: SimulatedGateway) -> HistoryRequest {
        guard let ring = gateway.core?.ring else { return empty }
        var request = empty
        let plan = ring.queryPlan(
            from: request.since, to: nil, newestFirst: true, limit: request.limit ?? .max, copies: true)
        for timed in plan.perform(on: gateway.disk, where: { $0 == empty.source.series }).readings.reversed()
        where timed.isTrusted {
            request.add(timed.stored.reading.value, quality: timed.stored.reading.quality, at: timed.time)
        }
        return request
    }

    func writeRules(of gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        guard !site.plant.has(.readOnlyCard, on: gateway.index), !site.plant.has(.fullCard, on: gateway.index),
            let bytes = process.unsaved.take(), site.bug != .factsNotSaved
        else { return }
        site.boards[gateway.index].savedRules = bytes
    }

    /// Submits the sensors' messages. If they wait for peers, no more are read until they are acknowledged.
    private func readSensors(at gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        let isCardSound =
            !site.plant.has(.readOnlyCard, on: gateway.index) && !site.plant.has(.fullCard, on: gateway.index)
        guard scenario.acks > 1, gateways.count > 1, isCardSound, gateway.withCore({ !$0.isMemoryOnly }) == true else {
            return submit(exchange(&process.unread, with: []), at: gateway)
        }
        guard process.ticket == nil, !process.unread.isEmpty else { return }
        process.ticket = Ticket(nextTicket)
        nextTicket += 1
        let entries = exchange(&process.unread, with: []).map { Entry([$0]) }
        step(gateway, .submitted(Submission(entries: entries, window: .zero, ticket: process.ticket)))
    }

    /// Returns `false` if the ticket is not for the messages of a plant's sensors.
    func acknowledgeSensors(_ ticket: Ticket, of gateway: SimulatedGateway) -> Bool {
        guard gateway.process?.rules?.ticket == ticket else { return false }
        gateway.process?.rules?.ticket = nil
        schedule(0, gateway, .rules(.acknowledged))
        return true
    }

    func submit(_ readings: [Reading], at gateway: SimulatedGateway, window: Duration = .seconds(1)) {
        step(gateway, .submitted(Submission(entries: readings.map { Entry([$0]) }, window: window)))
    }

    private func tick(_ gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        schedule(Self.tickInterval + streams.processes.draw(0, 5) * SimulatedTime.millisecond, gateway, .rules(.tick))
        process.ticks += 1
        followMembers(of: gateway, process)
        if let due = process.duties.nextTick, due <= uptime(gateway) { step(gateway, duties: .tick) }
        if process.ticks.isMultiple(of: 4) { pollInputs(from: gateway, process, site) }
        let hasNewDuties =
            exchange(&process.dutyRevision, with: process.duties.revision) != process.duties.revision
        if hasNewDuties || process.engine.nextTick <= uptime(gateway) { step(gateway, rules: .tick) }
        if site.scenario.hasSite { renewLease(of: gateway, process, site) }
        useDevices(from: gateway, process, site)
        publishOverdueTotal(from: gateway, process, site)
        guard process.ticks.isMultiple(of: 4) else { return }
        var handicap: Handicap = gateway.clock.isTrusted ? [] : .noTime
        if !hasDisk(gateway, process) { handicap.insert(.noDisk) }
        step(gateway, duties: .handicap(handicap))
        guard process.ticks.isMultiple(of: 40) else { return }
        writeRules(of: gateway, process, site)
        if site.scenario.hasNursery, let core = gateway.core {
            site.boards[gateway.index].quietSeries = (core.latest.allEntries + core.copiedLatest.allEntries).filter {
                $0.stored.reading.series.description == Nursery.float.name
            }
        }
        if let recording = site.recording {
            let status = conditions(of: gateway, process).sorted { $0.severity > $1.severity }
            let now = gateway.clock.timestamp(time, jitter: 0)
            recording.add(
                status: process.engine.diagnosis(at: now).explained(status, wall: now.wall), of: gateway.index, at: time
            )
        }
        step(gateway, rules: .faultCheck(conditionsBesideRules(of: gateway, process)))
    }

    /// Gives the rules what the daemon looks up once a second.
    private func pollInputs(from gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        let hasLink = site.broker(for: gateway.index) != nil
        let unreached = site.plant.networkDevices.filter { $0.usesMQTT && !hasLink }.map {
            (process.name(of: $0), "the broker does not answer")
        }
        if site.scenario.hasExternalBroker, hasLink, process.duties.presentPeers.isEmpty {
            step(gateway, rules: .answered)
        }
        step(gateway, rules: .readiness(Dictionary(uniqueKeysWithValues: unreached)))
        if process.engine.needsRing(at: timestamp(gateway)) {
            step(gateway, rules: .ring(snapshot(of: gateway)))
        }
    }

    private func hasDisk(_ gateway: SimulatedGateway, _ process: RuleProcess) -> Bool {
        process.unsaved == nil && gateway.withCore { !$0.isMemoryOnly } == true
    }

    func conditions(of gateway: SimulatedGateway, _ process: RuleProcess) -> [Condition] {
        conditionsBesideRules(of: gateway, process) + process.engine.conditions
    }

    private func conditionsBesideRules(of gateway: SimulatedGateway, _ process: RuleProcess) -> [Condition] {
        let missing = process.known.filter { !process.alive.contains($0) && plant?.bug != .deathsNotReported }.map {
            Condition(.peerMissing, $0, "")
        }
        let unreadable = [PlantDevice.heater, .meter].filter { process.failedPolls[$0, default: 0] >= 3 }.map(
            process.name
        ).map {
            Condition(.deviceUnreadable, $0, "no message of device \($0) can be read")
        }
        let disk = hasDisk(gateway, process) ? [] : [Condition(.diskNotWritable, "", "the card cannot be written")]
        return missing + unreadable + disk
    }

    private func followMembers(of gateway: SimulatedGateway, _ process: RuleProcess) {
        let members = gateway.withCore { $0.cluster?.membership.members ?? [] } ?? []
        let alive = members.filter(\.state.isPresent).map(\.identity.name).sorted()
        let known = members.map(\.identity.name).sorted()
        guard alive != process.alive || known != process.known else { return }
        process.alive = alive
        process.known = known
        step(gateway, duties: .peers(alive: alive, known: known))
    }

    private func renewLease(of gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        // Devices ask for the address, or send to it, every few seconds.
        if site.plant.receivesFrames(board: gateway.index), process.ticks.isMultiple(of: 20) {
            process.receivedPackets += 1
        }
        let hasClients = site.sensors.connection == gateway.index
        if process.duties.presentPeers.isEmpty, site.sensors.broker == gateway.index, process.ticks.isMultiple(of: 8) {
            step(gateway, rules: .answered)
        }
        let look = AddressMachine.Look(
            isServing: true, hasDisk: hasDisk(gateway, process),
            isHolder: site.address.isMaster(gateway.index), receivedPackets: process.receivedPackets,
            hasClients: hasClients)
        let (state, lease) = process.address.step(look, duties: process.duties, now: uptime(gateway))
        step(gateway, duties: .address(state))
        if process.address.priority != .inherited {
            site.address.areSenior[gateway.index] = process.address.priority == .senior
        }
        switch lease {
        case .unchanged: break
        case .renewed: site.address.leases[gateway.index] = time + AddressMachine.leaseTime.nanoseconds
        case .revoked: site.address.leases[gateway.index] = 0
        }
    }

    func snapshot(of gateway: SimulatedGateway) -> RingSnapshot {
        guard let core = gateway.core, plant?.bug != .storedValuesLost else { return RingSnapshot() }
        let name = "g\(gateway.index)"
        let hasSite = plant?.scenario.hasSite == true
        let owners = core.owners(node: NodeID(high: 0, low: 0), name: name)
        return RingSnapshot(of: core, owners: owners, boot: gateway.clock.boot) { series, owner in
            let isCommon =
                hasSite
                ? Self.board(of: series.device) == nil
                : owner == name || gateway.process?.rules?.isCommon(series) == true
            return isCommon ? .common : .ofItsBoard
        }
    }

    // MARK: Directives

    func step(_ gateway: SimulatedGateway, duties event: DutyMachine.Event) {
        for directive in gateway.process?.rules?.duties.step(event, now: uptime(gateway)) ?? [] {
            switch directive {
            case .send(let bytes, let peer): send(bytes, on: Self.dutyChannel, from: gateway, to: peer)
            case .begin(let duty): plant?.note("g\(gateway.index) takes \(duty.name)")
            case .end(let duty): plant?.note("g\(gateway.index) gives up \(duty.name)")
            }
        }
    }

    func step(_ gateway: SimulatedGateway, rules event: RuleEngine.Event) {
        guard let site = plant, let process = gateway.process?.rules else { return }
        let directives = process.engine.step(
            event, duties: process.duties, at: gateway.clock.timestamp(time, jitter: 0))
        site.recording?.add(event, directives, of: gateway.index, at: time)
        if let machine = process.engine.brokenInvariant { fail(.invariantsHold, gateway, machine) }
        for directive in directives {
            switch directive {
            case .send(let bytes, let peer):
                guard site.bug?.losesMessage(ofKind: bytes[0]) != true else { break }
                self.send(bytes, on: Self.ruleChannel, from: gateway, to: peer)
            case .store(let readings, let isUrgent):
                submit(readings, at: gateway, window: isUrgent ? .zero : .seconds(1))
            case .save(let bytes, let revision):
                let length = (site.plant.has(.slowCard, on: gateway.index) ? 8000 : 20) * SimulatedTime.millisecond
                process.savingUntil = max(process.savingUntil + 1, time + length)
                schedule(process.savingUntil - time, gateway, .rules(.saved(bytes, revision: revision)))
            case .readHistory(let all): schedule(50 * SimulatedTime.millisecond, gateway, .rules(.history(all)))
            case .alarm(let change): site.note("g\(gateway.index): \(change.text)")
            case .audit(let line):
                site.note("g\(gateway.index): \(line.device) \(line.text), for \(line.source)")
                let series = Series(device: DeviceID(line.device), metric: "command")
                submit([Reading(series: series, timestamp: timestamp(gateway), value: .text(line.text))], at: gateway)
            case .switchRelay(let device, let isOn, let isForced): send(isOn: isOn, to: device, isForced: isForced)
            case .renewTimer(let device): if site.bug != .timerNotRenewed { send(isOn: true, to: device) }
            case .defaultTimer(let device, let order):
                if let relay = relay(named: device) { publish(order, to: relay, from: gateway, site) }
            case .askRelay(let device): send(isOn: nil, to: device)
            case .askSensor(let series):
                // The others cannot be asked.
                let sensor: Sensor? = [Plant.tank.sensor, Nursery.thermometer].first {
                    $0.name.prefix { $0 != "/" } == series.device.rawValue
                }
                guard let sensor, let broker = site.sensors.broker, site.broker(for: gateway.index) == broker else {
                    break
                }
                site.judge.ask(sensor)
            case .duties(let event): step(gateway, duties: event)
            case .answer(let ticket, let refusal):
                if let order = process.orders.removeValue(forKey: ticket) {
                    complete(order, refusal: refusal, at: gateway, site)
                } else {
                    deliver(ticket, from: gateway, process, site)
                }
            // The plant's rules use commands only for a relay that no gateway has.
            case .command(let words): site.note("g\(gateway.index) finds nobody for \(words)")
            }
        }

        func relay(named device: String) -> PlantDevice? {
            guard process.configuration.device(configuredAs: device) != nil else { return nil }
            return (site.scenario.relays + [.drain]).first { process.name(of: $0) == device }
        }

        func send(isOn: Bool?, to device: String, isForced: Bool = false) {
            guard let relay = relay(named: device) else { return }
            _ = self.send(isOn: isOn, to: relay, isForced: isForced, from: gateway, site)
        }
    }

    /// Returns `false` if the relay does not get it.
    ///
    /// - Parameter isOn: `nil` only asks for the state.
    func send(
        isOn: Bool?, to relay: PlantDevice, isForced: Bool = false, from gateway: SimulatedGateway, _ site: PlantSite
    ) -> Bool {
        switch (relay.link, isOn) {
        case (.tasmota, _), (.shelly, _): publish(isOn: isOn, to: relay, from: gateway, site)
        case (.modbus, let isOn?): switchHeater(isOn: isOn, from: gateway, site)
        case (.gpio, let isOn?): switchDrain(isOn: isOn, isForced: isForced, from: gateway, site)
        case (_, nil): false
        }
    }

    // MARK: Peers

    private func send(_ bytes: [UInt8], on channel: UInt8, from gateway: SimulatedGateway, to peer: String) {
        guard gateway.process?.rules?.alive.contains(peer) == true, let index = Int(peer.dropFirst()) else { return }
        send(frame: [Self.siteFrame, channel] + bytes, from: gateway, to: addresses[index])
    }

    /// Returns `false` if the frame is for the core.
    func receiveSiteFrame(_ frame: [UInt8], from sender: PeerAddress, at gateway: SimulatedGateway) -> Bool {
        guard let process = gateway.process?.rules, frame.first == Self.siteFrame, let index = places[sender] else {
            return false
        }
        let peer = "g\(index)"
        let bytes = Array(frame.dropFirst(2))
        guard process.alive.contains(peer) else { return true }
        if frame[1] == Self.dutyChannel {
            step(gateway, duties: .message(bytes, from: peer))
        } else {
            step(gateway, rules: .message(bytes, from: peer))
        }
        return true
    }
}
