import Devices
import Model
import Testing

@Suite("Topic filters")
struct TopicFilterTests {
    @Test(
        "filters match topics as MQTT defines, and {device} captures one level",
        arguments: [
            ("a/b", "a/b", "-"), ("a/b", "a/b/", nil), ("a/b", "/a/b", nil), ("a/+", "a/b", "-"), ("a/+", "a/", "-"),
            ("a/+", "a", nil),
            ("a/+", "a/b/c", nil), ("+", "a", "-"), ("+", "", "-"), ("+", "/", nil), ("+/+", "/", "-"),
            ("#", "a/b/c", "-"), ("a/#", "a", "-"),
            ("a/#", "a/", "-"), ("a/#", "a/b/c", "-"), ("a/#", "ab", nil), ("a/+/#", "a", nil), ("a/+/#", "a/b", "-"),
            ("+/b/#", "a/b/c", "-"),
            ("tele/{device}/SENSOR", "tele/soil-3/SENSOR", "soil-3"), ("tele/{device}/SENSOR", "tele/a/b/SENSOR", nil),
            ("zigbee2mqtt/{device}", "zigbee2mqtt/lamp", "lamp"), ("zigbee2mqtt/{device}", "zigbee2mqtt/", ""),
            ("{device}/#", "a/b/c", "a"), ("+/{device}/+", "a/b/c", "b"), ("/{device}", "/x", "x"), ("A/b", "a/b", nil),
            ("#", "$SYS/uptime", nil), ("+/uptime", "$SYS/uptime", nil), ("{device}/uptime", "$SYS/uptime", nil),
            ("$SYS/#", "$SYS/uptime", "-"), ("$SYS/+", "$SYS/uptime", "-"), ("a/#", "a/$x", "-"),
        ] as [(String, String, String?)])
    func matches(filter: String, topic: String, expected: String?) throws {
        let match = try TopicFilter(filter).match(topic)
        #expect(match.map { $0.device ?? "-" } == expected)
    }

    @Test(
        "an invalid filter gives an error that names the fault",
        arguments: [
            ("", "a topic filter cannot be empty"), ("a/#/b", "'#' is only allowed as the last level of 'a/#/b'"),
            ("a/b#", "'#' must be a whole level of 'a/b#', not a part of 'b#'"),
            ("a+/b", "'+' must be a whole level of 'a+/b', not a part of 'a+'"),
            ("a/x{device}", "'{device}' must be a whole level of 'a/x{device}', not a part of 'x{device}'"),
            ("{device}/{device}", "'{device}/{device}' contains {device} twice; only one level can name the device"),
            ("a/{name}", "'{name}' in 'a/{name}': only {device} and {metric} are allowed in braces"),
            ("a\0b", "a topic filter cannot hold a NUL character"),
            ("##", "'#' must be a whole level of '##', not a part of '##'"),
        ])
    func faults(filter: String, expected: String) {
        #expect(throws: TopicFilterError(expected)) { _ = try TopicFilter(filter) }
    }

    @Test("a filter has at most 65,535 bytes, as in MQTT")
    func length() {
        #expect(throws: TopicFilterError("a topic filter has at most 65535 bytes, not 65536")) {
            _ = try TopicFilter(String(repeating: "a", count: 65_536))
        }
        #expect(throws: Never.self) { _ = try TopicFilter(String(repeating: "a", count: 65_535)) }
    }

    @Test("the subscription has + in place of {device}")
    func subscription() throws {
        #expect(try TopicFilter("tele/{device}/+/#").subscription == "tele/+/+/#")
        #expect(try TopicFilter("tele/x").subscription == "tele/x")
    }

    @Test("filters and routers match the MQTT definition on random filters and topics")
    func definition() throws {
        var random = SeededBytes(seed: 11)
        func pick(_ words: [String]) -> String { words[Int(random.next() % UInt64(words.count))] }
        for _ in 0..<3000 {
            var filters: [TopicFilter] = []
            for _ in 0..<4 {
                var levels = (0..<1 + random.next() % 4).map { _ in pick(["a", "b", "", "+", "+", "$s"]) }
                if random.next() % 3 == 0 { levels.append("#") }
                if random.next() % 3 == 0, let place = levels.firstIndex(of: "+") { levels[place] = "{device}" }
                let text = levels.joined(separator: "/")
                if !text.isEmpty { filters.append(try TopicFilter(text)) }
            }
            let routes = try filters.enumerated().map { try TopicRoute(filter: $1, id: "device-\($0)") }
            var router = TopicRouter(routes: routes, roster: DeviceRegistry())
            for _ in 0..<10 {
                let topic = (0..<1 + random.next() % 5).map { _ in pick(["a", "b", "", "$s"]) }.joined(separator: "/")
                let expected = filters.map { Self.matchesDefinition($0.subscription, topic) }
                #expect(filters.map { $0.match(topic) != nil } == expected, "\(filters.map(\.text)) on \(topic)")
                let targets = expected.indices.filter { expected[$0] }
                for _ in 0..<2 { #expect(router.route(topic).targets.map(\.route) == targets) }
            }
        }
    }

    private static func matchesDefinition(_ filter: String, _ topic: String) -> Bool {
        if topic.hasPrefix("$"), filter.hasPrefix("+") || filter.hasPrefix("#") { return false }
        return matchesDefinition(parts(filter)[...], parts(topic)[...])
    }

    private static func matchesDefinition(_ filter: ArraySlice<String>, _ topic: ArraySlice<String>) -> Bool {
        guard let level = filter.first else { return topic.isEmpty }
        if level == "#" { return true }
        guard let name = topic.first, level == "+" || level == name else { return false }
        return matchesDefinition(filter.dropFirst(), topic.dropFirst())
    }

    private static func parts(_ text: String) -> [String] {
        text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    }
}

extension TopicRouter {
    fileprivate mutating func route(_ topic: String) -> Routing { route(Message(topic: topic, payload: [])) }
}

@Suite("The topic router")
struct TopicRouterTests {
    private func router(_ routes: [(String, String)], limit: Int = Limits.devices) throws -> TopicRouter {
        TopicRouter(
            routes: try routes.map { try TopicRoute(filter: TopicFilter($0.0), id: $0.1) },
            roster: DeviceRegistry(limit: limit))
    }

    private func lines(_ routing: TopicRouter.Routing) -> [String] {
        routing.targets.map { "\($0.device):\($0.route)" }
            + routing.rejections.map { "\($0.reason.rawValue): \($0.detail)" }
    }

    @Test("new topics create devices with the id of the pattern, also from several routes")
    func captures() throws {
        var router = try router([
            ("tele/{device}/SENSOR", "{device}"), ("tele/{device}/STATE", "{device}"),
            ("zigbee2mqtt/{device}", "z-{device}"),
            ("plant/temp", "boiler"),
        ])
        for _ in 0..<2 {
            #expect(lines(router.route("tele/soil-3/SENSOR")) == ["soil-3:0"])
            #expect(lines(router.route("tele/soil-3/STATE")) == ["soil-3:1"])
            #expect(lines(router.route("zigbee2mqtt/lamp")) == ["z-lamp:2"])
            #expect(lines(router.route("plant/temp")) == ["boiler:3"])
        }
        #expect(router.subscriptions == ["plant/temp", "tele/+/SENSOR", "tele/+/STATE", "zigbee2mqtt/+"])
    }

    @Test("several devices may receive one topic, and each receives it once")
    func overlap() throws {
        var router = try router([
            ("tele/+/SENSOR", "all"), ("tele/{device}/SENSOR", "{device}"), ("tele/soil-3/SENSOR", "soil-3"),
            ("tele/#", "all"),
            ("tele/soil-3/SENSOR", "other"),
        ])
        #expect(lines(router.route("tele/soil-3/SENSOR")) == ["all:0", "soil-3:1", "other:4"])
    }

    @Test("a level that is no valid name, and a topic without a device, are rejected with their reason")
    func badNames() throws {
        var router = try router([("tele/{device}/SENSOR", "{device}"), ("tele/+/SENSOR", "all")])
        for _ in 0..<2 {
            #expect(
                lines(router.route("tele//SENSOR")) == [
                    "all:1", #"bad-name: "" in "tele//SENSOR" does not give a valid device name"#,
                ])
        }
        #expect(lines(router.route("tele/Küche 2/SENSOR")) == ["Küche 2:0", "all:1"])
        let long = String(repeating: "x", count: 129)
        #expect(router.route("tele/\(long)/SENSOR").rejections.map(\.reason) == [.badName])
        #expect(
            lines(router.route("stat/x/POWER")) == [
                #"unknown-topic: no device is configured for topic "stat/x/POWER""#
            ])
        #expect(lines(router.route("")) == [#"unknown-topic: no device is configured for topic """#])
    }

    @Test("members of the payload can name the device")
    func payloadNames() throws {
        let route = try TopicRoute(
            filter: TopicFilter("rtl_433/+"), id: "r-{device}", naming: .payload(["model", "id"]))
        var router = TopicRouter(routes: [route], roster: DeviceRegistry())
        for (payload, expected) in [
            (#"{"model":"TH","id":9}"#, ["r-TH-9:0"]), (#"{"model":"TH","id":142}"#, ["r-TH-142:0"]),
            (#"{"id":"a b"}"#, ["r-a b:0"]),
            (#"{"x":1}"#, ["missing-path: $.model, $.id: not in the document, so the device is unknown"]),
            ("{", ["malformed: byte 1: expected ',' or '}', the document ends"]),
        ] {
            #expect(lines(router.route(message(payload, topic: "rtl_433/pi"))) == expected)
        }
    }

    @Test("routers of one gateway share the device limit, and existing devices continue")
    func sharedLimit() throws {
        let roster = DeviceRegistry(limit: 2)
        let route = try TopicRoute(filter: TopicFilter("{device}"), id: "{device}")
        var one = TopicRouter(routes: [route], roster: roster)
        var other = TopicRouter(routes: [route], roster: roster)
        #expect(lines(one.route("a")) == ["a:0"])
        #expect(lines(other.route("b")) == ["b:0"])
        #expect(lines(one.route("c")) == [#"too-many-devices: device limit reached: "c" is not added"#])
        #expect(lines(one.route("b")) == ["b:0"])
        #expect(roster.ids == [DeviceID("a"), DeviceID("b")])
        // An evicted device is admitted anew, although its topic was cached.
        roster.remove(DeviceID("a"))
        #expect(lines(one.route("a")) == ["a:0"] && roster.count == 2)
    }

    @Test("a flood of 100,000 devices is rejected at the limit, and existing devices continue")
    func flood() throws {
        var router = try router([("tele/{device}/SENSOR", "{device}")], limit: 100)
        #expect(router.route("tele/honest/SENSOR").targets.count == 1)
        var rejected = 0
        for number in 0..<100_000 { rejected += router.route("tele/flood-\(number)/SENSOR").rejections.count }
        #expect(rejected == 100_000 - 99)
        #expect(router.rememberedTopics == 100)
        #expect(router.route("tele/honest/SENSOR").targets.count == 1)
    }

    @Test("100,000 topics of one device are all accepted, and a bounded number is cached")
    func manyTopics() throws {
        var router = try router([("site/#", "site")])
        for number in 0..<100_000 { #expect(router.route("site/\(number)").targets.count == 1) }
        #expect(router.rememberedTopics <= 4 * Limits.devices)
        let deep = "site" + String(repeating: "/", count: 60_000)
        #expect(router.route(deep).targets.count == 1)
        #expect(router.rememberedTopics <= 4 * Limits.devices)
    }

    @Test(
        "an invalid id gives an error that names the fault",
        arguments: [
            ("a/+", "{device}", "id '{device}' needs {device} in the topic, and 'a/+' has none"),
            ("{device}", "{device}-{device}", "id '{device}-{device}' contains {device} twice"),
            ("a", "b\nc", "id 'b\nc' is not a valid device name: use 1 to 128 bytes without control characters"),
            ("a", "", "id '' is not a valid device name: use 1 to 128 bytes without control characters"),
            ("{device}", "z-{name}", "id 'z-{name}': only {device} is allowed in braces"),
        ])
    func badIDs(filter: String, id: String, expected: String) throws {
        let filter = try TopicFilter(filter)
        #expect(throws: TopicFilterError(expected)) { _ = try TopicRoute(filter: filter, id: id) }
    }
}
