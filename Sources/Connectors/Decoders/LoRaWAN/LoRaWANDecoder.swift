package import Devices
import Model

/// `chirpstack` and `ttn`: the values that the network server's codec has found in an uplink, at the uplink's time,
/// with the signal at the best station. Without a codec, the payload is kept as Base64 text.
struct LoRaWANDecoder: Decoder {
    /// The paths of a server's uplinks; of several, the first that exists.
    struct Layout: Sendable {
        let names: [[String]]
        let times: [[String]]
        let uplink: [String]
        let values: String
        let raw: String
        let counter: String
        let stations: String

        /// Versions 4 and 3.
        static let chirpStack = Layout(
            names: [["deviceInfo", "deviceName"], ["deviceName"]], times: [["time"], ["publishedAt"]], uplink: [],
            values: "object", raw: "data", counter: "fCnt", stations: "rxInfo")
        static let thingsStack = Layout(
            names: [["end_device_ids", "device_id"]], times: [["received_at"]], uplink: ["uplink_message"],
            values: "decoded_payload", raw: "frm_payload", counter: "f_cnt", stations: "rx_metadata")

        func deviceName(in message: Message) throws(Rejection) -> String {
            try deviceName(in: JSONValue(payload: message.payload))
        }

        fileprivate func deviceName(in json: JSONValue) throws(Rejection) -> String {
            if let name = names.compactMap({ json.value(at: $0)?.string }).first { return name }
            throw Rejection(.missingPath, "$.\(names[0].joined(separator: ".")): not in the document")
        }
    }

    let layout: Layout

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            let json = try JSONValue(payload: message.payload)
            _ = try layout.deviceName(in: json)
            var decoded = Decoded()
            // Joins and acknowledgements have no values.
            guard let uplink = json.value(at: layout.uplink) else { return decoded }
            let time = layout.times.compactMap { json.value(at: $0)?.time }.first
            if let values = uplink[layout.values] ?? JSONValue(uplink.text("objectJSON").utf8), values != .null {
                try decoded.add(values, as: "", time: time)
            } else if let raw = uplink[layout.raw]?.scalar {
                decoded.add { Measurement(metric: "lora.payload", value: raw, deviceTime: time) }
            }
            let best = uplink[layout.stations]?.elements.max {
                $0["rssi"]?.double ?? -.infinity < $1["rssi"]?.double ?? -.infinity
            }
            let radio = [
                ("lora.rssi", "dBm", best?["rssi"]), ("lora.snr", "dB", best?["snr"] ?? best?["loRaSNR"]),
                ("lora.frame", nil, uplink[layout.counter]),
            ]
            for (metric, unit, value) in radio {
                decoded.add {
                    value?.scalar.map { Measurement(metric: metric, unit: unit, value: $0, deviceTime: time) }
                }
            }
            for index in decoded.measurements.indices where time != nil {
                decoded.measurements[index].timing = .atDeviceTime
            }
            return decoded
        }
    }
}

extension DecoderKind {
    package static let chirpstack = DecoderKind(
        "chirpstack", topics: { _ in ["application/+/device/+/event/up"] },
        deviceName: { (message) throws(Rejection) in try LoRaWANDecoder.Layout.chirpStack.deviceName(in: message) },
        make: { _ in LoRaWANDecoder(layout: .chirpStack) })

    package static let ttn = DecoderKind(
        "ttn", topics: { _ in ["v3/+/devices/+/up"] },
        deviceName: { (message) throws(Rejection) in try LoRaWANDecoder.Layout.thingsStack.deviceName(in: message) },
        make: { _ in LoRaWANDecoder(layout: .thingsStack) })
}
