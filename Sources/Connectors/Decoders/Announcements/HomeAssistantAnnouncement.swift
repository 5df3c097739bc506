import Devices
import Model

/// A message of Home Assistant's MQTT discovery: `PREFIX/COMPONENT/[NODE/]OBJECT/config`, for one entity or, with the
/// component `device`, for several.
struct HomeAssistantAnnouncement {
    private(set) var entities: [Entity] = []
    private(set) var rejections: [Rejection] = []

    private static let flags = ["binary_sensor", "switch"]
    private static let others = ["sensor", "number", "select"]
    /// Filters of templates that change at most the precision.
    private static let neutralFilters = ["float", "int", "round", "default", "is_defined", "trim", "string"]

    /// `levels`: those between the prefix and `config`; two or three.
    init(levels: [Substring], _ json: JSONValue) {
        // Reading what a gateway has announced would store its readings again.
        guard (json["origin"] ?? json["o"])?.text("name") != "Covey" else { return }
        let device = (json["device"] ?? json["dev"])?["name"]?.string ?? String(levels[1])
        guard levels[0] == "device" else {
            add(String(levels[0]), object: String(levels[levels.count - 1]), device, json)
            return
        }
        let shared = json.members.filter { ["~", "state_topic", "stat_t"].contains($0.name) }.prefix(3)
        for part in (json["components"] ?? json["cmps"])?.members ?? [] {
            let component = (part.value["platform"] ?? part.value["p"])?.string ?? ""
            add(component, object: part.name, device, .object(part.value.members + shared))
        }
    }

    private mutating func add(_ component: String, object: String, _ device: String, _ json: JSONValue) {
        func setting(_ long: String, _ short: String) -> String? {
            json.members.first { ($0.name == long || $0.name == short) && $0.value != .null }?.value.plain
        }
        guard (Self.flags + Self.others).contains(component) else { return }
        guard var topic = setting("state_topic", "stat_t") else {
            // Switches and the like may only take commands.
            if component.hasSuffix("sensor") {
                rejections.append(Rejection(.missingPath, "the sensor has no state_topic"))
            }
            return
        }
        if let base = json["~"]?.string {
            if topic.hasPrefix("~") {
                topic = base + topic.dropFirst()
            } else if topic.hasSuffix("~") {
                topic = topic.dropLast() + base
            }
        }
        let template = setting("value_template", "val_tpl") ?? "{{ value }}"
        guard let path = Self.path(of: template) else {
            let advice = "does more than select a value: read its topic with a [[device]] of its own"
            return rejections.append(Rejection(.malformed, "the template \(excerpt(template.utf8)) \(advice)"))
        }
        let name = json["name"]?.string.flatMap { $0.isEmpty ? nil : $0 }
        var entity = Entity(
            device: device, topic: topic, metric: name ?? object,
            unit: Units.announced(setting("unit_of_measurement", "unit_of_meas")), path: path)
        if Self.flags.contains(component) {
            entity.states = [
                setting("state_on", "stat_on") ?? setting("payload_on", "pl_on") ?? "ON",
                setting("state_off", "stat_off") ?? setting("payload_off", "pl_off") ?? "OFF",
            ]
        }
        entities.append(entity)
    }

    /// The path in `{{ value_json.a['b'][0] | float }}`; `nil` for templates that compute.
    private static func path(of template: String) -> [String]? {
        func trimmed(_ text: Substring) -> Substring {
            String(decoding: PlainValue.trimmed(text.utf8), as: UTF8.self)[...]
        }
        func isWord(_ letter: Character) -> Bool { letter.isLetter || letter.isNumber || letter == "_" }
        let whole = trimmed(template[...])
        guard whole.hasPrefix("{{"), whole.hasSuffix("}}") else { return nil }
        let parts = whole.dropFirst(2).dropLast(2).split(separator: "|", omittingEmptySubsequences: false).map(trimmed)
        for filter in parts.dropFirst() {
            let arguments = filter.drop(while: isWord)
            guard neutralFilters.contains(String(filter.prefix(while: isWord))),
                arguments.isEmpty || arguments.first == "(" && arguments.drop(while: { $0 != ")" }) == ")"
            else { return nil }
        }
        if parts[0] == "value" { return [] }
        guard parts[0].hasPrefix("value_json") else { return nil }
        var (rest, path) = (parts[0].dropFirst("value_json".count), [String]())
        while let mark = rest.popFirst() {
            let name = mark == "." ? rest.prefix(while: isWord) : rest.prefix { $0 != "]" }
            rest = rest[name.endIndex...]
            let isQuoted = name.count > 1 && name.first == name.last && (name.first == "'" || name.first == "\"")
            guard mark == "." || mark == "[" && rest.popFirst() == "]" && (isQuoted || UInt(name) != nil) else {
                return nil
            }
            path.append(String(isQuoted ? name.dropFirst().dropLast() : name))
        }
        return path
    }
}
