import Model
import Rules
import Settings
import Testing

@Suite struct WantedStateTests {
    @Test func `the state of an alarm is repeated until it is confirmed, and then no more`() {
        var site = LoneRules(alarms: [LoneRules.frost])
        site.relayAnswers = false
        site.run(40, at: 0)
        #expect(site.sent.count > 2 && site.conditions == ["relay-not-following"])
        site.relayAnswers = true
        site.run(40, at: 0)
        let count = site.sent.count
        site.step(.relay("heater", .state(isOn: false)))
        site.run(100, at: 0)
        #expect(site.sent.count == count && site.conditions.isEmpty)
    }

    @Test(arguments: [[], ["air/t < 50"]])
    func `a board whose network returns waits 8 s for its peers before it switches a shared relay`(requires: [String])
        throws
    {
        var site = LoneRules(controls: [LoneRules.thermostat])
        var relay = Relay("heater", isShared: true, safeLevel: false, timeout: .seconds(2))
        relay.protections.requirements = try requires.map { try Comparison($0) }
        site.reload { $0.relays = [relay] }
        site.run(5, at: 0)
        #expect(site.isOn)
        site.losePeer()
        site.step(.readiness(["heater": "the broker is not connected"]))
        site.run(1_000)
        site.step(.readiness([:]))
        site.run(7)
        #expect(site.isOn)
        site.run(1)
        #expect(site.switchings.suffix(1) == ["1013 heater off"])
    }

    @Test func `an alarm that maintains its state restores it`() {
        var rule = LoneRules.frost
        rule.maintains = true
        var site = LoneRules(alarms: [rule])
        site.run(5, at: 0)
        site.step(.relay("heater", .state(isOn: false)))
        site.run(1, at: 0)
        #expect(site.sent == [true, true])
    }

    @Test func `the safe state wins between rules, and the other is served afterwards`() {
        var stop = AlarmRule(name: "broken", series: "air/t")
        stop.below = -50
        stop.command = ["heater", "off"]
        var site = LoneRules(alarms: [LoneRules.frost, stop])
        site.run(5, at: 0)
        site.run(5, at: -100)
        #expect(!site.isOn && site.conditions == ["relay-conflict"])
        site.run(5, at: 0)
        #expect(site.isOn && site.conditions.isEmpty)
    }

    @Test func `an override lasts for its time, also through a restart`() {
        var site = LoneRules(alarms: [LoneRules.frost])
        site.run(5, at: 0)
        site.order(.override(device: "heater", isOn: false, length: .seconds(100)))
        site.run(50, at: 0)
        site.restart()
        site.run(45, at: 0)
        #expect(!site.isOn && site.conditions == ["relay-overridden"])
        site.run(10, at: 0)
        #expect(site.isOn && site.conditions.isEmpty)
    }

    @Test func `a control switches at its two limits`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        let states = [19.0, 17, 19, 21, 19].map { value in
            site.run(5, at: value)
            return site.isOn
        }
        #expect(states == [false, true, true, false, false])
    }

    @Test func `a sensor that is unseen, bad or silent gives the safe state`() {
        var rule = LoneRules.thermostat
        rule.safeLevel = true
        var site = LoneRules(controls: [rule])
        site.run(5)
        #expect(site.isOn && site.conditions.isEmpty)
        site.run(5, at: 25)
        #expect(!site.isOn)
        site.store(site.reading(25, quality: .bad))
        site.run(15)
        #expect(site.isOn && site.conditions == ["control-unable"])
        site.run(5, at: 25)
        site.run(55)
        #expect(!site.isOn)
        site.run(10)
        #expect(site.isOn && site.conditions == ["control-unable"])
    }

    @Test func `no repetition, restart or bad value extends the longest run`() {
        var rule = LoneRules.thermostat
        (rule.longestRun, rule.rest) = (.seconds(100), .seconds(50))
        var site = LoneRules(controls: [rule])
        site.run(40, at: 10)
        site.step(.relay("heater", .state(isOn: false)))
        site.run(20, at: 10)
        site.restart()
        site.run(2)
        site.run(10, at: 10)
        site.store(site.reading(10, quality: .bad))
        site.run(3)
        site.run(25, at: 19)
        #expect(site.isOn)
        site.run(10, at: 10)
        #expect(!site.isOn && site.conditions == ["control-overrun"])
        site.run(50, at: 10)
        #expect(site.isOn)
    }

    @Test(arguments: [("18,5", true), ("12", false), ("warm", nil), ("25", nil), ("1,000", nil)] as [(String, Bool?)])
    func `a limit comes from a bucket`(text: String, isOn: Bool?) {
        var rule = LoneRules.thermostat
        rule.limits = ControlRule.Limits(on: .state("limits/on"), off: .number(20), raisesValue: true)
        var site = LoneRules(controls: [rule])
        site.step(.setpoints(["limits/on": text]))
        site.run(5, at: 15)
        #expect(site.isOn == (isOn ?? false) && site.conditions == (isOn == nil ? ["control-unable"] : []))
    }

    @Test func `a run that reaches its limit during the rest is over`() {
        var rule = LoneRules.thermostat
        (rule.longestRun, rule.rest) = (.seconds(20), .seconds(50))
        var site = LoneRules(controls: [rule])
        site.run(50, at: 10)
        site.run(5, at: 21)
        site.run(20, at: 19)
        #expect(!site.isOn && site.conditions.isEmpty)
        site.run(1, at: 10)
        #expect(site.isOn)
    }

    @Test func `a control that is removed during a restart leaves the safe state`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(5, at: 10)
        site.restart(controls: [])
        site.run(1)
        #expect(site.sent.suffix(2) == [true, false])
    }

    @Test func `a relay that goes offline is reported, and gets its state when it returns`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(5, at: 10)
        site.relayAnswers = false
        site.step(.relay("heater", .presenceChanged))
        site.run(40, at: 10)
        #expect(site.conditions == ["relay-not-following"])
        site.relayAnswers = true
        site.step(.relay("heater", .presenceChanged))
        site.run(1, at: 10)
        #expect(site.conditions.isEmpty)
    }

    @Test func `a control leaves the relay to others outside its schedule`() throws {
        var day = LoneRules.thermostat
        day.schedule = Schedule([try #require(Schedule.Period("Mon, Tue 06:00 - 18:00"))], zone: .utc)
        var site = LoneRules(alarms: [LoneRules.frost], controls: [day])
        site.run(5, at: 0)
        #expect(site.isOn && site.conditions.isEmpty)
        site.run(5, at: 10)
        #expect(!site.isOn)
    }

    @Test func `a schedule needs the time`() throws {
        var rule = ControlRule(name: "light", devices: ["heater"])
        rule.schedule = Schedule([try #require(Schedule.Period("00:00-01:00"))], zone: .utc)
        var site = LoneRules(controls: [rule])
        site.run(5)
        #expect(site.isOn)
        site.isClockTrusted = false
        site.run(5)
        #expect(!site.isOn && site.conditions == ["control-unable"])
    }

    /// Berlin's clocks skip 02:00 to 03:00 on 29 March 2026, and repeat that hour on 25 October. The results are in
    /// UTC.
    @Test(arguments: [
        ("06:00-08:00", "2026-03-28", ["05:00", "07:00"]), ("06:00-08:00", "2026-03-29", ["04:00", "06:00"]),
        ("06:00-08:00", "2026-10-24", ["04:00", "06:00"]), ("06:00-08:00", "2026-10-25", ["05:00", "07:00"]),
        ("02:15-02:45", "2026-03-29", ["01:15", "01:45"]), ("02:15-02:45", "2026-10-25", ["00:15", "00:45"]),
        ("Sat 22:00-04:00", "2026-03-29", ["02:00"]), ("Sat 22:00-04:00", "2026-10-25", ["03:00"]),
        ("Mon-Fri 06:00-08:00", "2026-10-25", []),
    ])
    func `a period runs once on the days on which clocks change`(period: String, day: String, changes: [String]) throws
    {
        let schedule = Schedule(
            [try #require(Schedule.Period(period))], zone: try #require(ZoneFiles.named("Europe/Berlin")))
        let midnight = try #require(UnixTime(iso8601: day + "T00:00:00Z"))
        let minutes = (0..<720).map { UnixTime(midnight.rawValue + $0 * 60_000) }
        let found = zip(minutes, minutes.dropFirst()).filter { schedule.contains($0) != schedule.contains($1) }
        #expect(found.map { String($1.iso8601.dropFirst(11).prefix(5)) } == changes)
    }

    @Test(arguments: ["", "6-8", "06:00-06:00", "25:00-26:00", "Mon- 06:00-07:00", "Montag 06:00-07:00", "06:60-07:00"])
    func `other texts are no periods`(text: String) { #expect(Schedule.Period(text) == nil) }
}
