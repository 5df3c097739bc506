import ControlAPI
import GatewayCore
import GatewayStatus
import History
import Model
import Settings

/// The windows that a request asks for, and the lines of its answer.
struct WindowFormat: Sendable {
    let wish: WindowWish
    private let aggregates: [Aggregate]
    /// The steps of a single series do not repeat its name.
    private let namesSeries: Bool

    init(_ request: WindowRequest, of query: QueryRequest) throws(ControlError) {
        switch request {
        case .every(let length, let list, let name):
            guard let zone = name == nil ? ZoneFiles.local : name.flatMap(ZoneFiles.named) else {
                throw ControlError(
                    .badRequest, "time_zone= names no known zone", hint: "write one such as Europe/Berlin")
            }
            do {
                aggregates = try list.map(Aggregate.list) ?? Aggregate.usual
                wish = WindowWish(
                    try TimeWindows(length, zone: zone), of: SeriesSelection(query.globs), aggregates: aggregates,
                    isForCharts: false)
            } catch { throw ControlError(.badRequest, error.message) }
            namesSeries = true
        case .steps(let length, let series):
            aggregates = [.min, .max, .mean, .count]
            wish = WindowWish(
                TimeWindows(length: length, origin: query.since ?? Milliseconds(0)),
                of: SeriesSelection(query.globs, names: series), aggregates: aggregates, isForCharts: true)
            namesSeries = series.count > 1
        }
    }

    func lines(of table: WindowTable, owners: LogOwners) -> [UInt8] {
        var bytes: [UInt8] = []
        for (window, source, tally) in table.rows {
            var json = JSONWriter(reserving: 256)
            json.object { json in
                json.member("t", window.lowerBound.rawValue)
                if !wish.isForCharts { json.member("end_t", window.upperBound.rawValue) }
                if namesSeries { write(source, owners, to: &json) }
                for aggregate in aggregates {
                    json.key(aggregate.rawValue)
                    let value = tally.value(aggregate)
                    if let number = value?.asNumber, wish.isForCharts {
                        json.number(number)
                    } else if let value {
                        json.value(value)
                    } else {
                        json.null()
                    }
                }
            }
            bytes += json.bytes
            bytes.append(UInt8(ascii: "\n"))
        }
        return bytes
    }

    private func write(_ source: WindowTable.Source, _ owners: LogOwners, to json: inout JSONWriter) {
        json.member("device", source.series.device.rawValue)
        json.member("metric", source.series.metric)
        if let unit = source.series.unit { json.member("unit", unit) }
        guard let node = source.node else { return }
        json.member("gateway", owners[node].name)
        json.member("node", node.description)
    }
}
