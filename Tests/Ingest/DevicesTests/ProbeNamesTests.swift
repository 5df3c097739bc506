import Decoders
import Devices
import Environment
import Model
import Seeds
import Testing

/// A Tasmota with DS18B20 probes. Each probe's temperature is its place in the alphabet, so that values show their
/// probe.
@Suite struct ProbeNamesTests {
    private static let day: Int64 = 86_400_000

    private var device = StoringDevice(.tasmota)

    /// Sends the probes with these one-letter ids. Returns the number in each stored name with its probe, as in `1A
    /// 2B`.
    @discardableResult
    private mutating func send(_ ids: String, retained: Bool = false, within wrapper: String? = nil) -> String {
        let members = ids.utf8.enumerated().map { place, id in
            let name = ids.count == 1 ? "DS18B20" : "DS18B20-\(place + 1)"
            return #""\#(name)":{"Id":"0316\#(UnicodeScalar(id))","Temperature":\#(id - 64)}"#
        }
        let payload = "{\((members + [#""TempUnit":"C""#, #""Switch1":"ON""#]).joined(separator: ","))}"
        device.send(wrapper.map { #"{"\#($0)":\#(payload)}"# } ?? payload, topic: "tele/d/SENSOR", retained: retained)
        return device.outcome.readings.compactMap { reading in
            guard case .number(let value) = reading.value else { return nil }
            return
                "\(reading.series.metric.drop { $0 != "-" }.dropFirst().prefix(while: \.isNumber))\(UnicodeScalar(UInt8(value) + 64))"
        }.joined(separator: " ")
    }

    private var missing: [String] { device.probes.update(DeviceID("d")) { $0.missing(at: device.now).map(\.series) } }

    private var replacements: Int {
        device.outcome.notices.count { if case .probeReplaced = $0 { true } else { false } }
    }

    private func change(_ body: (inout ProbeRecord) -> Void) { device.probes.update(DeviceID("d"), body) }

    @Test func `the saved record keeps its form`() throws {
        let saved =
            #"{"series":{"DS18B20-1":["0316A","m",1798502400000],"DS18B20-2":["0316B","p"],"x":[null,"s",5]},"#
            + #""replaced":["0316C"]}"#
        let record = try #require(ProbeRecord(json: saved))
        #expect(record.json == saved && record.entries.map(\.id) == ["0316A", "0316B", nil])
        #expect(record.missing(at: UnixTime(1_798_502_400_001)).map(\.series) == ["DS18B20-1"])
    }

    @Test mutating func `the last probe keeps its series, and the other is missing`() {
        send("AB")
        #expect(send("A") == "1A" && missing == ["DS18B20-2"] && device.ends == ["DS18B20-2.Temperature"])
        #expect(send("AB") == "1A 2B" && missing.isEmpty)
    }

    @Test mutating func `an added probe takes no series, wherever it sorts`() {
        send("B")
        #expect(send("AB") == "1A B")
        #expect(send("ABC") == "1A B 3C" && send("ABCD") == "1A B 3C 4D" && missing.isEmpty)
    }

    @Test mutating func `neither a reload nor a restart accepts a new order`() {
        send("ABC")
        send("BC")
        device.state.adopt(DevicePolicy(), now: start)
        #expect(send("BC") == "2B 3C")
        device.restart()
        #expect(missing == ["DS18B20-1"] && send("BC") == "2B 3C")
    }

    @Test mutating func `the only new probe continues the only missing one, with one notice`() {
        send("BC")
        send("B")
        device.milliseconds += 6 * Self.day
        #expect(send("AB") == "2A 1B" && replacements == 1 && missing.isEmpty)
        #expect(send("AB") == "2A 1B" && device.outcome.notices.isEmpty)
        #expect(send("ABC") == "2A 1B 3C", "a replaced probe starts a new series")
    }

    @Test mutating func `a replaced probe replaces no other`() {
        send("AB")
        send("AC")
        #expect(send("BC") == "3B 2C" && missing == ["DS18B20-1"])
    }

    @Test(arguments: [("ABC", "AD", "1A 4D"), ("AB", "ACD", "1A 4C 3D"), ("AB", "CD", "3C 4D")])
    mutating func `several changes replace nothing`(before: String, after: String, stored: String) {
        send(before)
        #expect(send(after) == stored && replacements == 0)
    }

    @Test mutating func `a missing probe is a fault, and can be replaced, for a week`() {
        send("AB")
        send("A")
        device.milliseconds += 7 * Self.day
        #expect(missing.isEmpty && send("AC") == "1A 3C")
    }

    @Test mutating func `the week begins when a probe is missed, however long its device was off`() {
        send("A")
        device.milliseconds += 9 * Self.day
        device.restart()
        #expect(send("B") == "B" && replacements == 1)
    }

    @Test mutating func `the only probe is missing once no period can be longer`() {
        send("A")
        for minutes: Int64 in [5, 55, 15] {
            #expect(missing.isEmpty)
            device.milliseconds += minutes * 60_000
            send("")
        }
        #expect(missing == ["DS18B20"] && send("B") == "B")
    }

    @Test mutating func `the owner assigns, exchanges and dismisses probes`() {
        send("AB")
        send("CD")
        change { $0.assign("0316D", to: "DS18B20-1") }
        #expect(send("CD") == "3C 1D" && missing == ["DS18B20-2"])
        change { $0.dismiss("0316B") }
        #expect(missing.isEmpty)
        change { $0.assign("0316C", to: "DS18B20-1") }
        #expect(send("CD") == "1C 3D" && send("CDE") == "1C 3D 5E")
    }

    @Test mutating func `a stored id keeps its newest name, and its absence is no fault`() {
        for (name, id) in [("DS18B20", "A"), ("DS18B20-1", "A"), ("DS18B20-2", "B"), ("DS18B20-3", "C")] {
            device.store(name + ".Id", .text("0316" + id))
            device.store(name + ".Temperature", .number(1))
        }
        device.store("DS18B20.Id", .text("0316A"), quality: .bad)
        #expect(send("AC") == "1A 3C" && missing.isEmpty)
    }

    @Test mutating func `a retained message changes nothing`() {
        send("AB")
        send("BC", retained: true)
        #expect(missing.isEmpty && device.state.retainedReadings.isEmpty && send("AB") == "1A 2B")
    }

    @Test mutating func `paths and value rules follow the probe`() {
        device.settings.paths = (1...2).map { PathSetting(path: "DS18B20-\($0).Temperature", metric: "t-\($0)") }
        device.rules = [ValueRule("t-2")]
        device.rules[0].offset = 10
        #expect(send("ABC") == "1A 2L")
        device.restart()
        #expect(send("BC") == "2L" && device.ends == ["t-1"])
    }

    @Test mutating func `the answer to a status request has the same names`() {
        send("AB")
        #expect(send("B", within: "StatusSNS") == "2B")
    }

    @Test mutating func `numbered members of any JSON keep their probes`() {
        device = StoringDevice()
        let (room, boiler) = (
            #"{"id":"28-0000-0000-0001-5F","temp":"23.2"}"#, #"{"id":"28-0000-0000-0002-8B","temp":"61.5"}"#
        )
        device.send(#"{"sensor1":\#(room)}"#)
        #expect(device.send(#"{"sensor2":\#(boiler)}"#).last == "sensor2.temp=61.5" && missing.isEmpty)
        #expect(device.send(#"{"sensor1":\#(boiler)}"#).last == "sensor2.temp=61.5" && missing == ["sensor1"])
    }

    @Test(arguments: seeds(1...200))
    mutating func `no value enters the series of another probe that is present`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        if Bool.random(using: &random) { device.kind = .json }
        var unused = "ABCDEFGHIJKLMNOPQRSTUVWXYZ".shuffled(using: &random)
        var plugged = Set([unused.removeLast()])
        var failed: Set<Character> = []
        var owners: [Substring: Character] = [:]
        for _ in 0..<40 {
            for _ in 0..<Int.random(in: 0...2, using: &random) {
                switch Int.random(in: 0..<6, using: &random) {
                case 0, 1:
                    failed.formUnion(
                        plugged.sorted().randomElement(using: &random).flatMap { plugged.remove($0) }.map { [$0] } ?? []
                    )
                case 2:
                    plugged.formUnion(
                        failed.sorted().randomElement(using: &random).flatMap { failed.remove($0) }.map { [$0] } ?? [])
                case 3: plugged.formUnion(unused.popLast().map { [$0] } ?? [])
                case 4: device.restart()
                default: device.milliseconds += Int64.random(in: 0..<5 * Self.day, using: &random)
                }
            }
            let stored = send(String(plugged.sorted())).split(separator: " ").map { ($0.dropLast(), $0.last!) }
            #expect(stored.map(\.1) == plugged.sorted() && Set(stored.map(\.0)).count == stored.count)
            for (series, probe) in stored {
                #expect(owners[series].map { $0 == probe || !plugged.contains($0) } ?? true)
                #expect(owners.first { $0.value == probe }.map { $0.key == series } ?? true, "it has left its series")
                owners[series] = probe
            }
        }
    }
}
