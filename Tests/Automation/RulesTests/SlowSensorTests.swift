import Catalogue
import Model
import Testing

@testable import Rules

/// Sensors that report seldom, or only their changes, drive rules without any key.
@Suite struct SlowSensorTests {
    private let air = DeviceID("air")

    /// The heater follows a Zigbee sensor that sends on change, and has sent this value.
    private func heating(at value: Double = 10) -> LoneRules {
        var rule = LoneRules.thermostat
        rule.declaredAge = nil
        var rules = LoneRules(controls: [rule])
        rules.wire(["heater": "plug"])
        rules.declare { ($0.reportInterval, $0.isBehindBridge, $0.isSentOnChange) = (.seconds(3600), true, true) }
        rules.run(20)
        rules.record(value)
        rules.run(10)
        return rules
    }

    private func restart(_ rules: inout LoneRules, isOn: Bool) {
        rules.cutPower(for: 30)
        rules.answer("heater", isOn: isOn)
    }

    @Test func `a value lasts for two reports`() {
        var rules = heating()
        rules.run(hours: 2.1)
        #expect(rules.isOn && rules.conditions.isEmpty)
        rules.run(hours: 0.1)
        #expect(!rules.isOn && rules.conditions == ["control-unable"])
    }

    @Test func `without its bridge, it lasts for twelve minutes`() {
        var rules = heating()
        rules.run(hours: 0.5)
        rules.step(.inputs([.bridge(air, isOnline: false, rules.timestamp)]))
        rules.run(719)
        #expect(rules.isOn)
        rules.run(2)
        #expect(!rules.isOn)
        rules.step(.inputs([.bridge(air, isOnline: true, rules.timestamp)]))
        rules.run(30)
        #expect(!rules.isOn, "the bridge may have missed a change")
    }

    @Test(arguments: [false, true]) func `after a power cut, a relay goes on only if it is still on`(isOn: Bool) {
        var rules = heating()
        restart(&rules, isOn: isOn)
        rules.run(60)
        #expect(rules.levels["heater"] == isOn)
        #expect(rules.machine.conditions.map { $0.text.contains("must report again") } == (isOn ? [] : [true]))
    }

    @Test func `a value that asks for nothing is no fault after a power cut`() {
        var rules = heating(at: 25)
        restart(&rules, isOn: false)
        rules.run(hours: 1)
        #expect(rules.switchings.isEmpty && rules.conditions.isEmpty)
    }

    @Test(arguments: [10, 25]) func `a broker that has kept all messages since the value lets it start`(since: Int64) {
        var rules = heating()
        restart(&rules, isOn: false)
        let time = rules.timestamp.earlier(by: Microseconds((rules.now.components.seconds - since) * 1_000_000))
        rules.step(.inputs([.kept(air, since: time)]))
        rules.run(30)
        #expect(rules.levels["heater"] == (since < 20))
    }

    @Test func `a reconnection lets a value start nothing, unless the broker retains it`() {
        var rules = heating()
        rules.step(.inputs([.reconnected(air, rules.timestamp)]))
        rules.answer("heater", isOn: false)
        rules.run(10)
        #expect(rules.levels["heater"] == false)
        rules.step(.inputs([.retained(rules.reading(10))]))
        rules.run(10)
        #expect(rules.levels["heater"] == true)
    }

    @Test(arguments: [10.0, 25.0]) func `a value that was queued after a will may keep a relay running`(value: Double) {
        var rules = heating()
        rules.step(.inputs([.ended(ValueEnd(of: air, at: rules.timestamp))]))
        rules.run(3)
        rules.store(rules.reading(value, quality: .stale))
        rules.run(60)
        #expect(rules.levels["heater"] == (value < 18))
    }

    @Test func `a requirement that may have changed is a fault once a run waits for it`() throws {
        var protections = Protections()
        protections.requirements = [try Comparison("well/t > 0")]
        var rules = LoneRules(controls: [LoneRules.thermostat], relays: ["heater": protections])
        rules.declare { $0.isSentOnChange = true }
        rules.run(20, ["air": 25, "well": 1])
        rules.step(.inputs([.reconnected(DeviceID("well"), rules.timestamp)]))
        rules.run(30, at: 25)
        #expect(rules.conditions.isEmpty)
        rules.run(120, at: 10)
        #expect(!rules.isOn && rules.states() == ["active"])
    }

    @Test func `a peer that has listened ends the doubt of a reconnection`() {
        var rules = heating()
        rules.step(.inputs([.reconnected(air, rules.timestamp)]))
        rules.answer("heater", isOn: false)
        let value = Observation(source: SiteSeries(rules.reading(10).series), value: .number(10), time: .seconds(20))
        let bytes = RuleMessage.header(.unbroken, run: 7, now: rules.now) + RuleMessage.body(of: [value])
        rules.step(.message(bytes, from: "south"))
        rules.run(10)
        #expect(rules.levels["heater"] == true)
    }

    @Test(arguments: [false, true]) func `a periodic value starts a relay after the wait, unless it has ended`(
        hasEnded: Bool
    ) {
        var rules = heating()
        rules.declare { $0.habit = nil }
        rules.ring.latest[0].hasEnded = hasEnded
        restart(&rules, isOn: false)
        rules.run(30)
        #expect(rules.switchings == ["20 heater on", "60 heater off"] + (hasEnded ? [] : ["75 heater on"]))
    }

    @Test func `a stored value starts no relay if a peer reports its end during the wait`() {
        var rules = heating()
        rules.declare { $0.habit = nil }
        restart(&rules, isOn: false)
        rules.run(3)
        rules.ring.latest[0].hasEnded = true
        rules.step(.ring(rules.ring))
        rules.run(30)
        #expect(rules.switchings == ["20 heater on", "60 heater off"])
    }

    @Test func `the end of another board's earlier value leaves the newest one alone`() {
        var rules = heating()
        rules.declare { $0.habit = nil }
        var earlier = RingSnapshot.Entry(rules.ring.latest[0].source, .number(12), quality: .good, time: UnixTime(5000))
        earlier.hasEnded = true
        rules.ring.latest.append(earlier)
        restart(&rules, isOn: false)
        rules.run(30)
        #expect(rules.switchings.last == "75 heater on")
    }

    // MARK: Silence

    private func watching(_ series: String, change: (inout AlarmRule) -> Void = { _ in }) -> LoneRules {
        var rule = AlarmRule(name: "frost", series: series)
        rule.below = 2
        change(&rule)
        var rules = LoneRules(alarms: [rule])
        rules.record(10)
        rules.run(1)
        return rules
    }

    @Test func `a sensor has failed after 25 hours in which a gateway has listened`() {
        var rules = watching("air/t")
        rules.run(hours: 20)
        rules.cutPower(for: 86_400, afterStop: true)
        rules.run(hours: 4.9)
        #expect(rules.conditions.isEmpty && rules.machine.quietDevices.count == 1)
        rules.run(hours: 0.5)
        #expect(rules.conditions == ["alarm-unable"])
        rules.step(.inputs([.signOfLife(rules.machine.quietDevices[0], rules.timestamp.wall)]))
        rules.run(30)
        #expect(rules.conditions.isEmpty)
    }

    @Test func `silent can be off`() {
        var rules = watching("air/t") { $0.allowsSilence = true }
        rules.run(hours: 25.5)
        #expect(rules.conditions.isEmpty)
    }

    @Test(arguments: [2, 3]) func `a pattern expects a device that it has heard on three days`(days: Int) {
        var rules = watching("*/t")
        for _ in 1..<days {
            rules.cutPower(for: 86_400, afterStop: true)
            rules.record(10)
            rules.run(1)
        }
        rules.run(hours: 25.5)
        #expect(rules.conditions == (days == 3 ? ["alarm-unable"] : []))
    }

    @Test(arguments: ["*/t", "air/t"]) func `a withdrawn device is a fault only if an alarm names it`(series: String) {
        var rules = watching(series)
        rules.step(.inputs([.withdrawn(air, rules.timestamp)]))
        rules.run(30)
        #expect(rules.conditions == (series == "air/t" ? ["alarm-unable"] : []))
    }

    @Test func `an alarm asks its sensor after a start, but not for a fresh value`() {
        var rules = watching("*/t")
        rules.reload { $0.canAsk = { _ in true } }
        rules.run(hours: 0.5)
        #expect(rules.sensorQuestions.isEmpty)
        rules.cutPower(for: 10)
        rules.run(900)
        #expect(rules.sensorQuestions.map { $0 - 1811 } == [1, 5, 9, 13])
    }
}
