import DiskSimulator
import Environment
import Model
import Simulator
import Testing

@testable import GatewayCore

@Suite("The newest readings and their last values")
struct LatestTests {
    @Test("A series has its last 24 values, oldest first, or as many as requested")
    func lastValues() {
        var table = LatestTable()
        for number in 0..<100 { table.note(reading("soil", .number(Double(number)), UInt64(number))) }
        #expect(history(table, "soil") == (76..<100).map(Float.init))
        #expect(table.entries(matching: [], values: 3).map(\.history) == [[97, 98, 99]])
        #expect(table.entries(matching: [], values: 0).map(\.history) == [[]])
        #expect(table.readings(matching: []).map(\.offset) == [Offset(99)])
    }

    @Test("The interval of a series is its longest recent gap, apart from one outage and from bursts")
    func interval() {
        var table = LatestTable()
        let intervals = [0, 1, 2, 3, 60, 125, 3725, 3785].map { (second: UInt64) in
            table.note(reading("soil", .number(1), second * 1_000_000))
            return table.entries(matching: [], values: 0)[0].interval
        }
        #expect(intervals == [nil, nil, nil, nil, nil, nil, .milliseconds(65_000), .milliseconds(65_000)])
    }

    @Test("Interleaved series keep their own values")
    func seriesApart() {
        var table = LatestTable()
        var random = SeededRandom(seed: 4)
        var expected: [String: [Float]] = [:]
        for step in 0..<2000 {
            let device = "d\(Int.random(in: 0..<40, using: &random))"
            expected[device, default: []].append(Float(step))
            table.note(reading(device, .number(Double(step)), UInt64(step)))
        }
        for (device, values) in expected { #expect(history(table, device) == Array(values.suffix(24))) }
        #expect(
            table.readings(matching: [Glob("d1?")]).map(\.reading.series.device.rawValue) == (10..<20).map { "d\($0)" })
    }

    @Test func `the removal of devices leaves the other series as they are`() {
        var table = LatestTable()
        var random = SeededRandom(seed: 5)
        var expected: [String: [Float]] = [:]
        for step in 0..<3000 {
            let devices = (0..<3).map { _ in "d\(Int.random(in: 0..<30, using: &random))" }
            if step.isMultiple(of: 7) {
                table.remove(Set(devices.map { DeviceID($0) }), of: nil)
                for device in devices { expected[device] = nil }
            } else {
                expected[devices[0], default: []].append(Float(step))
                table.note(reading(devices[0], .number(Double(step)), UInt64(step)))
            }
            #expect(table.count == expected.count)
            for device in devices {
                #expect(history(table, device) == Array(expected[device, default: []].suffix(24)))
                #expect(
                    table.readings(of: DeviceID(device)).map(\.series.device.rawValue)
                        == (expected[device] == nil ? [] : [device]))
            }
        }
    }

    @Test("Flags are 0 and 1, texts are left out, and numbers beyond the range of Float stay finite")
    func kinds() {
        var table = LatestTable()
        for (offset, value) in [Value.flag(true), .text("Online"), .flag(false), .number(1e300), .number(-1e300)]
            .enumerated()
        {
            table.note(reading("x", value, UInt64(offset)))
        }
        let most = Float.greatestFiniteMagnitude
        #expect(history(table, "x") == [1, 0, most, -most])
    }

    @Test("Values of earlier runs come first, and a value from both sources appears once")
    func recalled() {
        var table = LatestTable()
        table.recall(reading("a", .number(7), 7))
        for offset in 3..<9 { table.recall(reading("a", .number(Double(offset)), UInt64(offset))) }
        #expect(history(table, "a") == [3, 4, 5, 6, 7, 8])
        table.note(reading("a", .number(50), 50))
        table.recall(reading("a", .number(9), 9))
        #expect(history(table, "a") == [3, 4, 5, 6, 7, 8, 50])
        #expect(table.readings(matching: []).map(\.offset) == [Offset(50)])
    }

    @Test("Committed readings are in the table, and recalled ones after a restart")
    func throughTheCore() throws {
        let bench = try Bench(sinks: [])
        bench.submit(bench.readings(5), ticket: 1)
        bench.advance(by: .seconds(1))
        #expect(history(bench.core.latest, "d") == [0, 1, 2, 3, 4])
        try bench.restart(on: bench.disk.afterPowerCut { _ in false })
        #expect(bench.core.latest.readings(matching: []).isEmpty)
        for stored in bench.held() { bench.core.recall(stored) }
        #expect(history(bench.core.latest, "d") == [0, 1, 2, 3, 4])
    }

    @Test("Series beyond the limit are not shown, and the others are still updated")
    func limit() {
        var table = LatestTable()
        for number in 0...Limits.series { table.note(reading("d\(number)", .number(1), UInt64(number))) }
        #expect(table.readings(matching: []).count == Limits.series)
        #expect(table.entries(matching: [Glob("d\(Limits.series)")], values: 24).isEmpty)
        table.note(reading("d0", .number(2), 1 << 20))
        #expect(history(table, "d0") == [1, 2])
    }

    @Test func `a logger's reading of yesterday does not replace the value of an earlier boot`() {
        func stored(_ value: Double, boot: UInt64, second: Int64, isLogged: Bool) -> StoredReading {
            let timestamp = Timestamp(
                boot: BootID(high: 0, low: boot), uptime: Microseconds(5), wallOffset: Microseconds(second * 1_000_000),
                isTrusted: true)
            let reading = Reading(
                series: Series(device: DeviceID("a"), metric: "t"), timestamp: timestamp, value: .number(value),
                deviceTime: isLogged ? timestamp.wall : nil)
            return StoredReading(log: LogID(boot), offset: .zero, reading: reading)
        }
        var table = LatestTable()
        table.recall(stored(20, boot: 1, second: 90_000, isLogged: false))
        table.note(stored(-5, boot: 2, second: 3600, isLogged: true))
        #expect(history(table, "a") == [20])
    }

    private func history(_ table: LatestTable, _ device: String) -> [Float] {
        table.entries(matching: [Glob(device)], values: Limits.historyValues).first?.history ?? []
    }

    private func reading(_ device: String, _ value: Value, _ offset: UInt64) -> StoredReading {
        let timestamp = Timestamp(
            boot: BootID(high: 0, low: 1), uptime: Microseconds(Int64(offset)), wallOffset: Microseconds(0),
            isTrusted: true)
        let reading = Reading(series: Series(device: DeviceID(device), metric: "t"), timestamp: timestamp, value: value)
        return StoredReading(log: LogID(1), offset: Offset(offset), reading: reading)
    }
}

extension LatestTable {
    mutating func note(_ stored: StoredReading) { note(stored, now: MonotonicInstant(nanoseconds: 0)) }
}
