import Devices
import Environment
import Model
import Testing

@testable import Decoders

@Suite struct DiscoveryTests {
    private func catalog(_ announcements: [(String, String)], _ format: AnnouncementSource.Format = .homeAssistant)
        -> DeviceCatalog
    {
        var catalog = DeviceCatalog(AnnouncementSource(format, base: "ha"))
        for (topic, json) in announcements {
            #expect(catalog.receive(message(json, topic: "ha/\(topic)/config")) == [])
        }
        #expect(DeviceCatalog(catalog.source, saved: catalog.saved) == catalog)
        return catalog
    }

    private func read(_ catalog: DeviceCatalog, _ payloads: [String: String]) -> [String] {
        catalog.feeds.compactMap { feed in
            payloads[feed.topic].map {
                feed.device + ": " + feed.decoder().decode(message($0, topic: feed.topic)).summary
            }
        }
    }

    private func sensor(_ topic: String, _ device: String, more: String = "") -> (String, String) {
        (
            "sensor/node/\(topic)",
            #"{"name":"T","stat_t":"\#(topic)","uniq_id":"u\#(topic)","dev":{\#(device)}\#(more)}"#
        )
    }

    @Test func `dashes in place of a number are no value`() {
        let feeds = catalog([sensor("t", #""ids":"a","name":"A""#, more: #","unit_of_meas":"°C""#)]).feeds
        #expect(feeds.map { $0.decoder().decode(message("---", topic: "t")).absent.count } == [1])
    }

    @Test func `an announcement is refused before its shared topic is copied for each component`() {
        let components = (0..<6000).map { #""c\#($0)":{"p":"sensor","stat_t":"~/s"}"# }.joined(separator: ",")
        let json = #"{"~":"\#(String(repeating: "a", count: 100_000))","cmps":{\#(components)}}"#
        var catalog = DeviceCatalog(AnnouncementSource(.homeAssistant, base: "ha"))
        #expect(catalog.receive(message(json, topic: "ha/device/box/config")).count == 1)
        #expect(
            catalog.receive(message(#"{"stat_t":"$share"}"#, topic: "ha/sensor/x/config")).map(\.reason) == [.badName])
        #expect(catalog.feeds.isEmpty)
    }

    @Test func `an expose is refused before its property is copied for each feature, and others are read`() {
        let features = (0..<6000).map { #"{"property":"f\#($0)","unit":"W"}"# }.joined(separator: ",")
        let large = #"{"property":"\#(String(repeating: "a", count: 100_000))","features":[\#(features)]}"#
        let json = #"[{"friendly_name":"a","definition":{"exposes":[\#(large)]}},{"friendly_name":"b"}]"#
        var catalog = DeviceCatalog(AnnouncementSource(.zigbee2mqtt, base: "z"))
        #expect(catalog.receive(message(json, topic: "z/bridge/devices")).map(\.reason) == [.tooLarge])
        #expect(Set(catalog.feeds.map(\.device)) == ["a", "b", "bridge"])
    }

    @Test(arguments: AnnouncementSource.Format.allCases)
    func `an announcement with too many JSON values is refused`(format: AnnouncementSource.Format) {
        var catalog = DeviceCatalog(AnnouncementSource(format, base: "a"))
        let json = "[" + String(repeating: "0,", count: AnnouncementLimits.jsonValues) + "0]"
        let topic = catalog.source.filters[0].replacing("+", with: "x")
        #expect(catalog.receive(message(json, topic: topic)).map(\.reason) == [.tooLarge])
    }

    @Test func `values beyond the limit are one rejection, and an empty announcement frees the room`() {
        let devices = (0...AnnouncementLimits.values).map { #"{"friendly_name":"d\#($0)"}"# }.joined(separator: ",")
        let empty = DeviceCatalog(AnnouncementSource(.zigbee2mqtt, base: "z"))
        var catalog = empty
        #expect(catalog.receive(message("[\(devices)]", topic: "z/bridge/devices")).map(\.reason) == [.tooManySeries])
        #expect(catalog.feeds.count == AnnouncementLimits.values)
        #expect(catalog.receive(message("", topic: "z/bridge/devices")).isEmpty && catalog == empty)
    }

    @Test func `a Sparkplug birth beyond the limit is named`() {
        var host = SparkplugHost()
        let metrics = (0..<4000).map { SparkplugPayload.Metric(name: "m\($0)") }
        let payload = SparkplugPayload(time: nil, metrics: metrics).encoded
        let reasons = (0...AnnouncementLimits.birthMetrics / metrics.count).flatMap { node in
            let birth = Message(topic: "spBv1.0/g/NBIRTH/n\(node)", payload: payload)
            let decoder = host.receive(birth, now: MonotonicInstant(nanoseconds: 0), wall: UnixTime(0)).decoder
            return decoder.decode(birth).rejections.map(\.reason)
        }
        #expect(reasons == [.tooManySeries])
    }

    @Test(arguments: ["a/#\u{301}", "a/+\u{301}"])
    func `a combining mark hides no wildcard in an announced topic`(topic: String) {
        var catalog = DeviceCatalog(AnnouncementSource(.homeAssistant, base: "ha"))
        let rejections = catalog.receive(message(#"{"stat_t":"\#(topic)"}"#, topic: "ha/sensor/x/config"))
        #expect(rejections.map(\.reason) == [.badName])
    }

    @Test(arguments: [DecoderKind.number, .form])
    func `a rejection does not quote a secret`(kind: DecoderKind) {
        let rejections = kind.makeDecoder(DecoderSettings()).decode(message(#"{"token":"s3cr3t"}"#, topic: "a"))
            .rejections
        #expect(!rejections.isEmpty && !rejections.contains { $0.detail.contains("s3cr3t") }, "\(rejections)")
    }

    @Test(arguments: ["{{ value_json.t }}", "{{ value_json.t | round(1) }}"])
    func `a member that is null ends its value, and one that is missing does not`(template: String) throws {
        let announcement = sensor("a", #""ids":"1","name":"Box""#, more: #","val_tpl":"\#(template)""#)
        let decoder = try #require(catalog([announcement]).feeds.first).decoder()
        let absent = [#"{"t":null}"#, #"{"h":null}"#].map { decoder.decode(message($0, topic: "a")).absent }
        #expect(absent == [["T"], []])
    }

    @Test(arguments: [0, 1]) func `a Tasmota announces that it sleeps`(flag: Int) throws {
        let json = #"{"t":"bed","ft":"%prefix%/%topic%/","tp":["cmnd","stat","tele"],"dslp":\#(flag)}"#
        let feed = try #require(catalog([("A1", json)], .tasmota).feeds.first { $0.topic == "tele/bed/LWT" })
        #expect(feed.decoder().decode(message("Offline", topic: feed.topic)).isOfSleeper == (flag == 1))
    }

    @Test func `equal names are told apart, and others stay`() {
        let values = ["a": "1", "b": "2", "c": "3"]
        let box = #""ids":"1","name":"Box""#
        let cases: [([(String, String)], [String])] = [
            (
                [
                    sensor("a", box), sensor("b", #""ids":["2"],"name":"Box""#),
                    sensor("c", #""ids":"3","name":"Shed""#),
                ], ["Box@1: T 1", "Box@2: T 2", "Shed: T 3"]
            ),
            ([sensor("a", box), sensor("b", box)], ["Box: T@ua 1", "Box: T@ub 2"]),
            (
                [
                    sensor("a", #""ids":"1""#), sensor("b", #""ids":"2""#),
                    ("switch/x", #"{"stat_t":"x","dev":{\#(box)}}"#),
                ], ["Box: T 1", "node: T 2"]
            ),
            ([sensor("a", #""ids":"1""#), ("switch/x", #"{"stat_t":"x","dev":{\#(box)}}"#)], ["node: T 1"]),
            (
                [sensor("a", box), sensor("b", box, more: #","val_tpl":"{{ value | int * 2 }}""#)],
                ["Box: T 1", "Box: T@ub 4"]
            ),
            ([sensor("a", box), ("sensor/old", sensor("a", box).1)], ["Box: T 1"]),
        ]
        for (announcements, expected) in cases {
            #expect(read(catalog(announcements), values) == expected)
            #expect(read(catalog(announcements.reversed()), values) == expected)
        }
    }

    @Test(arguments: [
        ("sensor", #""stat_t":"s","unit_of_meas":" ""#, "WSW", "x WSW"),
        ("sensor", #""stat_t":"s""#, "00123456", "x 00123456"),
        ("sensor", #""stat_t":"s","stat_cla":"total""#, "00123456", "x 123456"),
        ("climate", #""curr_temp_t":"s","mode_stat_t":"m","temp_unit":"C""#, "19.5", "x.temperature 19.5 °C"),
        ("climate", #""mode_stat_t":"s","val_tpl":"{{ value_json.m }}""#, #"{"m":"off"}"#, "x.mode off"),
        ("cover", #""pos_t":"s","pos_open":0,"pos_clsd":200"#, "50", "x.position 75 %"),
        ("cover", #""stat_t":"s""#, "open", "x open"),
        ("valve", #""stat_t":"s","pos":true"#, #"{"state":"opening","position":30}"#, "x.position 30 %"),
        ("valve", #""stat_t":"s","pos":true"#, "closing", ""),
        ("fan", #""pct_stat_t":"s","spd_rng_max":4"#, "1", "x.speed 25 %"),
        ("lock", #""stat_t":"s""#, "JAMMED", "x JAMMED"),
        ("light", #""schema":"json","stat_t":"s""#, #"{"state":"ON","brightness":51}"#, "x true; x.brightness 20 %"),
        ("select", #""stat_t":"s","ops":["1.10","auto"]"#, "1.10", "x 1.10"),
        ("valve", #""stat_t":"s","stat_open":"false""#, "false", "x open"),
        ("cover", #""pos_t":"s""#, "255", "!out-of-range"),
        ("sensor", #""stat_t":"s","unit_of_meas":"W""#, "1.5 kW", "!wrong-type"),
        ("sensor", #""stat_t":"s","val_tpl":"{{ value | int(base=16) }}""#, "10", "x 16"),
        ("date", #""stat_t":"s""#, #"{"year":2026,"month":1,"day":3}"#, "x 2026-01-03"),
        (
            "binary_sensor", #""stat_t":"s","val_tpl":"{{ 'ON' if value_json.e else 'OFF' }}""#, #"{"e":null}"#,
            "x false"
        ),
        ("event", #""stat_t":"s""#, #"{"event_type":"press"}"#, "x press"),
        ("siren", #""stat_t":"s""#, "OFF", "x false"),
    ])
    func `components give their values`(component: String, keys: String, payload: String, expected: String) {
        #expect(read(catalog([("\(component)/d/x", "{\(keys)}")]), ["s": payload]) == ["d: " + expected])
    }

    @Test func `an unknown component is named, and a catalog of the first releases is read`() {
        var empty = catalog([])
        #expect(
            empty.receive(message(#"{"stat_t":"s"}"#, topic: "ha/kettle/x/config")).map(\.detail) == [
                #"entities of the kind "kettle" are not read"#
            ])
        let old = DeviceCatalog(
            empty.source, saved: Array(#"{"ha/sensor/x/config":[[["Box","s","T","°C"],["t"],[]]]}"#.utf8))
        #expect(read(old, ["s": #"{"t":4}"#]) == ["Box: T 4 °C"])
    }

    @Test func `Tasmota's announcements give its topics`() {
        let json =
            #"{"mac":"AA01","t":"pump","ft":"%topic%/%id%/%prefix%","tp":["cmnd","stat","tele"],"rl":[1,0],"state":["AUS","AN"]}"#
        var found = catalog([("AA01", json)], .tasmota)
        let payloads = [
            "pump/AA01/tele/SENSOR": #"{"ENERGY":{"Power":310}}"#, "pump/AA01/stat/POWER": "AN",
            "pump/AA01/tele/LWT": "Offline",
            "pump/AA01/tele/STATE": #"{"POWER":"AUS"}"#,
        ]
        #expect(
            read(found, payloads) == [
                "pump: POWER true", "pump: LWT false", "pump: ENERGY.Power 310 W", "pump: POWER false",
            ])
        #expect(found.receive(message(json, topic: "ha/AA02/config")).map(\.reason) == [.badName])
    }
}

/// `Tests/Scripts/Devices/independent.py` compares results with Jinja2.
@Suite struct TemplateTests {
    private static let samples: [(String, String?)] = [
        ("{{value_json['t'] if value_json['t'] is defined else 0}}", "-3.5"),
        ("{{value_json['x'] if value_json['x'] is defined else 0}}", nil),
        ("{{value_json['hc']['x'] if value_json.hc is defined and value_json['hc']['x'] is defined else -55}}", nil),
        ("{% if value_json.x %}true{% else %}false{% endif %}", nil), ("{{ value_json.none | float(0) * 10 }}", nil),
        ("{{ value_json.word | float(0) * 10 }}", "None"), ("{{ value_json.get('x', 0) }}", nil),
        ("{{ value_json.x.y + 1 }}", nil),
        ("{{ {0: 'off', 1: \"heat\"}[value_json.hc.mode] | default('off') }}", "heat"),
        ("{{ value_json.t * 0.1 | round(5) }}", "-0.35"),
        ("{% set v = {None:None,'a':'b'} %}{{ v[value_json.word] }}", "b"),
        ("{% if value_json.t > 0 -%} on {%- elif -4 < value_json.t < -3 %} low {% endif %}", "low"),
        ("{{ value_json.word | float * 2 }}", "!"), ("{{ 1 / (value_json.hc.mode - 1) }}", "!"),
    ]
    private static let payload = Array(#"{"t":-3.5,"hc":{"mode":1},"none":null,"word":"a"}"#.utf8)

    private func result(_ source: String) throws -> String? {
        let template = try ValueTemplate(source)
        do {
            return try template.result(for: Self.payload, json: JSONValue(Self.payload)).map {
                String(decoding: $0, as: UTF8.self)
            }
        } catch { return "!" }
    }

    @Test(arguments: samples) func `a result counts only if the message has its value`(
        source: String, expected: String?
    ) throws {
        #expect(try result(source) == expected)
    }

    @Test(arguments: [
        ("{{ now() }}", "`now` is not supported"), ("{{ states.x }}", "neither value nor"),
        ("{{ 'on' }}", "does not use"),
        ("{% if value %}1", "endif"), ("{{ " + String(repeating: "(", count: 900), "nests more"),
        ("{{ value" + String(repeating: "+1", count: 900) + "}}", "in a row"),
        (String(repeating: "{{value}}", count: 300), "2048 bytes"),
    ])
    func `what is not supported is named`(source: String, reason: String) {
        #expect(#expect(throws: Rejection.self) { try ValueTemplate(source) }?.detail.contains(reason) == true)
    }

    @Test func `a template cannot make texts without bounds`() throws {
        #expect(
            try result("{% set a = value %}" + String(repeating: "{% set a = a ~ a %}", count: 90) + "{{ a }}") == "!")
    }

    @Test func `a template cannot take exponential time, or compute what is no number`() throws {
        let nested = (0..<21).reduce("value_json.t") { inner, _ in "-9<(\(inner))<2" }
        #expect(try result("{{ \(nested) }}") == "!")
        #expect(try result("{{ value_json.t | round(1e308 | multiply(1e308) | multiply(0)) }}") == "!")
    }

    @Test func `mixed parts of templates never trap`() {
        var random = SeededRandom(seed: 7)
        let operands = [
            "value", "value_json", "value_json.t", "value_json.hc", "1e308", "0", "-1", "''", "'a'", "[]", "{}", "none",
            "[value, 2]",
        ]
        let signs = ["+", "-", "*", "/", "//", "%", "**", "~", "<", "in", "and", "if"]
        let names = TemplateFunctions.names.sorted()
        func any(_ all: [String]) -> String { all[Int(random.next() % UInt64(all.count))] }
        var parsed = 0
        for round in 0..<20_000 {
            let name = any(names)
            let call =
                (name.hasPrefix("is ") ? " " : "|") + name
                + any(["", "(\(any(operands)))", "(\(any(operands)), \(any(operands)))"])
            var bytes = Array(
                (round % 4 == 0
                    ? any(Self.samples.map(\.0))
                    : "{{ (\(any(operands)) \(any(signs)) \(any(operands)))\(call) }}{{ value_json.t }}").utf8)
            if round % 2 == 0 {
                bytes[Int(random.next() % UInt64(bytes.count))] = Array("{}%()[]'|-.# \\".utf8)[Int(random.next() % 14)]
            }
            do {
                #expect(
                    try result(String(decoding: bytes, as: UTF8.self))?.utf8.count ?? 0 <= TemplateFunctions.textBytes)
                parsed += 1
            } catch {}
        }
        #expect(parsed > 8000)
    }
}
