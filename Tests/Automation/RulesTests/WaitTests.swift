import Catalogue
import Model
import Rules
import Testing

/// A sensor in doubt is asked, and has 15 s before its relay takes the safe state.
@Suite struct WaitTests {
    private func heating(isOnChange: Bool = false) -> LoneRules {
        var rules = LoneRules(controls: [LoneRules.thermostat])
        rules.wire(["heater": "plug"])
        if isOnChange { rules.declare(.onChange) }
        rules.record(10)
        rules.run(10)
        return rules
    }

    private func will(_ rules: inout LoneRules) {
        rules.step(.inputs([.ended(ValueEnd(of: DeviceID("air"), at: rules.timestamp))]))
    }

    private func birth(_ rules: inout LoneRules) { rules.step(.inputs([.online(DeviceID("air"), rules.timestamp)])) }

    @Test(arguments: [false, true]) func `a sensor that reconnects stops no relay`(isOnChange: Bool) {
        var rules = heating(isOnChange: isOnChange)
        will(&rules)
        rules.run(3)
        birth(&rules)
        rules.run(30)
        #expect(rules.switchings == ["0 heater on"] && rules.conditions.isEmpty)
        #expect(rules.sensorQuestions == [11, 14, 18, 22, 26])
    }

    @Test(arguments: [false, true])
    func `after its return, only a regular value starts the relay again`(isOnChange: Bool) {
        var rules = heating(isOnChange: isOnChange)
        will(&rules)
        rules.run(20)
        birth(&rules)
        rules.run(5)
        #expect(rules.switchings == ["0 heater on", "25 heater off"] + (isOnChange ? [] : ["31 heater on"]))
    }

    @Test func `a reading that a will has overtaken counts after the sensor's return`() {
        var rules = heating()
        will(&rules)
        rules.store(rules.reading(25, age: .milliseconds(500)))
        birth(&rules)
        rules.run(2)
        #expect(!rules.isOn)
    }

    @Test func `unusable values do not extend the wait`() {
        var rules = heating()
        for _ in 0..<5 {
            rules.store(rules.reading(0, quality: .bad))
            rules.run(5)
        }
        #expect(rules.switchings == ["0 heater on", "25 heater off"] && rules.conditions == ["control-unable"])
    }

    @Test func `a reading that demands a stop ends the wait`() {
        var rules = heating()
        will(&rules)
        rules.run(2, at: 25)
        #expect(rules.switchings == ["0 heater on", "11 heater off"])
    }

    @Test func `a sensor is asked before its value expires, and rarely if it does not answer`() {
        var rules = heating()
        rules.run(100)
        #expect(rules.sensorQuestions == [30, 34, 38, 42, 72, 102])
    }

    @Test(arguments: [false, true]) func `a start waits for an expired value, except in a crash loop`(isLoop: Bool) {
        var rules = heating()
        rules.reload { $0.isInCrashLoop = isLoop }
        rules.cutPower(for: 100)
        rules.answer("heater", isOn: true)
        rules.run(20)
        #expect(rules.switchings.prefix(2) == ["0 heater on", "\(isLoop ? 110 : 125) heater off"])
    }

    @Test(arguments: [false, true]) func `a new control uses a recent value, unless that has ended`(hasEnded: Bool) {
        var rules = LoneRules()
        rules.run(5)
        rules.record(10)
        rules.run(20)
        rules.ring.latest[0].hasEnded = hasEnded
        rules.reload { $0.controls = [LoneRules.thermostat] }
        #expect(rules.isOn == !hasEnded)
    }

    @Test func `an active alarm starts no relay before its sensor has had time after a start`() {
        var rules = LoneRules(alarms: [LoneRules.frost])
        rules.record(0)
        rules.run(5)
        rules.cutPower(for: 20, afterStop: true)
        rules.answer("heater", isOn: false)
        rules.run(4)
        rules.run(5, at: 10)
        #expect(rules.switchings == ["0 heater on", "25 heater off"])
    }

    @Test(arguments: [19.0, 25]) func `a board without its peers stops a relay early only for a limit`(value: Double) {
        var rules = LoneRules(controls: [LoneRules.thermostat])
        rules.wire(["heater": "plug"])
        rules.losePeer()
        rules.shareRelays()
        rules.answer("heater", isOn: true)
        rules.run(30, at: value)
        #expect(rules.switchings.last == (value > 20 ? "1 heater off" : "15 heater off"))
    }

    @Test func `a reminder has the present value`() {
        var rule = LoneRules.frost
        rule.repeatInterval = .seconds(60)
        var rules = LoneRules(alarms: [rule])
        rules.run(5, at: 1)
        _ = rules.messages()
        rules.run(60, at: -6)
        #expect(rules.messages().map { $0["value"] } == ["-6"])
    }
}
