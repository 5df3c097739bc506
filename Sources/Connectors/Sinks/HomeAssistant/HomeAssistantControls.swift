import ConnectorKit
import Model

// Relays and limits as entities of Home Assistant. Their commands are those that any other client of the broker sends.
extension RemoteControl {
    /// A control would undo a plain command within a second, and a forgotten override must not last.
    private static let overrideTemplate: String = "override {{ 'end' if value == 'auto' else value ~ ' 1h' }}"

    /// Stands for the entity. No metric of a device has parentheses.
    var series: Series {
        guard case .limit(let limit) = kind else { return Series(device: device, metric: "(relay)") }
        return Series(device: device, metric: "(\(limit.rule) \(limit.key))".replacing("/", with: " "))
    }

    /// Returns the payloads of its retained topics. An empty one deletes the entity that it may have had before.
    ///
    /// - Parameter units: By `DEVICE/METRIC`.
    func messages(as entity: HomeAssistantEntity, prefix: String, presence: String, units: [String: String])
        -> [String: [UInt8]]
    {
        func topic(_ component: String) -> String { "\(prefix)/\(component)/covey/\(entity.id)/config" }
        var texts = ["command_topic": commandTopic]
        switch kind {
        case .relay(let isOn):
            texts.merge(["name": "Relay", "payload_on": "on", "payload_off": "off"]) { $1 }
            return [
                topic("switch"): entity.configuration(texts, availability: [presence]) { _ in }, topic("select"): [],
                entity.stateTopic: isOn.map(Self.word) ?? HomeAssistantEntity.unknown,
            ]
        case .controlledRelay(let override):
            texts.merge(["name": "Mode", "command_template": Self.overrideTemplate]) { $1 }
            let configuration = entity.configuration(texts, availability: [presence]) {
                $0.list("options", ["auto", "on", "off"])
            }
            return [
                topic("select"): configuration, topic("switch"): [],
                entity.stateTopic: override.map(Self.word) ?? Array("auto".utf8),
            ]
        case .limit(let limit):
            texts["name"] = "\(limit.rule.drop { $0 != "/" }.dropFirst()) \(limit.key)".replacing("_", with: " ")
            texts["command_template"] = "adjust \(limit.rule) \(limit.key) {{ value }}"
            texts["unit_of_measurement"] = limit.series.flatMap { units[$0] }
            texts["mode"] = "box"
            let configuration = entity.configuration(texts, availability: [presence]) { json in
                json.member("min", number: limit.range.lowerBound)
                json.member("max", number: limit.range.upperBound)
                json.member("step", number: limit.range.upperBound - limit.range.lowerBound > 2 ? 0.1 : 0.001)
            }
            return [topic("number"): configuration, entity.stateTopic: Value.number(limit.value).plainText]
        }
    }

    private static func word(_ isOn: Bool) -> [UInt8] { Array((isOn ? "on" : "off").utf8) }
}
