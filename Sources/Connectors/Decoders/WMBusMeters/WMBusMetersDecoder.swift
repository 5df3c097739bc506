import Catalogue
package import Devices
import Model

/// `wmbusmeters`: one JSON object for each telegram of a wired or wireless M-Bus meter. Names end in their units:
/// `total_m3`.
struct WMBusMetersDecoder: Decoder {
    /// The endings of fields that are times, which are no readings.
    private static let timeEndings: Set<Substring> = ["date", "datetime", "time", "ut", "utc", "lt"]
    /// Words of the texts that are states. The others are dates, versions and serial numbers.
    private static let stateWords: Set<Substring> = ["status", "flags", "alarms", "alarm"]
    /// Words of the totals that a meter had on an earlier day.
    private static let earlierWords = Set(
        """
        target due key at last prev previous history historic set ago old delta base period month year max min january february march \
        april may june july august september october november december
        """.split(separator: " "))
    /// What some water meters send for a temperature that they have not measured.
    private static let noTemperature = Value.number(127)

    /// The meter's name, which several meters may share, and its id.
    static func sender(of message: Message) throws(Rejection) -> Sender? {
        let json = try JSONValue(payload: message.payload)
        guard let id = json["id"]?.plain, json["meter"] != nil else { return nil }
        return Sender(json.text("name").isEmpty ? id : json.text("name"), identity: id)
    }

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            let json = try JSONValue(payload: message.payload)
            guard let id = json["id"]?.plain, json["meter"] != nil else {
                throw Rejection(.missingPath, "$.meter: not in the document; start wmbusmeters with --format=json")
            }
            let medium = json.text("media")
            var decoded = Decoded()
            var traits: [String: SeriesTraits] = [:]
            for member in json.members {
                let words = member.name.lowercased().split(separator: "_")
                guard let ending = words.last, !Self.timeEndings.contains(ending) else { continue }
                let unit = words.count > 1 ? Units.wmbusmeters[String(ending)] : nil
                let isFailed =
                    words.contains("temperature") && medium.hasSuffix("water")
                    && member.value.scalar == Self.noTemperature
                if member.value == .null || isFailed {
                    decoded.dropped.add(1, .noValue)
                    decoded.addAbsent(member.name)
                } else if member.value == .text(""), words.contains(where: Self.stateWords.contains) {
                    // Some drivers have an empty status while all is well.
                    decoded.add {
                        Measurement(metric: member.name, value: .text("OK"), deviceTime: json["timestamp"]?.time)
                    }
                } else if var value = member.value.scalar {
                    if unit != nil, case .text(let text) = value, case .number(let number, nil) = TextNumber(text) {
                        value = .number(number)
                    }
                    let isNumber = value.asNumber != nil
                    guard isNumber || words.contains(where: Self.stateWords.contains) else { continue }
                    decoded.add {
                        Measurement(
                            metric: member.name, unit: isNumber ? unit : nil, value: value,
                            deviceTime: json["timestamp"]?.time)
                    }
                    traits[member.name] = isNumber ? Self.traits(of: words, unit: unit, medium: medium) : nil
                }
                try decoded.checkSize()
            }
            decoded.traits = TraitTable(metrics: traits)
            decoded.origin = id
            return decoded
        }
    }

    private static func traits(of words: [Substring], unit: String?, medium: String) -> SeriesTraits {
        let quantity = unit.flatMap(UnitConversion.quantity)
        let accumulates =
            ["energy", "reactive_energy", "volume"].contains(quantity) || ["hca", "kVAh", "m³°C"].contains(unit)
        if words.contains(where: earlierWords.contains) || unit == "hca" && words.contains(where: { Int($0) != nil }) {
            return SeriesTraits(kind: .held, role: .other)
        }
        if words.last == "counter" {
            let isPulseInput = ["a", "b"].contains(words[0]) || words.contains("input")
            return SeriesTraits(kind: isPulseInput ? .counter : .held)
        }
        guard accumulates else { return SeriesTraits() }
        // Allocators, and fields such as `current_kwh`, start again with each billing period.
        let resets = unit == "hca" || words.contains("current") || words.contains("partial")
        let substance = quantity == "volume" ? ["water", "gas"].first(where: medium.hasSuffix) : nil
        return SeriesTraits(kind: resets ? .resettingCounter : .counter, quantity: substance)
    }
}

extension DecoderKind {
    package static let wmbusmeters = DecoderKind(
        "wmbusmeters", topics: { _ in ["wmbusmeters/+"] },
        sender: { (message) throws(Rejection) in try WMBusMetersDecoder.sender(of: message) },
        make: { _ in WMBusMetersDecoder() })
}

extension Units {
    /// By the last word of the name.
    fileprivate static let wmbusmeters = table(
        """
        m³ m3; L l; m³/h m3h; L/h lh; Wh wh; kWh kwh; MJ mj; GJ gj; kvarh kvarh; kVAh kvah; m³°C m3c; m³°C/h m3ch; W w; kW kw; \
        J/h jh; MJ/h mjh; kvar kvar; kVA kva; °C c; °F f; K k; V v; A a; Hz hz; Pa pa; bar bar; % rh pct; ppm ppm; dBm dbm; \
        s s; min min; h h; d d; month month; y y; m m; kg kg; ° deg; rad rad; hca hca
        """)
}
