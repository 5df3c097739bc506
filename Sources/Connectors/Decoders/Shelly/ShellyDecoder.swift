import Catalogue
package import Devices
import Model

/// `shelly`:
///
/// | topic | metrics |
/// |---|---|
/// | `ID/events/rpc` | `switch:0.apower` of `NotifyStatus` and `NotifyFullStatus`; `input:0.event` of `NotifyEvent` |
/// | `ID/status/COMPONENT` | as for `NotifyStatus` |
/// | `ID/covey-status/COMPONENT/rpc` | that component of the answer to `Shelly.GetStatus` |
/// | `ID/online` | `online` |
/// | `shellies/ID/relay/0/power` (Gen 1) | `relay.0.power` |
/// | none, as it is the answer to a poll | as for `NotifyStatus`; `meters.0.power` of Gen 1 |
struct ShellyDecoder: Decoder {
    private static let skipped: Set<String> = ["id", "ts", "by_minute", "minute_ts"]
    private static let skippedInStatus: Set<String> = ["counters", "timestamp", "time", "unixtime", "serial"]
    /// Last levels of Gen 1 for commands, and for documents that repeat the other topics.
    private static let ignored: Set<Substring> = ["command", "set", "announce", "info"]
    /// From Gen 2 on, a notification has only what has changed. The components 100 to 199 are wired to an add-on,
    /// which sends `null` when a probe fails. Sensors with a battery have the number 0, and relayed Bluetooth sensors
    /// begin at 200. Both can fall silent without a word.
    private static let sentOnChange = SentOnChange([
        "*:*.apower", "*:*.current", "*:*.output", "input:*.state", "cover:*.state", "cover:*.current_pos", "*:1??.*",
    ])

    /// The level below which a Shelly answers Covey's questions.
    private static let answerLevel: String = "covey-status"
    private static let addOnComponents = Glob("*:1??")

    /// A switch also has a temperature, which is that of its own circuit. Gen 1 counts its energy from each boot.
    private static let traits = TraitTable(patterns: [
        "*aenergy.total": SeriesTraits(kind: .counter), "*counts.total": SeriesTraits(kind: .counter),
        "*relay.?.energy": SeriesTraits(kind: .counter), "*meters.?.total*": SeriesTraits(kind: .counter),
        "em:*.total_act_power": SeriesTraits(role: .main),
        "em:*": SeriesTraits(role: .other), "humidity:*.rh": SeriesTraits(quantity: "humidity", role: .main),
        "temperature:*.tF": SeriesTraits(role: .other), "switch:*.temperature.*": diagnostic,
        "cover:*.temperature.*": diagnostic, "cloud.*": diagnostic, "mqtt.*": diagnostic, "sys.*": diagnostic,
        "wifi.*": diagnostic, "ws.*": diagnostic, "devicepower:*": diagnostic,
    ])
    private static let diagnostic = SeriesTraits(role: .diagnostic)

    /// `switch:0` if a poll asks for only that component, and otherwise empty.
    let component: String
    let deadManTimers: [DeadManTimer]

    func decode(_ message: Message) -> Decoded {
        let levels = TopicFilter.split(message.topic)
        return Decoded { () throws(Rejection) in
            var decoded = Decoded()
            decoded.sentOnChange = message.topic.isEmpty ? nil : Self.sentOnChange
            decoded.traits = Self.traits
            if message.topic.isEmpty {
                try status(JSONValue(payload: message.payload), &decoded)
            } else if levels.suffix(2) == ["events", "rpc"] {
                try notification(JSONValue(payload: message.payload), &decoded)
            } else if levels.last == "rpc", levels.dropLast(2).last == Self.answerLevel[...] {
                try answer(JSONValue(payload: message.payload), for: String(levels[levels.count - 2]), &decoded)
            } else if levels.count > 2, levels[levels.count - 2] == "status" {
                try decoded.add(
                    JSONValue(payload: message.payload), as: String(levels[levels.count - 1]), skipping: Self.skipped,
                    units: Units.shelly)
            } else if levels.last == "online" {
                try firstGeneration(["online"], message.payload, &decoded)
            } else if let root = levels.firstIndex(of: "shellies"), root + 2 < levels.count {
                try firstGeneration(levels[(root + 2)...], message.payload, &decoded)
            }
            for timer in deadManTimers where message.topic.hasPrefix(timer.topicPrefix) {
                Self.removeValues(of: timer, from: &decoded)
            }
            return decoded
        }
    }

    /// Each renewal of Covey's own timer would be two readings. A timer of another length is the owner's.
    private static func removeValues(of timer: DeadManTimer, from decoded: inout Decoded) {
        let duration = "switch:\(timer.channel).timer_duration"
        let start = "switch:\(timer.channel).timer_started_at"
        let seconds = decoded.measurements.first { $0.metric == duration }?.value.asNumber
        guard seconds == nil || seconds == Double(timer.seconds) else { return }
        decoded.measurements.removeAll { $0.metric == duration || $0.metric == start }
    }

    /// The answer to `/rpc/Shelly.GetStatus`, to `/rpc/Switch.GetStatus?id=0` and the like, or to `/status` of Gen 1.
    private func status(_ json: JSONValue, _ decoded: inout Decoded) throws(Rejection) {
        if let reason = (json["error"] ?? json)["message"]?.string, (json["error"] ?? json)["code"] != nil {
            throw Rejection(.readFailed, "the Shelly answers \(excerpt(reason.utf8)): check `url`")
        }
        let isFirstGeneration = json["wifi_sta"] != nil
        try decoded.add(
            json["result"] ?? json, as: component, skipping: Self.skipped.union(Self.skippedInStatus),
            units: isFirstGeneration ? Units.shellyGen1Status : Units.shelly)
        Self.rejectMarkers(in: &decoded)
    }

    /// A refusal gives nothing. A component that the status lacks is gone.
    private func answer(_ json: JSONValue, for component: String, _ decoded: inout Decoded) throws(Rejection) {
        guard let status = json["result"] else { return }
        decoded.isAnswer = true
        guard let values = status[component] else { return decoded.addAbsent(component) }
        try decoded.add(values, as: component, skipping: Self.skipped, units: Units.shelly)
    }

    /// Gen 1 gives 999 for a probe that has failed.
    private static func rejectMarkers(in decoded: inout Decoded) {
        let isMarker = { (found: Measurement) in found.value == .number(999) && ["°C", "°F"].contains(found.unit) }
        decoded.rejections += decoded.measurements.filter(isMarker).map(Rejection.marker)
        decoded.measurements.removeAll(where: isMarker)
    }

    private func notification(_ json: JSONValue, _ decoded: inout Decoded) throws(Rejection) {
        guard let parameters = json["params"] else { throw Rejection(.missingPath, "$.params: not in the document") }
        let time = parameters["ts"]?.time
        // A probe that the owner has removed sends no `null`, and its last value must not hold for ever.
        if json.text("method") == "NotifyFullStatus" { decoded.listedObjects = Self.addOnComponents }
        guard json.text("method") == "NotifyEvent" else {
            return try decoded.add(parameters, as: "", time: time, skipping: Self.skipped, units: Units.shelly)
        }
        for event in parameters["events"]?.elements ?? [] {
            guard let value = event["event"]?.scalar else { continue }
            // One message may have several events of a button.
            decoded.add {
                Measurement(
                    metric: event.text("component") + ".event", value: value, deviceTime: event["ts"]?.time ?? time,
                    timing: .atDeviceTime)
            }
            if event["data"] != nil { decoded.dropped.add(1, .unsupported) }
        }
    }

    private func firstGeneration(
        _ path: ArraySlice<Substring>, _ payload: [UInt8], _ decoded: inout Decoded
    ) throws(Rejection) {
        guard !path.contains(where: Self.ignored.contains) else { return }
        let name = path.joined(separator: ".")
        if payload.first == UInt8(ascii: "{") || payload.first == UInt8(ascii: "[") {
            try decoded.add(JSONValue(payload: payload), as: name, units: Units.shelly)
            return Self.rejectMarkers(in: &decoded)
        }
        guard var measurement = try PlainValue.optional(payload, metric: name) else {
            return decoded.addAbsent(name)
        }
        let quantity = path.last { Int($0) == nil } ?? ""
        // A custom prefix with slashes comes before the component.
        let component = path.dropLast().last ?? ""
        let hasMarker = quantity.contains("temperature") || quantity.contains("humidity")
        switch measurement.value {
        case .number(999) where hasMarker, .number(-1) where quantity == "battery" || quantity == "lux":
            throw .marker(measurement)
        case .number where path.suffix(2) != ["sensor", "temperature"]:
            measurement.unit = Units.shellyGen1[String(quantity)]
        // A roller is `open`, `close` or `stop`, a door `open` or `close`, and an overloaded relay is off.
        case .flag where component == "roller": measurement.value = try PlainValue.text(PlainValue.trimmed(payload))
        case .text("close") where component != "roller", .text("overpower") where component == "relay":
            measurement.value = .flag(false)
        default: break
        }
        decoded.add { measurement }
    }
}

extension ShellyDecoder {
    /// Returns the levels that name a device from Gen 2 on; `nil` for other topics.
    private static func prefix(of levels: [String]) -> [String]? {
        guard !levels.contains("shellies") || levels.contains("events") else { return nil }
        let end = levels.lastIndex { ["events", "status"].contains($0) } ?? levels.lastIndex(of: "#")
        return end.flatMap { $0 > 0 ? Array(levels[..<$0]) : nil }
    }

    fileprivate static func impliedTopics(of levels: [String]) -> (prefix: [String], endings: [String])? {
        if let prefix = prefix(of: levels) { return (prefix, ["online", answerLevel + "/+/rpc"]) }
        return levels.firstIndex(of: "shellies").map { (Array(levels.prefix($0 + 2)), ["online"]) }
    }

    /// Other values are not asked for. The status has the last one of a Bluetooth sensor, which may be long dead.
    fileprivate static func question(for wanted: DecoderKind.Wanted) -> Message? {
        guard let prefix = prefix(of: wanted.levels)?.joined(separator: "/"),
            sentOnChange.includes(wanted.metric, .number(0))
        else { return nil }
        let source = Escaped.json("\(prefix)/\(answerLevel)/\(wanted.metric.prefix { $0 != "." })")
        let request = #"{"id":0,"src":\#(source),"method":"Shelly.GetStatus"}"#
        return Message(topic: prefix + "/rpc", payload: Array(request.utf8))
    }
}

extension DecoderKind {
    package static let shelly = DecoderKind(
        "shelly", topicUse: .metrics, topics: { _ in ["{device}/events/rpc", "shellies/{device}/+/#"] },
        question: ShellyDecoder.question, impliedTopics: ShellyDecoder.impliedTopics,
        make: { ShellyDecoder(component: $0.metric ?? "", deadManTimers: $0.deadManTimers) })
}

extension Units {
    /// By the last level that is no number. `sensor/temperature` is °C or °F, as set in the device.
    fileprivate static let shellyGen1 = table(
        """
        W power; var reactive_power; V voltage adc; A current; Wmin energy returned_energy; Wh total total_returned; \
        °C temperature ext_temperature; °F temperature_f ext_temperature_f; % humidity ext_humidity battery pos; lx lux
        """)

    /// A `meter` counts in watt-minutes, and an `emeter` in watt-hours.
    fileprivate static let shellyGen1Status = table(
        """
        W power; var reactive; V voltage; A current; °C tC; °F tF; % hum hum.value bat.value current_pos; lx lux.value; \
        dBm rssi; s uptime; Wmin meters.0.total meters.1.total meters.2.total meters.3.total; \
        Wh emeters.0.total emeters.1.total emeters.2.total total_returned
        """)

    /// By the end of the path, without the phase.
    fileprivate static let shelly = table(
        """
        W apower act_power; VA aprt_power; V voltage V; A current; Hz freq; °C tC; °F tF; % rh percent current_pos; \
        lx lux; dBm rssi; s uptime; Wh aenergy.total act_energy act_ret_energy total_act total_act_ret
        """)
}
