import Decoders
import Devices
import Environment
import Model
import Testing

/// One device and its decoder.
private struct Bench {
    var state = DeviceState(id: DeviceID("d"), createdAt: start)
    let decoder: any Decoder

    init(_ kind: DecoderKind = .json, _ settings: DecoderSettings = DecoderSettings()) {
        decoder = kind.makeDecoder(settings)
    }

    /// `METRIC=VALUE`, its age in seconds and its quality unless they are usual, and the reasons of losses.
    mutating func receive(_ payloads: String..., topic: String = "n/sensor/x/state") -> String {
        let inputs = payloads.map {
            RoutedMessage(
                message: Message(
                    topic: topic, payload: $0.hasPrefix("0x") ? bytes(hex: String($0.dropFirst(2))) : Array($0.utf8)),
                decoder: decoder,
                timestamp: timestamp())
        }
        let outcome = state.process(inputs, now: start)
        let counts = outcome.counts
        #expect(counts.received == outcome.readings.count + counts.rejected.total + counts.dropped.total)
        let readings = outcome.readings.map { reading in
            var json = JSONWriter()
            json.value(reading.value)
            let age = -reading.timestamp.uptime.rawValue / 1_000_000
            return "\(reading.series.metric)=\(String(decoding: json.bytes, as: UTF8.self))"
                + (age == 0 ? "" : " -\(age)s")
                + (reading.quality == .good ? "" : " \(reading.quality)")
        }
        return
            (readings + counts.rejected.entries.map { "!\($0.reason.rawValue)" }
            + counts.dropped.entries.map { "~\($0.reason.rawValue)" })
            .joined(separator: " ")
    }
}

@Suite struct SeriesTypeTests {
    @Test func `a series keeps its type`() {
        var bench = Bench()
        #expect(
            bench.receive(#"{"t":1.5}"#, #"{"t":"error"}"#, #"{"t":"N/A"}"#, #"{"t":true}"#)
                == #"t=1.5 t.text="error" t.flag=true ~no-value"#)
        #expect(bench.receive(#"{"n":0}"#, #"{"n":true}"#) == "n=0 n=1")
        #expect(bench.receive(#"{"on":true}"#, #"{"on":0}"#) == "on=true on=false")
        #expect(
            bench.receive(#"{"card":"04AF"}"#, #"{"card":"77B1"}"#, #"{"card":"1234"}"#)
                == #"card="04AF" card="77B1" card="1234""#)
        bench = Bench(.esphome)
        #expect(bench.receive("heat", "OFF", "cool") == #"x="heat" x="OFF" x="cool""#)
    }

    @Test func `numbers after a first word go to a sibling`() {
        var bench = Bench(.esphome)
        #expect(bench.receive("starting", "812", "oops") == #"x="starting" x.number=812 x="oops""#)
    }

    @Test func `markers of failed sensors are no values, in any format`() {
        var bench = Bench()
        #expect(
            bench.receive(
                #"{"temp":-127,"TempC_DS":327.67,"Hum_SHT":6553.5,"extTemp":-127,"rh":-1,"rssi":-127,"attempts":-127}"#)
                == "rssi=-127 attempts=-127 !read-failed")
        bench = Bench(.line)
        #expect(bench.receive("room temperature=-127,power=327.67") == "room.power=327.67 !read-failed")
    }

    @Test func `Sparkplug's qualities and compression are read`() {
        var bench = Bench(.sparkplug)
        let level = "0a056c6576656c4a"
        #expect(
            bench.receive(
                "0x1223\(level)0f0a075175616c697479120408031800200a690000000000000000", topic: "spBv1.0/g/NDATA/n")
                == "level=0 bad")
        #expect(
            bench.receive(
                "0x1224\(level)100a075175616c6974791205080318f403200a690000000000a05140", topic: "spBv1.0/g/NDATA/n")
                == "level=70.5 stale")
        let head = "0x221253504256312e305f434f4d505245535345442a"
        let body = "1f8b0800000000000203e36838d3dab2da4448908b252d27bf5c812b93010cb41d241801153cf3201c000000"
        #expect(bench.receive(head + "2c" + body, topic: "spBv1.0/g/NDATA/n") == "flow=13.5")
        #expect(bench.receive(head + "2a" + body.dropLast(4), topic: "spBv1.0/g/NDATA/n") == "!malformed")
    }

    @Test func `the death of a Sparkplug node is that of its devices`() {
        var host = SparkplugHost()
        for topic in ["NBIRTH/n", "DBIRTH/n/press", "DBIRTH/n/gone", "DDEATH/n/gone", "DDATA/n/pump", "NDEATH/n"] {
            _ = host.receive(
                Message(topic: "spBv1.0/g/" + topic, payload: [0x18, 0]), now: start, wall: UnixTime(0))
        }
        let deaths = host.takeDeaths().map(\.topic)
        #expect(deaths == ["spBv1.0/g/DDEATH/n/press", "spBv1.0/g/DDEATH/n/pump"])
    }
}

@Suite struct BatchTests {
    /// The tests' clock is at 1763700000.
    @Test(arguments: [
        (
            #"[{"ts":1763699400000,"values":{"depth":5.5}},{"ts":1763699700000,"values":{"depth":4.5}}]"#,
            "depth=5.5 -600s depth=4.5 -300s"
        ),
        (#"{"well":[{"ts":1763699400000,"values":{"depth":5.5}}]}"#, "well.depth=5.5 -600s"),
        (#"{"t":4,"history":[{"timestamp":1763699000,"t":9}]}"#, "t=4 t=9 -1000s"),
        (
            #"[{"time":1763699990,"ch":1,"u":5},{"time":1763699990,"ch":2,"u":7}]"#,
            "ch1.ch=1 -10s ch1.u=5 -10s ch2.ch=2 -10s ch2.u=7 -10s"
        ),
        (#"[{"time":1763699990,"u":5},{"time":1763699990,"u":7}]"#, "0.time=1763699990 0.u=5 1.time=1763699990 1.u=7"),
        (
            #"{"probes":[{"time":1763699990,"u":5},{"time":1763699991,"u":7}]}"#,
            "probes.0.time=1763699990 probes.0.u=5 probes.1.time=1763699991 probes.1.u=7"
        ),
        (#"[{"id":"p","v":1},{"id":"p","v":2}]"#, #"p.id="p" p.v=1 p.id="p" p.v=2"#),
        (#"[{"name":"p","v":1},{"name":"p","v":2}]"#, #"p.name="p" p.v=1 1.name="p" 1.v=2"#),
        (
            #"[{"id":1,"type":"a","v":1},{"id":1,"type":"b","v":2}]"#,
            #"1.a.id=1 1.a.type="a" 1.a.v=1 1.b.id=1 1.b.type="b" 1.b.v=2"#
        ),
        (#"[{"id":"p","v":0,"q":false}]"#, #"p.id="p" p.v=0 bad p.q=false"#),
        (#"{"Value":0,"Quality":"BAD"}"#, #"Value=0 bad Quality="BAD""#),
        (
            #"{"data":[{"param":"t","time":1763699990,"value":21},{"param":"p","time":1763699991,"value":990}]}"#,
            #"data.t.param="t" -10s data.t.value=21 -10s data.p.param="p" -9s data.p.value=990 -9s"#
        ),
        (
            #"[{"sensor":"a","ts":1763699990,"u":2},{"sensor":"a","ts":1763699991,"u":3}]"#,
            #"a.sensor="a" -10s a.u=2 -10s a.sensor="a" -9s a.u=3 -9s"#
        ),
        (
            #"{"log":[{"id":7,"ts":1763699990,"u":2},{"id":8,"ts":1763699991,"u":3}]}"#,
            "log.id=7 -10s log.u=2 -10s log.id=8 -9s log.u=3 -9s"
        ),
        (#"[{"value_type":"float","name":"t","v":1}]"#, #"t.value_type="float" t.name="t" t.v=1"#),
        (#"{"history":[{"timestamp":3600,"u":2}]}"#, "u=2 stale"),
        (
            #"{"data":[{"time":1863700000,"t":1},{"time":1863703600,"t":2}]}"#,
            "data.0.time=1863700000 data.0.t=1 data.1.time=1863703600 data.1.t=2"
        ),
    ])
    func `records are stored at their own times, and positions that name sensors stay`(
        payload: String, expected: String
    ) {
        var bench = Bench()
        #expect(bench.receive(payload) == expected)
    }

    @Test func `a single record joins the series of earlier batches`() {
        var bench = Bench()
        #expect(bench.receive(#"[{"time":1763699990,"u":5}]"#) == "0.time=1763699990 0.u=5")
        #expect(
            bench.receive(#"[{"time":1763699991,"u":6},{"time":1763699992,"u":7}]"#, #"[{"time":1763699993,"u":8}]"#)
                == "u=6 -9s u=7 -8s u=8 -7s")
    }

    @Test func `the history of a LoRaWAN sensor does not replace its present value`() {
        var bench = Bench(.chirpstack)
        let uplinks = [#"{"t":4.5}"#, #"{"history":[{"timestamp":1763690000,"t":9.5}]}"#].map {
            #"{"time":1763700000,"deviceName":"a","object":\#($0)}"#
        }
        #expect(bench.receive(uplinks[0], uplinks[1]) == "t=4.5 t=9.5 -10000s")
        #expect(bench.state.status.latest.map(\.value) == [.number(4.5)])
    }

    @Test func `long names of lines stay different, and tags can be chosen`() {
        let lines = ["a", "b"].map { "mem,image=\(String(repeating: "x", count: 130)),name=\($0) used=1" }.joined(
            separator: "\n")
        var settings = DecoderSettings()
        let names = DecoderKind.line.makeDecoder(settings).decode(message(lines)).measurements.map(\.metric)
        #expect(Set(names).count == 2 && names.allSatisfy { $0.hasPrefix("mem.xx") && $0.hasSuffix(".used") })
        settings.tags = ["name"]
        #expect(DecoderKind.line.makeDecoder(settings).decode(message(lines)).summary == "mem.a.used 1; mem.b.used 1")
    }
}

@Suite struct SenderTests {
    private func devices(_ kind: DecoderKind, _ payloads: [String], roster: DeviceRegistry = DeviceRegistry()) throws
        -> [String]
    {
        var router = TopicRouter(
            routes: [try TopicRoute(filter: TopicFilter("#"), id: "{device}", naming: .format(kind))], roster: roster)
        return payloads.flatMap { router.route(message($0)).targets.map(\.device.rawValue) }
    }

    @Test func `senders of one name get devices of their own, whichever is heard first`() throws {
        let nodes = ["cellar", "cellar", "sauna", "cellar"].map {
            #"{"end_device_ids":{"device_id":"n","application_ids":{"application_id":"\#($0)"}}}"#
        }
        #expect(try devices(.ttn, nodes) == ["n", "n", "n@sauna", "n@cellar"])
        #expect(
            try devices(.rtl433, [1, 2, 1].map { #"{"model":"SCM+","EndpointID":\#($0)}"# }) == [
                "SCM+", "SCM+@2", "SCM+@1",
            ])
        #expect(
            try devices(.chirpstack, ["c1", "c2"].map { #"{"deviceInfo":{"deviceName":"a","devEui":"\#($0)"}}"# }) == [
                "a", "a@c2",
            ])
    }

    @Test func `a restart and another gateway give the same names, and a replacement keeps the old one`() {
        let (names, id) = (SenderNames(), DeviceID("n"))
        _ = names.advance(to: start)
        #expect(names.device(for: id, identity: "a") == id)
        let restarted = SenderNames()
        restarted.restore(names.advance(to: after(.seconds(86_400))).saved ?? [])
        #expect(restarted.device(for: id, identity: "b") == DeviceID("n@b"))
        #expect(names.device(for: id, identity: "b") == id)
        let peer = SenderNames()
        peer.learn(from: [DeviceID("n@b")])
        #expect(peer.device(for: id, identity: "a") == DeviceID("n@a"))
    }

    @Test func `values on topics of their own are named by them, and a series of several topics is reported`() throws {
        var settings = DecoderSettings(topicMetric: TopicMetric(valuesBelow: try TopicFilter("N/+/battery/#")))
        settings.hasManyTopics = true
        var bench = Bench(.json, settings)
        #expect(bench.receive(#"{"value":84.5,"max":100}"#, topic: "N/c0/battery/Soc") == "Soc=84.5 max=100")
        #expect(bench.receive(#"{"value":52}"#, topic: "N/c0/battery/Dc/Voltage") == "Dc.Voltage=52")
        #expect(bench.state.health.mixing == nil)
        _ = bench.receive(#"{"value":12}"#, topic: "N/c1/battery/Soc")
        #expect(bench.state.health.mixing == .severalOrigins(metric: "Soc", origin: "N/c1/battery/Soc"))
    }
}

@Suite struct RawMessageTests {
    @Test(arguments: [
        ("PASSKEY=0A1B&tempf=4&PASSWORD=a b&x=1", "PASSKEY=***&tempf=4&PASSWORD=***&x=1"),
        (
            #"{"wifiPass" : "a\",b","auth":{"u":"}","p":[1]},"keypad":1,"api_key":12}"#,
            #"{"wifiPass" : "***","auth":***,"keypad":1,"api_key":***}"#
        ),
        (#"{"url":"mqtt://me:secret@host/x","token":"cut of"#, #"{"url":"mqtt://***@host/x","token":"***""#),
        ("writekey=S&key_count=3&d=%7B%22pass%22%3A%22S%22%7D", #"writekey=***&key_count=3&d={"pass":"***"}"#),
        ("Authorization: Bearer abc\nt: 1", "Authorization: ***\nt: 1"),
    ])
    func `credentials are hidden`(payload: String, expected: String) {
        var bench = Bench()
        _ = bench.receive(payload)
        #expect(bench.state.recent.watch(now: start).map(\.shown.payload) == [expected])
    }

    @Test func `the last rejected message is kept, and more while somebody watches`() {
        var bench = Bench()
        _ = bench.receive("{", "1", "2", "3")
        let first = bench.state.recent.watch(now: start)
        #expect(
            first.map(\.number) == [1, 3, 4] && first.map(\.stored) == [0, 1, 1]
                && first[0].rejections.first?.reason == .malformed)
        for _ in 0..<100 { _ = bench.receive("4") }
        let later = bench.state.recent.watch(now: start)
        #expect(later.count == 33 && later.last?.readings.map(\.value) == [.number(4)])
    }

    @Test func `streams are divided alike wherever their parts end`() {
        let streams: [(LineSplitter.Framing, String, [String])] = [
            (.lines, "1\r\n\r\n22\r333\n4444444444444\n5", ["1", "22", "333", "44444444444"]),
            (.telegrams, "x\n!1\r\nnoise/A\n(/)\n!B\r\n/cut\n/C\n!\n", ["x\n!1", "/A\n(/)\n!B", "/cut\n", "/C\n!"]),
        ]
        for (framing, text, expected) in streams {
            for cut in 0...text.utf8.count {
                var splitter = LineSplitter(framing, limit: 10)
                let messages =
                    splitter.append(Array(text.utf8.prefix(cut))) + splitter.append(Array(text.utf8.dropFirst(cut)))
                #expect(messages.map { String(decoding: $0, as: UTF8.self) } == expected)
            }
        }
    }

    @Test func `an indented document is one message`() {
        var joiner = DocumentJoiner(joins: true)
        let lines = [
            "{", #"  "a": ["#, "    3.29", "  ]", "}", "5", "{", #"{"b":1}"#, "[", #"{"id":"x"},"#, "4", "]",
            #"{"c":1,"#, "6",
        ]
        let messages = lines.flatMap { joiner.append(Array($0.utf8)) }.map {
            DocumentDecoder().decode(Message(topic: "", payload: $0)).summary
        }
        #expect(messages == ["a.0 3.29", "value 5", "!malformed", "b 1", "x.id x; 1 4", "!malformed", "value 6"])
    }
}
