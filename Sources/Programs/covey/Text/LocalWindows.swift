import Catalogue
import Console
import Model
import Settings
import Statistics

/// Computes windows from readings where no gateway does that: for the ring of a stopped gateway, for an older one, and
/// for a time zone without a name. It knows the meaning of a series only by its name and unit.
struct LocalWindows {
    /// Of the time before and after the range, which tells what holds at its start, and how a counter goes on.
    static let context = Duration.seconds(2 * 86_400)
    private static let batch = 4096
    /// Those of a dozen full gateways.
    private static let seriesLimit = 12 * Limits.series

    /// Readings that came after a later one had been used.
    private(set) var late = 0

    private let choice: AggregateChoice
    private let zone = ZoneFiles.local
    private var engine: WindowEngine
    private var points: [WindowSeries: [Point]] = [:]
    private var descriptions: [WindowSeries: SeriesDescription] = [:]
    private var names: [SeriesIdentity: WindowSeries] = [:]
    private var waiting = 0
    private var newest = UnixTime(.min)
    private var used = UnixTime(.min)

    init(_ query: WindowQuery) {
        choice = query.choice
        engine = WindowEngine(query)
    }

    /// Readings must come in the order of time. `line` gets the rows that are complete, as a gateway would write them.
    mutating func add(_ reading: ReadingRow, _ line: (ArraySlice<UInt8>) throws -> Void) throws {
        // Two gateways may date readings of an unsynchronized clock differently.
        guard reading.time >= used else { return late += 1 }
        if waiting >= Self.batch, reading.time > newest { try flush(until: reading.time, line) }
        let series = WindowSeries(reading)
        let value = Value(reading.value)
        if descriptions[series] == nil { try describe(series, like: value) }
        let storer = NodeID(high: 0, low: 0)
        let quality = Quality.allCases.first { $0.jsonName == reading.quality } ?? .good
        let origin = Levels.Origin(of: quality, from: DeviceID(reading.device))
        points[series, default: []].append(
            Point(time: reading.time, value: value, isBad: quality == .bad, origin: origin, storer: storer))
        newest = max(newest, reading.time)
        waiting += 1
    }

    private mutating func describe(_ series: WindowSeries, like value: Value) throws(Failure) {
        guard descriptions.count < Self.seriesLimit else {
            throw Failure(.unhealthy, "there are more than \(Self.seriesLimit) series: select fewer with a pattern")
        }
        let name = Series(device: DeviceID(series.device), metric: series.metric, unit: series.unit)
        let identity = SeriesIdentity(name, board: series.node + series.gateway)
        let isNumber = if case .number = value { true } else { false }
        var description = SeriesDescription(identity, meaning: SeriesMeaning(of: name, isNumber: isNumber))
        description.zone = zone
        descriptions[series] = description
        names[identity] = series
    }

    /// - Parameter time: `nil` after the last reading.
    mutating func flush(until time: UnixTime?, _ line: (ArraySlice<UInt8>) throws -> Void) throws {
        for (series, points) in exchange(&points, with: [:]) {
            if let description = descriptions[series] {
                engine.add(points.sorted { $0.time < $1.time }, of: description)
            }
        }
        waiting = 0
        used = time ?? used
        engine.endPage(at: time)
        while case let rows = engine.nextRows(), !rows.isEmpty {
            for row in rows { try line(json(row)[...]) }
        }
    }

    private func json(_ row: WindowRow) -> [UInt8] {
        let series = names[row.identity]
        let texts = [
            ("device", series?.device), ("metric", series?.metric), ("unit", series?.unit),
            ("gateway", series?.gateway),
            ("node", series?.node),
        ]
        var json = JSONWriter(reserving: 256)
        json.object { json in
            for (name, time) in [("t", row.window.lowerBound), ("end_t", row.window.upperBound)] {
                json.key(name)
                json.integer(time.rawValue)
            }
            for case (let name, let text?) in texts {
                json.key(name)
                json.string(text)
            }
            row.writeValues(choice, to: &json)
        }
        return json.bytes
    }
}

extension Value {
    init(_ json: JSONValue) {
        if case .flag(let flag) = json {
            self = .flag(flag)
        } else if let number = json.double, number.isFinite {
            self = .number(number)
        } else {
            self = .text(json.plain)
        }
    }
}
