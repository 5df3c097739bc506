import Catalogue
import Devices
import Model

/// Reads the entities that share a topic.
struct EntityDecoder: Decoder {
    private let entities: [(metric: String, source: Entity.Source, template: ValueTemplate?)]
    private let traits: TraitTable

    init(entities: [Entity]) {
        traits = TraitTable(metrics: Dictionary(entities.map { ($0.metric, $0.source.traits) }) { $1 })
        self.entities = entities.compactMap { entity in
            let template = entity.source.template.flatMap { try? ValueTemplate($0) }
            return template == nil && entity.source.template != nil ? nil : (entity.metric, entity.source, template)
        }
    }

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            var decoded = Decoded()
            if message.payload.isEmpty { return decoded }
            let needsJSON = entities.allSatisfy { $0.template?.needsJSON ?? !$0.source.path.isEmpty }
            let mayUseJSON = entities.contains { $0.template != nil || !$0.source.path.isEmpty }
            let json =
                needsJSON
                ? try JSONValue(payload: message.payload) : mayUseJSON ? try? JSONValue(payload: message.payload) : nil
            var absent: [String] = []
            for (metric, source, template) in entities {
                decoded.add { () throws(Rejection) in
                    do throws(Rejection) {
                        // Messages often have only some of the values.
                        let text =
                            if let template {
                                try template.result(for: message.payload, json: json, readsNull: !source.states.isEmpty)
                            } else {
                                source.path.isEmpty ? message.payload : json?.value(at: source.path)?.scalar?.plainText
                            }
                        guard let text = text.flatMap(source.selecting) else { return nil }
                        let measurement = try source.measurement(metric, of: text)
                        if measurement == nil, !text.isEmpty { absent.append(metric) }
                        return measurement
                    } catch {
                        throw Rejection(error.reason, "\(excerpt(metric.utf8)): \(error.detail)")
                    }
                }
            }
            decoded.dropped.add(absent.count, .noValue)
            for metric in absent { decoded.addAbsent(metric) }
            if message.payload.firstRange(of: "null".utf8) != nil { addNulls(in: message, json: json, to: &decoded) }
            decoded.sentOnChange = .flags
            decoded.traits = traits
            decoded.isOfSleeper = entities.contains(where: \.source.isOfSleeper)
            return decoded
        }
    }

    /// Tells a member that is `null` from one that the message lacks.
    private func addNulls(in message: Message, json: JSONValue?, to decoded: inout Decoded) {
        for (metric, source, template) in entities where !decoded.measurements.contains(where: { $0.metric == metric })
        {
            let isNull =
                if let template {
                    (try? template.result(for: message.payload, json: json, readsNull: true)) != nil
                } else {
                    json?.value(at: source.path) == .null
                }
            if isNull { decoded.addAbsent(metric) }
        }
    }
}

extension Entity.Source {
    fileprivate func selecting(_ text: [UInt8]) -> [UInt8]? {
        guard let member, let json = JSONValue(text), !json.members.isEmpty else { return needsMember ? nil : text }
        return json[member]?.scalar?.plainText
    }

    /// ESPHome sends dates and times as objects.
    private static func date(in bytes: [UInt8]) -> [UInt8]? {
        guard bytes.first == UInt8(ascii: "{"), let json = JSONValue(bytes) else { return nil }
        let parts = [(["year", "month", "day"], "-"), (["hour", "minute", "second"], ":")].compactMap { keys, mark in
            let numbers = keys.compactMap { json[$0]?.integer }
            return numbers.count == 3 ? numbers.map { ($0 < 10 ? "0" : "") + "\($0)" }.joined(separator: mark) : nil
        }
        return parts.isEmpty ? nil : Array(parts.joined(separator: "T").utf8)
    }

    fileprivate func measurement(_ metric: String, of text: [UInt8]) throws(Rejection) -> Measurement? {
        let bytes = PlainValue.trimmed(text)
        // Templates write `True` for `true`.
        let word = String(decoding: bytes, as: UTF8.self).lowercased()
        if let state = states.firstIndex(where: { $0.lowercased() == word }) {
            return Measurement(metric: metric, value: .flag(state == 0))
        }
        if let index = stride(from: 0, to: words.count - 1, by: 2).first(where: { words[$0].lowercased() == word }) {
            return Measurement(metric: metric, value: .text(words[index + 1]))
        }
        guard word != "unknown", word != "unavailable", var measurement = try PlainValue.optional(text, metric: metric)
        else {
            return nil
        }
        guard states.isEmpty else { throw Rejection(.wrongType, "\(excerpt(text)) is neither on nor off") }
        if kind == .number || unit != nil {
            if PlainValue.isAbsence(text) { return nil }
            // A valve reports its movement on the topic of its position.
            if !range.isEmpty, ["opening", "closing"].contains(word) { return nil }
            var (number, written) = try PlainValue.number(text)
            if let written, let unit, written != unit {
                throw Rejection(.wrongType, "\(excerpt(text)) is not in the announced unit \(unit)")
            }
            if range.count == 2 { number = ((number - range[0]) * 1000 / (range[1] - range[0])).rounded() / 10 }
            guard range.isEmpty || (0...100).contains(number) else {
                throw Rejection(.outOfRange, "\(excerpt(text)) is beyond the announced range")
            }
            return Measurement(metric: metric, unit: unit, value: .number(number))
        }
        // `off` is one of several modes here.
        let isFlag = if case .flag = measurement.value { true } else { false }
        if isFlag || kind == .text {
            measurement = Measurement(metric: metric, value: try PlainValue.text(Self.date(in: bytes) ?? bytes))
        }
        return measurement
    }
}
