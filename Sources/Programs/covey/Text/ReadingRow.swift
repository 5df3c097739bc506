import APIDocuments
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

    /// Name of the gateway that recorded the reading, or the start of its node id if the name is unknown.
    var gatewayText: String { gateway.isEmpty ? String(node.prefix(8)) : gateway }

    /// The value as ``text(of:)``, with its unit.
    var valueText: String {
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

    static let csvHeader = "time,t,device,metric,value,unit,quality,gateway,node,log,offset"

    /// RFC 4180, except that lines end with the system's line end. `time` is ISO 8601 in UTC.
    var csv: String {
        var shown = value.plain
        if case .text(let text) = value { shown = Self.escapedForSpreadsheet(text) }
        return [
            time.iso8601, String(time.rawValue), Self.escapedForSpreadsheet(device), Self.escapedForSpreadsheet(metric),
            shown,
            Self.escapedForSpreadsheet(unit ?? ""), quality, Self.escapedForSpreadsheet(gateway), node, log, offset,
        ]
        .map(Self.quotedForCSV).joined(separator: ",")
    }

    /// Puts an apostrophe before text that a spreadsheet would run as a formula. Spreadsheets read it as the mark of a
    /// text.
    static func escapedForSpreadsheet(_ text: String) -> String {
        guard let first = text.utf8.first, "=+-@\t\r".utf8.contains(first) else { return text }
        return "'" + text
    }

    static func quotedForCSV(_ text: String) -> String {
        let needsQuotes = text.utf8.contains { $0 == 0x22 || $0 == 0x2C || $0 == 0x0A || $0 == 0x0D }
        guard needsQuotes else { return text }
        return "\"" + text.split(separator: "\"", omittingEmptySubsequences: false).joined(separator: "\"\"") + "\""
    }

    /// InfluxDB line protocol: the device is the measurement, the metric is its field, and the time is in nanoseconds.
    /// A quality other than good is a field, because a tag would create a new series.
    var lineProtocol: String {
        var line = Self.escaped(device, ", ")
        if !gateway.isEmpty { line += ",gateway=" + Self.escaped(gateway, ",= ") }
        if let unit, !unit.isEmpty { line += ",unit=" + Self.escaped(unit, ",= ") }
        line += " " + Self.escaped(metric, ",= ") + "=" + fieldValue
        if quality != "good", !quality.isEmpty { line += ",quality=" + Self.quotedField(quality) }
        return line + " \(time.rawValue)000000"
    }

    private var fieldValue: String {
        if case .text(let text) = value { return Self.quotedField(text) }
        return value.plain
    }

    static func quotedField(_ text: String) -> String { "\"" + escaped(text, "\"\\") + "\"" }

    /// Escapes the `special` characters, and line feeds, because one line is one reading.
    static func escaped(_ text: String, _ special: String) -> String {
        var escaped = ""
        // A backslash at the end would escape the separator that follows, so a space is added.
        let text = text.hasSuffix("\\") && special.contains(",") ? text + " " : text
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\n": escaped += "\\n"
            case "\r": escaped += "\\r"
            default:
                if special.unicodeScalars.contains(scalar) { escaped += "\\" }
                escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}
