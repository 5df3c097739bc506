import Devices
import Model

/// The keys of `driver = "mqtt"`.
extension DeviceReader {
    func mqtt() -> DeviceConfiguration.MQTTSource? {
        let broker = reader.broker(among: brokers)
        if reader.has("discover") { return discovered(at: broker) }
        var topics = reader.value("topic", Self.topics)?.value
        let devicePath = reader.value("device_path", Self.devicePath)?.value ?? []
        let decoder = reader.value("decoder") { (item) throws(InvalidValue) in
            if case .string("homeassistant") = item.value {
                throw InvalidValue("cannot be \"homeassistant\"", suggestion: "use discover = \"home-assistant\"")
            }
            return try Read.choice(item, DecoderKind.self)
        }?.value
        let decoding = decoding(decoder)
        if !reader.has("topic") {
            if isPattern, let usual = decoder?.defaultTopics(decoding), !usual.isEmpty,
                usual.allSatisfy({ (try? TopicFilter($0)) != nil })
            {
                topics = usual
            } else {
                reader.reportMissing("topic", example: "topic = \"tele/soil-3/SENSOR\"")
            }
        }
        if !reader.has("decoder") { reader.reportMissing("decoder", example: "decoder = \"json\"") }
        let commands = commands(readings: topics?.first)
        guard let broker, let topics, let decoder else { return nil }
        return DeviceConfiguration.MQTTSource(
            broker: broker, topics: topics, devicePath: devicePath, decoder: decoder, decoding: decoding,
            commands: commands)
    }

    private func discovered(at broker: String?) -> DeviceConfiguration.MQTTSource? {
        let format = reader.choice("discover", default: AnnouncementSource.Format.homeAssistant)
        let base = reader.value("base_topic", Self.plainTopic)?.value ?? format.defaultBase
        for key in ["topic", "decoder"] where reader.has(key) { reader.fault(key, "has no meaning with `discover`") }
        if !isPattern { reader.fault("discover", "needs {device} in `id`", suggestion: "id = \"{device}\"") }
        return broker.map {
            DeviceConfiguration.MQTTSource(
                broker: $0, topics: [], devicePath: [], decoder: .json, decoding: DecoderSettings(),
                discovery: AnnouncementSource(format, base: base))
        }
    }

    /// One topic, or an array of them.
    private static func topics(_ item: TOMLItem) throws(InvalidValue) -> [String] {
        guard case .array(let items) = item.value else { return [try topic(item)] }
        guard (1...Bounds.topics).contains(items.count) else {
            throw InvalidValue("must contain 1 to \(Bounds.topics) topics")
        }
        var topics: [String] = []
        for item in items { topics.append(try topic(item)) }
        return topics
    }

    private static func topic(_ item: TOMLItem) throws(InvalidValue) -> String {
        let text = try Read.text(item)
        do throws(TopicFilterError) {
            _ = try TopicFilter(text)
        } catch {
            throw InvalidValue("is not a valid topic filter: \(error.message)")
        }
        if text.hasPrefix("$share/") {
            throw InvalidValue(
                "must not be a shared subscription", suggestion: "write the filter without $share/GROUP/")
        }
        return text
    }

    /// `"id"`, or several members that name a device together.
    static func devicePath(_ item: TOMLItem) throws(InvalidValue) -> [String] {
        guard case .array(let items) = item.value else { return [try path(item)] }
        guard (1...Bounds.nameParts).contains(items.count) else {
            throw InvalidValue("must contain 1 to \(Bounds.nameParts) paths")
        }
        var paths: [String] = []
        for item in items { paths.append(try path(item)) }
        return paths
    }

    func decoding(_ decoder: DecoderKind?) -> DecoderSettings {
        var settings = DecoderSettings()
        settings.metric = reader.metric()
        settings.unit = reader.unit()
        settings.paths = reader.value("paths", Self.paths)?.value ?? []
        settings.units = reader.value("units", Self.units)?.value ?? [:]
        // Tasmota and rtl_433 send their local time, and are usually in the same zone as the gateway.
        settings.zone =
            reader.value("time_zone", Self.zone)?.value
            ?? (decoder == .tasmota || decoder == .rtl433 ? Self.localZone : .utc)
        settings.timePath = reader.value("time_path", Self.path)?.value
        settings.baseTopic = reader.text("base_topic")?.value ?? settings.baseTopic
        guard let decoder else { return settings }
        let meaningless =
            switch decoder {
            case .number: ["paths", "time_zone", "time_path", "base_topic"] + (readsManyTopics ? [] : ["units"])
            case .text: ["paths", "units", "unit", "time_zone", "time_path", "base_topic"]
            case .json: ["metric", "unit", "base_topic"]
            case .tasmota: ["metric", "unit", "time_path", "base_topic"]
            case .zigbee2mqtt: ["metric", "unit", "time_path"]
            default:
                ["metric", "unit", "paths", "units", "time_path", "base_topic"] + (decoder.hasZone ? [] : ["time_zone"])
            }
        for key in meaningless where reader.table[key] != nil {
            let instead = [
                "unit": "units = { METRIC = \"…\" }", "units": "`unit`", "metric": "paths = { METRIC = \"PATH\" }",
            ][key]
            reader.findings.fault(
                at: reader.keyPosition(key), "`\(key)` has no meaning with decoder = \"\(decoder.rawValue)\"",
                suggestion: instead.map {
                    meaningless.contains("paths") && !decoder.isPlain ? "use `rules`" : "use \($0)"
                })
        }
        return settings
    }

    /// `["a.b", "c"]`, `{ metric = "a.b" }` or `{ metric = { path = "a.b", unit = "°C", kind = "number" } }`.
    private static func paths(_ item: TOMLItem) throws(InvalidValue) -> [PathSetting] {
        var paths: [PathSetting] = []
        switch item.value {
        case .array(let items):
            for item in items { paths.append(PathSetting(path: try path(item))) }
        case .table(let table):
            for entry in table.entries {
                try checkMetric(entry.key)
                paths.append(try path(entry))
            }
        default:
            throw InvalidValue(
                "must be an array of paths or a table, not \(item.description)", suggestion: "[\"meta.rssi\"]")
        }
        guard (1...Bounds.paths).contains(paths.count) else {
            throw InvalidValue(
                "must contain 1 to \(Bounds.paths) paths", suggestion: "without `paths`, every value is read")
        }
        return paths
    }

    private static func path(_ item: TOMLItem) throws(InvalidValue) -> String {
        guard case .string(let path) = item.value else {
            throw InvalidValue("contains \(item.description), which is not a path")
        }
        let parts = path.split(separator: ".", omittingEmptySubsequences: false)
        guard path.utf8.count <= Limits.metricNameBytes, parts.count <= Limits.jsonDepth, !parts.contains("") else {
            throw InvalidValue(
                "contains \(quoted(path)), which is not a dotted path", suggestion: "for example \"meta.rssi\"")
        }
        return path
    }

    private static func path(_ entry: TOMLTable.Entry) throws(InvalidValue) -> PathSetting {
        guard case .table(let table) = entry.item.value else {
            return PathSetting(path: try path(entry.item), metric: entry.key)
        }
        guard let pathItem = table["path"]?.item else { throw InvalidValue("needs `path` in \(quoted(entry.key))") }
        var unit: String?
        var kind: ValueKind?
        for member in table.entries {
            switch member.key {
            case "path": break
            case "unit":
                let text = try Read.text(member.item)
                try checkUnit(text)
                unit = text
            case "kind": kind = try Read.choice(member.item, ValueKind.self)
            default:
                throw InvalidValue(
                    "has an unknown key \(quoted(member.key)) in \(quoted(entry.key))",
                    suggestion: "have: path, unit, kind")
            }
        }
        return PathSetting(path: try path(pathItem), metric: entry.key, unit: unit, kind: kind)
    }

    private static func units(_ item: TOMLItem) throws(InvalidValue) -> [String: String] {
        guard case .table(let table) = item.value else {
            throw InvalidValue(
                "must be a table, not \(item.description)", suggestion: "units = { temperature = \"°C\" }")
        }
        guard table.entries.count <= Bounds.paths else {
            throw InvalidValue("may contain at most \(Bounds.paths) units")
        }
        var units: [String: String] = [:]
        for entry in table.entries {
            guard case .string(let unit) = entry.item.value else {
                throw InvalidValue(
                    "contains \(entry.item.description) for \(quoted(entry.key))",
                    suggestion: "quote dotted metrics: \"a.b\" = \"V\"")
            }
            try checkUnit(unit)
            units[entry.key] = unit
        }
        return units
    }

    /// `true` if the topic may name the metric, so that each metric may have its own unit.
    private var readsManyTopics: Bool {
        func isOpen(_ item: TOMLItem) -> Bool {
            switch item.value {
            case .string(let topic): topic.contains("{metric}") || topic.contains("+") || topic.hasSuffix("#")
            case .array(let items): items.contains(where: isOpen)
            default: false
            }
        }
        return reader.table["topic"].map { isOpen($0.item) } ?? false
    }

    /// Parses `UTC`, `+02:00`, `Europe/Berlin`, or `local` for the gateway's own zone.
    private static func zone(_ item: TOMLItem) throws(InvalidValue) -> TimeZoneRules {
        let text = try Read.text(item)
        if text == "UTC" || text == "Z" { return .utc }
        if text == "local" { return localZone }
        let digits = text.utf8.dropFirst().filter { $0 != UInt8(ascii: ":") }
        let sign = text.hasPrefix("+") ? 1 : text.hasPrefix("-") ? -1 : 0
        if sign != 0, digits.count == 4, text.utf8.count == 6, text.dropFirst(3).first == ":",
            let number = Int(String(decoding: digits, as: UTF8.self)), number / 100 <= 14, number % 100 < 60
        {
            return TimeZoneRules(name: text, offset: sign * (number / 100 * 3600 + number % 100 * 60))
        }
        if let zone = ZoneFiles.named(text) { return zone }
        let isInstalled = ZoneFiles.named("Europe/Berlin") != nil
        throw InvalidValue(
            "must be \"UTC\", \"local\", an offset such as \"+02:00\" or a zone such as \"Europe/Berlin\", not \(quoted(text))",
            suggestion: isInstalled ? nil : "install the package tzdata for zones with names")
    }

    private static var localZone: TimeZoneRules { ZoneFiles.local }
}
