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

    @Test(arguments: [false, true]) func `a value that is sent on change holds while its device is heard`(
        isDeclared: Bool
    ) {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(1, at: 10)
        for _ in 0..<5 {
            site.run(30)
            site.step(.inputs([.heard(DeviceID("air"), site.timestamp) { _, _ in isDeclared }]))
        }
        #expect(site.isOn == isDeclared)
        site.run(61)
        #expect(!site.isOn)
    }

    @Test(arguments: ["t", "humidity", nil])
    func `an end stops the control of that value, and a sign of life does not undo it`(
        metric: String?
    ) {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(1, at: 10)
        site.run(1)
        site.step(.inputs([.ended(ValueEnd(of: DeviceID("air"), metric: metric, at: site.timestamp))]))
        site.run(1)
        site.step(.inputs([.heard(DeviceID("air"), site.timestamp) { _, _ in true }]))
        site.run(14)
        #expect(site.isOn == (metric == "humidity"))
        site.run(1, at: 10)
        #expect(site.isOn)
    }

    @Test(arguments: [10, 25, nil] as [Double?])
    func `after a start, a sign of life makes the stored value current only if the broker retains the same`(
        retained: Double?
    ) {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(600)
        let old = site.reading(10, age: .seconds(500))
        site.ring.latest = [
            RingSnapshot.Entry(
                SiteSeries(old.series), old.value, quality: .good, time: old.timestamp.wall)
        ]
        site.restart()
        if let retained { site.step(.inputs([.retained(site.reading(retained))])) }
        site.run(1)
        site.step(.inputs([.heard(DeviceID("air"), site.timestamp) { _, _ in true }]))
        #expect(site.isOn == (retained == 10))
        site.store(site.reading(25, age: .milliseconds(500)))
        #expect(!site.isOn, "the sign of life has overtaken this reading")
    }

    @Test func `after a lost change, signs of life keep no value current until the next reading`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        for isLost in [true, false] {
            site.run(1, at: 10)
            site.run(1)
            if isLost { site.step(.inputs([.missedChange(DeviceID("air"), metric: "t", site.timestamp)])) }
            for _ in 0..<5 {
                site.run(30)
                site.step(.inputs([.heard(DeviceID("air"), site.timestamp) { _, _ in true }]))
            }
            #expect(site.isOn == !isLost)
        }
    }

    @Test(arguments: [false, true]) func `a gateway without peers counts no silence while it is frozen`(isSite: Bool) {
        var site = LoneRules(alarms: [Self.quiet], isSite: isSite)
        site.run(1, at: 10)
        site.run(40)
        site.freeze(for: 500)
        site.run(55)
        #expect(site.machine.activeAlarms.isEmpty)
        site.run(10)
        #expect(site.machine.activeAlarms.count == 1)
    }

    @Test func `a confirmation that overtakes a short frost does not hide it`() {
        var site = LoneRules(alarms: [LoneRules.frost])
        site.run(5, at: 10)
        site.run(1)
        site.step(.inputs([.unchanged(site.reading(10))]))
        site.store(site.reading(0, age: .milliseconds(900)), site.reading(10, age: .milliseconds(600)))
        #expect(site.states() == ["active", "cleared"])
    }

    @Test func `limits see the values within the deadband, and windows and derived series do not`() throws {
        var (limit, window) = (AlarmRule(name: "limit", series: "air/t"), AlarmRule(name: "window", series: "air/t"))
        (limit.below, window.below, window.window, window.aggregate) = (18, 18, .seconds(60), .min)
        var protections = Protections()
        protections.requirements = [try Comparison("air/t < 18")]
        var site = LoneRules(
            alarms: [limit, window], controls: [LoneRules.thermostat],
            derived: [DerivedSeries(name: "mean", function: .mean, inputs: ["air/t"])], relays: ["heater": protections])
        site.answer("heater", isOn: false)
        site.run(5, at: 18.5)
        for actual in [17.6, 18.2] {
            site.run(1)
            site.step(.inputs([.unchanged(site.reading(18.5), actual: .number(actual))]))
            site.run(20)
            #expect(site.isOn == (actual < 18))
        }
        #expect(site.log == ["7 ALARM limit: air/t is 17.6 °C, below 18", "28 cleared limit: air/t is 18.2 °C"])
        #expect(Set(site.derived) == [18.5])
    }

    @Test(arguments: [0.0, 9]) func `a frozen gateway reads what has waited before an alarm begins`(waiting: Double) {
        var rule = LoneRules.frost
        rule.hold = .seconds(60)
        var site = LoneRules(alarms: [rule])
        site.run(58, at: 0)
        site.freeze(for: 250)
        site.run(3)
        #expect(site.log.isEmpty)
        site.store(site.reading(waiting))
        site.run(2)
        #expect(site.log.count == (waiting == 0 ? 1 : 0))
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
        site.step(.inputs([.unreachable(DeviceID("air"), site.timestamp)]))
        site.store(site.reading(10, age: .milliseconds(500)))
        site.run(15)
        #expect(!site.isOn && site.conditions == ["control-unable"])
        site.run(1, at: 10)
        #expect(site.isOn)
    }

    @Test(arguments: [false, true])
    func `a board that hears no network judges only the silence of its own devices`(isOwn: Bool) {
        var site = LoneRules(alarms: [Self.quiet])
        site.reload { rules in
            rules.isOfSite = { _ in !isOwn }
            rules.exists = { _ in true }
        }
        site.run(5, at: 10)
        site.losePeer()
        site.run(110)
        #expect(site.machine.activeAlarms.count == (isOwn ? 1 : 0))
    }

    @Test(arguments: [(Value.text("w1 off attempt"), 0), (.flag(false), 0), (.number(1), 1)])
    func `an audit line or a will is no answer from the network`(value: Value, alarms: Int) {
        var site = LoneRules(alarms: [Self.quiet])
        site.reload { $0.isOfSite = { _ in true } }
        site.run(5, at: 10)
        site.losePeer()
        site.run(110)
        site.store(
            Reading(series: Series(device: DeviceID("heater"), metric: "m"), timestamp: site.timestamp, value: value))
        site.run(20)
        #expect(site.machine.activeAlarms.count == alarms)
    }

    @Test(arguments: [false, true], [false, true])
    func `a board that loses its peers keeps its own output on only while a sensor answers`(
        answers: Bool, isAlarm: Bool
    ) {
        var site = isAlarm ? LoneRules(alarms: [LoneRules.frost]) : LoneRules(controls: [LoneRules.thermostat])
        site.reload { $0.isOfSite = { _ in true } }
        site.run(5, at: 0)
        site.losePeer()
        site.run(15, at: answers ? 0 : nil)
        #expect(site.isOn == answers)
        site.run(2, at: 0)
        #expect(site.isOn)
    }

    @Test func `a value within the deadband of this gateway replaces another one of a peer`() {
        var site = LoneRules(alarms: [LoneRules.frost], isSite: false)
        site.shareBroker()
        site.run(5, at: 1)
        site.run(5)
        site.copy(site.reading(10), isPrivate: false)
        site.run(5)
        #expect(site.machine.activeAlarms.isEmpty)
        site.step(.inputs([.unchanged(site.reading(1))]))
        #expect(site.machine.activeAlarms.count == 1)
    }

    @Test(arguments: [([25.0, 10], 5, true), ([10, 25], 5, false), ([10], 100, false)])
    func `the last reading of a queue counts by its true age`(values: [Double], age: Int, starts: Bool) {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.run(200)
        for value in values {
            let dated = site.reading(value, age: .seconds(age))
            site.store(Reading(series: dated.series, timestamp: dated.timestamp, value: dated.value, wasQueued: true))
            site.run(1)
        }
        site.run(5)
        #expect(site.sent == (starts ? [false, true] : [false]))
    }

    @Test func `a reading from a broker's queue starts no relay`() {
        var site = LoneRules(controls: [LoneRules.thermostat])
        site.store(site.reading(10, quality: .stale))
        site.run(5)
        #expect(site.sent == [false])
    }

    @Test func `the first reading of a float starts its pump, also if its copy from the ring has overtaken it`() {
        var filling = LoneRules.thermostat
        filling.limits = ControlRule.Limits(onWhen: "off")
        var site = LoneRules(controls: [filling])
        site.run(20)
        let series = Series(device: DeviceID("air"), metric: "t")
        let low = Reading(series: series, timestamp: site.timestamp, value: .flag(false), quality: .good)
        // The ring's time is rounded to milliseconds.
        let time = UnixTime(low.timestamp.wall.rawValue + 1)
        site.runQuarter(ticksOnlyIfDue: false)
        site.ring.latest = [RingSnapshot.Entry(SiteSeries(series), low.value, quality: .good, time: time)]
        site.relayAnswers = false
        site.reload { _ in }
        site.store(low)
        site.run(1)
        #expect(site.isOn, "\(site.sent)")
    }
}
