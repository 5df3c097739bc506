package import Devices
package import Model

/// Where devices announce themselves.
package struct AnnouncementSource: Hashable, Sendable {
    /// Raw values are part of the names of saved files, and all versions accept them in a configuration.
    package enum Format: String, Hashable, Sendable, CaseIterable {
        case homeAssistant = "home-assistant"
        case zigbee2mqtt, tasmota

        /// The documented value of `discover`.
        package var name: String { self == .homeAssistant ? "homeassistant" : rawValue }

        package var defaultBase: String {
            switch self {
            case .homeAssistant: "homeassistant"
            case .zigbee2mqtt: "zigbee2mqtt"
            case .tasmota: "tasmota/discovery"
            }
        }
    }

    package let format: Format
    package let base: String

    package init(_ format: Format, base: String) {
        self.format = format
        self.base = base
    }

    /// The topics of the announcements. The gateway never asks for them on `BASE/status`, because that topic belongs to
    /// Home Assistant.
    package var filters: [String] {
        switch format {
        case .homeAssistant: [base + "/+/+/config", base + "/+/+/+/config"]
        case .zigbee2mqtt: [base + "/bridge/devices"]
        case .tasmota: [base + "/+/config"]
        }
    }
}

/// The devices that one source has announced, and how to read them. Pure.
package struct DeviceCatalog: Equatable, Sendable {
    /// One topic of one device.
    package struct Feed: Hashable, Sendable {
        package let device: String
        package let topic: String
        fileprivate let source: AnnouncementSource
        fileprivate let entities: [Entity]

        /// The dotted path of each metric that is read as it is in the message; `nil` if the metrics are the paths.
        package var paths: [String: String]? {
            guard source.format != .zigbee2mqtt, !entities[0].metric.isEmpty else { return nil }
            let plain = entities.filter { !$0.convertsValue }.map { entity in
                (entity.metric, (entity.source.path + [entity.source.member].compactMap(\.self)).joined(separator: "."))
            }
            return Dictionary(plain) { first, _ in first }
        }

        /// - Parameter zone: That of devices whose times name none.
        package func decoder(zone: TimeZoneRules = .utc) -> any Decoder {
            if source.format == .tasmota, entities[0].metric.isEmpty {
                return TasmotaDecoder(DecoderSettings(zone: zone))
            }
            guard source.format == .zigbee2mqtt else { return EntityDecoder(entities: entities) }
            let units = Dictionary(entities.compactMap { entity in entity.source.unit.map { (entity.metric, $0) } }) {
                $1
            }
            return Zigbee2MQTTDecoder(DecoderSettings(units: units, baseTopic: source.base))
        }
    }

    package let source: AnnouncementSource
    /// By the topic of their announcement.
    private var entities: [String: [Entity]] = [:]
    private var size = AnnouncedValues.Size()

    /// Parts of `saved` that cannot be read are left out; they return with the next announcement.
    package init(_ source: AnnouncementSource, saved: [UInt8] = []) {
        self.source = source
        for member in JSONValue(saved)?.members ?? [] {
            let found = member.value.elements.compactMap { Entity(texts: $0.elements.map { $0.elements.map(\.plain) }) }
            _ = replace(member.name) { values in for entity in found { values.add(entity) } }
        }
    }

    package var saved: [UInt8] {
        var json = JSONWriter()
        json.object { json in
            for (topic, announced) in entities.sorted(by: { $0.key < $1.key }) {
                json.key(topic)
                json.array { json in
                    for entity in announced {
                        json.array { json in
                            for texts in entity.texts { json.array { for text in texts { $0.string(text) } } }
                        }
                    }
                }
            }
        }
        return json.bytes
    }

    /// The values as they were announced, in the order of the announcements' topics.
    var allEntities: [Entity] { entities.sorted { $0.key < $1.key }.flatMap(\.value) }

    /// Sorted by device and topic.
    package var feeds: [Feed] {
        var all = allEntities
        switch source.format {
        case .homeAssistant: all = all.distinctlyNamed
        case .tasmota: all = all.distinctTasmotaDevices
        case .zigbee2mqtt: break
        }
        return Dictionary(grouping: all) { [$0.device, $0.topic] }
            .map { Feed(device: $0.key[0], topic: $0.key[1], source: source, entities: $0.value) }
            .sorted { ($0.device, $0.topic) < ($1.device, $1.topic) }
    }

    /// Applies an announcement, and ignores other messages. Returns what cannot be used of it.
    package mutating func receive(_ message: Message) -> [Rejection] {
        guard source.filters.contains(where: { (try? TopicFilter($0))?.match(message.topic) != nil }) else { return [] }
        if message.payload.isEmpty { return replace(message.topic) { _ in } }
        let json: JSONValue
        do { json = try AnnouncementLimits.document(message.payload) } catch { return [error] }
        let base = source.base
        switch source.format {
        case .zigbee2mqtt: return replace(message.topic) { $0.add(zigbee2mqtt: json, base: base) }
        case .tasmota: return receive(tasmota: json, at: message.topic)
        case .homeAssistant:
            let levels = TopicFilter.split(message.topic).dropFirst(TopicFilter.split(base).count).dropLast()
            return replace(message.topic) { HomeAssistantAnnouncement.read(json, levels: Array(levels), into: &$0) }
        }
    }

    private mutating func receive(tasmota json: JSONValue, at topic: String) -> [Rejection] {
        let new: [Entity]
        do { new = try [Entity](tasmota: json) } catch { return replace(topic) { $0.reject(error) } }
        let isTaken = entities.contains { $0.key != topic && $0.value.first?.topic == new[0].topic }
        let fault =
            "another device is announced with \(excerpt(new[0].topic.utf8)): give each its own Topic, or remove the old announcement"
        return replace(topic) { values in
            for entity in new { values.add(entity) }
            if isTaken { values.reject(Rejection(.badName, fault)) }
        }
    }

    /// Replaces the values of one announcement by those that `read` adds. Returns the rejected ones.
    private mutating func replace(_ topic: String, read: (inout AnnouncedValues) -> Void) -> [Rejection] {
        var values = AnnouncedValues(topic: topic, replacing: entities[topic] ?? [], in: size)
        read(&values)
        entities[topic] = values.entities.isEmpty ? nil : values.entities
        size = values.size
        return values.rejections
    }
}
