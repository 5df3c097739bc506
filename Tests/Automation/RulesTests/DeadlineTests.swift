import Environment
import Model
import Rules
import Seeds
import Testing

@Suite struct DeadlineTests {
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `rules that tick only when they ask for it act at the same moments`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var alarm = AlarmRule(name: "frost", series: "*/t")
        alarm.below = 2
        alarm.notify = ["phone"]
        alarm.hold = .milliseconds(Int.random(in: 0...9000, using: &random))
        alarm.silence = .milliseconds(Int.random(in: 5000...60_000, using: &random))
        alarm.repeatInterval = .seconds(7)
        var eager = LoneRules(alarms: [alarm], isSite: seed.isMultiple(of: 2), relays: [:])
        var resting = eager
        var skippedTicks = 0
        for _ in 0..<1200 {
            if Int.random(in: 0..<25, using: &random) == 0 {
                let quality: Quality = Int.random(in: 0..<5, using: &random) == 0 ? .stale : .good
                let reading = eager.reading(.random(in: 0...6, using: &random), quality: quality)
                eager.store(reading)
                resting.store(reading)
            }
            eager.runQuarter(ticksOnlyIfDue: false)
            if !resting.runQuarter(ticksOnlyIfDue: true) { skippedTicks += 1 }
            let expected = eager.messages()
            #expect(resting.messages() == expected)
        }
        #expect(skippedTicks > 0 && !resting.log.isEmpty)
    }

    @Test(arguments: seeds(1...30))
    func `relays switch at the same moments with fewer ticks`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        func time(_ range: ClosedRange<Int>) -> Duration { .milliseconds(Int.random(in: range, using: &random)) }
        var control = ControlRule(name: "heating", devices: ["heater"])
        control.series = "air/t"
        control.limits = ControlRule.Limits(on: .number(3), off: .number(4), raisesValue: true)
        control.maximumAge = time(8000...30_000)
        control.longestRun = time(5000...40_000)
        control.rest = time(2000...10_000)
        if seed.isMultiple(of: 5) {
            control.schedule = Schedule([try #require(Schedule.Period("00:00:21-00:03:07"))], zone: .utc)
        }
        var protections = Protections()
        protections.maximumAge = time(20_000...40_000)
        protections.proofTime = time(2000...9000)
        protections.retryDelay = time(2000...9000)
        if seed.isMultiple(of: 2) { protections.deadManTimer = time(10_000...20_000) }
        if seed.isMultiple(of: 3) { protections.requirements = [try Comparison("well/t > 1")] }
        if seed % 4 == 1 { protections.minimumOff = time(1000...9000) }
        if seed % 4 == 3 { protections.proof = [try Comparison("well/t > 2")] }
        var eager = LoneRules(controls: [control], relays: ["heater": protections])
        eager.answersQuestions = true
        var resting = eager
        var skippedTicks = 0
        for _ in 0..<1200 {
            for device in ["air", "well"] where Int.random(in: 0..<50, using: &random) == 0 {
                let reading = eager.reading(.random(in: 0...5, using: &random), of: device)
                eager.store(reading)
                resting.store(reading)
            }
            eager.runQuarter(ticksOnlyIfDue: false)
            if !resting.runQuarter(ticksOnlyIfDue: true) { skippedTicks += 1 }
            try #require(resting.sent == eager.sent && resting.renewals == eager.renewals, "at \(eager.now)")
        }
        #expect(skippedTicks > 300 && resting.sent.contains(true))
    }
}
