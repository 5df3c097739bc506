import Model
import Statistics

/// The aggregates of one series in one window.
struct WindowLine {
    let window: Range<UnixTime>
    let series: WindowSeries
    let values: [(aggregate: Aggregate, value: JSONValue?)]
    /// The line as the gateway has written it.
    let json: [UInt8]

    static func csvHeader(_ aggregates: [Aggregate]) -> String {
        (["time", "t", "end_t", "device", "metric", "unit", "gateway", "node"] + aggregates.map(\.rawValue))
            .joined(separator: ",")
    }

    /// Like ``ReadingRow/csv``. `time` and `t` are the start of the window.
    var csv: String {
        let start = window.lowerBound
        let names = [series.device, series.metric, series.unit ?? "", series.gateway, series.node]
        let fields = values.map { $0.value?.string.map(Escaped.formula) ?? $0.value?.plain ?? "" }
        return
            ([start.iso8601, String(start.rawValue), String(window.upperBound.rawValue)]
            + names.map(Escaped.formula) + fields)
            .map { Escaped.csv($0) }.joined(separator: ",")
    }

    /// Like ``ReadingRow/lineProtocol``, with one field per aggregate (`METRIC_mean`) and the start of the window as
    /// its time.
    var lineProtocol: String? {
        let fields = values.compactMap { aggregate, value -> String? in
            guard let value, value != .null else { return nil }
            return ReadingRow.lineField("\(series.metric)_\(aggregate)", value)
        }
        guard !fields.isEmpty else { return nil }
        return series.lineProtocol + " " + fields.joined(separator: ",") + " \(window.lowerBound.rawValue)000000"
    }
}

extension WindowLine {
    /// `nil` unless the line is a window.
    ///
    /// - Parameter aggregates: `nil` for those that the line has.
    init?(_ line: ArraySlice<UInt8>, _ json: JSONValue, _ aggregates: [Aggregate]?) {
        let aggregates = aggregates ?? Aggregate.allCases.filter { json[$0.rawValue] != nil }
        guard let start = json["t"]?.integer, let end = json["end_t"]?.integer, start <= end else { return nil }
        self.init(
            window: UnixTime(start)..<UnixTime(end), series: WindowSeries(json),
            values: aggregates.map { ($0, json[$0.rawValue].flatMap { $0 == .null ? nil : $0 }) }, json: Array(line))
    }
}

/// One metric of one device at one gateway.
struct WindowSeries: Hashable {
    let device: String
    let metric: String
    let unit: String?
    let gateway: String
    let node: String

    init(_ row: ReadingRow) {
        (device, metric, unit) = (row.device, row.metric, row.unit)
        (gateway, node) = (row.gateway, row.node)
    }

    init(_ json: JSONValue) {
        (device, metric, unit) = (json.text("device"), json.text("metric"), json["unit"]?.string)
        (gateway, node) = (json.text("gateway"), json.text("node"))
    }

    /// The gateway's name, or the start of its node id if the name is unknown.
    var gatewayText: String { gateway.isEmpty ? String(node.prefix(8)) : gateway }

    /// The measurement and its tags.
    var lineProtocol: String {
        var line = Escaped.lineMeasurement(device)
        if !gateway.isEmpty { line += ",gateway=" + Escaped.lineKey(gateway) }
        if let unit, !unit.isEmpty { line += ",unit=" + Escaped.lineKey(unit) }
        return line
    }
}
