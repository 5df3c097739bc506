import Model
import Rules
import Testing

@Suite struct DerivationTests {
    private static let energy = DerivedSeries(name: "e", function: .energy, inputs: ["air/t"])

    @Test func `sums need all inputs, and without a site only the gateway of the first computes them`() {
        let derived = [
            DerivedSeries(name: "s", function: .sum, inputs: ["air/t", "b/t"]),
            .init(name: "d", function: .difference, inputs: ["air/t", "b/t"]),
            .init(name: "p", function: .sum, inputs: ["b/t"]),
        ]
        var rules = LoneRules(derived: derived, isSite: false)
        rules.leaveToPeer("b")
        rules.store(rules.reading(0.3))
        rules.run(11)
        #expect(rules.derived.isEmpty)
        rules.copy(rules.reading(0.1, of: "b"))
        rules.run(9)
        #expect(rules.derived == [0.4, 0.2])
        rules.run(700)
        let count = rules.derived.count
        rules.run(20)
        #expect(rules.derived.count == count)
    }

    @Test(arguments: [false, true])
    func `mean, minimum and maximum use the inputs that are current`(isSite: Bool) {
        let derived = [DerivedSeries.Function.mean, .min, .max].map { function in
            var series = DerivedSeries(name: function.rawValue, function: function, inputs: ["a/t", "b/t", "c/t"])
            series.maximumAge = .seconds(15)
            return series
        }
        var rules = LoneRules(derived: derived, isSite: isSite)
        rules.run(10, ["a": 1, "b": 2, "c": 6])
        rules.run(20, ["b": 2, "c": 6])
        #expect(rules.derived == [3, 1, 6, 3, 1, 6, 4, 2, 6])
        #expect(rules.machine.conditions.first?.text == "derived mean has no current value of a/t")
    }

    @Test func `after a start, a mean waits a minute for all inputs`() {
        var rules = LoneRules(derived: [DerivedSeries(name: "m", function: .mean, inputs: ["a/t", "b/t"])])
        rules.run(59, ["a": 10])
        #expect(rules.derived.isEmpty)
        rules.run(1, ["a": 10])
        #expect(rules.derived == [10])
    }

    @Test func `without a site, a mean stays with its gateway when a peer has the first input`() {
        var rules = LoneRules(
            derived: [DerivedSeries(name: "m", function: .mean, inputs: ["a/t", "b/t"])], isSite: false)
        rules.leaveToPeer("a")
        rules.copy(rules.reading(10, of: "a"))
        rules.run(10, ["b": 20])
        #expect(rules.derived == [15])
    }

    @Test func `an alarm that ends as its probe has died says so`() {
        var rule = AlarmRule(name: "warm", series: "derived/m")
        rule.above = 8
        var rules = LoneRules(
            alarms: [rule], derived: [DerivedSeries(name: "m", function: .max, inputs: ["a/t", "b/t"])])
        rules.run(10, ["a": 12, "b": 3])
        rules.store(rules.stored[0], rules.reading(0, of: "a", quality: .bad))
        rules.run(20, ["b": 3])
        rules.store(rules.stored[rules.stored.count - 1])
        #expect(rules.log.last == "30 cleared warm: derived/m is 3 °C, and lacks an input")
    }

    @Test(arguments: [DerivedSeries.Function.mean, .sum])
    func `inputs that measure different things give no mean, and a sum without a unit`(function: DerivedSeries.Function)
    {
        var rules = LoneRules(derived: [DerivedSeries(name: "m", function: function, inputs: ["a/t", "b/t"])])
        rules.store(rules.reading(20, of: "a"), rules.reading(68, of: "b", unit: "W"))
        rules.run(20)
        #expect(
            Set(rules.derived) == (function == .sum ? [88] : []) && rules.stored.allSatisfy { $0.series.unit == nil })
        #expect(rules.conditions == [function == .sum ? "input-unusable" : "input-missing"])
    }

    @Test func `inputs are converted to the unit of the first, also when that has died`() {
        var rules = LoneRules(derived: [DerivedSeries(name: "m", function: .mean, inputs: ["a/t", "b/t"])])
        rules.store(rules.reading(10, of: "a"), rules.reading(68, of: "b", unit: "°F"))
        rules.run(10)
        rules.store(rules.reading(0, of: "a", quality: .bad))
        rules.run(20)
        #expect(rules.derived == [15, 15, 20] && rules.stored.last?.series.unit == "°C")
    }

    @Test(arguments: [DerivedSeries.Function.mean, .sum])
    func `a control does not act on the last result of inputs that have ended`(function: DerivedSeries.Function) {
        var control = LoneRules.thermostat
        control.series = "derived/d"
        var rules = LoneRules(
            controls: [control], derived: [DerivedSeries(name: "d", function: function, inputs: ["air/t"])])
        rules.run(10, at: 10)
        rules.store(rules.stored.filter { $0.series.device == .derived }[0], rules.reading(0, quality: .bad))
        rules.run(20)
        #expect(rules.switchings == ["10 heater on", "25 heater off"])
    }

    @Test func `a gateway without peers adds no energy for the time in which it is frozen`() {
        var rules = LoneRules(derived: [Self.energy])
        rules.store(rules.reading(3600, unit: "kW"))
        rules.run(20)
        rules.freeze(for: 100)
        rules.store(rules.reading(0, unit: "kW"))
        rules.run(20)
        #expect(rules.derived.last == 20)
    }

    @Test(arguments: [false, true])
    func `energy continues from its total, and not through a gap`(isSite: Bool) {
        var ring = RingSnapshot()
        let total = SiteSeries(Series(device: .derived, metric: "e", unit: "kWh"))
        ring.latest = [
            RingSnapshot.Entry(total, .number(7), quality: .good, time: UnixTime(0))
        ]
        var rules = LoneRules(derived: [Self.energy], isSite: isSite, ring: ring)
        for (watts, seconds) in [(1000.0, 360), (6000, 1000), (0, 10)] {
            rules.store(rules.reading(watts, unit: "W"))
            rules.run(seconds)
        }
        #expect(rules.derived.last == 8.3 && rules.stored.last?.series.unit == "kWh")
    }

    @Test func `a gateway that has left its site continues the total of its ring`() {
        var rules = LoneRules(derived: [Self.energy])
        rules.store(rules.reading(3600, unit: "kW"))
        rules.run(70)
        rules.reload { $0.isSite = false }
        let total = SiteSeries(Series(device: .derived, metric: "e", unit: "kWh"))
        rules.ring.latest = [
            RingSnapshot.Entry(total, .number(500), quality: .good, time: UnixTime(0))
        ]
        rules.restart()
        rules.store(rules.reading(0, unit: "kW"))
        rules.run(10)
        #expect(rules.derived.last == 500)
    }

    @Test func `a clock that is behind does not make an earlier power the last one`() {
        var ring = RingSnapshot()
        let power = SiteSeries(Series(device: DeviceID("air"), metric: "t", unit: "kW"))
        ring.latest = [(3600, 1_000_000), (0, 2_000_000)].map {
            RingSnapshot.Entry(power, .number($0), quality: .good, time: UnixTime($1))
        }
        var rules = LoneRules(derived: [Self.energy], ring: ring)
        rules.run(10)
        #expect(rules.derived == [0])
    }

    @Test(arguments: ["air", "door"]) func `an unreadable device is notified if it is a meter`(device: String) {
        var rules = LoneRules(derived: [Self.energy])
        rules.run(70, conditions: [Condition(.deviceUnreadable, device, "no message can be read")])
        #expect(rules.states() == (device == "air" ? ["active"] : []))
    }

    @Test(arguments: [true, false])
    func `without a site, the holder of the duty counts the energy of a shared broker's meter`(holdsDuty: Bool) {
        var rules = LoneRules(derived: [Self.energy], isSite: false)
        rules.shareBroker(holdsDuties: holdsDuty)
        rules.copy(rules.reading(3600, unit: "kW"), isPrivate: false)
        rules.run(10)
        #expect(rules.derived == (holdsDuty ? [10] : []))
    }

    @Test func `energy stops when the meter is unreachable`() {
        var rules = LoneRules(derived: [Self.energy])
        rules.store(rules.reading(3600, unit: "kW"))
        rules.run(5)
        rules.step(.inputs([.unreachable(DeviceID("air"), rules.timestamp)]))
        rules.run(60)
        rules.store(rules.reading(0, unit: "kW"))
        rules.run(10)
        #expect(rules.derived == [5])
    }
}
