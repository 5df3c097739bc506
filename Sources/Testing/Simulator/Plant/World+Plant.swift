import DiskSimulator
import Environment
import GatewaySetup
import Model
import Outputs
import Plant
import Rules
import TOMLConfiguration

// The plant's side: its faults, its sensors and its MQTT relays.
extension World {
    private static let plantStep = 250 * SimulatedTime.millisecond
    /// The gateways that share a broker process the messages of a failed one when they know of its failure.
    private static let standbyTime = 10 * SimulatedTime.second

    func advance(_ site: PlantSite) {
        schedule(Self.plantStep, .plant)
        var readings: [(sensor: Sensor, value: Double)] = []
        var departures: [Sensor] = []
        let known = site.judge.violations.count
        if time >= PlantSite.setUpTime {
            while let (moment, event) = site.events.first, moment <= site.plant.now {
                site.events.removeFirst()
                guard site.judge.apply(event) else { continue }
                site.note("\(event)")
                for gateway in gateways { followFaults(of: gateway, site) }
                // A relay reconnects after any power cut, also after one that ends within this step.
                for relay in site.plant.networkDevices where relay.usesMQTT && !site.plant.hasPower(relay) {
                    connect(relay, site)
                }
                passToGateway(event, site)
            }
            let output = site.judge.advance(by: .nanoseconds(Self.plantStep))
            readings = output.readings
            departures = output.departures
            reportProtections(output, site)
        }
        let holder = site.broker()
        site.address.advance(in: site.plant, now: time)
        if site.broker() != holder {
            site.note("the address answers at \(site.broker().map { "g\($0)" } ?? "no board")")
        }
        connectDevices(site)
        advanceOutputs(site)
        for (sensor, value) in readings where sensor == Plant.sump.sensor && !Plant.sump.limits.contains(value) {
            site.isFloatUp = value < Plant.sump.limits.lowerBound
        }
        publish(readings.filter { $0.sensor != Plant.sump.sensor }, site)
        for sensor in departures { publishDeparture(of: sensor, site) }
        for violation in site.judge.violations.dropFirst(known) { site.note("VIOLATED \(violation)") }
    }

    private func passToGateway(_ event: PlantEvent, _ site: PlantSite) {
        switch event {
        case .order(let order, let board): give(order, to: gateways[board], site)
        case .stateLost(let board): site.boards[board].savedRules = nil
        case .begin, .end, .set, .load: break
        }
    }

    private func followFaults(of gateway: SimulatedGateway, _ site: PlantSite) {
        let plant = site.plant
        let board = gateway.index
        var faults = Set(BoardFault.allCases.filter { plant.has($0, on: board) })
        if !plant.hasPower(board: board) { faults.insert(.powerCut) }
        let earlier = exchange(&site.boards[board].faults, with: faults)
        let begun = faults.subtracting(earlier)
        let ended = earlier.subtracting(faults)
        for other in gateways.indices {
            network[board, other].isCut =
                !plant.canSend(board: board) || !plant.canReceive(board: other)
                || plant.faults.contains(.separated(from: board, to: other))
        }
        gateway.reaches = [site.hasUplink(board)]
        if begun.contains(.powerCut) {
            crash(gateway, powerCut: true)
            if board == 0 { site.outputs = OutputMachine() }
            if !site.scenario.hasExternalBroker { site.boards[board].queue = [] }
        }
        gateway.refusesUntil = faults.contains(.readOnlyCard) ? .max : 0
        gateway.disk.refuse(faults.contains(.readOnlyCard) ? .readOnly : nil)
        if begun.contains(.stopped) { stopRules(on: gateway, site) }
        gateway.isGone = !plant.runs(board: board)
        if ended.contains(.powerCut) { gateway.clock.restart(at: time, knowsTime: !faults.contains(.noClock)) }
        if !ended.isDisjoint(with: [.powerCut, .stopped]) {
            schedule(streams.processes.draw(1000, 3000) * SimulatedTime.millisecond, .start(board))
        }
        if ended.contains(.noClock) {
            gateway.clock.trust()
            schedule(0, gateway, .clockSynchronized)
        }
        if begun.contains(.frozen), gateway.process != nil { gateway.parked = [] }
        if ended.contains(.frozen) { endFault(.wake(board)) }
    }

    // MARK: MQTT

    private func connectDevices(_ site: PlantSite) {
        let reachable = site.brokerOfDevices
        let plant = site.plant
        let hasPower = !plant.faults.contains(.blackout)
        _ = site.sensors.advance(reachable: reachable, hasPower: hasPower, now: time, random: &streams.workload)
        _ = site.display.advance(reachable: reachable, hasPower: true, now: time, random: &streams.workload)
        if !hasPower { site.unsent = [] }
        for relay in plant.networkDevices where relay.usesMQTT { connect(relay, site) }
    }

    private func connect(_ relay: PlantDevice, _ site: PlantSite) {
        let hasPower = site.plant.hasPower(relay)
        let earlier = site.relays[relay]?.connection
        let isDefaultDue = site.defaultTimerEnds[relay].map { $0 <= time } == true
        if isDefaultDue || !hasPower { site.defaultTimerEnds[relay] = nil }
        if !site.plant.isOn(relay) {
            // For a relay that starts by itself.
            site.timerEnds[relay] = site.timers[relay].map { time + $0.nanoseconds }
        } else if isDefaultDue || site.timerEnds[relay].map({ $0 <= time }) == true {
            site.see(.expired(relay))
            reportState(of: relay, site)
        }
        let reachable = site.brokerOfDevices
        let isNew = site.relays[relay, default: BrokerClient()].advance(
            reachable: reachable, hasPower: hasPower, now: time, random: &streams.workload)
        if let earlier, site.relays[relay]?.connection == nil {
            // Its will. The broker misses a relay without power after one and a half keep-alives.
            report(
                .presenceChanged, of: relay, through: earlier, after: hasPower ? 0 : 7500 * SimulatedTime.millisecond,
                site)
        }
        if isNew, let reachable {
            report(.presenceChanged, of: relay, through: reachable, after: 0, site)
            reportState(of: relay, site)
        }
    }

    private func reportProtections(_ output: Plant.Output, _ site: PlantSite) {
        for relay in output.tripped {
            site.note("\(relay.rawValue) trips")
            site.errors.insert(relay)
        }
        for relay in output.retried { site.note("\(relay.rawValue) starts by itself") }
        for relay in output.tripped + output.retried { reportState(of: relay, site) }
    }

    /// Returns `false` if the message does not reach the relay.
    ///
    /// - Parameter isOn: `nil` only asks for the state.
    func publish(isOn: Bool?, to relay: PlantDevice, from gateway: SimulatedGateway, _ site: PlantSite) -> Bool {
        guard reaches(relay, from: gateway, site), let process = gateway.process?.rules else { return false }
        if let isOn {
            if relay.link == .shelly { site.defaultTimerEnds[relay] = nil }
            site.see(.switched(relay, isOn: isOn))
            let timer = process.configuration.device(configuredAs: process.name(of: relay))?.protections.deadManTimer
            site.timers[relay] = site.bug == .timerNotSet ? nil : timer
            site.timerEnds[relay] = site.timers[relay].map { time + $0.nanoseconds }
        }
        reportState(of: relay, site)
        return true
    }

    func publish(_ order: TimerOrder, to relay: PlantDevice, from gateway: SimulatedGateway, _ site: PlantSite) {
        guard reaches(relay, from: gateway, site) else { return }
        switch order {
        case .probe: break
        case .start:
            guard site.bug != .defaultTimerNotSet, publish(isOn: true, to: relay, from: gateway, site) else { return }
            site.defaultTimerEnds[relay] = time + DefaultTimerCheck.length.nanoseconds
        case .cancel(let isOn):
            if relay.link == .tasmota { site.defaultTimerEnds[relay] = nil }
            if relay.link == .shelly, isOn { _ = publish(isOn: true, to: relay, from: gateway, site) }
        }
    }

    private func reaches(_ relay: PlantDevice, from gateway: SimulatedGateway, _ site: PlantSite) -> Bool {
        site.broker(for: gateway.index).map { $0 == site.relays[relay]?.broker } == true && site.plant.hasPower(relay)
    }

    private func reportState(of relay: PlantDevice, _ site: PlantSite) {
        if site.plant.isOn(relay) { site.errors.remove(relay) }
        // A Shelly repeats its error until it is on again.
        let hasError = relay.link == .shelly ? site.errors.contains(relay) : site.errors.remove(relay) != nil
        guard let broker = site.relays[relay]?.broker, site.bug != .relayReportsLost else { return }
        if hasError, site.bug != .tripsIgnored {
            report(.tripped("overpower"), of: relay, through: broker, after: site.delay(of: relay) - 1, site)
        }
        report(.state(isOn: site.plant.isOn(relay)), of: relay, through: broker, after: site.delay(of: relay), site)
    }

    private func report(
        _ report: RelayReport, of relay: PlantDevice, through broker: Int, after delay: Int64, _ site: PlantSite
    ) {
        for gateway in gateways where site.broker(for: gateway.index) == broker {
            schedule(delay, gateway, .rules(.report(relay, report)))
        }
    }

    /// Stands for the protocol of shared brokers, which other histories check: each message is processed once.
    private func publish(_ readings: [(sensor: Sensor, value: Double)], _ site: PlantSite) {
        for broker in site.boards.indices where !site.boards[broker].queue.isEmpty {
            guard let reader = readers(of: broker, site).first else { continue }
            for (sensor, value) in exchange(&site.boards[broker].queue, with: []) {
                schedule(0, reader, .rules(.message(sensor, value, isQueued: true)))
            }
        }
        guard let broker = site.sensors.broker else { return site.unsent += readings.filter { $0.sensor.qos > 0 } }
        let readers = withoutOutsiders(readers(of: broker, site))
        for reader in readers { site.boards[reader.index].readAt = time }
        for (sensor, value) in exchange(&site.unsent, with: []) + readings {
            site.see(.delivered(sensor: sensor.name, value: value))
            let first = Int((sensor.name.stableHash ^ scenario.seed) % UInt64(gateways.count))
            let ranked = gateways[first...] + gateways[..<first]
            guard let rank = ranked.firstIndex(where: { gateway in readers.contains { $0 === gateway } }) else {
                site.boards[broker].queue.append((sensor, value))
                continue
            }
            let takeover = ranked[..<rank].map { site.boards[$0.index].readAt + Self.standbyTime }.max() ?? time
            schedule(takeover - time, ranked[rank], .rules(.message(sensor, value, isQueued: false, arrival: time)))
        }
    }

    /// A last will from a broker's queue ends no value, so only a gateway that is connected gets it.
    private func publishDeparture(of sensor: Sensor, _ site: PlantSite) {
        guard let broker = site.sensors.broker, let reader = withoutOutsiders(readers(of: broker, site)).first
        else { return }
        site.see(.offline(sensor: sensor.name))
        schedule(0, reader, .rules(.departure(sensor)))
    }

    /// Gateways go on processing the topics of one that they have given up, until it is a member again.
    private func withoutOutsiders(_ readers: [SimulatedGateway]) -> [SimulatedGateway] {
        let members = readers.filter { reader in
            readers.contains { $0.process?.rules?.alive.contains("g\(reader.index)") == true }
        }
        return members.isEmpty ? readers : members
    }

    private func readers(of broker: Int, _ site: PlantSite) -> [SimulatedGateway] {
        gateways.filter { gateway in
            guard gateway.process != nil, gateway.parked == nil else { return false }
            if site.scenario.hasExternalBroker { return site.isOnNetwork(gateway.index) }
            return gateway.index == broker || site.isOnNetwork(gateway.index) && site.isOnNetwork(broker)
        }
    }
}
