package import Devices
import Model

/// `esphome`: `PREFIX/COMPONENT/NAME/state` is the metric `NAME`, and `PREFIX/status` the flag `status`. Logs and
/// commands are no readings.
struct ESPHomeDecoder: Decoder {
    func decode(_ message: Message) -> Decoded {
        let levels = TopicFilter.split(message.topic)
        guard levels.last == "status" || levels.last == "state" && levels.count >= 4 else { return Decoded() }
        let name = levels.last == "status" ? "status" : String(levels[levels.count - 2])
        return Decoded { () throws(Rejection) in
            var decoded = Decoded()
            decoded.sentOnChange = .flags
            if message.payload.first == UInt8(ascii: "{") {
                try decoded.add(JSONValue(payload: message.payload), as: name)
            } else {
                decoded.add { () throws(Rejection) in try PlainValue.optional(message.payload, metric: name) }
                if decoded.measurements.isEmpty, PlainValue.isAbsence(message.payload) { decoded.addAbsent(name) }
                if levels.dropLast(2).last == "select", !decoded.measurements.isEmpty {
                    decoded.measurements[0].typeHint = .choice
                }
            }
            // A sensor and a switch may have one name.
            if levels.last == "state" { decoded.origin = message.topic }
            return decoded
        }
    }
}

extension DecoderKind {
    package static let esphome = DecoderKind(
        "esphome", topicUse: .metrics,
        topics: { _ in ["sensor", "binary_sensor", "switch", "number", "select"].map { "{device}/\($0)/+/state" } },
        impliedTopics: { $0.count >= 4 && $0.last == "state" ? ($0.dropLast(3), ["status"]) : nil },
        make: { _ in ESPHomeDecoder() })
}
