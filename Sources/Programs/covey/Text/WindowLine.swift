import APIDocuments
import Model
import Sinks
import Statistics

/// The aggregates of one series in one window.
struct WindowLine {
    let window: Range<UnixTime>
    let series: WindowSeries
    let values: [(aggregate: Aggregate, value: JSONValue?)]
    /// The line as the gateway has written it.
    let json: [UInt8]

    func csv(with writer: inout QueryCSV) -> ArraySlice<UInt8> {
        var row = JSONWriter(reserving: 192)
        let names = QueryCSV.Fields([series.device, series.metric, series.unit ?? "", series.gateway, series.node])
        writer.begin(window, names: names, in: &row)
        for (_, value) in values { QueryCSV.write(value.map { Value($0) }, to: &row) }
        return row.bytes[...]
    }

    /// Like ``ReadingRow/lineProtocol``, with one field per aggregate (`METRIC_mean`) and the start of the window as
    /// its time.
    var lineProtocol: String? {
        let fields = values.compactMap { aggregate, value in value.map { ("\(series.metric)_\(aggregate)", $0) } }
        return fields.isEmpty ? nil : series.lineProtocol(fields, at: window.lowerBound)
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

    func lineProtocol(
        _ fields: [(String, JSONValue)], quality: String? = nil, site: String? = nil, at time: UnixTime,
        offset: Offset = .zero
    ) -> String {
        let line = LineProtocol.line(
            device: device, unit: unit, source: site ?? (gateway.isEmpty ? node : gateway),
            fields: fields.map { ($0, Value($1)) }, quality: quality, at: time, offset: offset)
        // Scripts that read lines would split at a carriage return.
        return line.replacingScalars(["\r": #"\r"#])
    }
}
