import Firmware
import GatewaySetup
import Model
import Rules
import Settings
import TOMLConfiguration

/// A mistake in the file of a case.
package struct CaseError: Error, CustomStringConvertible {
    package let description: String
}

extension Case {
    /// Reads `FOLDER/NAME.toml`.
    package init(path: String) throws {
        let file = try SettingsFile(path: path)
        guard let table = TOMLTable(file.bytes) else { throw CaseError(description: "\(path) is no TOML") }
        let root = Fields(table, path: path)
        name = String(path.split(separator: "/").suffix(2).joined(separator: "/").dropLast(".toml".count))
        configuration = try root.required("configuration", Case.text) + "\n"
        hasRemoteBroker = try root.optional("broker", Self.word(["remote": true])) ?? false
        let variant = Self.word(Dictionary(uniqueKeysWithValues: Variant.allCases.map { ($0.rawValue, $0) }))
        variants = try root.optional("runs", Self.list(variant)) ?? variants
        for entry in try root.optional("devices", Self.table)?.entries ?? [] {
            equipment.append(try Equipment(entry.key, Fields(Self.table(entry.item), path: path)))
        }
        for table in try root.required("steps", Self.list(Self.table)) {
            steps.append(try step(Fields(table, path: path)))
        }
        try root.finish()
        guard zip(steps, steps.dropFirst()).allSatisfy({ $0.at <= $1.at }) else {
            throw CaseError(description: "\(path): the steps are not in the order of their times")
        }
        if moments.isEmpty { variants.removeAll { $0.undisturbed != nil } }
        try checkConfiguration()
    }

    private func checkConfiguration() throws {
        var texts = [configuration]
        for case .action(.edit(let text)) in steps.map(\.content) { texts.append(texts[texts.count - 1] + text) }
        for text in texts {
            _ = try Site.configuration(
                text, gateway: "board", boards: variants[0].boards, hasRemoteBroker: hasRemoteBroker
            )
            .get()
        }
    }

    private func step(_ fields: Fields) throws -> Step {
        let time = try fields.required("at", Self.duration)
        let content =
            try action(fields, at: time).map(Step.Content.action)
            ?? expectation(fields, at: time).map(Step.Content.expectation)
        guard let content else { throw fields.error("this step does nothing") }
        try fields.finish()
        return Step(at: time, content: content, line: fields.table.position.line)
    }

    private func action(_ fields: Fields, at time: Duration) throws -> Action? {
        if let trouble = try trouble(fields) {
            return .trouble(trouble, length: try fields.optional("for", Self.duration))
        }
        if let series = try fields.optional("set", Case.text) {
            let names = series.split(separator: "/", maxSplits: 1).map(String.init)
            guard names.count == 2, devices.contains(names[0]) else { throw fields.error("no device has \(series)") }
            return .handle(.set(metric: names[1], try fields.required("to", Self.measured)), device: names[0])
        }
        if let device = try fields.optional("switch", name(among: devices)) {
            return .handle(.press(isOn: try fields.required("to", Self.level)), device: device)
        }
        if let device = try fields.optional("rename", name(among: devices)) {
            return .handle(.rename(try fields.required("to", Case.text)), device: device)
        }
        if let device = try fields.optional("overload", name(among: devices)) {
            return .handle(.overload, device: device)
        }
        if let device = try fields.optional("lose", name(among: devices)) { return .lose(device: device) }
        if let text = try fields.optional("add", Case.text) { return .edit(text + "\n") }
        if let words = try fields.optional("order", Case.text)?.split(separator: " ").map(String.init) {
            let (device, rest) = (words.first ?? "", Array(words.dropFirst()))
            _ = try RuleOrder(rest, for: device)
            return .order(rest, device: device)
        }
        return try fields.optional("publish", Case.text).map { .publish(try Self.burst(to: $0, fields, at: time)) }
    }

    private func trouble(_ fields: Fields) throws -> Trouble? {
        let clients = devices + [Zigbee2MQTT.name]
        let networks = ["wifi", "uplink", "broker", "boards"]
        return try [
            fields.optional("cut", name(among: clients + ["site", "boards", "first board"])).map(Trouble.powerCut),
            fields.optional("disconnect", name(among: clients + networks)).map(Trouble.disconnection),
            fields.optional("stop", name(among: ["gateways", Zigbee2MQTT.name])).map(Trouble.stop),
            fields.optional("kill", Self.word(["gateways": Trouble.killedGateways])),
            fields.optional("break", Self.word(["cards": Trouble.readOnlyCards])),
        ].compactMap(\.self).first
    }

    private static func burst(to topic: String, _ fields: Fields, at time: Duration) throws -> Burst {
        let publication = try Publication(
            topic, fields.required("payload", Case.text), isRetained: fields.optional("retain", flag) ?? false,
            qos: UInt8(fields.optional("qos", integer) ?? 0))
        let pause = try fields.optional("every", duration) ?? .zero
        return try Burst(
            publication: publication, count: fields.optional("count", integer) ?? 1, pause: pause,
            clock: (fields.optional("clock", duration) ?? time, fields.optional("clock_step", duration) ?? pause))
    }

    private func expectation(_ fields: Fields, at time: Duration) throws -> Expectation? {
        if let relay = try fields.optional("relay", name(among: equipment.filter(\.hasRelay).map(\.name))) {
            return try .relay(
                relay, isOn: fields.required("is", Self.level), until: fields.optional("until", Self.duration) ?? time)
        }
        let patterns = Self.list { PhonePattern(try Case.text($0)) }
        if let messages = try fields.optional("phone", patterns) {
            return .phone(messages, besides: try fields.optional("besides", patterns) ?? [])
        }
        if let series = try fields.optional("series", Case.text) {
            guard let state = ShownState(rawValue: try fields.required("is", Case.text)) else {
                throw fields.error("no series has this state")
            }
            return .state(of: series, state)
        }
        guard let series = try fields.optional("readings", Case.text) else { return nil }
        let readings = try Readings(
            values: fields.optional("values", Self.list(Self.value)),
            times: fields.optional("times", Self.list(Self.duration)), count: fields.optional("count", Self.integer),
            first: fields.optional("first", Self.duration), last: fields.optional("last", Self.duration),
            about: fields.optional("about", Self.value)?.asNumber)
        return .readings(of: series, readings)
    }

    /// Also by the names that they get later.
    private var devices: [String] {
        equipment.map(\.name)
            + steps.compactMap { if case .action(.handle(.rename(let name), _)) = $0.content { name } else { nil } }
    }

    // MARK: Values

    private func name(among names: [String]) -> (TOMLItem) throws -> String {
        Self.word(Dictionary(names.map { ($0, $0) }) { $1 })
    }

    fileprivate static func word<Meaning>(_ meanings: [String: Meaning]) -> (TOMLItem) throws -> Meaning {
        { item in
            guard let meaning = meanings[try Case.text(item)] else {
                throw CaseError(description: "must be one of \(meanings.keys.sorted())")
            }
            return meaning
        }
    }

    private static func list<Element>(_ read: @escaping (TOMLItem) throws -> Element) -> (TOMLItem) throws -> [Element]
    {
        { item in
            guard case .array(let items) = item.value else { throw CaseError(description: "must be an array") }
            return try items.map(read)
        }
    }

    fileprivate static func text(_ item: TOMLItem) throws -> String {
        guard case .string(let text) = item.value else { throw CaseError(description: "must be a string") }
        return text
    }

    fileprivate static func table(_ item: TOMLItem) throws -> TOMLTable {
        guard case .table(let table) = item.value else { throw CaseError(description: "must be a table") }
        return table
    }

    /// It may have several parts, as in `2 min + 30 s`, or begin with a minus.
    fileprivate static func duration(_ item: TOMLItem) throws -> Duration {
        try Case.text(item).split(separator: " + ").reduce(.zero) { sum, part in
            guard let length = Duration(text: String(part.trimmingPrefix("-"))) else {
                throw CaseError(description: "must be a duration")
            }
            return part.hasPrefix("-") ? sum - length : sum + length
        }
    }

    private static func level(_ item: TOMLItem) throws -> Bool { try word(["on": true, "off": false])(item) }
    fileprivate static func flag(_ item: TOMLItem) throws -> Bool { try value(item) == .flag(true) }
    private static func integer(_ item: TOMLItem) throws -> Int { Int(try value(item).asNumber ?? 0) }

    private static func value(_ item: TOMLItem) throws -> Value {
        switch item.value {
        case .integer(let number): .number(Double(number))
        case .float(let number): .number(number)
        case .boolean(let flag): .flag(flag)
        default: .text(try Case.text(item))
        }
    }

    fileprivate static func measured(_ item: TOMLItem) throws -> Measured {
        switch try value(item) {
        case .number(let number): .number(number)
        case .flag(let flag): .flag(flag)
        case .text("broken"): .broken
        case .text("absent"): .absent
        case .text(let text): .text(text)
        }
    }
}

extension Equipment {
    fileprivate init(_ name: String, _ fields: Fields) throws {
        guard let product = Product(rawValue: try fields.required("product", Case.text)) else {
            throw fields.error("there is no model of this product")
        }
        self.init(name, product)
        for entry in try fields.optional("values", Case.table)?.entries ?? [] {
            values[entry.key] = try Case.measured(entry.item)
        }
        hasRelay = try fields.optional("relay", Case.flag) ?? false
        isDead = try fields.optional("dead", Case.flag) ?? false
        interval = try fields.optional("every", Case.duration)
        sleep = try fields.optional("awake", Case.duration).map { ($0, try fields.required("asleep", Case.duration)) }
        try fields.finish()
    }
}

/// The keys of one table. Each must be used.
private final class Fields {
    let table: TOMLTable
    private let path: String
    private var used: Set<String> = []

    init(_ table: TOMLTable, path: String) {
        self.table = table
        self.path = path
    }

    func error(_ text: String) -> CaseError { CaseError(description: "\(path):\(table.position.line): \(text)") }

    func optional<Content>(_ key: String, _ read: (TOMLItem) throws -> Content) throws -> Content? {
        used.insert(key)
        do { return try table[key].map { try read($0.item) } } catch { throw self.error("`\(key)` \(error)") }
    }

    func required<Content>(_ key: String, _ read: (TOMLItem) throws -> Content) throws -> Content {
        guard let content = try optional(key, read) else { throw error("`\(key)` is missing") }
        return content
    }

    func finish() throws {
        if let entry = table.entries.first(where: { !used.contains($0.key) }) {
            throw error("`\(entry.key)` is unknown")
        }
    }
}
