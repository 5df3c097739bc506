import Model
import Rules
import Testing

@Suite struct AdjustmentTests {
    private static func schedule(_ texts: String...) -> Schedule {
        Schedule(texts.compactMap(Schedule.Period.init), zone: .utc)
    }

    private static var watering: ControlRule {
        var rule = ControlRule(name: "watering", devices: ["valve"])
        rule.limits = ControlRule.Limits(on: .number(30), off: .number(40), raisesValue: true)
        rule.schedule = schedule("06:00-06:30")
        rule.leeway.range = 20...50
        rule.leeway.daily = Duration.seconds(600)...(.seconds(3600))
        return rule
    }

    /// The adjustment passes through its stored form.
    private static func change(_ rule: some AdjustableRule, _ limits: [String: Double], _ schedule: [String] = [])
        throws
        -> Adjustment
    {
        let values = Adjustment.Values(limits: limits, schedule: schedule)
        return try #require(Adjustment(json: Adjustment(values, of: rule, by: "Anna", at: UnixTime(0)).json))
    }

    private static func fault(_ rule: some AdjustableRule, _ limits: [String: Double], _ schedule: [String] = []) throws
        -> String?
    {
        let adjustment = try change(rule, limits, schedule)
        do { _ = try adjustment.applied(to: rule) } catch { return error.text }
        return nil
    }

    @Test func `a control changes only within what the file allows`() throws {
        var rule = Self.watering
        #expect(try Self.fault(rule, ["on_below": 20], ["Mon,Wed 05:00-05:45", "Mon 05:30-06:00"]) == nil)
        #expect(try Self.fault(rule, ["on_below": 19]) == "on_below must be from 20 to 50")
        #expect(try Self.fault(rule, ["on_below": 40]) == "on_below must be lower than off_above")
        #expect(try Self.fault(rule, ["above": 40]) == "the rule has no number for above")
        #expect(try Self.fault(rule, [:], ["06:30-06:00"])?.hasSuffix("and may have 10 min to 1 h") == true)
        rule.leeway.range = nil
        rule.leeway.daily = nil
        #expect(try Self.fault(rule, ["on_below": 31]) != nil && Self.fault(rule, [:], ["06:00-06:20"]) != nil)
    }

    @Test func `an alarm is free unless it is locked or switches a device`() throws {
        var rule = LoneRules.frost
        rule.command = []
        rule.clearCommand = []
        #expect(try Self.fault(rule, ["below": -100]) == nil)
        rule.command = ["heater", "on"]
        #expect(try Self.fault(rule, ["below": 3]) == "the rule switches a device, and has no adjust_range")
        rule.leeway.isLocked = true
        #expect(try Self.fault(rule, ["below": 3]) == "the rule is locked")
    }

    @Test func `an edit ends an adjustment only by changing its value`() throws {
        var rule = Self.watering
        let adjustments = [rule.key: try Self.change(rule, ["on_below": 25, "off_above": 40])]
        func adjusted() -> AdjustedRules {
            AdjustedRules(alarms: [], controls: [rule], notifiers: [], adjustments: adjustments)
        }
        rule.numbers = ["on_below": 30, "off_above": 45]
        #expect(adjusted().controls[0].numbers == ["on_below": 25, "off_above": 45])
        rule.leeway.range = 26...50
        #expect(adjusted().controls == [rule] && adjusted().entries[0].fault == "on_below must be from 26 to 50")
        rule.leeway.range = 20...50
        rule.numbers = ["on_below": 28, "off_above": 45]
        #expect(adjusted().controls == [rule] && adjusted().entries.isEmpty)
    }

    @Test func `an edit of one adjusted limit keeps the other, and the schedule`() throws {
        var rule = Self.watering
        let adjustments = [rule.key: try Self.change(rule, ["on_below": 25, "off_above": 35], ["05:00-05:45"])]
        rule.numbers = ["on_below": 30, "off_above": 45]
        let adjusted = AdjustedRules(alarms: [], controls: [rule], notifiers: [], adjustments: adjustments).controls[0]
        #expect(
            adjusted.numbers == ["on_below": 25, "off_above": 45] && adjusted.schedule == Self.schedule("05:00-05:45"))
    }

    @Test func `a stored adjustment that has outlasted an edit stays until the next one`() throws {
        let stored = #"{"limits":{"on_below":25},"file":{"limits":{"on_below":35}},"by":"Anna","t":0}"#
        var rule = Self.watering
        let old = try #require(Adjustment(json: stored))
        let adopted = try #require(Adjustment(json: old.adopting(rule).json))
        for adjustment in [old, adopted] { #expect(try adjustment.applied(to: rule).numbers["on_below"] == 25) }
        rule.numbers = ["on_below": 28, "off_above": 40]
        #expect(adopted.withoutEdited(in: rule) == nil)
    }

    @Test(arguments: ["06:00-24:00", "Mon-Wed,Sun 22:00:30-02:00", "Sat-Sun 00:00-00:10"])
    func `a period is written as it is read`(text: String) { #expect(Schedule.Period(text)?.text == text) }

    @Test func `the next start may be a week away`() {
        // 1970-01-01 was a Thursday.
        let starts = [0, 3_600_000].map {
            Self.schedule("Thu 01:00-02:00").nextStart(after: UnixTime($0))?.rawValue
        }
        #expect(starts == [3_600_000, 3_600_000 + 7 * 86_400_000])
    }
}
