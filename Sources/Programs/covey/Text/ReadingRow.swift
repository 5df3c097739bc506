import APIDocuments
import Catalogue
import Glibc
import Model

extension Value {
    /// As in JSON, but a text has no quotes.
    var plain: String { if case .text(let text) = self { text } else { String(decoding: json, as: UTF8.self) } }
}

/// One reading from the daemon's JSON, for the formats that this program creates.
struct ReadingRow {
    let device: String
    let metric: String
    let unit: String?
    let time: UnixTime
    let value: JSONValue
    let quality: String
    let gateway: String
    /// The name of the site, if the series carries it.
    let site: String?
    let node: String
    let log: String
    let offset: String

    /// `nil` if a member that every reading has is missing.
    init?(_ json: JSONValue) {
        guard let device = json["device"]?.string, let metric = json["metric"]?.string, let time = json["t"]?.integer,
            let value = json["value"]
        else { return nil }
        self.device = device
        self.metric = metric
        self.time = UnixTime(time)
        self.value = value
        unit = json["unit"]?.string
        quality = json["quality"]?.string ?? ""
        gateway = json["gateway"]?.string ?? ""
        site = json["site"]?.string
        node = json["node"]?.string ?? ""
        log = json["log"]?.string ?? ""
        offset = json["offset"]?.plain ?? ""
    }

    var series: Series? { DeviceID(validating: device).map { Series(device: $0, metric: metric, unit: unit) } }

    /// Name of the gateway that recorded the reading, or the start of its node id if the name is unknown.
    var gatewayText: String { gateway.isEmpty ? String(node.prefix(8)) : gateway }

    /// The value as ``text(of:)``, with its unit.
    func valueText(_ labels: StateLabels?) -> String {
        if case .flag(let level) = value, let labels { return labels.states(of: device, metric)[level] }
        let text = Self.text(of: value)
        return unit.map { "\(text) \($0)" } ?? text
    }

    /// The value for a table: fractions have at most seven digits, whole numbers all of theirs.
    static func text(of value: JSONValue) -> String { rounded(value) ?? value.plain }

    /// `nil` if the value needs no rounding: it is short, whole, not a number, or written with an exponent.
    private static func rounded(_ value: JSONValue) -> String? {
        guard case .number(let text) = value, text.utf8.count > 8, let number = Double(text),
            number != number.rounded(), (1e-4..<1e15).contains(number.magnitude)
        else { return nil }
        let scale = pow(10, max(0, 6 - log10(number.magnitude).rounded(.down)))
        let rounded = (number * scale).rounded() / scale
        return rounded == rounded.rounded() ? String(Int64(rounded)) : rounded.description
    }

    func csv(with writer: inout QueryCSV) -> ArraySlice<UInt8> {
        var row = JSONWriter(reserving: 192)
        let names = writer.names(of: Series(device: DeviceID(device), metric: metric, unit: unit))
        writer.write(
            Value(value), of: names, at: time,
            source: QueryCSV.Fields([quality, gateway, node, log]), offset: UInt64(offset), to: &row)
        return row.bytes[...]
    }

    /// The line that the `influx` sink sends for this reading, so that an import replaces what a database has already.
    var lineProtocol: String {
        let isGood = quality == "good" || quality.isEmpty
        return WindowSeries(self).lineProtocol(
            [(metric, value)], quality: isGood ? nil : quality, site: site, at: time,
            offset: Offset(UInt64(offset) ?? 0))
    }
}
