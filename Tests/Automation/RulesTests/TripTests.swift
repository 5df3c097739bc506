import Model
import Rules
import Testing

/// The heater has run since second 1, and is wanted while `air/t` is 10.
@Suite struct TripTests {
    private var rules = LoneRules(controls: [LoneRules.thermostat])

    init() { rules.run(10, ["air": 10]) }

    private mutating func trip(_ cause: String = "overpower", thenWait seconds: Int) {
        rules.step(.relay("heater", .tripped(cause)))
        rules.answer("heater", isOn: false)
        rules.run(seconds, ["air": 10])
    }

    private var starts: [Int] {
        rules.switchings.filter { $0.hasSuffix("on") }.compactMap { Int($0.prefix { $0 != " " }) }
    }

    @Test mutating func `a trip outranks an override, and is a fault until the relay has run well`() {
        rules.order(.override(device: "heater", isOn: true, length: .seconds(5000)))
        trip(thenWait: 100)
        rules.order(.command(device: "heater", isOn: true))
        rules.run(1200, ["air": 10])
        #expect(rules.refusals == ["it stays off, as it has tripped (overpower) less than 20 min ago"])
        let texts = rules.messages().compactMap { $0["text"] }
        #expect(
            texts.count == 1
                && texts[0].contains("relay heater has tripped (overpower); it may start again after 20 min"))
        rules.run(60, ["air": 10])
        #expect(rules.states() == ["cleared"])
        #expect(starts == [1, 1210])
    }

    @Test mutating func `a trip outranks the safe state on`() {
        rules.reload { $0.relays = [Relay("heater", isShared: false, safeLevel: true, timeout: .seconds(2))] }
        trip(thenWait: 1)
        rules.run(600)
        #expect(starts == [1])
    }

    @Test mutating func `the third trip waits for a reset, also through a power cut`() {
        var faults: [String] = []
        for _ in 1...3 {
            trip(thenWait: 1210)
            faults += rules.messages().compactMap { $0["series"] }
        }
        #expect(faults == ["relay-tripped heater", "relay-locked-out heater"])
        rules.cutPower(for: 200_000)
        rules.run(10, ["air": 10])
        rules.order(.reset(device: "heater"))
        #expect(starts == [1, 1210, 2420, 203_650] && rules.conditions.isEmpty)
    }

    @Test mutating func `a voltage trip ends with its error, and never locks out`() {
        for _ in 1...4 {
            trip("undervoltage", thenWait: 100)
            #expect(rules.conditions.contains("relay-tripped"))
            rules.step(.relay("heater", .tripEnded(.voltage)))
            rules.run(1, ["air": 10])
            #expect(rules.levels["heater"] == true && rules.conditions.isEmpty)
            rules.run(130, ["air": 10])
        }
        #expect(starts.count == 5)
    }

    @Test mutating func `a load that pulls the voltage down at each start gets growing pauses`() {
        let pauses = (1...6).compactMap { _ in
            trip("undervoltage", thenWait: 2)
            rules.step(.relay("heater", .tripEnded(.voltage)))
            return (0...1000).first { _ in
                defer { rules.run(1, ["air": 10]) }
                return rules.levels["heater"] == true
            }
        }
        #expect(pauses == [0, 5, 10, 20, 40, 80])
    }

    @Test mutating func `an override during a voltage trip cancels the device's own recovery`() {
        trip("overvoltage", thenWait: 10)
        rules.order(.override(device: "heater", isOn: false, length: .seconds(5000)))
        #expect(rules.sent.last == false)
    }

    @Test(arguments: [true, false])
    mutating func `a relay that is on after its energy limit may stay so only after an outage`(wasAway: Bool) {
        trip(TripKind.energyLimitCause, thenWait: 600)
        if wasAway { rules.step(.relay("heater", .presenceChanged)) }
        rules.answer("heater", isOn: true)
        rules.run(30, ["air": 10])
        #expect(rules.levels["heater"] == wasAway)
    }

    @Test mutating func `a relay that restores itself after a voltage error stays on`() {
        let earlier = rules.sent.count
        trip("overvoltage", thenWait: 10)
        #expect(rules.sent.count == earlier, "an off would cancel the device's own recovery")
        rules.answer("heater", isOn: true)
        rules.run(60, ["air": 10])
        #expect(rules.levels["heater"] == true && rules.conditions.isEmpty)
    }

    @Test mutating func `a voltage trip whose end is lost does not wait for a person`() {
        for _ in 1...4 { trip("undervoltage", thenWait: 1210) }
        #expect(starts == [1, 1210, 2420, 3630, 4840])
    }

    @Test mutating func `voltage trips neither end an overload nor change the count of overloads`() {
        for _ in 1...2 {
            trip(thenWait: 10)
            rules.step(.relay("heater", .tripEnded(.voltage)))
            rules.run(10, ["air": 10])
            #expect(rules.levels["heater"] == false)
            rules.run(1190, ["air": 10])
            trip("undervoltage", thenWait: 5)
            rules.step(.relay("heater", .tripEnded(.voltage)))
            rules.run(10, ["air": 10])
        }
        trip(thenWait: 5)
        #expect(rules.conditions.contains("relay-locked-out"))
    }

    @Test(arguments: [true, false])
    mutating func `a daily energy limit holds until the device or the owner resets it`(byDevice: Bool) {
        for _ in 1...3 {
            trip(TripKind.energyLimitCause, thenWait: 1300)
            rules.restart()
            rules.run(30, ["air": 10])
            #expect(rules.levels["heater"] == false && rules.conditions.contains("relay-tripped"))
            if byDevice {
                rules.step(.relay("heater", .tripEnded(.energyLimit)))
            } else {
                rules.order(.reset(device: "heater"))
            }
            rules.run(5, ["air": 10])
            #expect(rules.levels["heater"] == true && rules.conditions.isEmpty)
        }
    }

    @Test mutating func `the energy limit of another relay of the device stops nothing`() {
        rules.answersQuestions = true
        rules.step(.relay("heater", .tripped(TripKind.energyLimitCause)))
        rules.run(60, ["air": 10])
        #expect(rules.levels["heater"] == true && rules.conditions.isEmpty)
        rules.run(60, ["air": 30])
        #expect(rules.levels["heater"] == false && rules.conditions.isEmpty)
    }

    @Test mutating func `an energy limit holds although the report of off comes late`() {
        rules.step(.relay("heater", .tripped(TripKind.energyLimitCause)))
        rules.run(60, ["air": 10])
        rules.answer("heater", isOn: false)
        rules.run(60, ["air": 10])
        #expect(rules.levels["heater"] == false && rules.conditions.contains("relay-tripped"))
    }

    @Test mutating func `an error that the device repeats is no new trip`() {
        for _ in 1...3 { trip(thenWait: 1) }
        rules.run(5, at: 30)
        rules.order(.reset(device: "heater"))
        rules.restart()
        trip(thenWait: 1)
        #expect(starts == [1, 19])
    }

    @Test mutating func `the cause may follow the report of off`() {
        rules.answer("heater", isOn: false)
        trip(thenWait: 100)
        #expect(starts == [1])
    }

    @Test mutating func `a device that keeps trying by itself gets the time to measure its load`() {
        trip(thenWait: 30)
        for _ in 0..<40 {
            rules.answer("heater", isOn: true)
            rules.run(1, ["air": 10])
        }
        #expect(starts == [1, 40, 41, 46, 56, 76] && !rules.conditions.contains("relay-conflict"))
    }

    @Test(arguments: [(false, [1, 5, 10, 300, 300, 300]), (true, [1, 5, 10, 20, 40, 80])])
    mutating func `stops without a cause get growing pauses`(isOverridden: Bool, expected: [Int]) {
        if isOverridden { rules.order(.override(device: "heater", isOn: true, length: .seconds(5000))) }
        let pauses = expected.compactMap { _ in
            rules.run(12, at: 10)
            rules.answer("heater", isOn: false)
            return (1...1000).first { _ in
                rules.run(1, at: 10)
                return rules.levels["heater"] == true
            }
        }
        #expect(pauses == expected)
    }

    @Test mutating func `a reboot is no trip`() {
        for _ in 1...5 {
            rules.levels["heater"] = false
            rules.step(.relay("heater", .presenceChanged))
            rules.run(10, ["air": 10])
        }
        #expect(starts == [1, 10, 20, 30, 40, 50] && rules.conditions.isEmpty)
    }
}
