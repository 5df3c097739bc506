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

func bytes(hex: String) -> [UInt8] {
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
        (.shelly, "shellies/a/ext_temperature/0", "999", "!read-failed"),
        (.shelly, "shellies/a/sensor/battery", "-1", "!read-failed"),
        (.shelly, "shellies/a/relay/0/power", "999", "relay.0.power 999 W"),
        (
            .shelly, "shellies/a/ext_temperatures", #"{"0":{"tC":999},"1":{"tC":4}}"#,
            "ext_temperatures.1.tC 4 °C; !read-failed"
        ),
        (.esphome, "shed/sensor/t/state", "20.75\u{0}", "t 20.75"), (.json, "", "{\"t\":20.5}\u{0}", "t 20.5"),
        (.esphome, "shed/sensor/t/state", "20\u{0}\u{0}", "!malformed"),
        (.esphome, "shed/sensor/card/state", "04E12", "card 04E12"),
        (.senml, "", #"[{"n":"t","value":21.5},{"n":"u","v":null}]"#, "!missing-path"),
        (
            .ttn, "", #"{"end_device_ids":{"device_id":"a"},"uplink_message":{"rx_metadata":[{"rssi":-112}]}}"#,
            "lora.rssi -112 dBm; lora.snr 0 dB; lora.frame 0"
        ),
        (.chirpstack, "/?event=txack", #"{"deviceName":"a","fCnt":900}"#, ""),
        (.chirpstack, "", #"{"deviceName":"a","acknowledged":true,"fCnt":9}"#, ""),
        (.chirpstack, "", #"{"deviceName":"a","devAddr":"01","rxInfo":[{"rssi":-70}]}"#, ""),
        (
            .chirpstack, "/?event=status", #"{"deviceName":"a","margin":6,"batteryLevel":75.5}"#,
            "lora.margin 6 dB; lora.battery 75.5 %"
        ),
        (
            .chirpstack, "", #"{"deviceName":"a","margin":6,"batteryLevel":0,"batteryLevelUnavailable":true}"#,
            "lora.margin 6 dB"
        ),
        (
            .json, "", #"{"sensordatavalues":[{"value_type":"SDS_P2","value":"26.5"}]}"#,
            "sensordatavalues.SDS_P2.value_type SDS_P2; sensordatavalues.SDS_P2.value 26.5 µg/m³"
        ),
        (
            .form, "",
            "PASSKEY=0A1B&stationtype=GW&dateutc=2026-12-26+04%3A00%3A00&tempf=41.5&winddir=045&pm25_co2=7&uv=-9999&lightning=",
            "tempf 41.5 °F; winddir 45 °; pm25_co2 7 µg/m³"
        ),
        (
            .form, "", "hum=45&temp=21.38&id=shellyht-1B&wifi_pass=x&note=a+b%21&hum=1",
            "hum 45; temp 21.38; id shellyht-1B; note a b!; !bad-name"
        ),
        (.form, "", "{}", "!malformed"),
        (.form, "", "t=21,5;h=48 pwd=S\np=1,n=nan&d={}", "t 21.5; h 48; p 1; !wrong-type"),
        (.chirpstack, "/?event=log", #"{"deviceName":"a","level":"ERROR","description":"codec"}"#, "!read-failed"),
        (
            .chirpstack, "", #"{"deviceName":"a","object":{"m":[{"measurementId":4097,"v":2}]}}"#,
            "m.4097.measurementId 4097; m.4097.v 2"
        ),
        (
            .dsmr, "",
            "/X\r\n\r\n1-0:1.8.1(012.5*kWh)\r\n0-1:24.1.0(03)\r\n0-1:24.3.0(260101120000)(00)(60)(1)(0-1:24.2.1)(m3)\r\n(0007.25)\r\n!",
            "energy_import_t1 12.5 kWh; gas_1 7.25 m³"
        ),
        (.dsmr, "", "/X\r\n\r\n1-3:0.2.8(50)\r\n1-0:1.8.1(012.5*kWh)\r\n!", "!malformed"),
        (.dsmr, "", "/X\r\n\r\n1-0:1.8.1(012.5*kWh)\r\n!1234", "!malformed"),
        (.dsmr, "", "/X\r\n\r\n1-0:1.8.1(012.5*kWh\r\n!", "!malformed"),
        (.json, "", #"{"history":[{"ts":1700000000,"t":1},{"ts":1700000060,"t":2}],"t":3}"#, "t 3; t 1; t 2"),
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
                #expect(values.allSatisfy { $0.value.asNumber?.isFinite != false && !$0.metric.isEmpty })
            }
        }
    }

    @Test func `Sparkplug aliases hold until a message may have been missed`() {
        var host = SparkplugHost()
        func receive(_ kind: String, _ sequence: UInt64, name: String? = nil) -> String {
            var metric = SparkplugPayload.Metric(name: name, content: .value(.number(1)))
            metric.alias = 1
            let sent = Message(
                topic: "spBv1.0/g/\(kind)/n",
                payload: SparkplugPayload(time: nil, sequence: sequence, metrics: [metric]).encoded)
            let (decoder, request) = host.receive(sent, now: MonotonicInstant(nanoseconds: 0), wall: UnixTime(0))
            return decoder.decode(sent).summary + (request.map { " " + $0.topic } ?? "")
        }
        #expect(receive("NBIRTH", 255, name: "a") == "a 1; online true")
        host.reconnected()
        #expect(receive("NDATA", 0) == "a 1")
        host.reconnected()
        #expect(receive("NDATA", 2) == "!no-birth spBv1.0/g/NCMD/n")
        #expect(receive("NDATA", 3) == "!no-birth")
    }

    @Test func `announcements are added, saved and removed, and templates with loops are refused`() {
        var catalog = DeviceCatalog(AnnouncementSource(.homeAssistant, base: "ha"))
        let parts = """
            {"dev":{"name":"Shed"},"stat_t":"s","cmps":{
            "t":{"p":"sensor","unit_of_meas":"°C","val_tpl":"{{ value_json['a b'][1] | round(1) }}"},
            "d":{"p":"binary_sensor","name":"Door","pl_on":false,"pl_off":true,"val_tpl":"{{value_json.contact}}"},
            "x":{"p":"sensor","val_tpl":"{% for x in value_json %}{{ x }}{% endfor %}"}, "y":{"p":"sensor","stat_t":"#"}, "z":{"p":"button"}}}
            """
        #expect(catalog.receive(message("ha/device/shed/config", parts)).map(\.reason) == [.malformed, .badName])
        let state = message("s", #"{"a b":[0,"21.5"],"contact":false}"#)
        #expect(
            catalog.feeds.map { $0.device + ": " + $0.decoder().decode(state).summary } == [
                "Shed: t 21.5 °C; Door true"
            ])
        #expect(DeviceCatalog(catalog.source, saved: catalog.saved) == catalog)
        #expect(catalog.receive(message("ha/device/shed/config", "")).isEmpty && catalog.feeds.isEmpty)
    }
}
