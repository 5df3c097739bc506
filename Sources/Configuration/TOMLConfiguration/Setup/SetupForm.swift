package import Settings

/// One kind of entry that the set-up in the browser can write. It only selects keys: their labels, types and
/// descriptions are those of their declarations.
///
/// No form has a key that names a program, a path, a listener, a header or a topic, or that locks or protects anything.
package struct SetupForm: Sendable {
    package enum Need: String, Sendable {
        case required, optional
        /// Few owners need it, so the page folds it away.
        case advanced
    }

    package let id: String
    package let section: String
    package let title: String
    /// The name of the variant that declares its keys; `nil` if the section has none.
    var variant: String?
    /// The strings that make an entry one of this kind.
    var fixed: KeyValuePairs<String, String> = [:]
    let required: [String]
    var optional: [String] = []
    var advanced: [String] = []
    /// The keys that the gateway writes by itself.
    var derived: [String] = []
    /// What a new entry begins with.
    package var initial: [String: String] = [:]

    private static let sections: [SectionDeclaration] = GatewayConfiguration.declarations
    private static let ofAllAlarms: [String] = ["severity", "repeat", "notify"]

    package static let all: [SetupForm] = [
        SetupForm(
            id: "ntfy", section: "notify", title: "The ntfy app", variant: "service", fixed: ["service": "ntfy"],
            required: ["name", "url"], advanced: ["token_file"], initial: ["name": "phone"]),
        SetupForm(
            id: "telegram", section: "notify", title: "Telegram", variant: "service", fixed: ["service": "telegram"],
            required: ["name", "token_file", "chat"], initial: ["name": "telegram"]),
        SetupForm(
            id: "mail", section: "notify", title: "E-mail", variant: "e-mail", required: ["name", "url", "to"],
            optional: ["username", "password_file"], advanced: ["from"], initial: ["name": "mail"]),
        SetupForm(
            id: "limit-alarm", section: "alarm", title: "Too high or too low", required: ["series", "name"],
            optional: ["below", "above", "hold"], advanced: ["hysteresis"] + ofAllAlarms),
        SetupForm(
            id: "state-alarm", section: "alarm", title: "A door, float or leak", required: ["series", "is", "name"],
            optional: ["hold"], advanced: ofAllAlarms),
        SetupForm(
            id: "silence-alarm", section: "alarm", title: "A sensor falls silent",
            required: ["series", "silent", "name"], advanced: ofAllAlarms, initial: ["silent": "1 h"]),
        SetupForm(
            id: "relay", section: "device", title: "A relay", variant: "mqtt", fixed: ["driver": "mqtt"],
            required: ["id"], advanced: ["safe", "dead_man_timer"], derived: HeardRelay.keys),
        SetupForm(
            id: "raise", section: "control", title: "Heat, or raise a value",
            required: ["device", "series", "on_below", "off_above", "name"], optional: ["max_on"],
            derived: ["adjust_range"], initial: ["name": "heating"]),
        SetupForm(
            id: "lower", section: "control", title: "Cool, or lower a value",
            required: ["device", "series", "on_above", "off_below", "name"], optional: ["max_on"],
            derived: ["adjust_range"], initial: ["name": "cooling"]),
        SetupForm(
            id: "state-control", section: "control", title: "By a float or contact",
            required: ["device", "series", "on_when", "name"], optional: ["max_on"], initial: ["name": "filling"]),
        SetupForm(
            id: "schedule", section: "control", title: "At fixed times", required: ["device", "schedule", "name"],
            initial: ["name": "timer"]),
        SetupForm(
            id: "postgres", section: "upload", title: "PostgreSQL", variant: "postgres", fixed: ["sink": "postgres"],
            required: ["name", "url", "password_file"], advanced: ["table"], initial: ["name": "database"]),
        SetupForm(
            id: "influx", section: "upload", title: "InfluxDB", variant: "influx", fixed: ["sink": "influx"],
            required: ["name", "url"], optional: ["token_file"], advanced: ["username", "password_file"],
            initial: ["name": "influx"]),
        SetupForm(
            id: "http", section: "upload", title: "An HTTP receiver", variant: "http", fixed: ["sink": "http"],
            required: ["name", "url"], optional: ["token_file"], advanced: ["username", "password_file"],
            initial: ["name": "cloud"]),
        SetupForm(
            id: "homeassistant", section: "upload", title: "Home Assistant", variant: "homeassistant",
            fixed: ["sink": "homeassistant"], required: ["name", "broker"], initial: ["name": "home-assistant"]),
    ]

    /// The key that names an entry.
    package var nameKey: String { section == "device" ? "id" : "name" }

    /// The keys that people fill in, in the order of the page.
    package var fields: [(key: KeyDeclaration, field: FormField, need: Need)] {
        guard let table = Self.sections.first(where: { $0.name == section })?.table else { return [] }
        let declared = table.keys + table.variants.filter { $0.name == variant }.flatMap(\.keys)
        let lists: [(Need, [String])] = [(.required, required), (.optional, optional), (.advanced, advanced)]
        return lists.flatMap { need, names in
            names.compactMap { name in
                declared.first { $0.name == name }.flatMap { key in key.field.map { (key, $0, need) } }
            }
        }
    }

    /// Returns the form that can show the whole entry; `nil` if it has a key or a value that needs an editor.
    static func fitting(_ table: TOMLTable, of section: String) -> SetupForm? {
        all.first { $0.section == section && $0.fits(table) }
    }

    private func fits(_ table: TOMLTable) -> Bool {
        let declared = Dictionary(uniqueKeysWithValues: fields.map { ($0.key.name, $0) })
        guard fixed.allSatisfy({ table.string($0.key) == $0.value }), required.allSatisfy({ table[$0] != nil }),
            section != "device" || table["commands"] != nil
        else { return false }
        return table.entries.allSatisfy { entry in
            guard let (key, field, _) = declared[entry.key] else {
                return derived.contains(entry.key) || fixed.contains { $0.key == entry.key }
            }
            return field.input == .number ? table.number(entry.key) != nil : table.text(of: key, in: field) != nil
        }
    }
}

extension FormField {
    /// Returns `true` if people may type several values into it.
    func takesList(for key: KeyDeclaration) -> Bool {
        guard input == .text, case .anyOf(let shapes) = key.form.shape else { return false }
        return shapes.contains { if case .array = $0 { true } else { false } }
    }
}

extension TOMLTable {
    func string(_ key: String) -> String? {
        if case .string(let text) = self[key]?.item.value { text } else { nil }
    }

    func number(_ key: String) -> Double? { self[key]?.item.number }

    /// Returns what a field shows of a string or a list; `nil` for any other value.
    func text(of key: KeyDeclaration, in field: FormField) -> String? {
        guard field.takesList(for: key), case .array(let items) = self[key.name]?.item.value else {
            return string(key.name)
        }
        let texts = items.compactMap { if case .string(let text) = $0.value { text } else { nil } }
        return texts.count == items.count ? texts.joined(separator: ", ") : nil
    }
}

extension TOMLItem {
    var number: Double? {
        switch value {
        case .integer(let integer): Double(integer)
        case .float(let number): number
        default: nil
        }
    }
}
