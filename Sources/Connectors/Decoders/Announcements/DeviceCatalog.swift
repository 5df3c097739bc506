package import Devices
package import Model

/// Where devices announce themselves.
package struct AnnouncementSource: Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Format: String, Hashable, Sendable, CaseIterable {
        case homeAssistant = "home-assistant"
        case zigbee2mqtt, tasmota

        package var defaultBase: String {
            switch self {
            case .homeAssistant: "homeassistant"
            case .zigbee2mqtt: "zigbee2mqtt"
            case .tasmota: "tasmota/discovery"
            }
        }
    }

    /// Zigbee2MQTT describes all its devices in one message, with some 10 KiB for each.
    package static let payloadBytes = 4 << 20

    package let format: Format
    package let base: String

    package init(_ format: Format, base: String) {
        self.format = format
        self.base = base
    }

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

    static let entityLimit = 8192
    private static let entityBytes = 4096
    private static let totalBytes = 8 << 20

    package let source: AnnouncementSource
    /// By the topic of their announcement.
    private var entities: [String: [Entity]] = [:]
    private var count = 0
    private var bytes = 0

    /// Parts of `saved` that cannot be read are left out; they return with the next announcement.
    package init(_ source: AnnouncementSource, saved: [UInt8] = []) {
        self.source = source
        for member in JSONValue(saved)?.members ?? [] {
            let found = member.value.elements.compactMap { Entity(texts: $0.elements.map { $0.elements.map(\.plain) }) }
            _ = replace(member.name, with: found)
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

    /// Sorted by device and topic.
    package var feeds: [Feed] {
        var all = entities.sorted { $0.key < $1.key }.flatMap(\.value)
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
        if message.payload.isEmpty { return replace(message.topic, with: []) }
        guard message.payload.count <= AnnouncementSource.payloadBytes else {
            return [Rejection(.tooLarge, "an announcement has at most \(AnnouncementSource.payloadBytes) bytes")]
        }
        guard let json = JSONValue(message.payload) else { return [Rejection(.malformed, "the payload is not JSON")] }
        if source.format == .zigbee2mqtt { return replace(message.topic, with: zigbeeEntities(json)) }
        if source.format == .tasmota { return receive(tasmota: json, at: message.topic) }
        let levels = TopicFilter.split(message.topic).dropFirst(TopicFilter.split(source.base).count).dropLast()
        let announcement = HomeAssistantAnnouncement(levels: Array(levels), json)
        return announcement.rejections + replace(message.topic, with: announcement.entities)
    }

    private mutating func receive(tasmota json: JSONValue, at topic: String) -> [Rejection] {
        do {
            let new = try [Entity](tasmota: json)
            let isTaken = entities.contains { $0.key != topic && $0.value.first?.topic == new[0].topic }
            let fault =
                "another device is announced with \(excerpt(new[0].topic.utf8)): give each its own Topic, or remove the old announcement"
            return replace(topic, with: new) + (isTaken ? [Rejection(.badName, fault)] : [])
        } catch {
            return replace(topic, with: []) + [error]
        }
    }

    private mutating func replace(_ topic: String, with new: [Entity]) -> [Rejection] {
        for entity in entities.removeValue(forKey: topic) ?? [] {
            count -= 1
            bytes -= entity.bytes + topic.utf8.count
        }
        var rejections: [Rejection] = []
        for entity in new {
            let isPlain = { (text: String) in
                !text.unicodeScalars.contains { $0 == "{" || $0 == "}" || $0.properties.generalCategory == .control }
            }
            let size = entity.bytes + topic.utf8.count
            guard count < Self.entityLimit, bytes < Self.totalBytes else {
                return rejections + [
                    Rejection(
                        .tooManySeries, "more than \(Self.entityLimit) announced values, or \(Self.totalBytes) bytes")
                ]
            }
            if size > Self.entityBytes {
                rejections.append(Rejection(.tooLarge, "the names of a value exceed \(Self.entityBytes) bytes"))
            } else if DeviceID(validating: entity.device) == nil || !isPlain(entity.device) {
                rejections.append(Rejection(.badName, "\(excerpt(entity.device.utf8)) is not a valid device name"))
            } else if !isPlain(entity.topic) || entity.topic.contains("#")
                || entity.topic.prefix(while: { $0 != "/" }) == "$share"
                || (try? TopicFilter(entity.topic)) == nil
            {
                rejections.append(Rejection(.badName, "\(excerpt(entity.topic.utf8)) is not the topic of one device"))
            } else {
                entities[topic, default: []].append(entity)
                count += 1
                bytes += size
            }
        }
        return rejections
    }

    private func zigbeeEntities(_ devices: JSONValue) -> [Entity] {
        devices.elements.filter { $0.text("type") != "Coordinator" && $0["disabled"] != .flag(true) }.flatMap {
            device in
            let name = device.text("friendly_name")
            let topic = source.base + "/" + name
            func units(_ features: JSONValue?, prefix: String) -> [Entity] {
                (features?.elements ?? []).flatMap { feature -> [Entity] in
                    let path = prefix + feature.text("property")
                    guard let unit = Units.announced(feature["unit"]?.string) else {
                        return units(feature["features"], prefix: path == prefix ? prefix : path + ".")
                    }
                    return [Entity(device: name, metric: path, source: .init(topic: topic, unit: unit))]
                }
            }
            return [topic, topic + "/availability"].map { Entity(device: name, metric: "", source: .init(topic: $0)) }
                + units(device["definition"]?["exposes"], prefix: "")
        }
    }
}
