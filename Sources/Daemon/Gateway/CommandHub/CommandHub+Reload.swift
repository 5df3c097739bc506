import Commands
import ConnectorKit
import Drivers
import GatewaySetup
import Logging
import MQTTLink
import Rules
import StateRuntime
import Synchronization
import TOMLConfiguration

// Buckets and devices that a reload leaves alone keep their state and their commands.

extension CommandHub {
    /// What the caller must do after a change, in this order.
    struct Change: Sendable {
        /// The names of workers to stop.
        fileprivate(set) var stopped: [String] = []
        fileprivate(set) var started: [Worker] = []
        /// Brokers whose publishing links must connect again, for their subscriptions.
        fileprivate(set) var brokers: [String] = []
    }

    /// Call it again only after the change has been made.
    func reconfigure(_ configuration: GatewayConfiguration, publishers: [String: PublishLink]) -> Change {
        let old = parts.withLock(\.self)
        let running = workers.map(\.name)
        var new = Parts()
        var change = Change()
        new.buckets = configuration.buckets.map { settings in
            old.buckets.first { $0.configuration == settings } ?? makeBucket(settings, of: configuration)
        }
        let retired = old.buckets.filter { bucket in !new.buckets.contains { $0 === bucket } }
        new.devices = devices(of: configuration, publishers, old.devices)
        commands.replace(
            old.devices.keys.filter { !Self.isSame(old.devices[$0], new.devices[$0]) },
            with: new.devices.filter { !Self.isSame($0.value, old.devices[$0.key]) })
        commands.relays = configuration.relays
        for (device, target) in new.devices where target.actuator is DriverActuator {
            commands.handle(.notReadyReason(device: device, nil))
        }
        var replaced = retired.map { "state/\($0.name)" }
        for broker in configuration.brokers {
            guard let publisher = publishers[broker.name] else { continue }
            let wanted = topics(
                at: broker.name, publisher, acceptsOrders: configuration.hasControlTopics(at: broker),
                site: configuration.site?.name, new)
            if let known = old.topics[broker.name], known.servesSame(as: wanted) {
                new.topics[broker.name] = known
                continue
            }
            new.topics[broker.name] = wanted
            wanted.listen()
            change.brokers.append(broker.name)
            replaced += wanted.workers.map(\.name)
        }
        parts.withLock { [new] in $0 = new }
        let needed = workers
        change.stopped = running.filter { name in replaced.contains(name) || !needed.contains { $0.name == name } }
        change.started = needed.filter { replaced.contains($0.name) || !running.contains($0.name) }
        return change
    }

    private func makeBucket(_ settings: StateConfiguration, of configuration: GatewayConfiguration) -> HostedBucket {
        let hosted = HostedBucket(settings, of: configuration, files: files, link: link, log: log)
        let (alive, known) = link.names
        hosted.bucket.setPeers(alive: alive, known: known)
        return hosted
    }

    private func devices(
        of configuration: GatewayConfiguration, _ publishers: [String: PublishLink],
        _ old: [String: CommandService.Target]
    ) -> [String: CommandService.Target] {
        var targets: [String: CommandService.Target] = [:]
        for device in configuration.devices where device.acceptsCommands {
            let isShared = configuration.isShared(device)
            let known = old[device.id].flatMap { $0.isShared == isShared ? $0.actuator : nil }
            guard let actuator = actuator(of: device, publishers, known: known) else { continue }
            targets[device.id] = .init(actuator: actuator, isShared: isShared)
        }
        return targets
    }

    /// `known` if the device has not changed; `nil` for a GPIO output.
    private func actuator(of device: DeviceConfiguration, _ publishers: [String: PublishLink], known: (any Actuator)?)
        -> (any Actuator)?
    {
        if let source = device.mqtt, let output = source.commands, let publisher = publishers[source.broker] {
            if let known = known as? MQTTActuator, known.output == output, known.link === publisher { return known }
            return MQTTActuator(output, link: publisher, after: known as? MQTTActuator)
        }
        if let known = known as? DriverActuator, known.source.isEqual(to: device.source) { return known }
        return DriverActuator(device.source) { [weak commands] in commands?.receive($0, of: device.id) }
    }

    private static func isSame(_ one: CommandService.Target?, _ other: CommandService.Target?) -> Bool {
        one?.actuator === other?.actuator
    }

    private func topics(at broker: String, _ publisher: PublishLink, acceptsOrders: Bool, site: String?, _ parts: Parts)
        -> BrokerDispatcher
    {
        let reject = { @Sendable [weak self] (topic: String, reason: String) in
            self?.rejections.add(1, ordering: .relaxed)
            self?.log(.warning, "broker \(broker)", "\(topic.prefix(200)) is rejected: \(reason)")
        }
        let online = OnlineGateways(at: publisher)
        return BrokerDispatcher(
            broker: broker, gateway: gateway, site: site, link: publisher, online: online,
            knownPeers: { [link] in link.names.known }, names: names, acceptsOrders: acceptsOrders,
            buckets: (acceptsOrders ? parts.buckets : []).map {
                StateTopics($0, gateway: gateway, link: publisher, online: online, reject: reject)
            },
            actuators: parts.devices.compactMapValues { $0.actuator as? MQTTActuator }.filter {
                $0.value.link === publisher
            },
            commands: commands,
            orders: { [commands] in await commands.orderHandler($0) },
            adjust: { [weak self] order in
                guard let handler = self?.adjustmentHandler.withLock({ $0 }) else {
                    return .invalid("the gateway is starting")
                }
                return await handler(order)
            }, files: files, reject: reject)
    }
}

extension BrokerDispatcher {
    fileprivate func servesSame(as other: BrokerDispatcher) -> Bool {
        link === other.link && site == other.site && acceptsOrders == other.acceptsOrders
            && buckets.elementsEqual(other.buckets) { $0.bucket === $1.bucket }
            && actuators.mapValues(ObjectIdentifier.init) == other.actuators.mapValues(ObjectIdentifier.init)
    }
}
