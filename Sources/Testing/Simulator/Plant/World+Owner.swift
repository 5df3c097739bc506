import Catalogue
import Devices
import Duties
import Environment
import GatewaySetup
import Model
import Plant
import Rules
import TOMLConfiguration

// What the command line, the web UI and systemd do with the owner's orders.
extension World {
    func give(_ order: Order, to gateway: SimulatedGateway, _ site: PlantSite) {
        switch order {
        case .edit, .adjust:
            // Each board follows in its own time.
            for gateway in gateways {
                site.boards[gateway.index].edition = site.plant.edition
                schedule(streams.processes.draw(0, 2000) * SimulatedTime.millisecond, gateway, .rules(.edit))
            }
        case .command(let relay, _): schedule(0, executor(for: relay, askedAt: gateway), .rules(.order(order)))
        case .override, .endOverride, .reset, .acknowledge: schedule(0, gateway, .rules(.order(order)))
        }
    }

    /// Commands for a protected relay go to the gateway that switches it.
    private func executor(for relay: PlantDevice, askedAt gateway: SimulatedGateway) -> SimulatedGateway {
        guard let process = gateway.process?.rules,
            process.configuration.device(configuredAs: process.name(of: relay))?.protections.isEmpty == false
        else { return gateway }
        let holders = process.duties.holders(of: Duty.relay(process.name(of: relay)).id)
        return gateways.first { holders.contains("g\($0.index)") && $0.parked == nil } ?? gateway
    }

    func submit(_ order: Order, to gateway: SimulatedGateway, _ process: RuleProcess) {
        let asked: RuleOrder
        switch order {
        case .command(let relay, let isOn): asked = .command(device: process.name(of: relay), isOn: isOn)
        case .override(let relay, let isOn, let seconds):
            asked = .override(device: process.name(of: relay), isOn: isOn, length: .seconds(seconds))
        case .endOverride(let relay): asked = .endOverride(device: process.name(of: relay))
        case .reset(let relay): asked = .reset(device: process.name(of: relay))
        case .acknowledge: asked = .acknowledge("*")
        case .edit, .adjust: preconditionFailure("\(order) is no order for the rules")
        }
        nextTicket += 1
        process.orders[nextTicket] = order
        step(gateway, rules: .order(asked, ticket: nextTicket))
    }

    func complete(_ order: Order, refusal: OrderRefusal?, at gateway: SimulatedGateway, _ site: PlantSite) {
        if let refusal, site.bug != .refusalsIgnored { return site.note("g\(gateway.index) refuses: \(refusal)") }
        site.see(.accepted(order, board: gateway.index))
        guard case .command(let relay, let isOn) = order, send(isOn: isOn, to: relay, from: gateway, site) else {
            return
        }
        // The outcome comes just before the state.
        schedule(site.delay(of: relay) - 1, gateway, .rules(.report(relay, .commanded)))
    }

    func reload(_ gateway: SimulatedGateway, _ process: RuleProcess, _ site: PlantSite) {
        process.configuration = site.configuration(of: gateway.index)
        process.edition = site.boards[gateway.index].edition
        var configuration = process.configuration
        configuration.monitoring.controls = adjustedControls(of: configuration, site)
        let brokers = site.sharedBrokers
        step(gateway, duties: .offer(configuration.duties(sharing: brokers)))
        var rules = configuration.ruleSet(sharing: brokers)
        rules.isOfSite = { Self.board(of: $0) == nil }
        rules.isOfSharedBroker = { [configuration] in
            configuration.elements(of: $0.rawValue).contains { $0.isRead(from: brokers) }
        }
        rules.exists = { [hasSite = rules.isSite] in $0.board == (hasSite ? Self.board(of: $0.series.device) : nil) }
        process.isCommon = rules.isCommon
        var catalogue = Catalogue(gateway: configuration.gateway.name)
        catalogue.configured = { [configuration, bug = site.bug] series in
            var traits = configuration.device(configuredAs: series.device.rawValue)?.policy.traits ?? SeriesTraits()
            // As the decoder of zigbee2mqtt declares a contact.
            if series.description == Nursery.float.name {
                traits.isSentOnChange = true
                if bug != .slowSensorsIgnored { traits.reportInterval = .seconds(3600) }
            }
            return traits
        }
        rules.adopt(catalogue)
        for index in rules.relays.indices { site.bug?.damage(&rules.relays[index], at: site.plant.now) }
        for index in rules.notifiers.indices { site.bug?.damage(&rules.notifiers[index]) }
        step(gateway, rules: .rules(rules, snapshot(of: gateway)))
    }

    private func adjustedControls(of configuration: GatewayConfiguration, _ site: PlantSite) -> [ControlRule] {
        let controls = configuration.monitoring.controls
        guard site.plant.hasAdjustment, let (name, limits) = site.plant.example?.adjustment,
            let rule = controls.first(where: { $0.name == name })
        else { return controls }
        let values = Adjustment.Values(limits: Dictionary(uniqueKeysWithValues: limits.map { ($0, $1) }), schedule: [])
        let adjustment = Adjustment(values, of: rule, by: nil, at: UnixTime(0))
        return configuration.monitoring.adjusted(by: [rule.key: adjustment]).controls
    }

    /// The owner stops the service. The ring ends as in a crash; other histories check its clean stop.
    func stopRules(on gateway: SimulatedGateway, _ site: PlantSite) {
        guard let process = gateway.process?.rules else { return }
        process.unsaved = process.engine.unsavedState(at: timestamp(gateway)) ?? process.unsaved
        writeRules(of: gateway, process, site)
        crash(gateway, powerCut: false)
    }
}
