import Decoders
import Devices
import Drivers
package import Model
import Outputs

/// A relay that has reported its state to a wildcard device, with the entry that would let Covey switch it.
///
/// The set-up adds no other device. So it cannot publish to a topic of its choice.
package struct HeardRelay: Hashable, Sendable {
    static let keys: [String] = ["broker", "topic", "decoder", "base_topic", "commands"]

    /// The entry keeps the id that the wildcard has given, or the device would be stored twice.
    package let id: String
    package let dialect: String
    /// The strings of its entry, by ``keys``.
    let settings: [String: String]

    /// The metric in which each decoder stores the first relay of a device.
    private static let dialects: [String: MQTTOutput.Dialect] = [
        "POWER": .tasmota, "POWER1": .tasmota, "switch:0.output": .shelly, "state": .zigbee2mqtt,
    ]

    /// Returns `nil` unless this series of booleans is the state of a relay that has no entry.
    package init?(_ series: Series, in configuration: GatewayConfiguration) {
        guard let dialect = Self.dialects[series.metric] else { return nil }
        let id = series.device.rawValue
        let elements = configuration.elements(of: id).filter {
            $0.mqtt?.decoder.name == dialect.rawValue
        }
        // The new entry takes the place of the wildcard, and would drop its calibrations and other settings.
        guard elements.allSatisfy({ $0.policy == DevicePolicy(rules: $0.rules) }) else { return nil }
        let plain = elements.filter {
            $0.rules.isEmpty && $0.mqtt?.decoding.paths.isEmpty == true
        }
        let found = plain.flatMap {
            Self.topics(of: id, in: $0, dialect: dialect)
        }
        // A Tasmota has a topic for each relay, and one for its sensors, which stay with the wildcard.
        guard let (source, topic) = found.first(where: { $0.topic.hasSuffix("/" + series.metric) }) ?? found.first,
            let commandTopic = MQTTOutput.topic(for: dialect, readings: topic),
            topic != source.decoding.baseTopic + "/bridge"
        else { return nil }
        // A second entry for a relay would evade the protections of the first.
        let identity = MQTTOutput(dialect, topic: commandTopic).relayIdentity
        let outputs = configuration.devices.compactMap { $0.mqtt?.commands }
        guard !outputs.contains(where: { $0.relayIdentity == identity || $0.topic == commandTopic }) else { return nil }
        self.id = id
        self.dialect = dialect.rawValue
        var settings: [String: String] = [
            "broker": source.broker, "topic": topic, "decoder": dialect.rawValue, "commands": dialect.rawValue,
        ]
        if source.decoding.baseTopic != DecoderSettings().baseTopic {
            settings["base_topic"] = source.decoding.baseTopic
        }
        self.settings = settings
    }

    /// Returns the topics at which a wildcard reads this device, if they name nothing else.
    private static func topics(of id: String, in element: DeviceConfiguration, dialect: MQTTOutput.Dialect)
        -> [(source: MQTTSource, topic: String)]
    {
        guard let pattern = DevicePattern(element.id), let source = element.mqtt else { return [] }
        let name = String(id.dropFirst(pattern.prefix.count).dropLast(pattern.suffix.count))
        return source.topics.compactMap { filter in
            let whole = dialect == .zigbee2mqtt && filter.hasSuffix("/#") ? String(filter.dropLast(2)) : filter
            guard let topic = DevicePattern(whole)?.id(named: name) else { return nil }
            return topic.contains(where: "+#{".contains) ? nil : (source, topic)
        }
    }
}
