import Devices
import Model

extension AnnouncedValues {
    /// Reads `BASE/bridge/devices`. The decoder finds the values itself, so only topics and units are kept.
    mutating func add(zigbee2mqtt devices: JSONValue, base: String) {
        add(
            Entity(
                device: Zigbee2MQTTTopic.bridgeState.device, metric: "", source: .init(topic: base + "/bridge/state")))
        for device in devices.elements where device.text("type") != "Coordinator" && device["disabled"] != .flag(true) {
            let name = device.text("friendly_name")
            guard admits(shared: name) else { continue }
            let state = Entity(device: name, metric: "", source: .init(topic: base + "/" + name))
            add(state)
            add(Entity(device: name, metric: "", source: .init(topic: state.topic + "/availability")))
            addUnits(of: device["definition"]?["exposes"], prefix: "", to: state)
        }
    }

    private mutating func addUnits(of features: JSONValue?, prefix: String, to state: Entity) {
        for feature in features?.elements ?? [] {
            let property = feature.text("property")
            let path = prefix + property
            guard admits(shared: path) else { continue }
            if let unit = Units.announced(feature["unit"]?.string) {
                add(Entity(device: state.device, metric: path, source: .init(topic: state.topic, unit: unit)))
            } else {
                addUnits(of: feature["features"], prefix: property.isEmpty ? prefix : path + ".", to: state)
            }
        }
    }
}
