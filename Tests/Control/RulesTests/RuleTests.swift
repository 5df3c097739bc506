import Environment
import Model
import Rules
import Testing

private func reading(_ value: Double, at second: Int, _ device: String = "a", origin: Observation.Origin = .own)
    -> Observation
{
    Observation(
        Series(device: DeviceID(device), metric: "t", unit: "W"), .number(value), at: .seconds(second), origin: origin)
}

@Suite struct AlarmTests {
    private func rule(_ change: (inout AlarmRule) -> Void) -> AlarmRule {
        var rule = AlarmRule(name: "r", series: "*/t")
        change(&rule)
        return rule
    }

    /// The changes, each after its second, for one value a second.
    private func run(_ values: [Double?], _ change: (inout AlarmRule) -> Void) -> [String] {
        var machine = AlarmMachine([rule(change)], now: .zero)
        return values.enumerated().flatMap { second, value in
            if let value { machine.observe(reading(value, at: second), now: .seconds(second)) }
            machine.tick(now: .seconds(second))
            return exchange(&machine.changes, with: []).map { "\(second) \($0.text)" }
        }
    }

    @Test func `a spike is ignored, and the alarm ends only beyond the hysteresis`() {
        let changes = run([1, 5, 1, nil, nil, 2.5, 1, 3]) { ($0.below, $0.hysteresis, $0.hold) = (2, 1, .seconds(2)) }
        #expect(changes == ["4 ALARM r: a/t is 1 W, below 2", "7 cleared r: a/t is 3 W"])
    }

    @Test func `silence is noticed, also of a series that never came`() {
        #expect(
            run([nil, nil, nil, 1, nil, nil, 1]) { $0.silence = .seconds(1) } == [
                "2 ALARM r: no */t has appeared", "3 cleared r: no */t is missing any more",
                "5 ALARM r: a/t is silent for 1 s", "6 cleared r: a/t is 1 W",
            ])
    }

    @Test func `windows smooth values, and give the rate of change of a slow sensor too`() {
        #expect(
            run([0, 0, 9, 9, 0, 0]) { ($0.above, $0.window) = (5, .seconds(2)) }.map { $0.prefix(3) } == ["3 A", "5 c"])
        let changes = run([20, nil, nil, nil, 12, 12, 12]) {
            ($0.below, $0.window, $0.aggregate) = (-3.5, .seconds(2), .change)
        }
        #expect(
            changes == [
                "4 ALARM r: a/t has a change of -4 W in 2 s, below -3.5", "5 cleared r: a/t has a change of 0 W in 2 s",
            ])
    }

    @Test func `a restart and a handover send no command, and a peer's series is not silent`() {
        let rule = rule {
            ($0.above, $0.silence, $0.command, $0.clearCommand) = (5, .seconds(9), ["p", "on"], ["p", "off"])
        }
        var machine = AlarmMachine([rule], active: ["r: a/t", "gone: a/t"], now: .zero)
        machine.observe(reading(0, at: 0, origin: .recalled), now: .zero)
        machine.tick(now: .seconds(1))
        machine.observe(reading(6, at: 2), now: .seconds(2))
        machine.observe(reading(6, at: 3, origin: .peer), now: .seconds(3))
        machine.tick(now: .seconds(99))
        #expect(machine.changes.map(\.cause) == [.restart, .handover] && machine.changes.allSatisfy(\.command.isEmpty))
        #expect(machine.unclaimed == ["gone: a/t"])
    }

    @Test(arguments: [(true, [0.0, 0], ["off"]), (true, [4.5, 0], ["on", "off"]), (false, [4.5, 0], [])])
    func `who takes a series over ends the peer's alarm`(wasActive: Bool, values: [Double], verbs: [String]) {
        let rule = rule { ($0.above, $0.hysteresis, $0.command, $0.clearCommand) = (5, 1, ["p", "on"], ["p", "off"]) }
        var machine = AlarmMachine([rule], now: .zero)
        machine.observe(reading(6, at: 0, origin: .peer), now: .zero)
        for value in values { machine.observe(reading(value, at: 1), now: .seconds(1)) { wasActive && $0 == "r: a/t" } }
        #expect(machine.changes.compactMap(\.command.last) == verbs)
    }

    @Test func `alarms and their names are limited`() {
        var machine = AlarmMachine([rule { $0.above = 0 }], now: .zero)
        for index in 0...AlarmMachine.limit {
            machine.observe(reading(1, at: 0, String(repeating: "ü", count: 62) + "\(index)"), now: .zero)
        }
        let metrics = Set(machine.changes.map(\.metric))
        #expect(
            machine.isOverLimit && metrics.count == AlarmMachine.limit
                && metrics.allSatisfy { $0.utf8.count <= Limits.metricNameBytes })
    }

    @Test func `random histories agree with the definition`() {
        for seed in 0..<500 as Range<UInt64> {
            var random = SeededRandom(seed: seed)
            let (hold, margin) = (Int(random.next() % 4), Double(random.next() % 3))
            let values = (0..<40).map { _ in Double(random.next() % 10) }
            var isActive = false
            let expected = values.indices.filter { second in
                let next =
                    isActive
                    ? values[second] > 4 - margin
                    : second >= hold && values[second - hold...second].allSatisfy { $0 > 4 }
                return exchange(&isActive, with: next) != next
            }
            let changes = run(values) { ($0.above, $0.hysteresis, $0.hold) = (4, margin, .seconds(hold)) }
            #expect(changes.map { Int($0.prefix(while: \.isNumber)) } == expected, "seed \(seed)")
        }
    }
}

@Suite struct DerivationTests {
    @Test func `sums need all inputs, and only the gateway of the first computes them`() {
        let rules = [
            DerivedSeries(name: "s", function: .sum, inputs: ["a/t", "b/t"]),
            .init(name: "d", function: .difference, inputs: ["a/t", "b/t"]),
            .init(name: "p", function: .sum, inputs: ["b/t"]),
        ]
        var machine = DerivationMachine(rules, now: .zero)
        machine.observe(reading(0.3, at: 0))
        #expect(machine.tick(now: .seconds(10)).isEmpty)
        machine.observe(reading(0.1, at: 11, "b", origin: .peer))
        #expect(machine.tick(now: .seconds(20)).map(\.value) == [0.4, 0.2])
        #expect(machine.tick(now: .seconds(601)).isEmpty)
    }

    @Test func `energy continues from its total, and not through a gap`() {
        var machine = DerivationMachine([DerivedSeries(name: "e", function: .energy, inputs: ["a/t"])], now: .zero)
        machine.observe(Observation(Series(device: .derived, metric: "e"), .number(7), at: .zero, origin: .recalled))
        for (watts, second) in [(1000.0, 0), (6000, 360), (0, 9000)] { machine.observe(reading(watts, at: second)) }
        #expect(machine.tick(now: .seconds(9000)).map { "\($0.value) \($0.series.unit ?? "")" } == ["8.1 kWh"])
    }
}
