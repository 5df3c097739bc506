package import Devices
import Model

/// `victron`: `N/PORTAL/battery/512/Dc/0/Voltage` with `{"value":12.8}` is the metric `Dc.0.Voltage` of the device
/// `PORTAL/battery/512`.
struct VictronDecoder: Decoder {
    struct Topic {
        let device: String
        let metric: String

        /// `nil` for topics without measurements. Settings are hundreds of values, and include passwords.
        init?(_ topic: String) {
            let levels = Array(TopicFilter.split(topic).drop { $0 != "N" })
            guard levels.count > 4, levels[2] != "settings", levels[2] != "platform" else { return nil }
            device = levels[1...3].joined(separator: "/")
            metric = levels[4...].joined(separator: ".")
        }
    }

    func decode(_ message: Message) -> Decoded {
        guard let topic = Topic(message.topic) else { return Decoded() }
        return Decoded { () throws(Rejection) in
            // The payload is empty when a device has left the bus.
            guard let value = message.payload.isEmpty ? .null : try JSONValue(payload: message.payload)["value"] else {
                throw Rejection(.missingPath, "$.value: not in the document")
            }
            var decoded = Decoded()
            decoded.sentOnChange = .all
            // Lists repeat the values of other topics.
            if value.scalar != nil || value == .null { try decoded.add(value, as: topic.metric, units: Units.victron) }
            return decoded
        }
    }
}

extension DecoderKind {
    package static let victron = DecoderKind(
        "victron", topicUse: .metrics, topics: { _ in ["N/#"] },
        sender: { VictronDecoder.Topic($0.topic).map { Sender($0.device) } },
        question: { wanted in
            guard let root = wanted.levels.firstIndex(of: "N"), wanted.name.count(where: { $0 == "/" }) == 2
            else { return nil }
            let topic: [String] = wanted.levels[..<root] + ["R", wanted.name, wanted.metric.replacing(".", with: "/")]
            return Message(topic: topic.joined(separator: "/"), payload: [])
        },
        make: { _ in VictronDecoder() })
}

extension Units {
    /// By the end of the path.
    fileprivate static let victron = table(
        """
        V Voltage V; A Current I; W Power P; VA S; Hz Frequency F; % Soc Soh Level Humidity; °C Temperature; \
        Ah ConsumedAmphours; s TimeToGo; kWh Energy.Forward Energy.Reverse Yield.User Yield.System; m³ Remaining
        """)
}
