package import Devices
import Model

/// `zigbee2mqtt`: device states that Zigbee2MQTT publishes under its base topic; see ``Zigbee2MQTTTopic``.
///
/// `last_seen` is the time at which Zigbee2MQTT received the values from the device. Zigbee2MQTT publishes the last
/// states again when it starts, so the age of the values follows from `last_seen` and not from the arrival of the
/// message.
package struct Zigbee2MQTTDecoder: Decoder {
    private let settings: DecoderSettings
    private let rules: LeafRules

    package init(_ settings: DecoderSettings = DecoderSettings()) {
        self.settings = settings
        rules = LeafRules(
            paths: settings.paths.map(LeafRules.NamedPath.init), metadataPaths: [Array("last_seen".utf8)],
            readsOnOff: true)
    }

    /// zigbee2mqtt clears the topic of a device that is renamed or removed.
    private static var withdrawal: Decoded {
        var decoded = Decoded()
        decoded.isWithdrawal = true
        return decoded
    }

    package func decode(_ message: Message) -> Decoded {
        do throws(Rejection) {
            switch try Zigbee2MQTTTopic(message, base: settings.baseTopic) {
            case .state where message.payload.isEmpty: return Self.withdrawal
            case .state: return try document(message.payload)
            case .availability(_, let metric): return try availability(message, metric: metric)
            case .attribute(_, let name): return try attribute(message, metric: String(name))
            case .other: return Decoded()
            }
        } catch {
            return Decoded(rejections: [error])
        }
    }

    private func availability(_ message: Message, metric: String) throws(Rejection) -> Decoded {
        let text = try PlainValue.content(of: message)
        var word = Value.text(String(decoding: text, as: UTF8.self))
        if text.first == UInt8(ascii: "{") {
            let leaves = try LeafCollector.collect(
                message.payload, rules: LeafRules(paths: [.init(PathSetting(path: "state"))]))
            if let rejection = leaves.rejections.first { throw rejection }
            guard let found = leaves.found.first else { throw Rejection(.missingPath, "$.state: not in the document") }
            word = found.value
        }
        switch word {
        case .text("online"): return Decoded(measurements: [Measurement(metric: metric, value: .flag(true))])
        case .text("offline"): return Decoded(measurements: [Measurement(metric: metric, value: .flag(false))])
        case .text(let text): throw Rejection(.wrongType, "\(excerpt(text.utf8)) is neither online nor offline")
        default: throw Rejection(.wrongType, "$.state: neither online nor offline")
        }
    }

    /// One value of a device, as Zigbee2MQTT publishes it with `output: attribute`.
    private func attribute(_ message: Message, metric: String) throws(Rejection) -> Decoded {
        // Zigbee2MQTT publishes these for a value that does not exist yet.
        if message.payload.isEmpty || message.payload.elementsEqual("null".utf8) {
            var decoded = Decoded()
            decoded.addAbsent(settings.paths.first { $0.path == metric }?.metric ?? metric)
            return decoded
        }
        let text = try PlainValue.content(of: message)
        if metric == "last_seen" { return Decoded() }
        let path = Array(metric.utf8)
        guard settings.paths.isEmpty || settings.paths.contains(where: { $0.path == metric }) else { return Decoded() }
        let setting = settings.paths.first { $0.path == metric }
        let name = setting?.metric ?? metric
        var found =
            MetricName.isIdentifier(path)
            ? try PlainValue.identifier(text, metric: name) : try PlainValue.guess(text, metric: name)
        let leaf = LeafCollector.Found(path: path, metric: name, unit: setting?.unit ?? found.unit, value: found.value)
        found.unit = settings.units[name] ?? leaf.unit ?? Self.unit(for: leaf)
        var decoded = Decoded(measurements: [found])
        decoded.isBehindBridge = true
        return decoded
    }

    private func document(_ payload: [UInt8]) throws(Rejection) -> Decoded {
        var leaves = try LeafCollector.collect(payload, rules: rules)
        var time: UnixTime?
        if let remark = leaves.metadata.last {
            time = DeviceTime.read(remark.value, zone: settings.zone)
            if time == nil { leaves.reject(Rejection(.wrongType, "\(place(remark.path)): not a time")) }
        }
        var decoded = Decoded(leaves, time: time, units: settings.units, unit: Self.unit)
        decoded.isTimeOfValues = time != nil
        decoded.isBehindBridge = true
        return decoded
    }

    private static func unit(for leaf: LeafCollector.Found) -> String? {
        guard case .number(let number) = leaf.value else { return nil }
        let name = String(decoding: leaf.path, as: UTF8.self)
        guard name == "pressure" else { return Units.zigbee2mqtt[name] }
        // Some devices send hectopascals and others kilopascals. The ranges are those of air pressure between sea level
        // and 4000 m.
        return (600...1100).contains(number) ? "hPa" : (60...110).contains(number) ? "kPa" : nil
    }
}

extension DecoderKind {
    package static let zigbee2mqtt = DecoderKind(
        "zigbee2mqtt", keys: [.paths, .units, .timeZone, .baseTopic], topicUse: .device,
        topics: { [$0.baseTopic + "/{device}/#"] }, impliedTopics: { ($0, ["availability"]) },
        make: { Zigbee2MQTTDecoder($0) })
}

extension Units {
    /// `voltage` (mV or V), `illuminance` (raw or lx) and `voc` differ between devices.
    fileprivate static let zigbee2mqtt = table(
        """
        °C temperature device_temperature local_temperature occupied_heating_setpoint; % humidity soil_moisture battery; \
        lqi linkquality; lx illuminance_lux; ppm co2; µg/m³ pm25; W power; A current; kWh energy
        """)
}
