import Testing

@testable import Rules

/// A relay without a `dead_man_timer` has a timer while a rule keeps it on.
@Suite struct DefaultTimerTests {
    private func timed(_ original: LoneRules) -> LoneRules {
        var rules = original
        rules.answersQuestions = true
        rules.reload { $0.relays[0].defaultTimer = .seconds(600) }
        rules.answer("heater", isOn: false)
        rules.run(20)
        return rules
    }

    private func frost(clears clearCommand: [String] = []) -> AlarmRule {
        var rule = LoneRules.frost
        rule.clearCommand = clearCommand
        return rule
    }

    /// The orders besides probes that the relay gets during `body`, without their times.
    private func orders(_ rules: inout LoneRules, during body: (inout LoneRules) -> Void) -> [String] {
        let before = rules.timerOrders.count
        body(&rules)
        return rules.timerOrders[before...].map { String($0.drop { $0 != " " }.dropFirst()) }.filter { $0 != "probe" }
    }

    @Test func `it starts with the relay, is renewed, and is cancelled after the off`() {
        var rules = timed(LoneRules(controls: [LoneRules.thermostat]))
        #expect(orders(&rules) { $0.run(1, at: 10) } == ["start"])
        #expect(orders(&rules) { $0.run(320, at: 10) } == ["start", "start"])
        #expect(orders(&rules) { $0.run(320, at: 30) } == ["cancel(isOn: false)"])
        #expect(rules.machine.timer(of: "heater", on: "north") == .length(.seconds(600)))
    }

    @Test func `a restart renews it`() {
        var rules = timed(LoneRules(controls: [LoneRules.thermostat]))
        rules.record(10)
        rules.run(100)
        rules.cutPower(for: 5)
        let sent = orders(&rules) {
            $0.answer("heater", isOn: true)
            $0.run(3)
        }
        #expect(sent == ["start"])
    }

    @Test(arguments: [[], ["heater", "on"]]) func `a relay that stays on after its alarm has none`(clear: [String]) {
        var rules = timed(LoneRules(alarms: [frost(clears: clear)]))
        #expect(orders(&rules) { $0.run(10, at: 0) } == ["start"])
        #expect(orders(&rules) { $0.run(700, at: 10) } == ["cancel(isOn: true)"])
        #expect(rules.levels["heater"] == true)
    }

    @Test func `a cancellation starts no relay that has gone off unnoticed`() {
        var rules = timed(LoneRules(alarms: [frost()]))
        rules.run(10, at: 0)
        rules.levels["heater"] = false
        #expect(orders(&rules) { $0.run(10, at: 10) } == ["cancel(isOn: false)"])
    }

    @Test func `a link that stays ready causes no further probes`() {
        var rules = timed(LoneRules(alarms: [frost()]))
        for _ in 1...10 {
            rules.step(.relay("heater", .notReadyReason(nil)))
            rules.run(1, at: 0)
        }
        #expect(rules.timerOrders.count { $0.hasSuffix("probe") } == 1)
    }

    @Test func `a declined timer is cancelled once for each connection`() {
        var rules = LoneRules(controls: [LoneRules.thermostat])
        rules.answersQuestions = true
        rules.reload { $0.relays[0].mayKeepOldTimer = true }
        #expect(orders(&rules) { $0.run(60, at: 10) } == ["cancel(isOn: true)"])
        rules.step(.relay("heater", .presenceChanged))
        #expect(rules.timerOrders.count + orders(&rules) { $0.run(60, at: 10) }.count == 2)
    }

    @Test func `a relay that a person starts has none`() {
        var rules = timed(LoneRules(alarms: [frost()]))
        rules.answer("heater", isOn: true)
        rules.run(700, at: 10)
        #expect(rules.timerOrders.isEmpty)
    }

    @Test func `the timer of the device takes its place`() {
        var rules = timed(LoneRules(alarms: [frost()]))
        rules.run(1, at: 0)
        let sent = orders(&rules) {
            $0.step(.relay("heater", .timer(.own(true))))
            $0.run(700, at: 0)
        }
        #expect(sent == ["cancel(isOn: true)"])
        #expect(rules.machine.timer(of: "heater", on: "north") == .own)
    }

    @Test func `a relay that does not obey an off keeps it, without renewals`() {
        var rules = timed(LoneRules(controls: [LoneRules.thermostat]))
        rules.run(10, at: 10)
        rules.relayAnswers = false
        #expect(orders(&rules) { $0.run(700, at: 30) }.isEmpty)
    }
}
