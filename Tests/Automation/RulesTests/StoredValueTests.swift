import Catalogue
import Model
import Testing

@testable import Rules

/// Alarms continue from the stored readings, and a new alarm sees the current value.
@Suite struct StoredValueTests {
    private static func alarm(_ change: (inout AlarmRule) -> Void = { _ in }) -> AlarmRule {
        var rule = AlarmRule(name: "a", series: "air/t")
        rule.above = 8
        rule.notify = ["phone"]
        change(&rule)
        return rule
    }

    private func add(_ rule: AlarmRule, to rules: inout LoneRules) {
        rules.offer([rule.name, "phone", "boss"], relays: ["heater"])
        rules.reload { $0.alarms = [RuleSet.Alarm(rule, duty: LoneRules.duty(rule.name))] }
    }

    @Test(arguments: [false, true]) func `a hold continues through a restart without another reading`(isSite: Bool) {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(600) }], isSite: isSite)
        rules.record(9)
        rules.run(400)
        rules.restart()
        rules.run(300)
        #expect(rules.log == ["600 ALARM a: air/t is 9 °C, above 8 (measured 10 min ago)"])
    }

    @Test(arguments: [false, true]) func `a power cut costs a hold a tenth, with or without the time`(hasTime: Bool) {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(600) }])
        rules.isClockTrusted = hasTime
        rules.record(9)
        rules.run(400)
        rules.cutPower(for: 1000)
        rules.run(300)
        let age = hasTime ? "measured 27 min ago" : "a stored value of unknown age"
        #expect(rules.log == ["1639 ALARM a: air/t is 9 °C, above 8 (\(age))"])
        #expect(rules.messages().map { $0["measured"] != nil } == [hasTime])
    }

    @Test func `a later reading that a peer's copy brings replaces the stored value`() {
        var rules = LoneRules(alarms: [Self.alarm()])
        rules.record(5)
        rules.run(100)
        let later = rules.reading(9)
        rules.cutPower(for: 10)
        rules.ring.latest = [
            RingSnapshot.Entry(SiteSeries(later.series), later.value, quality: .good, time: later.timestamp.wall)
        ]
        rules.step(.ring(rules.ring))
        #expect(rules.machine.values.lastValue(of: SiteSeries(later.series))?.value == .number(9))
        rules.run(20)
        #expect(rules.log.count == 1 && rules.log.allSatisfy { $0.contains("is 9 °C") })
    }

    @Test func `a hold that ends just before a power cut does not shorten the next one`() {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(600) }])
        for (value, seconds) in [(9.0, 400), (5, 2), (9, 2)] {
            rules.record(value)
            rules.run(seconds)
        }
        rules.cutPower(for: 96)
        rules.run(700)
        #expect(rules.log.map { $0.prefix { $0 != " " } } == ["1100"])
    }

    @Test(arguments: [(9.0, ["1130"]), (5, [])] as [(Double, [String])])
    func `the downtime counts only if the next reading is still beyond the limit`(next: Double, seconds: [String]) {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(600) }])
        rules.record(9)
        rules.run(100)
        rules.cutPower(for: 1000)
        rules.run(30)
        rules.record(next)
        rules.run(700)
        #expect(rules.log.map { String($0.prefix(4)) } == seconds)
    }

    @Test(arguments: [20, 2000]) func `a reading from the broker's queue ends a stored violation, however old it is`(
        age: Int
    ) {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(60) }])
        rules.record(9)
        rules.run(58)
        rules.cutPower(for: 3000, afterStop: true)
        rules.run(5)
        let closed = rules.reading(0, age: .seconds(age))
        rules.store(Reading(series: closed.series, timestamp: closed.timestamp, value: closed.value, wasQueued: true))
        rules.run(700)
        #expect(rules.log.isEmpty)
    }

    @Test(arguments: [(0.0, 0), (9, 1)]) func `a retained value within the limit stops a stored hold`(
        retained: Double, alarms: Int
    ) {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(300) }])
        rules.record(9)
        rules.run(30)
        rules.cutPower(for: 60, afterStop: true)
        rules.step(.inputs([.retained(rules.reading(retained))]))
        rules.step(.ring(rules.ring))
        rules.run(400)
        #expect(rules.log.count == alarms)
    }

    @Test func `a door that was opened during a long downtime raises its alarm`() {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(60) }])
        rules.record(0)
        rules.cutPower(for: 3000)
        rules.store(rules.reading(9, age: .seconds(1800)))
        rules.run(100)
        #expect(rules.log == ["3060 ALARM a: air/t is 9 °C, above 8 (measured 31 min ago)"])
    }

    @Test func `a stored value begins no alarm while its broker is lost`() {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(60) }], isSite: false)
        rules.reload { $0.route = { _ in .broker("local") } }
        rules.record(9)
        rules.run(50)
        rules.restart()
        rules.run(300, conditions: [Condition(.brokerUnavailable, "local", "broker local is disconnected")])
        #expect(rules.log.isEmpty)
        rules.run(20)
        #expect(rules.log.count == 1)
    }

    @Test func `a peer that returns does not revive a hold that has ended meanwhile`() throws {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(600) }])
        for value in [9.0, 5] {
            rules.record(value)
            rules.run(400)
        }
        rules.record(9)
        let now = rules.timestamp.sinceBoot
        var bytes: [UInt8] = []
        bytes.append(source: SiteSeries(rules.reading(9).series))
        bytes.append(duration: now)
        bytes.append(flag: true)
        bytes.append(optional: 9.0) { $0.append(double: $1) }
        bytes.append(optional: now - .seconds(800)) { $0.append(duration: $1) }
        var reader = ByteReader(bytes)
        let state = RuleMessage.State(
            saved: SavedRules(), evidence: [(LoneRules.duty("a"), [try EvidenceReport(from: &reader, offset: .zero)])])
        rules.step(.message(RuleMessage.header(.state, run: 7, now: now) + [0] + state.encoded, from: "south"))
        rules.run(700)
        #expect(rules.machine.ignoredMessages == 0 && rules.log.map { String($0.prefix(4)) } == ["1400"])
    }

    enum LaterNews: CaseIterable {
        case valueWithinDeadband, lastWill
    }

    @Test(arguments: LaterNews.allCases, [false, true])
    func `restarts do not revive a stored value that was outdated before`(news: LaterNews, isCut: Bool) {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(60) }])
        rules.declare(.sleeps)
        rules.record(8.3)
        rules.run(20)
        switch news {
        case .valueWithinDeadband: rules.step(.inputs([.unchanged(rules.reading(8.3), actual: .number(7.5))]))
        case .lastWill: rules.step(.inputs([.ended(ValueEnd(of: DeviceID("air"), at: rules.timestamp))]))
        }
        for _ in 0..<3 {
            rules.run(100)
            rules.cutPower(for: 10, afterStop: !isCut)
        }
        #expect(rules.log.isEmpty)
        rules.record(10)
        rules.cutPower(for: 10)
        rules.run(100)
        #expect(rules.machine.activeAlarms.count == 1)
    }

    @Test func `a hold from a value within the deadband outlasts a restart`() {
        var rules = LoneRules(alarms: [Self.alarm { $0.hold = .seconds(600) }])
        rules.record(7.5)
        rules.run(1)
        for _ in 0..<2 {
            rules.step(.inputs([.unchanged(rules.reading(7.5), actual: .number(8.4))]))
            rules.run(400)
            rules.restart()
        }
        #expect(rules.log == ["601 ALARM a: air/t is 8.4 °C, above 8"])
    }

    @Test func `a reboot that swallows one reading is no silence`() {
        var rules = LoneRules(alarms: [Self.alarm { $0.silence = .seconds(420) }])
        rules.record(5)
        rules.run(280)
        rules.cutPower(for: 50, afterStop: true)
        rules.run(270)
        #expect(rules.log.isEmpty)
    }

    @Test func `the last reading before a downtime is not taken for a mean`() {
        var rules = LoneRules(alarms: [Self.alarm { $0.window = .seconds(300) }])
        for value in [4.0, 4, 4, 4, 11] {
            rules.run(60)
            rules.record(value)
        }
        rules.cutPower(for: 260)
        rules.run(60)
        #expect(rules.log.isEmpty)
    }

    @Test func `a stored value ends no alarm`() {
        var rules = LoneRules(alarms: [Self.alarm()])
        rules.record(7.5)
        rules.run(1)
        rules.step(.inputs([.unchanged(rules.reading(7.5), actual: .number(8.4))]))
        rules.run(2)
        rules.restart()
        rules.run(100)
        #expect(rules.states() == ["active"])
    }

    @Test(arguments: [true, false]) func `a stored value stops a relay at once, and starts it after a live reading`(
        starts: Bool
    ) {
        var rules = LoneRules()
        rules.record(9)
        rules.run(100)
        add(Self.alarm { $0.command = ["heater", starts ? "on" : "off"] }, to: &rules)
        rules.run(5)
        rules.order(.acknowledge("a"))
        rules.restart()
        rules.run(30)
        #expect(rules.sent == (starts ? [] : [false]))
        rules.record(9)
        rules.run(5)
        #expect(rules.sent == [starts] && rules.machine.activeAlarms.map { $0.acknowledgedAt != nil } == [true])
        #expect(rules.messages().map { $0.keys.contains("command_waits") } == [false])
    }

    @Test func `the live reading that sends the command does not delay the escalation`() {
        var rules = LoneRules()
        rules.record(9)
        rules.run(100)
        var rule = Self.alarm { $0.command = ["heater", "on"] }
        (rule.escalation, rule.escalationDelay) = (["boss"], .seconds(300))
        add(rule, to: &rules)
        rules.run(200)
        rules.record(9)
        rules.run(110)
        #expect(rules.isOn && rules.messages("boss").count == 1)
    }

    @Test(arguments: [false, true]) func `a late reading ends an alarm, unless that would send a command`(
        hasCommand: Bool
    ) {
        var rule = Self.alarm { $0.hold = .seconds(60) }
        if hasCommand { (rule.command, rule.clearCommand) = (["heater", "off"], ["heater", "on"]) }
        var rules = LoneRules(alarms: [rule])
        for value in [9.0, 5] {
            rules.run(1000)
            rules.store(rules.reading(value, age: .seconds(900)))
        }
        rules.run(100)
        #expect(rules.states() == (hasCommand ? ["active"] : ["active", "cleared"]) && !rules.isOn)
    }

    @Test func `a new alarm sees a line that is already up`() {
        var rules = LoneRules()
        rules.record(9)
        rules.run(100)
        add(Self.alarm { $0.command = ["heater", "on"] }, to: &rules)
        rules.step(.inputs([.lineRead(rules.reading(9))]))
        rules.run(1)
        #expect(rules.log == ["101 ALARM a: air/t is 9 °C, above 8"] && rules.isOn)
    }

    @Test func `a new alarm ignores a value that has ended`() {
        var rules = LoneRules()
        rules.record(9)
        rules.ring.latest[0].hasEnded = true
        rules.run(100)
        add(Self.alarm(), to: &rules)
        rules.run(100)
        #expect(rules.log.isEmpty)
    }

    @Test(arguments: [(false, "11000"), (true, "11098")])
    func `a silence continues, without the time in which no gateway has listened`(isCut: Bool, second: String) {
        var rules = LoneRules(alarms: [Self.alarm { $0.silence = .seconds(999) }])
        rules.record(5)
        rules.run(799)
        rules.cutPower(for: 10_000, afterStop: !isCut)
        rules.run(400)
        #expect(rules.log == ["\(second) ALARM a: air/t is silent for 16.7 min"])
    }

    @Test func `sound sensors and short violations cause no writes`() {
        var rules = LoneRules(alarms: [Self.alarm { ($0.silence, $0.hold) = (.seconds(70), .seconds(600)) }])
        rules.run(70, at: 5)
        let saves = rules.saves
        for value in [5.0, 9, 5, 5, 9, 5] {
            rules.record(value)
            rules.run(50)
        }
        #expect(rules.saves == saves)
    }

    @Test(arguments: [false, true]) func `a leak adds up across a restart, given the time`(hasTime: Bool) {
        var rules = LoneRules(alarms: [
            Self.alarm { ($0.above, $0.window, $0.aggregate) = (500, .seconds(3600), .increase) }
        ])
        rules.isClockTrusted = hasTime
        for minute in 0...16 {
            if minute == 9 { rules.restart() }
            rules.record(Double(1000 + minute * 50))
            rules.run(60)
        }
        #expect(rules.log == (hasTime ? ["660 ALARM a: air/t has an increase of 550 °C in 1 h, above 500"] : []))
    }

    @Test(arguments: [50, 600]) func `the use of a long downtime is no leak`(downMinutes: Int) {
        var rules = LoneRules(alarms: [
            Self.alarm { ($0.above, $0.window, $0.aggregate) = (500, .seconds(3600), .increase) }
        ])
        for minute in Array(0..<5) + Array(5 + downMinutes..<45 + downMinutes) {
            rules.record(Double(1000 + minute * 7))
            rules.run(60)
            if minute == 4 { rules.cutPower(for: downMinutes * 60) }
        }
        #expect(rules.log.isEmpty)
    }

    @Test(arguments: [(0, 1), (300, 0)]) func `a window with a downtime is not too empty`(downtime: Int, alarms: Int) {
        var rules = LoneRules(alarms: [
            Self.alarm { ($0.above, $0.below, $0.window, $0.aggregate) = (nil, 500, .seconds(600), .timeOn) }
        ])
        rules.record(1)
        rules.run(700)
        rules.record(1)
        rules.cutPower(for: downtime)
        rules.run(1)
        rules.record(0)
        rules.run(200)
        #expect(rules.log.count == alarms)
    }

    @Test func `a window does not continue a value that has ended`() {
        var rules = LoneRules()
        rules.record(1)
        rules.ring.latest[0].hasEnded = true
        rules.run(400)
        add(Self.alarm { ($0.above, $0.window, $0.aggregate) = (300, .seconds(3600), .timeOn) }, to: &rules)
        rules.run(100)
        #expect(rules.log.isEmpty)
    }

    @Test func `a window does not count the downtime as run time`() {
        var rules = LoneRules(alarms: [
            Self.alarm { ($0.above, $0.window, $0.aggregate) = (300, .seconds(86_400), .timeOn) }
        ])
        rules.record(1)
        rules.run(200)
        rules.record(5, of: "soil")
        rules.cutPower(for: 8000)
        rules.run(150)
        #expect(rules.log.map { String($0.prefix(4)) } == ["8301"])
    }

    @Test(arguments: [false, true]) func `a periodic sensor that does not return after a power cut is a fault`(
        isPeriodic: Bool
    ) {
        var rules = LoneRules(alarms: [Self.alarm()])
        for turn in 0..<8 {
            rules.record(isPeriodic ? 5 : Double(turn))
            rules.run(120)
        }
        rules.cutPower(for: 5000)
        rules.run(720, [:])
        #expect(rules.messages().isEmpty)
        rules.run(100, [:])
        #expect(rules.messages().map { $0["series"] } == (isPeriodic ? ["alarm-unable a"] : []))
    }
}
