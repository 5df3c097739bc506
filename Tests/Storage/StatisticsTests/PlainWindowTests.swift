import Catalogue
import Environment
import Model
import Statistics
import Testing

/// A seeded history of many series, and its windows as a plain loop over the readings gives them.
private struct RandomHistory {
    struct Window: Equatable {
        let start: Int64
        let device: String
        let values: [Double]
    }

    private(set) var random: SeededRandom
    private(set) var readings: [Reading] = []
    /// Of the device `d0`.
    let leftOut: Range<Int64>

    /// The devices pause together, once for longer than a period of the statistics. Half of them change from W to kW.
    init(seed: UInt64, devices: Int) {
        random = SeededRandom(seed: seed)
        leftOut = 3 * hour..<7 * hour
        for start in [0, 300 * hour, 1500 * hour] {
            for device in 0..<devices {
                let isInKilowatts = start > 0 && device.isMultiple(of: 2)
                var time = start + .random(in: 0..<hour, using: &random)
                while time < start + 10 * hour {
                    let watts = Double(Int.random(in: 0..<9000, using: &random))
                    readings.append(
                        reading(
                            "d\(device)/power", .number(isInKilowatts ? watts / 1000 : watts), at: time,
                            unit: isInKilowatts ? "kW" : "W"))
                    time += .random(in: minute..<2 * hour, using: &random)
                }
            }
        }
    }

    /// The count, the least, the greatest and the mean, in watts.
    func windows(of length: Int64, in range: Range<Int64>) -> [Window] {
        var watts: [Int64: [String: [Double]]] = [:]
        for reading in readings {
            let time = reading.timestamp.wall.rawValue
            let device = reading.series.device.rawValue
            guard range.contains(time - newYear), device != "d0" || !leftOut.contains(time - newYear),
                let number = reading.value.asNumber
            else { continue }
            watts[time - time % length, default: [:]][device, default: []].append(
                reading.series.unit == "kW" ? number * 1000 : number)
        }
        return watts.sorted { $0.key < $1.key }.flatMap { start, devices in
            devices.sorted { $0.key < $1.key }.map { device, all in
                let values = [Double(all.count), all.min() ?? 0, all.max() ?? 0, all.reduce(0, +) / Double(all.count)]
                return Window(start: start, device: device, values: values.map(Self.rounded))
            }
        }
    }

    /// The factor is irrational, so that no mean lies halfway.
    static func rounded(_ number: Double) -> Double { (number * 1000 * .pi).rounded() }

    static func window(_ row: WindowRow) -> Window {
        let factor = row.identity.series.unit == "kW" ? 1000.0 : 1
        let values = [Aggregate.count, .min, .max, .mean].map {
            (row.value($0)?.asNumber ?? .nan) * ($0 == .count ? 1 : factor)
        }
        return Window(
            start: row.window.lowerBound.rawValue, device: row.identity.series.device.rawValue,
            values: values.map(rounded))
    }
}

@Suite struct PlainWindowTests {
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `windows equal a plain loop over the readings, with gaps, units, copies, a correction and unsaved hours`(
        seed: UInt64
    ) async throws {
        let history = RandomHistory(seed: seed, devices: 150)
        var random = history.random
        let board = try SummarizingBoard(segments: 32, seed: seed)
        board.catalogue.corrections = [
            Correction(
                .leaveOut, of: Series(device: DeviceID("d0"), metric: "power"),
                in: newYear + history.leftOut.lowerBound..<newYear + history.leftOut.upperBound, at: UnixTime(0))
        ]
        // The first part is saved, the second only summarized, and the last only in the ring.
        let cuts = [0, .random(in: 1000..<2500, using: &random), .random(in: 2500..<4000, using: &random)]
        for (part, (start, end)) in zip(cuts, cuts.dropFirst() + [history.readings.count]).enumerated() {
            try board.store(Array(history.readings[start..<end]))
            try board.store(Array(history.readings[start..<end].suffix(200)), copyOf: 70)
            if part < 2 { try await board.summarize() }
            if part == 0 { try await board.save() }
        }
        for (every, length) in [("25min", 25 * minute), ("1h", hour), ("5h", 5 * hour), ("1d", day)] {
            let range =
                Int64.random(in: 0..<5 * hour, using: &random)..<(.random(in: 1500..<1512, using: &random) * hour)
            let expected = history.windows(of: length, in: range)
            // The second list follows the values through time.
            for aggregates in ["count,min,max,mean", "count,min,max,mean,average"] {
                let query = try SummarizingBoard.query(every, aggregates, from: range.lowerBound, to: range.upperBound)
                let rows = try await board.rows(query, pageReadings: .random(in: 500..<5000, using: &random))
                let found = rows.filter { $0.count > 0 }.map(RandomHistory.window)
                #expect(found.count == expected.count && zip(found, expected).first(where: !=) == nil, "\(every)")
            }
        }
    }

    @Test func `hours without readings cost no pages, before or after those of many series`() async throws {
        let board = try SummarizingBoard(segments: 32)
        try board.store((0..<3000).map { reading("d\($0)/t", .number(1), at: 100 * hour) })
        try await board.summarize()
        try await board.save()
        #expect(try await board.rows(SummarizingBoard.query("1h", "mean,first")).count == 3000)
        #expect(board.pages <= 4)
    }
}
