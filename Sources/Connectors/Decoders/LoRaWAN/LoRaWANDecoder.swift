package import Devices
import Model

/// `chirpstack` and `ttn`: the values that the network server's codec has found in an uplink, at the uplink's time,
/// with the signal at the best station. Without a codec, the payload is kept as Base64 text.
struct LoRaWANDecoder: Decoder {
    /// The paths of a server's uplinks; of several, the first that exists.
    struct Layout: Sendable {
        let names: [[String]]
        /// What tells devices of one name apart.
        let identities: [[String]]
        let times: [[String]]
        let uplink: [String]
        let values: String
        let raw: String
        let counter: String
        let stations: String

        /// Versions 4 and 3.
        static let chirpStack = Layout(
            names: [["deviceInfo", "deviceName"], ["deviceName"]], identities: [["deviceInfo", "devEui"], ["devEUI"]],
            times: [["time"], ["publishedAt"]], uplink: [],
            values: "object", raw: "data", counter: "fCnt", stations: "rxInfo")
        static let thingsStack = Layout(
            names: [["end_device_ids", "device_id"]],
            identities: [["end_device_ids", "application_ids", "application_id"]], times: [["received_at"]],
            uplink: ["uplink_message"],
            values: "decoded_payload", raw: "frm_payload", counter: "f_cnt", stations: "rx_metadata")

        func sender(of message: Message) throws(Rejection) -> Sender {
            try sender(of: JSONValue(payload: message.payload))
        }

        fileprivate func sender(of json: JSONValue) throws(Rejection) -> Sender {
            if let name = names.compactMap({ json.value(at: $0)?.string }).first {
                return Sender(name, identity: identities.compactMap { json.value(at: $0)?.string }.first)
            }
            throw Rejection(.missingPath, "$.\(names[0].joined(separator: ".")): not in the document")
        }
    }

    let layout: Layout

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            let json = try JSONValue(payload: message.payload)
            var decoded = Decoded()
            _ = try layout.sender(of: json)
            let time = layout.times.compactMap { json.value(at: $0)?.time }.first
            if json["margin"] ?? json["batteryLevel"] != nil { return Self.status(json, time: time) }
            if json.text("level") == "ERROR" || !json.text("error").isEmpty {
                let reason = json["description"] ?? json["error"]
                throw Rejection(
                    .readFailed, "the network server reports \(excerpt((reason?.plain ?? "an error").utf8))")
            }
            // Joins and acknowledgements have no values.
            guard let uplink = json.value(at: layout.uplink), Self.isUplink(json, at: message.topic) else {
                return decoded
            }
            let values = uplink[layout.values] ?? JSONValue(uplink.text("objectJSON").utf8) ?? .null
            let found = Batch(values)
            let batch = found?.certainty == .doubtful ? nil : found
            if values != .null {
                try decoded.add(batch?.rest ?? values, as: "", time: time)
            } else if let raw = uplink[layout.raw]?.scalar {
                decoded.add { Measurement(metric: "lora.payload", value: raw, deviceTime: time) }
            }
            let best = uplink[layout.stations]?.elements.max {
                $0["rssi"]?.double ?? -.infinity < $1["rssi"]?.double ?? -.infinity
            }
            // The servers leave out members that are 0.
            let zero = best?["rssi"] == nil ? nil : JSONValue.number("0")
            let radio = [
                ("lora.rssi", "dBm", best?["rssi"]), ("lora.snr", "dB", best?["snr"] ?? best?["loRaSNR"] ?? zero),
                ("lora.frame", nil, uplink[layout.counter] ?? zero),
            ]
            for (metric, unit, value) in radio {
                decoded.add {
                    value?.scalar.map { Measurement(metric: metric, unit: unit, value: $0, deviceTime: time) }
                }
            }
            for index in decoded.measurements.indices where time != nil {
                decoded.measurements[index].timing = .atDeviceTime
            }
            var records = Decoded()
            for record in found?.records ?? [] {
                let start = records.measurements.count
                try records.add(record.json, as: record.name, time: time)
                for index in start..<records.measurements.count { record.apply(to: &records.measurements[index]) }
            }
            if batch != nil {
                decoded.measurements += records.measurements
                decoded.rejections += records.rejections
            } else if let name = found?.records.first?.name {
                let prefix = name.split(separator: ".").first.map { $0 + ".0." } ?? "0."
                decoded.asBatch = records.measurements + decoded.measurements.filter { !$0.metric.hasPrefix(prefix) }
            }
            return decoded
        }
    }

    /// ChirpStack names the event at the end of its topic or URL. Version 3 has a frame counter in other events too.
    private static func isUplink(_ json: JSONValue, at topic: String) -> Bool {
        for mark in ["/event/", "event="] {
            if let found = topic.firstRange(of: mark) {
                return topic[found.upperBound...].prefix(while: \.isLetter) == "up"
            }
        }
        let others = ["acknowledged", "downlinkId", "gatewayID", "error", "level", "location"]
        return !others.contains { json[$0] != nil }
            && (json["devAddr"] == nil || ["fCnt", "fPort", "data", "object"].contains { json[$0] != nil })
    }

    /// ChirpStack's event `status`.
    private static func status(_ json: JSONValue, time: UnixTime?) -> Decoded {
        let hasBattery = json["batteryLevelUnavailable"] != .flag(true) && json["externalPowerSource"] != .flag(true)
        var decoded = Decoded()
        for (metric, unit, value) in [
            ("lora.margin", "dB", json["margin"]), ("lora.battery", "%", hasBattery ? json["batteryLevel"] : nil),
        ] {
            decoded.add { value?.scalar.map { Measurement(metric: metric, unit: unit, value: $0, deviceTime: time) } }
        }
        return decoded
    }
}

extension DecoderKind {
    package static let chirpstack = DecoderKind(
        "chirpstack", topics: { _ in ["application/+/device/+/event/up"] },
        sender: { (message) throws(Rejection) in try LoRaWANDecoder.Layout.chirpStack.sender(of: message) },
        make: { _ in LoRaWANDecoder(layout: .chirpStack) })

    package static let ttn = DecoderKind(
        "ttn", topics: { _ in ["v3/+/devices/+/up"] },
        sender: { (message) throws(Rejection) in try LoRaWANDecoder.Layout.thingsStack.sender(of: message) },
        make: { _ in LoRaWANDecoder(layout: .thingsStack) })
}
