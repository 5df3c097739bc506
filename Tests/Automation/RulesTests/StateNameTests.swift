import Catalogue
import Model
import Testing

@testable import Rules

/// Rules that name a state, such as `is = "open"`.
@Suite struct StateNameTests {
    private static func door(is state: String, metric: String = "contact") -> AlarmRule {
        var rule = AlarmRule(name: "door", series: "door/" + metric)
        rule.watch(state: state)
        rule.notify = ["phone"]
        return rule
    }

    private func send(_ value: Value, as metric: String = "contact", to rules: inout LoneRules) {
        let series = Series(device: DeviceID("door"), metric: metric)
        rules.store(Reading(series: series, timestamp: rules.timestamp, value: value, quality: .good))
        rules.run(2)
    }

    @Test(arguments: [
        ("contact", Value.flag(true), Value.flag(false)), ("open", .flag(false), .flag(true)),
        ("contact", .number(1), .number(0)), ("position", .text("CLOSED"), .text("Open")),
    ])
    func `a door is open in whichever way its sensor says so`(metric: String, closed: Value, open: Value) throws {
        var rules = LoneRules(alarms: [Self.door(is: "open", metric: metric)])
        send(closed, as: metric, to: &rules)
        #expect(rules.messages().isEmpty)
        send(open, as: metric, to: &rules)
        send(open, as: metric, to: &rules)
        let begun = rules.messages()
        send(closed, as: metric, to: &rules)
        let texts = (begun + rules.messages()).compactMap { $0["text"] }
        try #require(texts.count == 2)
        #expect(texts[0].contains("is open") && texts[1].contains("is closed"), "\(texts)")
        #expect(!texts[0].contains("above") && rules.conditions.isEmpty)
    }

    @Test func `a limit as a number keeps its sense, and its message has the word`() {
        var rule = AlarmRule(name: "door", series: "door/contact")
        rule.below = 1
        rule.notify = ["phone"]
        var rules = LoneRules(alarms: [rule])
        send(.flag(true), to: &rules)
        send(.flag(false), to: &rules)
        #expect(rules.messages().map { $0["text"]?.contains("is open") } == [true])
    }

    @Test func `a control runs while the float has the named state`() {
        var filling = ControlRule(name: "filling", devices: ["heater"])
        filling.series = "door/contact"
        filling.limits = ControlRule.Limits(onWhen: "down")
        var rules = LoneRules(controls: [filling])
        rules.declare { $0.states = StateNames(["down", "up"]) }
        for isUp in [true, false, false, true] {
            send(.flag(isUp), to: &rules)
            #expect(rules.isOn == !isUp)
        }
    }

    @Test func `an alarm follows an edit that swaps the names`() {
        var rules = LoneRules(alarms: [Self.door(is: "open")])
        send(.flag(true), to: &rules)
        rules.declare { $0.states = StateNames(["closed", "open"]) }
        send(.flag(true), to: &rules)
        #expect(rules.states() == ["active"])
    }

    @Test func `a state that the series lacks is a fault, and no silent alarm`() {
        var rules = LoneRules(alarms: [Self.door(is: "wet")])
        send(.flag(true), to: &rules)
        rules.run(120)
        #expect(rules.log.isEmpty)
        #expect(rules.machine.conditions.map { $0.text.contains("wet") } == [true], "\(rules.machine.conditions)")
    }

    @Test func `a relay can require a closed door`() throws {
        var protections = Protections()
        protections.requirements = [try Comparison("door/contact == closed")]
        var rules = LoneRules(controls: [LoneRules.thermostat], relays: ["heater": protections])
        for isClosed in [false, true, false] {
            send(.flag(isClosed), to: &rules)
            rules.run(2, at: 10)
            #expect(rules.isOn == isClosed)
        }
    }

    @Test(arguments: [["on", "off"], ["up", "UP"], ["up"], ["half open", "shut"], ["1", "2"]])
    func `names that would mislead are refused`(words: [String]) { #expect(StateNames(words) == nil) }
}
