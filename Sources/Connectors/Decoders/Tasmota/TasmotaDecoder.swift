import Catalogue
package import Devices
import Model

/// `tasmota`: messages of the Tasmota firmware. Users can configure the order of prefix and topic, so only the last
/// level of the topic tells the kind of a message:
///
/// | last level | payload | result |
/// |---|---|---|
/// | `SENSOR`, `STATE`, `RESULT`, `STATUS8`, … | a JSON object | its values by their paths; `Time` is the device's time |
/// | `POWER`, `POWER1`, … | `ON`, `OFF` | a flag with the name of the level |
/// | `LWT` | `Online`, `Offline` | the flag `LWT` |
///
/// `TempUnit`, `PressureUnit` and `SpeedUnit` are the units of the values beside them. A topic with a level `cmnd` is a
/// command to the device, not a reading. `null` means that a sensor has not answered yet.
package struct TasmotaDecoder: Decoder {
    private let settings: DecoderSettings
    private let rules: LeafRules
    private let probes: ProbeFinder

    package init(_ settings: DecoderSettings = DecoderSettings()) {
        self.settings = settings
        probes = ProbeFinder(paths: settings.paths, isTasmota: true)
        rules = LeafRules(
            paths: settings.paths.map(LeafRules.NamedPath.init), metadataPaths: Self.remarks, readsOnOff: true)
    }

    /// `STATUS8` and similar answers wrap the members of `SENSOR` and `STATE` in another object.
    private static let remarks: [[UInt8]] = ["", "StatusSNS.", "StatusSTS."].flatMap { prefix in
        ["Time", "TempUnit", "PressureUnit", "SpeedUnit"].map { Array((prefix + $0).utf8) }
    }

    /// The beginnings of the answers to a dead man's timer, which are no readings.
    private static let timerAnswers: [[UInt8]] = [#"{"PulseTime"#, #"{"TimedPower"#, #"{"Command":"Unknown""#].map {
        Array($0.utf8)
    }

    private static let traits = TraitTable(patterns: [
        "*COUNTER.C*": SeriesTraits(kind: .counter), "*ENERGY.Total": SeriesTraits(kind: .counter),
        "*ENERGY.Today": SeriesTraits(kind: .resettingCounter), "*ENERGY.Frequency*": SeriesTraits(kind: .sample),
        "*ESP32.Temperature": diagnostic,
        "Sleep*": diagnostic, "LoadAvg": diagnostic, "MqttCount": diagnostic, "Berry.*": diagnostic, "Vcc": diagnostic,
    ])
    private static let diagnostic = SeriesTraits(role: .diagnostic)

    package func decode(_ message: Message) -> Decoded {
        do throws(Rejection) {
            if Self.isCommand(topic: message.topic) {
                throw Rejection(
                    .unknownTopic, "\(excerpt(message.topic.utf8)) is a command to the device, not a reading")
            }
            if settings.paths.isEmpty, Self.timerAnswers.contains(where: message.payload.starts) { return Decoded() }
            let first = message.payload.dropFirst(byteOrderMark(of: message.payload)).first { $0 > 0x20 }
            if first == UInt8(ascii: "{") || first == UInt8(ascii: "[") { return try document(message.payload) }
            let lastLevel = message.topic.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
                .last
            return try plain(
                PlainValue.content(of: message), metric: lastLevel.map { String(decoding: $0, as: UTF8.self) } ?? "")
        } catch {
            return Decoded(rejections: [error])
        }
    }

    /// Returns the levels before the kind of a periodic message, such as `tele/NAME`; `nil` for other topics.
    fileprivate static func periodicPrefix(of levels: [String]) -> [String]? {
        ["SENSOR", "STATE", "+", "#"].contains(levels.last) && levels.contains("tele") ? levels.dropLast() : nil
    }

    /// Returns `true` if one level of the topic is `cmnd`.
    private static func isCommand(topic: String) -> Bool {
        var topic = topic
        return topic.withUTF8 { bytes in
            var start = 0
            while start < bytes.count {
                let end = bytes[start...].firstIndex(of: UInt8(ascii: "/")) ?? bytes.count
                if end - start == 4, bytes[start..<end].elementsEqual("cmnd".utf8) { return true }
                start = end + 1
            }
            return false
        }
    }

    private func plain(_ payload: [UInt8], metric: String) throws(Rejection) -> Decoded {
        guard (1...Limits.metricNameBytes).contains(metric.utf8.count) else {
            throw Rejection(.badName, "the topic's last level, \(excerpt(metric.utf8)), cannot name a metric")
        }
        let read = try PlainValue.read(payload)
        return Decoded(measurements: [
            Measurement(metric: metric, unit: settings.units[metric] ?? read.unit, value: read.value)
        ])
    }

    private func document(_ payload: [UInt8]) throws(Rejection) -> Decoded {
        var leaves = try LeafCollector.collect(payload, rules: rules)
        var time: UnixTime?
        var isLocal = false
        var units = TasmotaUnits()
        for remark in leaves.metadata {
            switch remark.path.suffix(4).elementsEqual("Time".utf8) {
            case true:
                time = DeviceTime.read(remark.value, zone: settings.zone)
                isLocal = DeviceTime.isLocal(remark.value)
                if time == nil { leaves.reject(Rejection(.wrongType, "\(place(remark.path)): not a time")) }
            case false: units.apply(remark)
            }
        }
        var decoded = Decoded(leaves, time: time, units: settings.units, unit: units.unit)
        decoded.isTimeLocal = isLocal
        decoded.traits = Self.traits
        for (leaf, found) in zip(leaves.found, decoded.measurements) where found.unit == nil {
            if let traits = TasmotaUnits.description(of: leaf) { decoded.descriptions[found.metric] = traits }
        }
        decoded.hasEndpoints = decoded.measurements.contains { $0.metric.utf8.suffix(8).elementsEqual("Endpoint".utf8) }
        decoded.probes = probes.message(payload, decoded, by: self)
        decoded.mayLackProbes = true
        return decoded
    }
}

/// The units of a Tasmota payload: those in the payload, and those that Tasmota's documentation specifies.
private struct TasmotaUnits {
    private var temperature: String?
    private var pressure: String?
    private var speed: String?

    mutating func apply(_ remark: LeafCollector.Metadata) {
        guard case .text(let unit) = remark.value, (1...Limits.unitBytes).contains(unit.utf8.count) else { return }
        if remark.path.suffix(8).elementsEqual("TempUnit".utf8) {
            temperature = Units.announced(unit)
        } else if remark.path.suffix(9).elementsEqual("SpeedUnit".utf8) {
            speed = unit
        } else {
            pressure = unit
        }
    }

    /// Further values of energy meters, by their names in `ENERGY`. They are descriptions and not units of the values,
    /// so that a series that is stored without a unit continues.
    private static let descriptions: [String: SeriesTraits] = {
        let rows: [(names: [String], unit: String, kind: SeriesKind)] = [
            (["ImportActive", "ExportActive", "TotalTariff", "ExportTariff"], "kWh", .counter),
            (["TodaySumImport", "TodaySumExport"], "kWh", .resettingCounter),
            (["ImportReactive", "ExportReactive"], "kvarh", .counter),
            (["Period"], "Wh", .held), (["Frequency"], "Hz", .sample), (["PhaseAngle"], "°", .sample),
            (["CurrentNeutral"], "A", .sample),
        ]
        var table: [String: SeriesTraits] = [:]
        for row in rows {
            var traits = SeriesTraits(kind: row.kind)
            traits.impliedUnit = row.unit
            for name in row.names { table[name] = traits }
        }
        return table
    }()

    static func description(of leaf: LeafCollector.Found) -> SeriesTraits? {
        guard let (group, name) = names(of: leaf), group.elementsEqual("ENERGY".utf8) else { return nil }
        return descriptions[name]
    }

    /// The name of a number, and that of the object around it; `nil` for other values.
    private static func names(of leaf: LeafCollector.Found) -> (group: ArraySlice<UInt8>, name: String)? {
        guard case .number = leaf.value else { return nil }
        var rest = leaf.path[...]
        guard var last = rest.popLastComponent() else { return nil }
        // The phases of an energy meter are array elements: ENERGY.Voltage.0.
        if last.allSatisfy({ (0x30...0x39).contains($0) }), let before = rest.popLastComponent() {
            last = before
        }
        return (rest.popLastComponent() ?? [], String(decoding: last, as: UTF8.self))
    }

    func unit(for leaf: LeafCollector.Found) -> String? {
        guard let (object, name) = Self.names(of: leaf) else { return nil }
        switch name {
        case "Temperature", "DewPoint": return temperature
        case "Pressure", "SeaPressure": return pressure
        default: break
        }
        let group = String(decoding: object, as: UTF8.self)
        if group == "Speed", ["Act", "Avg", "Min", "Max"].contains(name) { return speed }
        return Units.tasmota[name] ?? Units.tasmota[group + "." + name]
    }
}

extension ArraySlice<UInt8> {
    /// Removes and returns the last part of a dotted path that is not empty; `nil` if there is none.
    fileprivate mutating func popLastComponent() -> ArraySlice<UInt8>? {
        guard let last = lastIndex(where: { $0 != UInt8(ascii: ".") }) else { return nil }
        let start = self[..<last].lastIndex(of: UInt8(ascii: ".")).map { $0 + 1 } ?? startIndex
        defer { self = self[..<start] }
        return self[start...last]
    }
}

extension DecoderKind {
    package static let tasmota = DecoderKind(
        "tasmota", keys: [.paths, .units, .timeZone], sendsLocalTime: true, topics: { _ in ["tele/{device}/SENSOR"] },
        question: { wanted in
            // Without a payload it changes no setting, and `STATE` and `SENSOR` follow at once.
            guard var topic = TasmotaDecoder.periodicPrefix(of: wanted.levels) else { return nil }
            // Tasmota's names have capitals, unlike those of Zigbee, Shelly and ESPHome.
            if wanted.mayBeForeign, wanted.metric.first?.isLowercase == true { return nil }
            topic[topic.firstIndex(of: "tele") ?? 0] = "cmnd"
            return Message(topic: (topic + ["TelePeriod"]).joined(separator: "/"), payload: [])
        },
        impliedTopics: { TasmotaDecoder.periodicPrefix(of: $0).map { ($0, ["LWT"]) } },
        make: { TasmotaDecoder($0) })
}

extension Units {
    fileprivate static let tasmota = table(
        """
        % Humidity Wifi.RSSI; lx Illuminance; s UptimeSec; kWh ENERGY.Total ENERGY.Yesterday ENERGY.Today; \
        W ENERGY.Power; VA ENERGY.ApparentPower; var ENERGY.ReactivePower; V ENERGY.Voltage; A ENERGY.Current; \
        dBm Wifi.Signal
        """)
}
