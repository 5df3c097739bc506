import Model
import Rules
import Testing

@Suite struct CurrentValueTests {
    private static var quiet: AlarmRule {
        var rule = AlarmRule(name: "quiet", series: "air/t")
        rule.silence = .seconds(100)
        return rule
    }

    @Test(arguments: [false, true])
    func `a steady value stays current, and only a message ends a silence`(isLine: Bool) {
        var site = LoneRules(alarms: [Self.quiet], controls: [LoneRules.thermostat])
        site.run(1, at: 10)
        for _ in 0..<15 {
            site.run(10)
            site.step(.inputs([isLine ? .lineRead(site.reading(10)) : .unchanged(site.reading(10))]))
        }
        #expect(site.sent == [false, true] && site.machine.activeAlarms.count == (isLine ? 1 : 0))
        site.run(61)
        #expect(!site.isOn)
    }

    @Test func `a confirmation that overtakes a short frost does not hide it`() {
        var site = LoneRules(alarms: [LoneRules.frost])
        site.run(5, at: 10)
        site.run(1)
        site.step(.inputs([.unchanged(site.reading(10))]))
        site.store(site.reading(0, age: .milliseconds(900)), site.reading(10, age: .milliseconds(600)))
        #expect(site.states() == ["active", "cleared"])
    }

    @Test func `a confirmation of another value keeps nothing current`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(1, at: 10)
        site.run(50)
        site.step(.inputs([.lineRead(site.reading(15))]))
        site.run(11)
        #expect(!site.isOn)
    }

    @Test func `failed polls end a value, also against a reading that waited for its commit`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(5, at: 10)
        site.run(1)
        site.step(.inputs([.unreachable(DeviceID("air"), site.stamp)]))
        site.store(site.reading(10, age: .milliseconds(500)))
        #expect(!site.isOn && site.conditions == ["control-unable"])
        site.run(1, at: 10)
        #expect(site.isOn)
    }

    @Test func `a reading from a broker's queue starts no relay`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.store(site.reading(10, quality: .stale))
        site.run(5)
        #expect(site.sent == [false])
    }
}
