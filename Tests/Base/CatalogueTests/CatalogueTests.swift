import Catalogue
import Model
import Testing

@Suite struct CatalogueTests {
    private func series(_ name: String, _ unit: String? = nil) -> Series {
        let parts = name.split(separator: "/").map(String.init)
        return Series(device: DeviceID(parts[0]), metric: parts[1], unit: unit)
    }

    @Test(
        arguments: [
            ("plug/ENERGY.Total", "kWh", "counter other"), ("plug/ENERGY.Today", "kWh", "resetting-counter other"),
            ("plug/ENERGY.Yesterday", "kWh", "held other"), ("plug/ENERGY.Power", "W", "sample main"),
            ("m/netEnergy", "kWh", "net-counter other"), ("p1/gas_1", "m³", "counter other"),
            ("tank/volume", "L", "sample other"), ("rainwater/volume", "L", "sample other"),
            ("coldwater/volume", "L", "counter other"), ("hotwater2/volume", "L", "counter other"),
            ("gaszaehler/volume", "m³", "counter other"), ("rainwatermeter/volume", "L", "counter other"),
            ("waterbutt/volume", "L", "sample other"), ("gasbottle/volume", "L", "sample other"),
            ("watermeter/volume", "L", "counter other"), ("m/total_liter_m3", nil, "counter other"),
            ("ws/dailyrainin", "in", "resetting-counter other"), ("ws/totalrainin", "in", "counter other"),
            ("ws/rainratein", "in/h", "sample other"), ("ws/hourlyrainin", "in", "sample other"),
            ("ws/winddir", "°", "angle other"),
            ("blind/tilt", "°", "sample other"), ("bed/battery", "%", "sample diagnostic"),
            ("inverter/battery_power", "W", "sample main"),
            ("bed/linkquality", nil, "sample diagnostic"), ("trv/external_temperature_input", "°C", "sample other"),
            ("drain/level", "mm", "sample main"),
        ] as [(String, String?, String)])
    func `name and unit suggest a kind and a role`(name: String, unit: String?, expected: String) {
        let meaning = SeriesMeaning(of: series(name, unit))
        #expect("\(meaning.kind.rawValue) \(meaning.role.rawValue)" == expected)
    }

    @Test(
        arguments: [
            (41, "°F", "°C", 5), (12_000, "Wh", "kWh", 12), (1.5, "m³", "l", 1500), (-40, "°C", "°F", -40),
            (36, "km/h", "m/s", 10),
        ] as [(Double, String, String, Double)])
    func `compatible units convert without noise`(number: Double, from: String, to: String, expected: Double) {
        #expect(UnitConversion(from: from, to: to)?(number) == expected)
    }

    @Test func `other units do not convert`() {
        for (from, to) in [("W", "Wh"), (nil, "W"), ("%", "°C"), ("mW", "mV")] as [(String?, String)] {
            #expect(UnitConversion(from: from, to: to) == nil)
        }
    }

    @Test func `a rule outranks a declaration, which outranks a guess, and a successor inherits both`() {
        var catalogue = Catalogue(gateway: "north")
        let (old, new) = (series("old/energy", "kWh"), series("new/energy", "kWh"))
        catalogue.declarations.declare(
            ["energy": SeriesTraits(kind: .netCounter, role: .main)], of: .init(old.device, board: nil),
            at: UnixTime(1))
        #expect(catalogue.meaning(of: old, on: nil).meaning.kind == .netCounter)
        catalogue.configured = { $0.device == old.device ? SeriesTraits(kind: .held) : SeriesTraits() }
        catalogue.names[old.device] = Catalogue.Names(device: "Barn", metrics: [:])
        #expect(catalogue.meaning(of: new, on: nil).meaning.kind == .counter)
        catalogue.retirements = Retirements([old.device: Retirement(at: UnixTime(2), successor: new.device)])
        let meaning = catalogue.meaning(of: new, on: nil).meaning
        #expect(meaning.kind == .held && meaning.role == .main && catalogue.title(of: new, on: nil) == "Barn, energy")
        #expect(catalogue.resolvingNames(in: [Glob("Barn/e*")]).map(\.pattern) == ["Barn/e*", "new/e*", "old/e*"])
    }

    @Test func `the later declaration holds on all gateways, also one that takes a trait back`() throws {
        let key = Declarations.Key(DeviceID("meter"), board: nil)
        var traits = SeriesTraits(kind: .counter, quantity: "water")
        (traits.name, traits.rollover, traits.longestHold) = ("a=b", 6553.6, .seconds(90))
        var north = Declarations()
        north.declare(["a": traits, "b": traits], of: key, at: UnixTime(100))
        var south = try Declarations(encoded: north.encoded)
        #expect(south[key, "a"] == traits)
        south.declare(["a": SeriesTraits()], of: key, at: UnixTime(5))
        let earlier = north
        north.merge(south)
        south.merge(earlier)
        #expect(north.encoded == south.encoded && north[key, "a"] == nil && north[key, "b"] == traits)
        for length in 0..<north.encoded.count {
            #expect(throws: (any Error).self) { try Declarations(encoded: Array(north.encoded.prefix(length))) }
        }
    }

    @Test func `a circle of replacements has an end`() {
        let (one, other) = (DeviceID("a"), DeviceID("b"))
        let retirements = Retirements([
            one: Retirement(at: UnixTime(1), successor: other),
            other: Retirement(at: UnixTime(2), successor: one),
        ])
        #expect(retirements.successors(of: one) == [other] && retirements.predecessors(of: one) == [other])
    }
}
