import Catalogue
import Environment
import LogFormat
import Model
import RingLog
import Seeds
import Statistics
import Testing

/// A seeded history of a board with a small ring. After each event, its answers must equal those from all readings that
/// it ever had.
private final class RandomSite {
    private(set) var board: SummarizingBoard
    private var random: SeededRandom
    private var all: [Reading] = []
    private var time: Int64 = 0
    private var meter = 5000.0
    private var rain = 0.0
    private var delayed: [Reading] = []
    private var writer: UInt64?
    private(set) var exactRows = 0
    private(set) var approximateRows = 0
    private(set) var hasEvicted = false

    init(seed: UInt64) throws {
        random = SeededRandom(seed: seed)
        board = try SummarizingBoard(seed: seed)
    }

    private func number(_ range: Range<Int64>) -> Int64 { Int64.random(in: range, using: &random) }
    private func chance(_ count: Int64) -> Bool { number(0..<count) == 0 }

    private func nextReading() -> Reading {
        time += 1 + (chance(400) ? number(0..<30 * hour) : number(0..<40_000))
        let quality: Quality = chance(300) ? .bad : .good
        switch number(0..<12) {
        case 0: return reading("door/open", .flag(chance(2)), at: time, quality: quality)
        case 1: return reading("wind/direction", .number(Double(number(0..<360))), at: time, unit: "°")
        case 2:
            return reading(
                "pump/power", .number(chance(2) ? 0 : Double.random(in: 0...900, using: &random)), at: time, unit: "W")
        case 3:
            rain = chance(40) ? 0 : rain + Double(number(0..<3))
            return reading("sky/rain_today", .number(rain / 10), at: time, unit: "mm")
        case 4..<8:
            meter = chance(500) ? Double(number(0..<3) * number(0..<9000)) : meter + Double(number(0..<9))
            let glitch = chance(60) ? [0, 6.5e7, meter - 1, meter + 300][Int(number(0..<4))] : meter
            return reading("meter/energy", .number(glitch / 10), at: time, unit: "kWh", quality: quality)
        default:
            return reading("air/t", .number(Double(number(-50..<250)) / 10), at: time, unit: "°C", quality: quality)
        }
    }

    private func store(_ readings: [Reading]) throws {
        try board.store(readings, copyOf: writer)
        all += readings
    }

    func happen() async throws {
        switch number(0..<12) {
        case 0: try await board.cutPower()
        case 1, 2: writer = chance(2) ? nil : UInt64(number(70..<73))
        case 3 where chance(3):
            // The board is replaced. The new one gets the hours, and some of the last readings as copies.
            try await board.summarize()
            let new = try SummarizingBoard(seed: random.next())
            try new.store(all.suffix(3000), copyOf: 99)
            try await new.summarize(rounds: Int(number(0..<5)))
            try await new.fetch(from: board)
            try await new.save()
            board = new
        default:
            // Late readings arrive with the next batch, so the ring still has their hours.
            let readings = (0..<number(1..<2500)).map { _ in nextReading() }
            let late = chance(3) ? Set(readings.indices.suffix(300).filter { _ in chance(10) }) : []
            try store(
                readings.indices.filter { !late.contains($0) }.map { readings[$0] }
                    + exchange(&delayed, with: late.sorted().map { readings[$0] }))
        }
        try await board.summarize(rounds: chance(3) ? Int(number(0..<3)) : .max)
        hasEvicted = hasEvicted || board.ring.statistics.readingsHeld < all.count / 2
        #expect(board.missedReadings == 0)
    }

    func compare() async throws {
        let isWhole = !chance(3)
        let unit = isWhole ? hour : 1
        let from = number(0..<time / unit + 1) * unit
        let to = from + number(1..<8 * day / unit) * unit
        let limits = isWhole ? ValueLimits() : ValueLimits(above: 8, below: 2)
        let aggregates = Aggregate.allCases.filter { !isWhole || ![.timeAbove, .timeBelow].contains($0) }
        let every = (isWhole ? ["1h", "5h", "1d", "1 month"] : ["25min", "1h", "100min", "1d"])[Int(number(0..<4))]
        let query = try SummarizingBoard.query(
            every, aggregates.map(\.rawValue).joined(separator: ","), from: from, to: to, now: time + hour,
            limits: limits)
        let rows = try await board.rows(query, pageReadings: chance(2) ? 500 : 1 << 17)
        let expected = Dictionary(uniqueKeysWithValues: fromReadings(query).map { (Self.name($0), $0) })
        if isWhole { #expect(rows.map(Self.name) == expected.keys.sorted()) }
        for row in rows {
            guard !row.isApproximate else {
                #expect(!isWhole, "\(Self.name(row)) needs only whole hours")
                approximateRows += 1
                continue
            }
            let other = try #require(expected[Self.name(row)])
            exactRows += 1
            for aggregate in aggregates {
                let (found, wanted) = (row.value(aggregate)?.asNumber ?? .pi, other.value(aggregate)?.asNumber ?? .pi)
                #expect(
                    abs(found - wanted) <= 1e-6 + 1e-10 * abs(wanted),
                    "\(aggregate) of \(Self.name(row)), every \(every)")
            }
        }
    }

    /// `first` makes the second query go through the cursors of the series.
    func checkThatPlainAggregatesAgree() async throws {
        var random = random
        let from = Int64.random(in: 0...time, using: &random)
        let to = from + .random(in: 1..<8 * day, using: &random)
        let every = ["25min", "1h", "100min", "1d"][.random(in: 0..<4, using: &random)]
        var answers: [[String]] = []
        for list in ["mean,min,max,count", "mean,min,max,count,first"] {
            let rows = try await board.rows(SummarizingBoard.query(every, list, from: from, to: to, now: time + hour))
            answers.append(
                rows.map {
                    "\(Self.name($0)) \(Aggregate.usual.map($0.value)) \($0.count) \($0.storer) \($0.isApproximate)"
                })
        }
        #expect(answers[0].count == answers[1].count && zip(answers[0], answers[1]).first(where: !=) == nil)
    }

    private static func name(_ row: WindowRow) -> String { "\(row.window.lowerBound.rawValue) \(row.identity.series)" }

    private func fromReadings(_ query: WindowQuery) -> [WindowRow] {
        var engine = WindowEngine(query)
        for (series, readings) in Dictionary(grouping: all, by: \.series) {
            let points = readings.map {
                Point(
                    time: $0.timestamp.wall, value: $0.value, isBad: $0.quality == .bad, storer: NodeID(high: 0, low: 0)
                )
            }
            let meaning = SeriesMeaning(of: series, isNumber: series.unit != nil)
            engine.add(
                points.sorted { $0.time < $1.time },
                of: SeriesDescription(SeriesIdentity(series, board: nil), meaning: meaning))
        }
        engine.endPage(at: nil)
        return Array(sequence(state: engine) { engine in [engine.nextRows()].first { !$0.isEmpty } }.joined())
    }

    func checkThatHoursAddUp() async throws {
        let start = number(0..<time / day + 1) * day
        for aggregate in [Aggregate.increase, .timeOn, .starts] {
            var parts: [Double?] = []
            for first in stride(from: start, to: start + day, by: Int(6 * hour)) {
                parts += try await board.numbers("1h", aggregate, of: "meter", from: first, to: first + 6 * hour)
            }
            let whole = try await board.numbers("1d", aggregate, of: "meter", from: start, to: start + day)
            #expect(abs(parts.reduce(0) { $0 + ($1 ?? 0) } - whole.reduce(0) { $0 + ($1 ?? 0) }) < 1e-6, "\(aggregate)")
        }
    }
}

@Suite struct EqualSummaryTests {
    @Test(arguments: seeds(1...6))
    func `summaries answer as the readings do, through late readings, takeovers, power cuts, eviction and new boards`(
        seed: UInt64
    ) async throws {
        let site = try RandomSite(seed: seed)
        for round in 0..<90 {
            try await site.happen()
            if round % 3 == 2 { try await site.compare() }
            if round % 3 == 0 { try await site.checkThatPlainAggregatesAgree() }
            if round % 15 == 14 { try await site.checkThatHoursAddUp() }
        }
        #expect(site.hasEvicted && site.exactRows > 1000)
    }
}
