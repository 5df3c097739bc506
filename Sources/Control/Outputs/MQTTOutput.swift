// Pure.
import Devices
import Model

/// How an MQTT device gets commands, and how it reports their results.
package struct MQTTOutput: Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Dialect: String, Hashable, Sendable, CaseIterable {
        case tasmota, zigbee2mqtt, shelly, template
    }

    /// `{arg}` in both texts stands for the command's argument.
    package struct Verb: Hashable, Sendable {
        package let payload: String
        /// The state that the device reports afterwards.
        package let state: String

        package init(payload: String, state: String) {
            self.payload = payload
            self.state = state
        }
    }

    /// A place where the device reports its state.
    package struct Report: Hashable, Sendable {
        package let topic: String
        /// A dotted path in a JSON payload; `nil` for the whole payload.
        package let path: String?

        package init(_ topic: String, _ path: String? = nil) {
            self.topic = topic
            self.path = path
        }
    }

    package let dialect: Dialect
    package let topic: String
    /// The relay of a Shelly, from 0.
    package var channel = 0
    /// Verbs besides those of the dialect.
    package var customVerbs: [String: Verb] = [:]
    /// Replaces the reports of the dialect.
    package var customReport: Report?
    package var timeout = Duration.seconds(5)
    /// `true` if no other gateway sends commands to the device.
    package var isExclusive = false

    package init(_ dialect: Dialect, topic: String) {
        self.dialect = dialect
        self.topic = topic
    }

    /// The command topic of a device whose readings have this topic; `nil` if it does not follow from it.
    package static func topic(for dialect: Dialect, readings: String) -> String? {
        var levels = readings.split(separator: "/", omittingEmptySubsequences: false)
        switch dialect {
        case .tasmota:
            guard let prefix = levels.dropLast().firstIndex(where: { $0 == "tele" || $0 == "stat" }) else { return nil }
            levels[prefix] = "cmnd"
            if levels.last?.hasPrefix("POWER") == false { levels[levels.count - 1] = "POWER" }
        case .zigbee2mqtt: levels = levels.filter { $0 != "#" } + ["set"]
        case .shelly:
            guard let end = levels.lastIndex(where: { $0 == "events" || $0 == "status" }) else { return nil }
            levels = levels[..<end] + ["rpc"]
        case .template: return nil
        }
        let topic = levels.joined(separator: "/")
        return topic.contains(where: "+#{".contains) ? nil : topic
    }

    /// The command topic without its last level.
    private var base: String { String(topic[..<(topic.lastIndex(of: "/") ?? topic.endIndex)]) }

    /// Empty if they do not follow from the command topic.
    package var reports: [Report] {
        if let customReport { return [customReport] }
        switch dialect {
        case .tasmota:
            var levels = base.split(separator: "/", omittingEmptySubsequences: false)
            guard let prefix = levels.firstIndex(of: "cmnd") else { return [] }
            levels[prefix] = "stat"
            let (stat, relay) = (levels.joined(separator: "/"), topic.dropFirst(base.count + 1).uppercased())
            // The first relay is POWER on devices that have one, and POWER1 on others.
            let first = ["POWER", "POWER1"]
            return (first.contains(relay) ? first : [relay]).flatMap {
                [Report("\(stat)/\($0)"), Report("\(stat)/RESULT", $0)]
            }
        case .zigbee2mqtt: return topic.hasSuffix("/set") ? [Report(base, "state"), Report("\(base)/state")] : []
        case .shelly:
            // It notifies only of changes. If it had the state already, its answer says so.
            return [
                Report("\(base)/events/rpc", "params.switch:\(channel).output"),
                Report("\(base)/status/switch:\(channel)", "output"),
                Report("\(shellySource)/rpc", "result.was_on"),
            ]
        case .template: return []
        }
    }

    private var shellySource: String { "\(base)/covey-\(channel)" }

    private func switching(on: Bool) -> Verb? {
        let word = on ? "ON" : "OFF"
        switch dialect {
        case .tasmota: return Verb(payload: word, state: word)
        case .zigbee2mqtt: return Verb(payload: #"{"state":"\#(word)"}"#, state: word)
        case .shelly:
            var source = JSONWriter()
            source.string(shellySource)
            let head = #"{"id":1,"src":\#(String(decoding: source.bytes, as: UTF8.self)),"method":"Switch.Set","#
            return Verb(payload: head + #""params":{"id":\#(channel),"on":\#(on)}}"#, state: "\(on)")
        case .template: return nil
        }
    }

    /// The payload and the expected state of a command.
    package func message(verb name: String, argument: String?) throws(Refusal) -> Verb {
        let verbs = ["on": switching(on: true), "off": switching(on: false)].compactMapValues(\.self).merging(
            customVerbs
        ) { $1 }
        guard let verb = verbs[name] else { throw Refusal(unknown: name, verbs: verbs.keys.sorted()) }
        guard verb.payload.contains("{arg}") == (argument != nil) else {
            throw Refusal(argument == nil ? "\(name) needs an argument" : "\(name) has no argument")
        }
        return Verb(
            payload: verb.payload.replacing("{arg}", with: argument ?? ""),
            state: verb.state.replacing("{arg}", with: argument ?? ""))
    }

    /// `true` if the message reports this state. Numbers are compared by value, texts without regard to case.
    package func confirms(_ state: String, topic: String, payload: [UInt8]) -> Bool {
        reports.contains { report in
            guard report.topic == topic else { return false }
            switch Self.value(at: report.path, in: Message(topic: topic, payload: payload)) {
            case .number(let number): return Double(state) == number
            case .flag(let flag): return state == "\(flag)"
            case .text(let text):
                return text.lowercased() == state.lowercased() || Double(text).map { $0 == Double(state) } ?? false
            case nil: return false
            }
        }
    }

    private static func value(at path: String?, in message: Message) -> Value? {
        guard let path else { return try? PlainValue.text(PlainValue.content(of: message)) }
        let rules = LeafRules(paths: [LeafRules.NamedPath(PathSetting(path: path, metric: "state"))])
        return try? LeafCollector.collect(message.payload, rules: rules).found.first?.value
    }
}
