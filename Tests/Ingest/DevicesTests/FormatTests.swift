@testable import Drivers
import Devices
import Environment
import Model
import Testing

@testable import Decoders

extension Decoded {
    /// `METRIC VALUE UNIT` for each value, then `!REASON` for each rejection.
    var summary: String {
        let values = measurements.map {
            [$0.metric, String(decoding: $0.value.plainText, as: UTF8.self), $0.unit].compactMap(\.self).joined(
                separator: " ")
        }
        return (values + rejections.map { "!" + $0.reason.rawValue }).joined(separator: "; ")
    }
}

private func bytes(hex: String) -> [UInt8] {
    stride(from: 0, to: hex.count, by: 2).compactMap { UInt8(hex.dropFirst($0).prefix(2), radix: 16) }
}

private func message(_ topic: String, _ text: String) -> Message {
    Message(topic: topic, payload: text.hasPrefix("0x") ? bytes(hex: String(text.dropFirst(2))) : Array(text.utf8))
}

@Suite struct FormatTests {
    static let samples: [(DecoderKind, String, String, String)] = [
        (.esphome, "shed/sensor/soil/state", "23.1", "soil 23.1"), (.esphome, "shed/sensor/soil/state", "nan", ""),
        (.esphome, "shed/status", "offline", "status false"), (.esphome, "shed/switch/pump/command", "ON", ""),
        (.esphome, "shed/sensor/version/state", "1.10", "version 1.10"),
        (
            .shelly, "a/events/rpc",
            #"{"method":"NotifyStatus","params":{"ts":1631186545.04,"switch:0":{"id":0,"output":true,"aenergy":{"total":6.5,"by_minute":[1]}}}}"#,
            "switch:0.output true; switch:0.aenergy.total 6.5 Wh"
        ),
        (
            .shelly, "a/events/rpc",
            #"{"method":"NotifyEvent","params":{"events":[{"component":"input:0","event":"single_push"}]}}"#,
            "input:0.event single_push"
        ),
        (
            .shelly, "a/status/em:0", #"{"a_act_power":5,"n_current":null,"x":1e400}"#,
            "em:0.a_act_power 5 W; !not-a-number"
        ),
        (.shelly, "shellies/a/relay/0/energy", "60", "relay.0.energy 60 Wmin"),
        (.shelly, "shellies/a/relay/0/command", "on", ""),
        (.shelly, "shellies/a/sensor/state", "close", "sensor.state false"),
        (.shelly, "shellies/a/roller/0", "open", "roller.0 open"),
        (
            .senml, "",
            #"[{"bn":"d:","bu":"A","bv":0.2,"n":"u","u":"Cel","v":0.1},{"n":"i","t":-5,"v":1,"s":9},{"n":"x","v":"1"},{"n":"b","vb":true}]"#,
            "d:u 0.3 °C; d:i 1.2 A; d:i.sum 9; d:b true; !wrong-type"
        ),
        (.senml, "", #"[{"n":"a","v":1,"must_":1}]"#, "!malformed"), (.senml, "", #"[{"v":1}]"#, "!bad-name"),
        (.senml, "", "0x9fa42162643a00617501615602f93e00bf00616902c4822018e7ffff", "d:u 1.5 V; d:i 23.1"),
        (.senml, "", "0x9bffffffffffffffff", "!malformed"),
        (
            .line, "", "w\\ x,b=2,a=1\\,5 t=82i,s=\"a, \\\"b\",f=F,n=x 1465839830100400200\r\n# c\nbad\nm v=1e3",
            "w x.1,5.2.t 82; w x.1,5.2.s a, \"b; w x.1,5.2.f false; m.v 1000; !not-a-number; !malformed"
        ),
        (
            .chirpstack, "",
            #"{"deviceInfo":{"deviceName":"a"},"fCnt":12,"data":"AQID","object":{"t":"8.4"},"rxInfo":[{"rssi":-106,"snr":-3},{"rssi":-71,"snr":9.2}]}"#,
            "t 8.4; lora.rssi -71 dBm; lora.snr 9.2 dB; lora.frame 12"
        ),
        (.chirpstack, "", #"{"deviceName":"a","objectJSON":"{\"t\":1}"}"#, "t 1"),
        (.chirpstack, "", "{}", "!missing-path"),
        (
            .ttn, "", #"{"end_device_ids":{"device_id":"a"},"uplink_message":{"frm_payload":"1234"}}"#,
            "lora.payload 1234"
        ),
        (
            .rtl433, "",
            #"{"time":"2026-03-01 07:00:00","model":"M","id":9,"mic":"CRC","wind_avg_km_h":3,"rain_mm":1}"#,
            "wind_avg_km_h 3 km/h; rain_mm 1 mm"
        ),
        (.victron, "N/p/battery/512/Dc/0/Voltage", #"{"value":12.8}"#, "Dc.0.Voltage 12.8 V"),
        (.victron, "N/p/battery/512/Soc", #"{"value":null}"#, ""),
        (.victron, "N/p/settings/0/Pin", #"{"value":"1"}"#, ""),
        (
            .sparkplug, "spBv1.0/g/DBIRTH/n/d", "0x12080a0161200150ff0112060a0162820100",
            "a -1; online true; !wrong-type"
        ),
        (.sparkplug, "spBv1.0/g/NDATA/n", "0x120410015005", "!no-birth"), (.sparkplug, "spBv1.0/STATE/h", "{}", ""),
    ]

    @Test(arguments: samples)
    func `documented messages give their values`(kind: DecoderKind, topic: String, payload: String, expected: String) {
        #expect(kind.makeDecoder(DecoderSettings()).decode(message(topic, payload)).summary == expected)
    }

    @Test func `damaged messages give only values that can be stored`() {
        var random = SeededRandom(seed: 1)
        for (kind, topic, payload, _) in Self.samples {
            for _ in 0..<300 {
                var bytes = message(topic, payload).payload
                bytes[Int(random.next() % UInt64(bytes.count))] = UInt8(truncatingIfNeeded: random.next())
                bytes.removeLast(Int(random.next() % 8 / 6))
                let values =
                    kind.makeDecoder(DecoderSettings()).decode(Message(topic: topic, payload: bytes)).measurements
                    + (Advertisement(.service(0xFCD2), [0x40] + bytes).decoded?.measurements ?? [])
                #expect(values.allSatisfy { $0.value.asNumber?.isFinite != false && !$0.metric.isEmpty })
            }
        }
    }

    @Test func `beacons give the values of their makers' examples`() {
        func read(_ origin: Advertisement.Origin, _ hex: String) -> String? {
            Advertisement(origin, bytes(hex: hex)).decoded?.summary
        }
        #expect(
            read(.service(0xFCD2), "40000902ca0902f6ff1a01ee")
                == "temperature 25.06 °C; temperature_2 -0.1 °C; door true; !malformed")
        #expect(read(.service(0xFCD2), "4102ca09") == "!malformed")
        #expect(
            read(.manufacturer(0x0499), "0512FC5394C37C0004FFFC040CAC364200CDCBB8334C884F")
                == "temperature 24.3 °C; humidity 53.49 %; pressure 1000.44 hPa; voltage 2.977 V; movements 66")
        #expect(read(.manufacturer(0x0499), "058000FFFFFFFF800080008000FFFFFFFFFFFFFFFFFFFFFF") == "")
        let thermometer = "temperature -1 °C; humidity 50 %; battery 90 %; voltage 3 V"
        #expect(read(.service(0x181A), "a4c138010203fff6325a0bb801") == thermometer)
        #expect(read(.service(0x181A), "03020138c1a49cff8813b80b5a0100") == thermometer)
    }

    @Test func `registers are read in all four orders`() {
        var register = ModbusRegister(metric: "u", address: 0)
        register.layout = .f32
        for (order, words) in zip(
            ModbusRegister.Order.allCases,
            [[0x4366, 0x199A], [0x199A, 0x4366], [0x6643, 0x9A19], [0x9A19, 0x6643]] as [[UInt16]])
        {
            register.order = order
            #expect(register.measurement(of: words).value == .number(230.1))
        }
    }

    @Test(arguments: ["YES", "NO"]) func `a DS18B20 needs its checksum`(word: String) {
        let text = "72 01 4b 46 7f ff 0e 10 57 : crc=57 \(word)\n72 01 4b 46 7f ff 0e 10 57 t=23125\n"
        let read = try? SensorFile(name: "w1_slave", folder: "").measurement(of: Array(text.utf8)) { _ in nil }
        #expect(read?.value == (word == "YES" ? .number(23.125) : nil))
    }

    @Test func `Sparkplug aliases hold until a message may have been missed`() {
        var host = SparkplugHost()
        func receive(_ kind: String, _ sequence: UInt64, name: String? = nil) -> String {
            var metric = SparkplugPayload.Metric(name: name, content: .value(.number(1)))
            metric.alias = 1
            let sent = Message(
                topic: "spBv1.0/g/\(kind)/n",
                payload: SparkplugPayload(time: nil, sequence: sequence, metrics: [metric]).encoded)
            let (decoder, request) = host.receive(sent, now: MonotonicInstant(nanoseconds: 0), wall: Milliseconds(0))
            return decoder.decode(sent).summary + (request.map { " " + $0.topic } ?? "")
        }
        #expect(receive("NBIRTH", 255, name: "a") == "a 1; online true")
        host.reconnected()
        #expect(receive("NDATA", 0) == "a 1")
        host.reconnected()
        #expect(receive("NDATA", 2) == "!no-birth spBv1.0/g/NCMD/n")
        #expect(receive("NDATA", 3) == "!no-birth")
    }

    @Test func `announcements are added, saved and removed, and templates that compute are refused`() {
        var catalog = DeviceCatalog(AnnouncementSource(.homeAssistant, base: "ha"))
        let parts = """
            {"dev":{"name":"Shed"},"stat_t":"s","cmps":{
            "t":{"p":"sensor","unit_of_meas":"°C","val_tpl":"{{ value_json['a b'][1] | round(1) }}"},
            "d":{"p":"binary_sensor","name":"Door","pl_on":false,"pl_off":true,"val_tpl":"{{value_json.contact}}"},
            "x":{"p":"sensor","val_tpl":"{{ value_json.x | float(0) / (10) }}"}, "y":{"p":"sensor","stat_t":"#"}, "z":{"p":"button"}}}
            """
        #expect(catalog.receive(message("ha/device/shed/config", parts)).map(\.reason) == [.malformed, .badName])
        let state = message("s", #"{"a b":[0,"21.5"],"contact":false}"#)
        #expect(
            catalog.feeds.map { $0.device + ": " + $0.decoder.decode(state).summary } == ["Shed: t 21.5 °C; Door true"])
        #expect(DeviceCatalog(catalog.source, saved: catalog.saved) == catalog)
        #expect(catalog.receive(message("ha/device/shed/config", "")).isEmpty && catalog.feeds.isEmpty)
    }
}
