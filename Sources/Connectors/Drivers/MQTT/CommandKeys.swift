import ConnectorKit
import Outputs
import Settings

extension MQTTOutput {
    private static let verbLimit = 32

    /// `nil` without `commands`.
    ///
    /// - Parameter readings: The device's first topic.
    init?(_ table: TableReader, readings: String?) {
        let dialect = table.optional(
            "commands", ValueType<Dialect>.choice, inSite: true,
            "The device's command protocol. `template` is a command template that you define in `verbs`; the others provide the verbs on and off. `shelly` supports Gen 2 and later."
        )
        guard let output = table.when(table.has("commands"), "with `commands`", { Self.read(table, dialect, readings) })
        else { return nil }
        self = output
    }

    private static func read(_ table: TableReader, _ dialect: Dialect?, _ readings: String?) -> MQTTOutput? {
        let topic =
            table.optional(
                "command_topic", .topic, unset: "derived from `topic`, except for `template`", inSite: true,
                "The topic for commands. For example, a Tasmota's second relay uses `cmnd/NAME/POWER2`.")
            ?? dialect.flatMap { MQTTOutput.topic(for: $0, readings: readings ?? "+") }
        table.show("command_topic", topic.map(TOMLText.quoted))
        var output = MQTTOutput(dialect ?? .template, topic: topic ?? "")
        let stateTopic = table.optional(
            "state_topic", .topic, unset: "derived from `command_topic`, except for `template`", inSite: true,
            "The topic on which the device reports its state.")
        let path = table.optional(
            "state_path", .identifier, unset: "the whole payload", inSite: true, "The state's path in a JSON payload.")
        output.customReport = stateTopic.map { Report($0, path) }
        output.customVerbs =
            table.optional(
                "verbs", verbTable, inSite: true,
                "The payload for each verb. Write `{ payload = …, state = … }` if the state that confirms it differs from the payload. `{arg}` is replaced by the command's argument."
            ) ?? [:]
        let isShelly = dialect == .shelly || dialect == nil
        output.channel =
            table.when(isShelly, #"with commands = "shelly""#) {
                table.value("channel", .integer(0...255), default: 0, inSite: true, "The number of the relay.")
            } ?? 0
        // Without it, a `state_path` of another relay would watch one relay and switch the other.
        let implied = path.flatMap { $0.hasPrefix("state_") ? String($0.dropFirst(6)) : nil }
        output.endpoint = table.when(dialect == .zigbee2mqtt || dialect == nil, #"with commands = "zigbee2mqtt""#) {
            table.optional(
                "endpoint", .name, unset: "the default relay", inSite: true,
                "Selects one relay of a device that has several, such as `l2` for `state_l2`.")
                ?? implied
        }
        output.safeLevel = table.networkRelaySafeLevel()
        output.timeout = table.value(
            "command_timeout", .duration(Bounds.timeout), default: output.timeout, inSite: true,
            "If the device does not report the new state within this time, the command's outcome is unknown.")
        output.isExclusive = table.value(
            "exclusive", .flag, default: false,
            "Set this if no other gateway has `commands` for this device. Otherwise the holder of a duty sends them."
        )
        let declared = table.optional(
            "dead_man_timer", timer, unset: "10 min while a rule keeps a Tasmota or Shelly on", inSite: true,
            field: FormField(.duration, "Switches itself off without a gateway", suggestions: ["off"]),
            "The device switches itself off after this time, unless a gateway renews the timer. In `verbs`, `{timer}` is replaced by this time in seconds."
        )
        output.declinesTimer = declared == .zero
        output.deadManTimer = output.declinesTimer ? nil : declared
        guard let dialect else { return nil }
        if !table.has("dead_man_timer") || output.declinesTimer,
            output.customVerbs.values.contains(where: { $0.payload.contains("{timer}") })
        {
            table.findings.toleratedFault(
                at: table.keyPosition("verbs"), "`verbs` has {timer}, which would be sent literally",
                suggestion: "add `dead_man_timer`")
        }
        if output.deadManTimer != nil, topic != nil { output.checkTimer(table) }
        let needed = [
            (topic == nil, "command_topic", "\"cmnd/pump/POWER\""),
            (
                path != nil && output.endpoint == nil || topic != nil && output.reports.isEmpty, "state_topic",
                "\"stat/pump/POWER\""
            ),
            (dialect == .template, "verbs", "{ on = \"ON\", off = \"OFF\" }"),
        ]
        for (isNeeded, key, example) in needed where isNeeded && !table.has(key) {
            table.reportMissing(key, example: "\(key) = \(example)")
        }
        if !isShelly {
            table.reject(
                "channel", because: "belongs to commands = \"shelly\"",
                suggestion: dialect == .zigbee2mqtt
                    ? "name the relay with endpoint = \"l2\"" : "name the relay in command_topic")
        }
        if stateTopic != nil, stateTopic == topic {
            table.findings.addError(
                at: table.valuePosition("state_topic"),
                "`state_topic` must differ from the command topic: a command would confirm itself")
        }
        return topic == nil ? nil : output
    }

    /// Tasmota's PulseTime ends at 18 h.
    private static var timer: ValueType<Duration> {
        .duration(.seconds(2) ... .seconds(18 * 3600), zero: "off").checked(#"2 s to 18 h, or `"off"`"#) {
            guard $0.components.attoseconds == 0 else { throw InvalidValue("must be whole seconds") }
        }
    }

    private func checkTimer(_ table: TableReader) {
        let key = "dead_man_timer"
        let payload = customVerbs["on"]?.payload
        if safeLevel {
            table.addError(key, "cannot be combined with safe = \"on\", as the timer switches off")
        } else if !isRelay {
            table.addError(key, "needs the verbs on and off")
        } else if dialect == .tasmota {
            if tasmotaRelay ?? 0 < 1 {
                table.addError(key, "needs a `command_topic` that ends in POWER, POWER2 or the like")
            }
        } else if dialect == .zigbee2mqtt, payload?.contains("{timer}") != true {
            table.addError(
                key, "needs a verb `on` with {timer}, as only some Zigbee devices have a timer",
                suggestion: "use the timer that zigbee2mqtt lists for the device, such as `countdown`, and test it")
        } else if payload?.contains("{timer}") == false {
            table.note(
                key, "is not sent, as the verb `on` lacks {timer}",
                suggestion: "add it, unless the device has a timer of this length that each `on` restarts")
        } else if dialect == .zigbee2mqtt, let payload {
            checkZigbeeTimer(in: payload, table)
        }
    }

    private func checkZigbeeTimer(in payload: String, _ table: TableReader) {
        if endpoint != nil, payload.contains(#""state""#) {
            table.note(
                "verbs", "switches `state` on, which is a different relay from `\(stateKey)`",
                suggestion: "write \(quoted(stateKey)) in the payload of `on`")
        }
        // Zigbee counts tenths of a second in 16 bits (Koenkk/zigbee2mqtt#25323).
        if payload.contains("on_time"), let deadManTimer, deadManTimer > .seconds(6553) {
            table.note(
                "dead_man_timer", "is above 6553 s, so zigbee2mqtt refuses each `on`",
                suggestion: "write at most \"109 min\"")
        }
    }

    private static var verbTable: ValueType<[String: Verb]> {
        ValueType(ValueForm("table of up to \(verbLimit) verbs", .table(.anyOf([.text, .table(.text)])))) { item in
            let example = "for example { on = \"ON\", open = { payload = \"OPEN\", state = \"opening\" } }"
            guard case .table(let table) = item.value, (1...verbLimit).contains(table.entries.count) else {
                throw InvalidValue("must be a table of 1 to \(verbLimit) verbs", suggestion: example)
            }
            var verbs: [String: Verb] = [:]
            for entry in table.entries {
                guard Names.isPlain(entry.key) else {
                    throw InvalidValue("has the verb \(quoted(entry.key)); use letters, digits, '-', '_' and '.'")
                }
                guard case .table(let verb) = entry.item.value else {
                    let text = try Read.text(entry.item)
                    verbs[entry.key] = Verb(payload: text, state: text)
                    continue
                }
                guard verb.entries.count == 2, let payload = verb["payload"], let state = verb["state"] else {
                    throw InvalidValue(
                        "needs `payload` and `state` for \(entry.key), and nothing else", suggestion: example)
                }
                verbs[entry.key] = Verb(payload: try Read.text(payload.item), state: try Read.text(state.item))
            }
            return verbs
        }
    }
}

extension TableReader {
    /// The key `safe` of an MQTT or Modbus relay; `true` means on.
    func networkRelaySafeLevel() -> Bool {
        shared(.relay) {
            value(
                "safe", .choice, default: SwitchState.off, inSite: true,
                field: FormField(.choice, "State when its sensor fails"),
                "The state of an MQTT or Modbus relay when rules disagree, a control has no usable reading, or an override ends."
            ) == .on
        }
    }
}
