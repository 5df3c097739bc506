import Environment
import Outputs
import Testing

@Suite struct OutputTests {
    private var machine = OutputMachine()

    init() {
        var rules = OutputRules()
        machine.configure("down", rules, now: time(0))
        (rules.minimumOn, rules.minimumOff, rules.interlock) = (.seconds(10), .seconds(20), ["down"])
        machine.configure("up", rules, now: time(0))
    }

    private func time(_ seconds: Int64) -> MonotonicInstant { MonotonicInstant(nanoseconds: seconds * 1_000_000_000) }

    private mutating func refusal(_ action: OutputAction, _ name: String, at seconds: Int64) -> String? {
        for name in ["up", "down"] { machine.heartbeat(name, now: time(seconds)) }
        _ = machine.tick(now: time(seconds))
        do { try machine.perform(action, on: name, now: time(seconds)) } catch { return error.description }
        return nil
    }

    @Test mutating func minimumTimesAndInterlocksRefuseCommands() {
        let steps: [(OutputAction, String, Int64, String?)] = [
            (.on, "up", 5, "it must stay off for another 15 s (min_off)"),
            (.pulse(.seconds(9)), "up", 20, "the pulse is shorter than min_on, 10 s"),
            (.pulse(.seconds(15)), "up", 20, nil), (.off, "up", 29, "it must stay on for another 1 s (min_on)"),
            (.on, "down", 34, "up is on, and the two are interlocked"), (.on, "down", 35, nil),
            (.on, "up", 60, "down is on, and the two are interlocked"),
        ]
        for (action, name, seconds, expected) in steps { #expect(refusal(action, name, at: seconds) == expected) }
    }

    @Test mutating func withoutHeartbeatsTheSafeLevelOverridesTheMinimumAndStays() {
        #expect(refusal(.on, "up", at: 20) == nil)
        #expect(machine.nextTick == time(23))
        #expect(machine.tick(now: time(23)) == ["down", "up"])
        machine.heartbeat("up", now: time(24))
        #expect(machine.level(of: "up") == false)
    }

    @Test(arguments: [
        (MQTTOutput.Dialect.tasmota, "tele/p/SENSOR", "cmnd/p/POWER ON", #"stat/p/RESULT {"POWER1":"ON"}"#),
        (.tasmota, "p/stat/POWER2", "p/cmnd/POWER2 ON", "p/stat/POWER2 ON"),
        (.zigbee2mqtt, "z/a/b/#", #"z/a/b/set {"state":"ON"}"#, #"z/a/b {"linkquality":9,"state":"ON"}"#),
        (
            .shelly, "s/events/rpc",
            #"s/rpc {"id":1,"src":"s/covey-0","method":"Switch.Set","params":{"id":0,"on":true}}"#,
            #"s/events/rpc {"method":"NotifyStatus","params":{"ts":1631186545.04,"switch:0":{"id":0,"output":true}}}"#
        ),
    ])
    func dialectsFollowFromTheTopicOfTheReadings(
        dialect: MQTTOutput.Dialect, readings: String, sent: String, report: String
    ) throws {
        let output = MQTTOutput(dialect, topic: try #require(MQTTOutput.topic(for: dialect, readings: readings)))
        let (on, off) = (try output.message(verb: "on", argument: nil), try output.message(verb: "off", argument: nil))
        let parts = report.split(separator: " ").map(String.init)
        #expect("\(output.topic) \(on.payload)" == sent)
        #expect(
            [on, off].map { output.confirms($0.state, topic: parts[0], payload: Array(parts[1].utf8)) } == [
                true, false,
            ])
    }

    @Test func aTemplateComparesNumbersByValue() throws {
        var output = MQTTOutput(.template, topic: "set")
        (output.customVerbs, output.customReport) = (
            ["heat": .init(payload: "T={arg}", state: "{arg}")], .init("state")
        )
        let message = try output.message(verb: "heat", argument: "21")
        #expect(
            message.payload == "T=21" && output.confirms(message.state, topic: "state", payload: Array("21.0\n".utf8)))
        #expect(throws: Refusal("heat needs an argument")) { try output.message(verb: "heat", argument: nil) }
    }
}
