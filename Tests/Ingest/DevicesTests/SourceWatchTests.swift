import Decoders
import Devices
import Model
import Testing

/// A device that gets one message each second.
private struct WatchedDevice {
    private var state = DeviceState(id: DeviceID("d"), createdAt: start)
    private let decoder: any Decoder
    var rules: [ValueRule] = []
    var second: Int64 = 0

    init(_ kind: DecoderKind) { decoder = kind.makeDecoder(DecoderSettings()) }

    mutating func reports(_ topic: String, _ payload: String, isQueued: Bool = false, retained: Bool = false)
        -> [SourceReport]
    {
        second += 1
        let input = RoutedMessage(
            message: message(payload, topic: topic, retained: retained), decoder: decoder,
            timestamp: timestamp(second * 1000),
            isQueued: isQueued, rules: rules)
        return state.process([input], now: after(.seconds(second))).sourceReports
    }

    /// `*` stands for all metrics.
    mutating func ends(_ topic: String, _ payload: String) -> [String] {
        reports(topic, payload).compactMap(\.end).map { $0.metric ?? "*" }
    }

    mutating func holds(_ metric: String, _ value: Value, after topic: String, _ payload: String) -> Bool {
        reports(topic, payload).contains { report in
            guard case .heard(_, _, let declarations) = report else { return false }
            return declarations.includes(metric, value)
        }
    }
}

@Suite struct SourceWatchTests {
    @Test(arguments: [
        (DecoderKind.json, "a", #"{"p":3600,"t":1}"#, #"{"p":null,"t":1}"#, "p"),
        (.json, "a", #"{"p":3600}"#, #"{"p":"unavailable"}"#, "p"),
        (.json, "a", #"{"temp":20}"#, #"{"temp":-127}"#, "temp"),
        (.json, "a", #"{"p":3600}"#, #"{"p":"error"}"#, "p"),
        (.number, "a", "20", "nan", "value"),
        (.tasmota, "tele/d/SENSOR", #"{"A":{"Humidity":5}}"#, #"{"A":{"Humidity":nan}}"#, "A.Humidity"),
        (.shelly, "d/status/temperature:100", #"{"tC":20}"#, #"{"tC":null}"#, "temperature:100.tC"),
        (.esphome, "d/sensor/air/state", "20", "nan", "air"),
        (.victron, "N/x/battery/1/Soc", #"{"value":80}"#, #"{"value":null}"#, "Soc"),
        (.zigbee2mqtt, "zigbee2mqtt/d", #"{"power":5}"#, #"{"power":null}"#, "power"),
    ])
    func `a stated absence ends its value, once for each value`(
        kind: DecoderKind, topic: String, value: String, absence: String, metric: String
    ) {
        var device = WatchedDevice(kind)
        #expect(
            [value, absence, absence, value, absence].map { device.ends(topic, $0) } == [
                [], [metric], [], [], [metric],
            ])
    }

    @Test(arguments: [
        (DecoderKind.tasmota, "tele/d/LWT", "Offline"), (.shelly, "d/online", "false"),
        (.esphome, "d/status", "offline"),
        (.zigbee2mqtt, "zigbee2mqtt/d/availability", #"{"state":"offline"}"#),
    ])
    func `a will ends all values, unless it is old`(kind: DecoderKind, topic: String, will: String) {
        var device = WatchedDevice(kind)
        #expect(device.reports(topic, will, retained: true).compactMap(\.end).isEmpty)
        let queued = device.reports(topic, will, isQueued: true)
        #expect(queued.count == 1 && queued[0].end == nil, "a change may have been missed")
        #expect(device.ends(topic, will) == ["*"])
    }

    @Test(
        arguments: [(600, 20, false), (5, 20, true), (120, 45, false), (60, 90, true), (3600, 400, true)]
            as [(Int64, Int64, Bool)])
    func `the will of a sensor that sleeps ends nothing`(offline: Int64, online: Int64, ends: Bool) {
        var device = WatchedDevice(.tasmota)
        _ = device.ends("tele/d/LWT", "Offline")
        device.second += offline
        _ = device.ends("tele/d/LWT", "Online")
        device.second += online
        #expect(device.ends("tele/d/LWT", "Offline") == (ends ? ["*"] : []))
    }

    @Test(arguments: [false, true]) func `a will soon after the first online may be a sleep, unless that was retained`(
        isRetained: Bool
    ) {
        var device = WatchedDevice(.tasmota)
        _ = device.reports("tele/d/LWT", "Online", retained: isRetained)
        let expected: SourceReport =
            isRetained
            ? .ended(ValueEnd(of: DeviceID("d"), at: timestamp(2000))) : .mayBeAsleep(DeviceID("d"), timestamp(2000))
        #expect(device.reports("tele/d/LWT", "Offline") == [expected])
    }

    @Test func `the will after a sleeper's own offline is no news`() {
        var device = WatchedDevice(.tasmota)
        _ = device.reports("tele/d/LWT", "Online")
        _ = device.reports("tele/d/LWT", "Offline")
        device.second += 45
        #expect(device.reports("tele/d/LWT", "Offline").isEmpty)
        _ = device.reports("tele/d/SENSOR", #"{"t":1}"#)
        #expect(device.ends("tele/d/LWT", "Offline") == ["*"])
    }

    @Test(arguments: [false, true]) func `a device that is online says so, also by a retained message`(isRetained: Bool)
    {
        var device = WatchedDevice(.tasmota)
        #expect(
            device.reports("tele/d/LWT", "Online", retained: isRetained) == [.online(DeviceID("d"), timestamp(1000))])
    }

    @Test func `a value within the deadband is reported beside the stored one`() {
        var rule = ValueRule("value")
        rule.deadband = 1
        var device = WatchedDevice(.number)
        device.rules = [rule]
        _ = device.reports("a", "7.5")
        guard case .unchanged(let stored, let actual)? = device.reports("a", "8.4").first else {
            Issue.record("no report")
            return
        }
        #expect([stored.value, actual] == [.number(7.5), .number(8.4)])
    }

    @Test(arguments: [false, true]) func `failed polls end the values, and with sleeps they are no fault`(sleeps: Bool)
    {
        struct Failing: Decoder {
            func decode(_ message: Message) -> Decoded { Decoded(rejections: [Rejection(.readFailed, "no answer")]) }
        }
        var state = DeviceState(id: DeviceID("d"), policy: DevicePolicy(sleeps: sleeps), createdAt: start)
        let polls = (0..<3).map {
            RoutedMessage(message: message("", topic: ""), decoder: Failing(), timestamp: timestamp($0))
        }
        #expect(state.process(polls, now: start).sourceReports.compactMap(\.end).count == 1)
        #expect(state.health.isUnreadable == !sleeps && (state.health.lastRejection == nil) == sleeps)
    }

    @Test(arguments: ["---", "--.-", "n/a"]) func `a placeholder ends a value that is declared a number`(text: String) {
        var device = WatchedDevice(.number)
        #expect(device.ends("a", text) == ["value"])
        let decoder = DocumentDecoder(DecoderSettings(paths: [PathSetting(path: "t", kind: .number)]))
        #expect(decoder.decode(message(#"{"t":"\#(text)"}"#)).absent == ["t"])
    }

    @Test func `a word in place of a number ends a value of LoRaWAN`() {
        var device = WatchedDevice(.ttn)
        let sender = #""end_device_ids":{"device_id":"d"},"received_at":"2026-03-01T08:00:00Z""#
        let ends = ["1500 mm", "No Sensor"].map {
            device.ends(
                "v3/a/devices/d/up", #"{\#(sender),"uplink_message":{"decoded_payload":{"Distance":"\#($0)"}}}"#)
        }
        #expect(ends == [[], ["Distance"]])
    }

    @Test func `a marker ends the value also if a declared limit excludes it`() {
        var rule = ValueRule("temp")
        rule.minimum = -30
        var device = WatchedDevice(.json)
        device.rules = [rule]
        #expect(device.ends("a", #"{"temp":-127}"#) == ["temp"])
    }

    @Test(arguments: ["0", "7", "???"]) func `a change that is dropped or rejected is reported as missed`(
        payload: String
    ) {
        var rule = ValueRule("value")
        rule.isSentOnChange = true
        rule.minimumInterval = .seconds(10)
        rule.maximum = 5
        var device = WatchedDevice(.number)
        device.rules = [rule]
        let missed = ["1", "1", payload].map { payload in
            device.reports("a", payload).contains { if case .missedChange = $0 { true } else { false } }
        }
        #expect(missed == [false, false, true])
    }

    @Test func `the first value after an end is stored, also within the deadband`() {
        var rule = ValueRule("t")
        rule.deadband = 0.5
        var state = DeviceState(id: DeviceID("d"), createdAt: start)
        let inputs = [#"{"t":10}"#, #"{"t":null}"#, #"{"t":10}"#, #"{"t":10}"#].enumerated().map {
            RoutedMessage(
                message: message($1), decoder: DocumentDecoder(), timestamp: timestamp(Int64($0)), rules: [rule])
        }
        #expect(state.process(inputs, now: start).readings.count == 2)
    }

    @Test func `a Shelly's full status ends the probes that it lacks`() {
        var device = WatchedDevice(.shelly)
        let probes = #""params":{"temperature:100":{"tC":5},"temperature:101":{"tC":6},"switch:0":{"apower":7}}"#
        _ = device.reports("d/events/rpc", "{\(probes)}")
        let rest = #""params":{"temperature:101":{"tC":6}}"#
        #expect(device.ends("d/events/rpc", #"{"method":"NotifyStatus",\#(rest)}"#) == [])
        #expect(device.ends("d/events/rpc", #"{"method":"NotifyFullStatus",\#(rest)}"#) == ["temperature:100.tC"])
    }

    @Test func `a Shelly keeps its power current, but not the temperature of a battery sensor`() {
        var device = WatchedDevice(.shelly)
        #expect(device.holds("switch:0.apower", .number(0), after: "d/status/sys", #"{"uptime":5}"#) == true)
        #expect(device.holds("temperature:0.tC", .number(5), after: "d/status/sys", #"{"uptime":6}"#) == false)
        #expect(device.holds("switch:0.apower", .number(0), after: "d/online", "false") == false)
    }

    @Test func `a rule declares a value under its new name, and outranks the decoder`() {
        var (door, motion) = (ValueRule("contact"), ValueRule("motion"))
        door.rename = "door"
        door.isSentOnChange = true
        motion.isSentOnChange = false
        var device = WatchedDevice(.json)
        device.rules = [door]
        #expect(device.holds("door", .flag(true), after: "a", #"{"battery":90}"#) == true)
        #expect(device.holds("probe", .number(5), after: "a", #"{"battery":90}"#) == false)
        device = WatchedDevice(.esphome)
        device.rules = [motion]
        #expect(device.holds("float", .flag(true), after: "d/sensor/wifi/state", "-60") == true)
        #expect(device.holds("motion", .flag(true), after: "d/sensor/wifi/state", "-60") == false)
    }
}
