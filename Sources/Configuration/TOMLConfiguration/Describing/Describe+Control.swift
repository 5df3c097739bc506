import Outputs

extension StateConfiguration {
    func write(to writer: inout TOMLWriter) {
        writer.section("[[state]]")
        writer.text("name", name)
        writer.text("model", model.rawValue)
        writer.text("store", store.rawValue)
        if !voters.isEmpty { writer.raw("voters", TOMLWriter.list(voters)) }
    }
}

extension OutputRules {
    func write(to writer: inout TOMLWriter) {
        writer.text("safe", safeLevel ? "on" : "off")
        writer.duration("min_on", minimumOn)
        writer.duration("min_off", minimumOff)
        if !interlock.isEmpty { writer.raw("interlock", TOMLWriter.list(interlock)) }
    }
}

extension MQTTOutput {
    func write(to writer: inout TOMLWriter) {
        writer.text("commands", dialect.rawValue)
        writer.text("command_topic", topic)
        if dialect == .shelly { writer.raw("channel", "\(channel)") }
        writer.text("state_topic", customReport?.topic)
        writer.text("state_path", customReport?.path)
        let verbs = customVerbs.sorted { $0.key < $1.key }.map { name, verb in
            (
                name,
                TOMLWriter.table([
                    ("payload", TOMLWriter.quoted(verb.payload)), ("state", TOMLWriter.quoted(verb.state)),
                ])
            )
        }
        if !verbs.isEmpty { writer.raw("verbs", TOMLWriter.table(verbs)) }
        writer.duration("command_timeout", timeout)
        writer.raw("exclusive", "\(isExclusive)")
    }
}
