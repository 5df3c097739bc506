import Commissioning
import Decoders
import Devices
import Environment
import GPIOLines
import Model
import Seeds
import Settings
import TOMLConfiguration
import Testing

/// The text of a configuration, and the readings that it makes.
@Suite struct PlanTests {
    @Test func `a configuration has only the settings that differ from their defaults`() {
        var plan = SetupPlan()
        plan.brokers = [
            SetupPlan.Broker(
                name: "local", url: "mqtt://127.0.0.1:1883",
                devices: [ProposedDevice(id: "{device}", topics: ["tele/{device}/SENSOR"], decoder: .tasmota)])
        ]
        plan.lines = [SetupPlan.Line(device: "door", chip: "gpiochip0", line: .number(17))]
        #expect(
            plan.text == """
                # Written by covey init. `covey check --show FILE` prints all settings with their defaults.

                [[broker]]
                name = "local"
                url = "mqtt://127.0.0.1:1883"

                [[device]]
                id = "{device}"
                driver = "mqtt"
                broker = "local"
                topic = "tele/{device}/SENSOR"
                decoder = "tasmota"

                [[device]]
                id = "door"
                driver = "gpio"
                line = 17
                bias = "pull-up"

                """)
    }

    @Test func `brokers are named after their hosts, and names are distinct`() throws {
        var plan = SetupPlan()
        let urls = ["mqtt://localhost", "mqtt://[::1]:1884", "mqtts://broker.example", "mqtt://[fd00::1]"]
        plan.brokers = urls.enumerated().map { SetupPlan.Broker(name: "broker-\($0)", url: $1) }
        plan.nameBrokers(after: try load(plan).brokers.map(\.address))
        #expect(plan.brokers.map(\.name) == ["local", "local-1884", "broker.example", "fd00--1"])
        #expect(try load(plan).brokers.map(\.name) == plan.brokers.map(\.name))
    }

    /// Brokers are not trusted: anybody may publish there.
    @Test(arguments: seeds(0...199))
    func `whatever a broker publishes, the configuration has no faults`(seed: UInt64) throws {
        // The last one publishes as much as is considered.
        let most = seed == 199 ? 20_000 : 60
        var random = SeededRandom(seed: seed)
        let words = [
            "tele", "SENSOR", "LWT", "zigbee2mqtt", "bridge", "state", "sensor", "covey", "vm", "home", "a", "b", "",
            " ",
            "\"", "\\", "\u{7F}", "\u{1}", "{device}", "}", "+", "#", "$SYS", "Küche", "\u{202E}", "set", "value",
            String(repeating: "x", count: 200),
        ]
        let payloads = ["21.5", "ON", "{\"t\":1}", "{\"t\":", "[1,2]", "text", "\u{FF}", "{\"state\":\"online\"}", " "]
        var survey = TopicSurvey()
        for _ in 0..<Int.random(in: most / 2...most, using: &random) {
            let levels = (0..<Int.random(in: 1...5, using: &random)).map { _ in words.randomElement(using: &random)! }
            let payload = payloads.randomElement(using: &random)!
            survey.add(Message(topic: levels.joined(separator: "/"), payload: Array(payload.utf8)))
        }
        var plan = SetupPlan()
        let devices = DeviceProposal(survey.messages).devices
        plan.brokers = [SetupPlan.Broker(name: "local", url: "mqtt://127.0.0.1", devices: devices)]
        let configuration = try load(plan)
        let preview = try SetupPreview(configuration, broker: "local", messages: survey.messages)
        let unread = preview.unread.flatMap(\.topics)
        #expect(Set(unread).count == unread.count && unread.count <= survey.count)
    }

    @Test func `topics that give no reading are named with the reason`() throws {
        let texts = [
            ("site/red/env", #"{"t":21}"#), ("site/green/env", #"{"t":22}"#), ("site/blue/env", "{"),
            ("lamp/set", "ON"), ("door/set", "OFF"), ("log", "started at noon"),
        ]
        let found = messages(texts.map { (topic: $0.0, payload: $0.1) })
        var plan = SetupPlan()
        plan.brokers = [
            SetupPlan.Broker(name: "local", url: "mqtt://127.0.0.1", devices: DeviceProposal(found).devices)
        ]
        let preview = try SetupPreview(load(plan), broker: "local", messages: found)
        #expect(preview.readings.map { "\($0.device.rawValue)/\($0.measurement.metric)" } == ["green/t", "red/t"])
        #expect(preview.unread.map(\.topics) == [["door/set", "lamp/set"], ["log"], ["site/blue/env"]])
        #expect(preview.unread[0].reason == "commands to devices, not readings")
        #expect(preview.unread[1].reason.contains("started at noon"), "\(preview.unread)")
    }

    private func load(_ plan: SetupPlan) throws -> GatewayConfiguration {
        try GatewayConfiguration.load(text: plan.text, path: "/etc/covey/covey.toml", files: .none).get()
    }
}

@Suite struct SurveyTests {
    @Test func `the last message of each topic is kept, and an empty one ignored`() {
        var survey = TopicSurvey()
        for payload in ["1", "2", ""] { survey.add(Message(topic: "a", payload: Array(payload.utf8))) }
        #expect(survey.messages.map(\.payload) == [[0x32]])
        #expect(!survey.hasReachedLimit)
    }

    @Test func `topics, payloads and their sum are bounded`() {
        var survey = TopicSurvey()
        for number in 0...TopicSurvey.maxTopics { survey.add(Message(topic: "\(number)", payload: [0x31])) }
        #expect(survey.count == TopicSurvey.maxTopics && survey.hasReachedLimit)

        survey = TopicSurvey()
        survey.add(Message(topic: "picture", payload: Array(repeating: 0, count: TopicSurvey.maxPayloadBytes + 1)))
        #expect(survey.count == 0 && survey.hasReachedLimit)

        survey = TopicSurvey()
        let large = [UInt8](repeating: 0x31, count: TopicSurvey.maxPayloadBytes)
        for number in 0..<200 { survey.add(Message(topic: "\(number)", payload: large)) }
        #expect(survey.count == TopicSurvey.maxBytes / TopicSurvey.maxPayloadBytes && survey.hasReachedLimit)
    }
}
