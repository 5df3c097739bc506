import Devices
import Model

/// One value that a device has announced.
struct Entity: Hashable, Sendable {
    var device: String
    var topic: String
    var metric: String
    var unit: String?
    /// Where the value is in a JSON payload; empty for the whole payload.
    var path: [String] = []
    /// The payloads for on and off; empty unless it is a flag.
    var states: [String] = []

    /// The form in which it is saved.
    var texts: [[String]] { [[device, topic, metric, unit ?? ""], path, states] }
}

extension Entity {
    init?(texts: [[String]]) {
        guard texts.count == 3, texts[0].count == 4 else { return nil }
        self.init(
            device: texts[0][0], topic: texts[0][1], metric: texts[0][2], unit: Units.announced(texts[0][3]),
            path: texts[1], states: texts[2])
    }
}

/// Reads the entities that share a topic.
struct EntityDecoder: Decoder {
    let entities: [Entity]

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            var decoded = Decoded()
            if message.payload.isEmpty { return decoded }
            let json = entities.allSatisfy(\.path.isEmpty) ? nil : try JSONValue(payload: message.payload)
            for entity in entities {
                // Messages often have only some of the values.
                let text = entity.path.isEmpty ? message.payload : json?.value(at: entity.path)?.scalar?.plainText
                guard let text else { continue }
                decoded.add { () throws(Rejection) in try measurement(of: entity, text) }
            }
            return decoded
        }
    }

    private func measurement(of entity: Entity, _ text: [UInt8]) throws(Rejection) -> Measurement? {
        // Templates write `True` for `true`.
        let word = String(decoding: PlainValue.trimmed(text), as: UTF8.self).lowercased()
        if let state = entity.states.firstIndex(where: { $0.lowercased() == word }) {
            return Measurement(metric: entity.metric, value: .flag(state == 0))
        }
        guard word != "unknown", word != "unavailable",
            var measurement = try PlainValue.optional(text, metric: entity.metric)
        else { return nil }
        guard entity.states.isEmpty else {
            throw Rejection(.wrongType, "\(excerpt(entity.metric.utf8)): \(excerpt(text)) is neither on nor off")
        }
        if let unit = entity.unit {
            (measurement.value, measurement.unit) = (.number(try PlainValue.number(text).value), unit)
        } else if case .flag = measurement.value {
            // `off` is one of several modes here.
            measurement.value = try PlainValue.text(PlainValue.trimmed(text))
        }
        return measurement
    }
}
