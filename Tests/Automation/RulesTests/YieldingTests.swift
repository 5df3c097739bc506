import Model
import Rules
import Testing

/// Knowledge outranks ignorance.
@Suite struct YieldingTests {
    /// Its sensor never reports.
    private static var blind: ControlRule {
        var rule = ControlRule(name: "blind", devices: ["heater"])
        rule.series = "dead/t"
        rule.limits = LoneRules.thermostat.limits
        return rule
    }

    private func allDay(_ rule: ControlRule) throws -> ControlRule {
        var rule = rule
        rule.schedule = Schedule([try #require(Schedule.Period("00:00-23:00"))], zone: .utc)
        return rule
    }

    @Test func `a control without its sensor yields to an alarm, while that has a current value`() {
        var site = LoneRules(alarms: [LoneRules.frost], controls: [Self.blind])
        site.run(5, at: 0)
        #expect(site.isOn && !site.conditions.contains("relay-conflict"))
        site.run(721)
        #expect(!site.isOn && site.conditions.contains("relay-conflict"))
    }

    @Test func `a control without its sensor yields to no schedule, control or silence`() throws {
        var quiet = AlarmRule(name: "quiet", series: "gone/t")
        (quiet.silence, quiet.command) = (.seconds(1), ["heater", "on"])
        let timer = try allDay(ControlRule(name: "timer", devices: ["heater"]))
        var site = LoneRules(alarms: [quiet], controls: [Self.blind, timer, LoneRules.thermostat])
        site.run(5, at: 0)
        #expect(site.sent == [false] && site.machine.activeAlarms.count == 1)
    }

    @Test(arguments: [false, true])
    func `a control that lacks only the time yields to alarms and controls`(isAlarm: Bool) throws {
        var other = ControlRule(name: "other", devices: ["heater"])
        (other.series, other.limits) = ("air/t", LoneRules.thermostat.limits)
        let day = try allDay(LoneRules.thermostat)
        var site = LoneRules(alarms: isAlarm ? [LoneRules.frost] : [], controls: isAlarm ? [day] : [day, other])
        site.isClockTrusted = false
        site.run(5, at: 0)
        #expect(site.isOn && site.conditions == ["control-unable"])
    }

    @Test func `a control that yields still limits the run`() {
        var rule = Self.blind
        (rule.longestRun, rule.rest) = (.seconds(20), .seconds(50))
        var site = LoneRules(alarms: [LoneRules.frost], controls: [rule])
        site.run(19, at: 0)
        #expect(site.isOn)
        site.run(49, at: 0)
        #expect(!site.isOn)
        site.run(5, at: 0)
        #expect(site.isOn)
    }
}
