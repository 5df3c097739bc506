import Duties
import Environment
import GatewayCore
import GatewaySetup
import Model
import Plant
import Rules
import TOMLConfiguration

// What the publishing link, the drivers and the notifiers of a simulated gateway do.
extension World {
    /// The limit of a Modbus response.
    private static let modbusTimeout = SimulatedTime.second

    /// Call it four times a second. It does the work whose duties the gateway holds.
    func useDevices(from gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        if process.ticks.isMultiple(of: 4) { poll(.meter, from: gateway, process, site) }
        if process.ticks.isMultiple(of: 4), gateway.index == 0, site.plant.example == nil {
            readLines(of: gateway, process, site)
        }
        if process.ticks.isMultiple(of: 8) { poll(.heater, from: gateway, process, site) }
        for notifier in process.configuration.monitoring.notifiers {
            beginDelivery(for: process.configuration.duty(of: notifier).id, from: gateway, process)
            guard process.ticks.isMultiple(of: 20), let duty = process.configuration.heartbeatDuty(of: notifier)?.id,
                process.duties.holds(duty), reachesReceiver(for: duty, from: gateway, site)
            else { continue }
            let hasFault = conditions(of: gateway, process).contains { $0.severity > .warning }
            site.see(
                .heartbeat(isOK: !hasFault && (!process.engine.hasFaultOfPeer || site.bug == .faultsOfPeersIgnored)))
        }
    }

    // MARK: The retained total

    /// Returns `false` if the gateway has no connection to a broker.
    func publish(_ total: Reading, from gateway: SimulatedGateway, _ site: PlantSite) -> Bool {
        guard let broker = site.broker(for: gateway.index) else { return false }
        if broker == site.display.broker, let value = total.value.asNumber { site.see(.total(value)) }
        return true
    }

    func publishOverdueTotal(from gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        let broker = site.broker(for: gateway.index)
        if exchange(&process.link.broker, with: broker) != broker, broker != nil { process.link.connections += 1 }
        let isSettled = process.retained.step(
            presentPeers: process.duties.presentPeers, hasKnownPeers: !process.known.isEmpty,
            connections: process.link.connections, now: uptime(gateway))
        guard isSettled, broker != nil, exchange(&process.isTotalOverdue, with: false), let core = gateway.core else {
            return
        }
        let values = core.newestValues(
            among: core.latest.allEntries + core.copiedLatest.allEntries,
            owners: core.owners(node: NodeID(high: 0, low: 0), name: ""), isOfSite: { _, _ in true })
        for value in values where value.reading.series.device == .derived && value.entry.owner == nil {
            _ = publish(value.reading, from: gateway, site)
        }
    }

    // MARK: GPIO

    private func readLines(of gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        let series = Series(device: DeviceID(Plant.sump.sensor.name), metric: "level")
        let reading = Reading(series: series, stamp: stamp(gateway), value: .flag(site.isFloatUp))
        if exchange(&process.float, with: site.isFloatUp) != site.isFloatUp {
            submit([reading], at: gateway)
        } else if site.bug != .steadyLinesIgnored {
            step(gateway, rules: .inputs([.lineRead(reading)]))
        }
        let isOn = site.plant.isOn(.drain)
        if exchange(&process.drain, with: isOn) != isOn {
            step(gateway, rules: .relay(PlantDevice.drain.rawValue, .state(isOn: isOn)))
        }
    }

    func switchDrain(isOn: Bool, from gateway: SimulatedGateway, _ site: PlantSite) {
        let wasOn = site.plant.isOn(.drain)
        var report = RelayReport.state(isOn: isOn)
        if !isOn, wasOn, site.plant.now - site.drainStartedAt < PlantRules.shortestDrain {
            if site.bug != .minimumTimeEndsDemand { report = .postponed("it waits for min_on") }
        } else {
            if isOn, !wasOn { site.drainStartedAt = site.plant.now }
            site.see(.switched(.drain, isOn: isOn))
            gateway.process?.rules?.drain = isOn
        }
        schedule(SimulatedTime.millisecond, gateway, .rules(.engine(.relay(PlantDevice.drain.rawValue, report))))
    }

    // MARK: Modbus

    private func poll(_ device: PlantDevice, from gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite)
    {
        let configuration = process.configuration
        guard let duty = configuration.device(configuredAs: device.rawValue).flatMap(configuration.duty(of:))?.id,
            process.duties.holds(duty)
        else { return process.failedPolls[device] = 0 }
        let id = DeviceID(device.rawValue)
        let hasReached = site.isOnNetwork(gateway.index) && site.plant.hasPower(device)
        step(gateway, duties: .attempt(duty, hasReached: hasReached))
        process.failedPolls[device] = hasReached ? 0 : process.failedPolls[device, default: 0] + 1
        if process.failedPolls[device] == 3, site.bug != .failedPollsIgnored {
            step(gateway, rules: .inputs([.unreachable(id, stamp(gateway))]))
        }
        guard hasReached else { return }
        guard device == .heater else {
            let series = Series(device: id, metric: "power", unit: "kW")
            return submit(
                [Reading(series: series, stamp: stamp(gateway), value: .number(site.plant.power))], at: gateway)
        }
        let isOn = site.plant.isOn(device)
        if site.bug != .coilStatesIgnored { step(gateway, rules: .relay(device.rawValue, .state(isOn: isOn))) }
        submit(
            [Reading(series: Series(device: id, metric: "coil"), stamp: stamp(gateway), value: .flag(isOn))],
            at: gateway)
    }

    func switchHeater(isOn: Bool, from gateway: SimulatedGateway, _ site: PlantSite) {
        let hasReached = site.isOnNetwork(gateway.index) && site.plant.hasPower(.heater)
        if hasReached { site.see(.switched(.heater, isOn: isOn)) }
        let report = hasReached ? RelayReport.state(isOn: isOn) : .refused("it does not answer")
        schedule(
            hasReached ? 10 * SimulatedTime.millisecond : Self.modbusTimeout, gateway,
            .rules(.engine(.relay(PlantDevice.heater.rawValue, report))))
    }

    // MARK: Notifiers

    private func beginDelivery(for notifier: DutyID, from gateway: SimulatedGateway, _ process: RuleProcess) {
        let ticket = notifier.rawValue
        guard process.duties.holds(notifier), process.deliveries[ticket] == nil,
            process.retries[notifier]?.at ?? 0 <= time,
            let delivery = process.engine.nextDelivery(for: notifier, at: stamp(gateway))
        else { return }
        process.deliveries[ticket] = (notifier, delivery)
        step(gateway, rules: .sending(delivery, ticket: ticket))
    }

    func deliver(_ ticket: UInt64, from gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        guard let (notifier, delivery) = process.deliveries.removeValue(forKey: ticket) else { return }
        let members = delivery.members
        guard reachesReceiver(for: notifier, from: gateway, site) else {
            if site.bug == .finishedWithoutDelivery { step(gateway, rules: .finished(delivery, isDelivered: true)) }
            let failures = process.retries[notifier]?.failures ?? 0
            process.retries[notifier] = (failures + 1, time + min(1 << min(failures, 8), 60) * SimulatedTime.second)
            return
        }
        process.retries[notifier] = nil
        site.note("g\(gateway.index) delivers \(members["text"] ?? "")")
        site.see(.message(members["text"] ?? ""))
        if let sighting = Sighting(notification: members, boards: gateways.map { "g\($0.index)" }) {
            site.see(sighting)
        }
        step(gateway, rules: .finished(delivery, isDelivered: true))
    }

    private func reachesReceiver(for duty: DutyID, from gateway: SimulatedGateway, _ site: PlantSite) -> Bool {
        let hasReached = site.hasUplink(gateway.index)
        step(gateway, duties: .attempt(duty, hasReached: hasReached))
        if hasReached { step(gateway, rules: .answered) }
        return hasReached
    }
}
