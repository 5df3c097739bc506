// Pure.
package import Devices
package import Model

/// How an MQTT device gets commands, and how it reports their results.
package struct MQTTOutput: Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Dialect: String, Hashable, Sendable, CaseIterable {
        case tasmota, zigbee2mqtt, shelly, template
    }

    /// `{arg}` in both texts stands for the command's argument, and `{timer}` in the payload for the seconds of the
    /// dead man's timer.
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
    /// The relay of a zigbee2mqtt device that has several, such as `l2`.
    package var endpoint: String?
    /// The state that rules fall back to.
    package var safeLevel = false
    /// Verbs besides those of the dialect.
    package var customVerbs: [String: Verb] = [:]
    /// Replaces the reports of the dialect.
    package var customReport: Report?
    /// The device switches off by itself this long after the last `on`. It has whole seconds.
    package var deadManTimer: Duration?
    /// `true` if the owner wants no ``defaultTimer``.
    package var declinesTimer: Bool = false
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
    var base: String { String(topic[..<(topic.lastIndex(of: "/") ?? topic.endIndex)]) }

    /// Empty if they do not follow from the command topic.
    package var reports: [Report] {
        if let customReport { return [customReport] }
        switch dialect {
        case .tasmota:
            guard let stat = tasmotaPrefix("stat") else { return [] }
            let relay = topic.dropFirst(base.count + 1).uppercased()
            // The first relay is POWER on devices that have one, and POWER1 on others.
            let first = ["POWER", "POWER1"]
            // With SetOption4 the JSON comes at the command's own topic. STATE repeats the states every few minutes.
            return (first.contains(relay) ? first : [relay]).flatMap {
                [
                    Report("\(stat)/\($0)", $0), Report("\(stat)/\($0)"), Report("\(stat)/RESULT", $0),
                    Report("\(stat)/STATE", $0), Report("\(tasmotaPrefix("tele") ?? stat)/STATE", $0),
                ]
            }
        case .zigbee2mqtt:
            return topic.hasSuffix("/set") ? [Report(base, stateKey), Report("\(base)/\(stateKey)")] : []
        case .shelly:
            return [
                Report("\(base)/events/rpc", "params.switch:\(channel).output"),
                Report("\(base)/status/switch:\(channel)", "output"),
                Report("\(shellySource)/rpc", "result.output"),
            ]
        case .template: return []
        }
    }

    private var shellySource: String { "\(base)/covey-\(channel)" }

    package var stateKey: String { endpoint.map { "state_" + $0 } ?? "state" }

    /// The beginning of a Tasmota's topics with `stat` for answers, or `tele` for periodic messages.
    func tasmotaPrefix(_ word: Substring) -> String? {
        var levels = base.split(separator: "/", omittingEmptySubsequences: false)
        guard dialect == .tasmota, let prefix = levels.firstIndex(of: "cmnd") else { return nil }
        levels[prefix] = word
        return levels.joined(separator: "/")
    }

    /// The topic that says whether the device is connected.
    private var willTopic: String? {
        switch dialect {
        case .tasmota: tasmotaPrefix("tele").map { $0 + "/LWT" }
        case .zigbee2mqtt: topic.hasSuffix("/set") ? base + "/availability" : nil
        case .shelly: base + "/online"
        case .template: nil
        }
    }

    /// `nil` for a message that does not say it.
    package func isOffline(by message: Message) -> Bool? {
        guard message.topic == willTopic else { return nil }
        let word =
            JSONValue(message.payload)?["state"]?.string ?? String(decoding: message.payload.prefix(8), as: UTF8.self)
        return ["offline": true, "false": true, "online": false, "true": false][word.lowercased()]
    }

    /// A Shelly notifies only of changes, but answers each request here.
    var answerTopic: String? { dialect == .shelly ? "\(shellySource)/rpc" : nil }

    /// All topics that tell of the device's state.
    package var topics: [String] {
        let reported = reports.map(\.topic)
        let further: [String?] =
            [willTopic, answerTopic, warningTopic] + energyMonitorTopics + Array(timerTopics.dropFirst())
        return reported + further.compactMap(\.self).filter { !reported.contains($0) }
    }

    private var warningTopic: String? { tasmotaPrefix("stat").map { $0 + "/WARNING" } }

    /// A Tasmota announces each new day of its `MaxEnergy` at the first topic, or with SetOption4 at the second.
    private var energyMonitorTopics: [String] {
        tasmotaPrefix("stat").map { [$0 + "/RESULT", $0 + "/EnergyMonitor"] } ?? []
    }

    /// Why the device's own protection has switched the relay off; `nil` for other messages.
    package func trip(in message: Message) -> String? {
        if message.topic == warningTopic, let json = JSONValue(message.payload) {
            if hasMember("MaxPowerReached", json) || hasMember("MaxPowerReachedRetry", json) { return "overpower" }
            return hasMember("MaxEnergyReached", json) ? TripKind.energyLimitCause : nil
        }
        guard dialect == .shelly, let status = shellyStatus(in: message), status["output"]?.plain != "true" else {
            return nil
        }
        // An overload comes first, as it outlasts a voltage error.
        let protections = ["overpower", "overcurrent", "overtemp", "overvoltage", "undervoltage"]
        let errors = status["errors"]?.elements.compactMap(\.string) ?? []
        return protections.first(where: errors.contains)
    }

    /// The kind of trip that is over by this message; `nil` for other messages. The relay need not have had that trip.
    package func endedTrip(in message: Message) -> TripKind? {
        if energyMonitorTopics.contains(message.topic) {
            return JSONValue(message.payload).map { hasMember("EnergyMonitor", $0) } == true ? .energyLimit : nil
        }
        guard dialect == .shelly, let status = shellyStatus(in: message) else { return nil }
        guard let errors = status["errors"] else {
            // A notification has only what has changed. The other messages with `output` have the whole status.
            let isWhole = message.topic != "\(base)/events/rpc" && status["output"] != nil
            return isWhole ? .voltage : nil
        }
        return errors.elements.contains { TripKind(cause: $0.plain) == .voltage } ? nil : .voltage
    }

    /// A Tasmota that measures each relay adds its number to the name (arendst/Tasmota#21695).
    private func hasMember(_ name: String, _ json: JSONValue) -> Bool {
        json[name] != nil || json["\(name)\(tasmotaRelay ?? 1)"] != nil
    }

    private func shellyStatus(in message: Message) -> JSONValue? {
        switch message.topic {
        case "\(base)/events/rpc": JSONValue(message.payload)?["params"]?["switch:\(channel)"]
        case "\(base)/status/switch:\(channel)": JSONValue(message.payload)
        case answerTopic: JSONValue(message.payload)?["result"]
        default: nil
        }
    }

    /// Tells the relay from all others at its broker. Gateways store a hash of it.
    package var relayIdentity: String {
        if let tasmotaRelay { return "\(base) \(tasmotaRelay)" }
        return "\(topic) \(channel) \(endpoint ?? "") \(dialect == .template ? customVerbs["off"]?.payload ?? "" : "")"
    }

    /// The message that makes the relay report its state, and changes nothing; `nil` if the dialect has none.
    package var question: (topic: String, payload: String)? {
        switch dialect {
        // In older firmware, POWER without a payload cancels a running PulseTime (arendst/Tasmota#9325).
        case .tasmota: tasmotaRelay == nil ? nil : (base + "/STATE", "")
        case .zigbee2mqtt: topic.hasSuffix("/set") ? (base + "/get", #"{\#(Escaped.json(stateKey)):""}"#) : nil
        case .shelly: (topic, shellyRequest("Switch.GetStatus", id: 0, parameters: #"{"id":\#(channel)}"#))
        case .template: nil
        }
    }

    /// The number of a Tasmota relay; `nil` unless the command topic ends in `POWER` or `POWERx`.
    package var tasmotaRelay: Int? {
        let command = topic.dropFirst(base.count + 1).uppercased()
        guard dialect == .tasmota, command.hasPrefix("POWER") else { return nil }
        return command == "POWER" ? 1 : Int(command.dropFirst("POWER".count))
    }

    func shellyRequest(_ method: String, id: UInt32, parameters: String) -> String {
        #"{"id":\#(id),"src":\#(Escaped.json(shellySource)),"method":"\#(method)","params":\#(parameters)}"#
    }

    /// `true` if it has the verbs on and off.
    package var isRelay: Bool { switchStates != nil }

    private var switchStates: (on: String, off: String)? {
        try? (message(verb: "on", argument: nil).state, message(verb: "off", argument: nil).state)
    }

    private func switching(on: Bool, request: UInt32) -> Verb? {
        let word = on ? "ON" : "OFF"
        switch dialect {
        case .tasmota: return Verb(payload: word, state: word)
        case .zigbee2mqtt: return Verb(payload: #"{\#(Escaped.json(stateKey)):"\#(word)"}"#, state: word)
        case .shelly:
            let timer = on && deadManTimer != nil ? #","toggle_after":{timer}"# : ""
            let parameters = #"{"id":\#(channel),"on":\#(on)\#(timer)}"#
            return Verb(payload: shellyRequest("Switch.Set", id: request, parameters: parameters), state: "\(on)")
        case .template: return nil
        }
    }

    /// The payload and the expected state of a command.
    ///
    /// - Parameter request: Tells the answer to this command from those to others, where the dialect has answers.
    package func message(verb name: String, argument: String?, request: UInt32 = 1) throws(CommandRefusal) -> Verb {
        let verbs = ["on": switching(on: true, request: request), "off": switching(on: false, request: request)]
            .compactMapValues(\.self).merging(
                customVerbs
            ) { $1 }
        guard let verb = verbs[name] else { throw CommandRefusal(unknown: name, verbs: verbs.keys.sorted()) }
        guard verb.payload.contains("{arg}") == (argument != nil) else {
            throw CommandRefusal(argument == nil ? "\(name) needs an argument" : "\(name) has no argument")
        }
        let payload = deadManTimer.map { verb.payload.replacing("{timer}", with: "\($0.components.seconds)") }
        return Verb(
            payload: (payload ?? verb.payload).replacing("{arg}", with: argument ?? ""),
            state: verb.state.replacing("{arg}", with: argument ?? ""))
    }

    /// The state in a message of the device; `nil` for other messages.
    package func state(in message: Message) -> Value? {
        reports.lazy.filter { $0.topic == message.topic }.compactMap { Self.value(at: $0.path, in: message) }.first
    }

    /// `true` if the reported value is this state. Numbers are compared by value, texts without regard to case.
    package static func isEqual(_ reported: Value, to state: String) -> Bool {
        switch reported {
        case .number(let number): Double(state) == number
        case .flag(let flag): state == "\(flag)"
        case .text(let text):
            text.lowercased() == state.lowercased() || Double(text).map { $0 == Double(state) } ?? false
        }
    }

    /// `true` for the state of the verb on, `false` for that of off, and `nil` for any other.
    package func level(of reported: Value) -> Bool? {
        guard let (on, off) = switchStates else { return nil }
        return Self.isEqual(reported, to: on) ? true : Self.isEqual(reported, to: off) ? false : nil
    }

    /// The device's answer to this request; `nil` for other messages.
    package func answer(to request: UInt32, in message: Message) -> Result<Void, CommandRefusal>? {
        guard message.topic == answerTopic, let json = JSONValue(message.payload), json["id"]?.integer == Int64(request)
        else {
            return nil
        }
        guard let error = json["error"] else { return json["result"] == nil ? nil : .success(()) }
        return .failure(
            CommandRefusal(
                "the device refuses it: \(error.text("message").prefix(200)) (\(error["code"]?.plain ?? ""))"))
    }

    private static func value(at path: String?, in message: Message) -> Value? {
        guard let path else { return try? PlainValue.text(PlainValue.content(of: message)) }
        let rules = LeafRules(paths: [LeafRules.NamedPath(PathSetting(path: path, metric: "state"))])
        return try? LeafCollector.collect(message.payload, rules: rules).found.first?.value
    }
}
