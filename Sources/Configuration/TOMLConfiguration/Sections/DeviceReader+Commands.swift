import Outputs

/// The keys of devices that accept commands.
extension DeviceReader {
    static let outputKeys = ["safe", "min_on", "min_off", "interlock"]
    static let commandKeys = [
        "command_topic", "state_topic", "state_path", "verbs", "channel", "command_timeout", "exclusive",
    ]

    private enum Level: String, CaseIterable {
        case off, on
    }

    /// For `driver = "gpio"` with `mode = "output"`.
    func outputRules() -> OutputRules {
        var rules = OutputRules()
        rules.safeLevel = reader.choice("safe", default: Level.off) == .on
        rules.minimumOn = reader.duration("min_on", in: Bounds.minimumTime) ?? .zero
        rules.minimumOff = reader.duration("min_off", in: Bounds.minimumTime) ?? .zero
        let interlock = reader.value("interlock") { (item) throws(InvalidValue) in
            try Names.list(item, limit: Bounds.commandDevices, Names.deviceID)
        }
        rules.interlock = interlock?.value ?? []
        for key in ["edge", "bias", "debounce", "interval"] where reader.has(key) {
            reader.findings.fault(at: reader.keyPosition(key), "`\(key)` has no meaning with mode = \"output\"")
        }
        return rules
    }

    /// For `driver = "mqtt"`; `nil` without `commands`. `readings` is the device's first topic.
    func commands(readings: String?) -> MQTTOutput? {
        guard reader.has("commands") else { return nil }
        let dialect = reader.value("commands") { (item) throws(InvalidValue) in
            try Read.choice(item, MQTTOutput.Dialect.self)
        }?.value
        let derived = dialect.flatMap { MQTTOutput.topic(for: $0, readings: readings ?? "+") }
        let topic = reader.value("command_topic", Self.plainTopic)?.value ?? derived
        var output = MQTTOutput(dialect ?? .template, topic: topic ?? "")
        output.channel = reader.integer("channel", in: Bounds.channel, default: 0)
        output.customVerbs = reader.value("verbs", Self.verbs)?.value ?? [:]
        output.timeout = reader.duration("command_timeout", in: Bounds.commandTimeout) ?? output.timeout
        output.isExclusive = reader.flag("exclusive", default: false)
        let (stateTopic, path) = (reader.value("state_topic", Self.plainTopic), reader.text("state_path")?.value)
        output.customReport = stateTopic.map { MQTTOutput.Report($0.value, path) }
        guard let dialect else { return nil }
        let needed = [
            (topic == nil, "command_topic", "\"cmnd/pump/POWER\""),
            (path != nil || topic != nil && output.reports.isEmpty, "state_topic", "\"stat/pump/POWER\""),
            (dialect == .template, "verbs", "{ on = \"ON\", off = \"OFF\" }"),
        ]
        for (isNeeded, key, example) in needed where isNeeded && !reader.has(key) {
            reader.reportMissing(key, example: "\(key) = \(example)")
        }
        if reader.has("channel"), dialect != .shelly {
            reader.findings.fault(
                at: reader.keyPosition("channel"), "`channel` belongs to commands = \"shelly\"",
                suggestion: "name the relay in command_topic")
        }
        if let stateTopic, stateTopic.value == topic {
            reader.findings.fault(
                at: stateTopic.position,
                "`state_topic` must differ from the command topic: a command would confirm itself")
        }
        return topic == nil ? nil : output
    }

    static func plainTopic(_ item: TOMLItem) throws(InvalidValue) -> String {
        let topic = try Read.text(item)
        guard !topic.contains(where: "+#{".contains) else {
            throw InvalidValue("must be one topic without '+', '#' and braces, not \(quoted(topic))")
        }
        return topic
    }

    private static func verbs(_ item: TOMLItem) throws(InvalidValue) -> [String: MQTTOutput.Verb] {
        let example = "for example { on = \"ON\", open = { payload = \"OPEN\", state = \"opening\" } }"
        guard case .table(let table) = item.value, (1...Bounds.verbs).contains(table.entries.count) else {
            throw InvalidValue("must be a table of 1 to \(Bounds.verbs) verbs", suggestion: example)
        }
        var verbs: [String: MQTTOutput.Verb] = [:]
        for entry in table.entries {
            guard Names.isPlain(entry.key) else {
                throw InvalidValue("has the verb \(quoted(entry.key)); use letters, digits, '-', '_' and '.'")
            }
            guard case .table(let verb) = entry.item.value else {
                let text = try Read.text(entry.item)
                verbs[entry.key] = MQTTOutput.Verb(payload: text, state: text)
                continue
            }
            guard verb.entries.count == 2, let payload = verb["payload"], let state = verb["state"] else {
                throw InvalidValue(
                    "needs `payload` and `state` for \(entry.key), and nothing else", suggestion: example)
            }
            verbs[entry.key] = MQTTOutput.Verb(payload: try Read.text(payload.item), state: try Read.text(state.item))
        }
        return verbs
    }
}
