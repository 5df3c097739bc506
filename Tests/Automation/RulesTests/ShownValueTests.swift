import Model
import Testing

@testable import Rules

@Suite struct ShownValueTests {
    private let air = DeviceID("air")

    private func stored(_ reading: Reading) -> ShownValues.Stored {
        var stored = ShownValues.Stored(
            SiteSeries(reading.series), reading.value, quality: reading.quality, time: reading.timestamp.wall)
        stored.usualInterval = .seconds(60)
        return stored
    }

    private func verdict(_ stored: ShownValues.Stored, _ rules: LoneRules, reports: Duration? = .zero)
        -> ShownValues.Verdict
    {
        rules.machine.shownValues(at: rules.timestamp).verdict(on: stored) { reports }
    }

    private func watching() -> LoneRules {
        var alarm = AlarmRule(name: "a", series: "air/t")
        alarm.above = 8
        return LoneRules(alarms: [alarm])
    }

    @Test(arguments: [false, true])
    func `a value is current until it ends or misses three intervals`(isReadByRule: Bool) {
        var rules = isReadByRule ? watching() : LoneRules()
        rules.run(20)
        rules.record(5)
        var value = stored(rules.reading(5))
        rules.run(210)
        #expect(verdict(value, rules).state == .current)
        rules.run(1)
        #expect(verdict(value, rules).state == .silent)
        #expect(verdict(value, rules, reports: .seconds(3600)).state == .current)
        #expect(verdict(value, rules, reports: nil).state == .current)
        value.deviceTime = rules.timestamp.wall
        #expect(verdict(value, rules).state == .overdue)
        for end in [ShownState.failed, .offline] {
            value.end = end
            #expect(verdict(value, rules).state == end)
        }
    }

    @Test func `a value within its deadband stays current, with the time of its confirmation`() {
        var rules = watching()
        rules.record(5)
        let value = stored(rules.reading(5))
        for _ in 0..<10 {
            rules.run(60)
            rules.step(.inputs([.unchanged(rules.reading(5))]))
        }
        #expect(verdict(value, rules).state == .current)
        #expect(verdict(value, rules).confirmedAt == rules.timestamp.wall)
        rules.run(211)
        #expect(verdict(value, rules).state == .silent)
    }

    @Test func `a periodic value is shown again when the rules use it again`() {
        var rules = watching()
        rules.run(20)
        rules.record(5)
        var value = stored(rules.reading(5))
        rules.run(5)
        rules.step(.inputs([.ended(ValueEnd(of: air, at: rules.timestamp))]))
        #expect(verdict(value, rules).state == .offline, "the store has not got the end yet")
        value.end = .offline
        rules.run(30)
        #expect(verdict(value, rules).state == .offline)
        rules.step(.inputs([.online(air, rules.timestamp)]))
        #expect(verdict(value, rules).state == .current)
    }

    @Test func `a value that is not stored ends the silence of its device, also at a peer`() {
        var rules = LoneRules()
        var value = stored(rules.reading(5))
        value.expectedInterval = .seconds(60)
        func isSilent(countsPeers: Bool) -> Bool {
            rules.machine.shownValues(at: rules.timestamp).isSilent(value, countsPeers: countsPeers)
        }
        rules.run(63)
        #expect(isSilent(countsPeers: true))
        rules.step(.inputs([.active(air, age: .seconds(10))]))
        rules.run(52)
        #expect(!isSilent(countsPeers: false))
        rules.run(1)
        #expect(isSilent(countsPeers: true))
        let sign = Observation.sign(of: SiteSeries(rules.reading(5).series), at: rules.now)
        let message = RuleMessage.header(.signs, run: 7, now: rules.now) + RuleMessage.body(of: [sign])
        rules.step(.message(message, from: "south"))
        #expect(!isSilent(countsPeers: true) && isSilent(countsPeers: false))
    }

    @Test func `an alarm follows a series that more than sixteen boards have`() {
        var rules = watching()
        rules.reload { $0.exists = { _ in true } }
        rules.run(20)
        let readings = (1...20).map { board in
            Observation(
                source: SiteSeries(rules.reading(5).series, board: "b\(board)"), value: .number(board == 20 ? 9 : 5),
                time: rules.now)
        }
        let header = RuleMessage.header(.readings, run: 7, now: rules.now)
        rules.step(.message(header + RuleMessage.body(of: readings[...]), from: "south"))
        rules.run(2)
        #expect(rules.log.count == 1 && rules.log.allSatisfy { $0.contains("b20") })
    }
}
