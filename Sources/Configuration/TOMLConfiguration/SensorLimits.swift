import Decoders
import Devices
import Drivers
import Outputs
import Rules

/// What the sensors' login may not do at a broker that Covey sets up, besides using this gateway's own topics.
package struct SensorLimits: Hashable, Sendable {
    /// Patterns of `fnmatch` for the topics that command a relay with a rule or a protection.
    package var commands: Set<String> = []
    /// Patterns of `fnmatch` for the client ids of gateways.
    package var clients: Set<String> = []
    /// Filters for the topics of the uploads and notifiers that only other boards have.
    package var topicsOfPeers: Set<String> = []

    package init() {}
}

extension GatewayConfiguration {
    /// - Parameters:
    ///   - peers: The names of the other gateways.
    ///   - ofPeers: The ``limitsForPeers`` of each of them.
    package func sensorLimits(peers: [String], ofPeers: [SensorLimits]) -> SensorLimits {
        var limits = SensorLimits()
        guard let broker = ownBroker else { return limits }
        limits.commands = commandPatterns(of: devices(at: broker.name)).union(ofPeers.flatMap(\.commands))
        // Further connections add a word to these.
        let ids: [String] = [broker.clientID, broker.publishClientID, "covey-site"] + peers.map { "covey-" + $0 }
        limits.clients = Set(ids.map(\.escapedForPattern).flatMap { [$0, $0 + "-*"] })
        limits.topicsOfPeers = Set(
            ofPeers.flatMap(\.topicsOfPeers).filter(BrokerTopics(self, at: broker.name).canClose))
        return limits
    }

    /// The limits that follow from `covey.toml`. The virtual IP may move to any board, so all must know them.
    package var limitsForPeers: SensorLimits {
        var limits = SensorLimits()
        guard let broker = ownBroker, broker.siteAddress != nil else { return limits }
        var own = self
        own.uploads.removeAll { siteElements.contains(ElementName("upload", $0.name)) }
        own.monitoring.notifiers.removeAll { siteElements.contains(ElementName("notify", $0.name)) }
        let (filters, narrowed) = BrokerTopics(own, at: broker.name).denials
        let common = [BrokerTopics.valuesFilter] + BrokerTopics.reservedFilters
        limits.topicsOfPeers = Set(filters.filter { !common.contains($0) }.flatMap { narrowed[$0] ?? [$0] })
        // A rule of this board may switch a relay of the site.
        limits.commands = commandPatterns(of: devices(at: broker.name))
        return limits
    }

    private func commandPatterns(of devices: [DeviceConfiguration]) -> Set<String> {
        let ofAlarms = monitoring.alarms.flatMap { $0.command.prefix(1) + $0.clearCommand.prefix(1) }
        let guarded = Set(
            monitoring.controls.flatMap(\.devices) + ofAlarms + relays.filter { !$0.protections.isEmpty }.map(\.device))
        return Set(devices.filter { guarded.contains($0.id) }.flatMap { $0.mqtt?.commandPatterns ?? [] })
    }
}

extension MQTTSource {
    /// Each product also takes commands at other topics than the one that Covey uses.
    fileprivate var commandPatterns: [String] {
        guard let commands else { return [] }
        let topic = commands.topic.escapedForPattern
        var levels = Array(TopicFilter.split(topic).map(String.init).dropLast())
        let base = levels.joined(separator: "/")
        switch commands.dialect {
        case .tasmota:
            guard let prefix = levels.firstIndex(of: "cmnd") else { return [topic] }
            let name = prefix + 1 < levels.count ? prefix + 1 : max(prefix - 1, 0)
            levels[name] = "tasmotas"
            // Each one also obeys the topic of its group, and a fallback topic that it makes from its address.
            return [base + "/*", levels.joined(separator: "/") + "/*", "cmnd/*_fb/*"]
        case .shelly: return [topic, base + "/command", base + "/command/*"]
        case .zigbee2mqtt:
            let bridge = decoding.baseTopic.escapedForPattern
            // Its address works in place of its name, and a request could rename it.
            return [topic, base + "/*/set", bridge + "/0x*/set"].flatMap { [$0, $0 + "/*"] } + [
                bridge + "/bridge/request/*"
            ]
        case .template: return [topic]
        }
    }
}

extension String {
    fileprivate var escapedForPattern: String { map { #"*?[\"#.contains($0) ? "\\\($0)" : "\($0)" }.joined() }
}
