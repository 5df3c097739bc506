import History
import Model

/// The aggregates of one series in one window.
struct WindowRow {
    let window: Range<Milliseconds>
    let series: WindowSeries
    let values: [(aggregate: Aggregate, value: JSONValue?)]

    static func csvHeader(_ aggregates: [Aggregate]) -> String {
        (["time", "t", "end_t", "device", "metric", "unit", "gateway", "node"] + aggregates.map(\.rawValue))
            .joined(separator: ",")
    }

    /// Like ``ReadingRow/csv``. `time` and `t` are the start of the window.
    var csv: String {
        let start = window.lowerBound
        let names = [series.device, series.metric, series.unit ?? "", series.gateway, series.node]
        let fields = values.map { $0.value?.string.map(ReadingRow.escapedForSpreadsheet) ?? $0.value?.plain ?? "" }
        return
            ([start.iso8601, String(start.rawValue), String(window.upperBound.rawValue)]
            + names.map(ReadingRow.escapedForSpreadsheet) + fields)
            .map(ReadingRow.quotedForCSV).joined(separator: ",")
    }

    /// Like ``ReadingRow/lineProtocol``, with one field per aggregate (`METRIC_mean`) and the start of the window as
    /// its time.
    var lineProtocol: String? {
        let fields = values.compactMap { aggregate, value -> String? in
            guard let value, value != .null else { return nil }
            let name = ReadingRow.escaped("\(series.metric)_\(aggregate)", ",= ")
            if case .text(let text) = value { return name + "=" + ReadingRow.quotedField(text) }
            return name + "=" + value.plain
        }
        guard !fields.isEmpty else { return nil }
        var line = ReadingRow.escaped(series.device, ", ")
        if !series.gateway.isEmpty { line += ",gateway=" + ReadingRow.escaped(series.gateway, ",= ") }
        if let unit = series.unit, !unit.isEmpty { line += ",unit=" + ReadingRow.escaped(unit, ",= ") }
        return line + " " + fields.joined(separator: ",") + " \(window.lowerBound.rawValue)000000"
    }

    var json: [UInt8] {
        var json = JSONWriter(reserving: 256)
        json.object { json in
            json.key("t")
            json.integer(window.lowerBound.rawValue)
            json.key("end_t")
            json.integer(window.upperBound.rawValue)
            let names = [
                ("device", series.device), ("metric", series.metric), ("unit", series.unit),
                ("gateway", series.gateway), ("node", series.node),
            ]
            for case (let name, let text?) in names {
                json.key(name)
                json.string(text)
            }
            for (aggregate, value) in values {
                json.key(aggregate.rawValue)
                switch value {
                case .number(let text)?: json.raw(text.utf8)
                case .flag(let flag)?: json.flag(flag)
                case .text(let text)?: json.string(text)
                default: json.null()
                }
            }
        }
        return json.bytes
    }
}

extension WindowRow {
    /// `nil` unless the line is a window.
    init?(_ json: JSONValue, _ aggregates: [Aggregate]) {
        guard let start = json["t"]?.integer, let end = json["end_t"]?.integer, start <= end else { return nil }
        self.init(
            window: Milliseconds(start)..<Milliseconds(end), series: WindowSeries(json),
            values: aggregates.map { ($0, json[$0.rawValue].flatMap { $0 == .null ? nil : $0 }) })
    }
}

/// One metric of one device at one gateway.
struct WindowSeries: Hashable, Comparable {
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

    static func < (left: WindowSeries, right: WindowSeries) -> Bool {
        if left.device != right.device { return left.device < right.device }
        if left.metric != right.metric { return left.metric < right.metric }
        if left.node != right.node { return left.node < right.node }
        if left.gateway != right.gateway { return left.gateway < right.gateway }
        return (left.unit ?? "") < (right.unit ?? "")
    }
}
