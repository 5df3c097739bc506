package import Model

/// Writes readings and windows as rows of CSV for programs. Times are ISO 8601 in UTC, followed by Unix milliseconds.
///
/// It writes with a `JSONWriter`, which has the same numbers and the same commas between them. Names are quoted once,
/// and then copied.
package struct QueryCSV: Sendable {
    /// Successive fields that many rows share.
    package struct Fields: Sendable {
        fileprivate let bytes: [UInt8]
        /// `false` if one has a line break.
        package let fitOneLine: Bool

        package init(_ texts: [String]) {
            let writer: CSVWriter = .forPrograms
            bytes = Array(writer.record(texts.map { writer.field($0) }).utf8)
            fitOneLine = !bytes.contains(UInt8(ascii: "\n"))
        }
    }

    /// The fields that name a series.
    package struct Names: Sendable {
        fileprivate let name: Fields
        fileprivate let unit: Fields

        package var fitOneLine: Bool { name.fitOneLine && unit.fitOneLine }
    }

    /// A request with this field gets such rows in place of JSON lines, as far as each fits one line. No row begins
    /// with a brace.
    package static let requestField: (name: String, value: String) = ("covey-rows", "csv")
    package static let readingHeader: String = "time,t,device,metric,value,unit,quality,gateway,node,log,offset"

    private var known: [Series: Names] = [:]
    /// That of the last row, and its text.
    private var second: Int64?
    private var time: [UInt8] = []

    package init() {}

    package static func windowHeader(_ aggregates: [String]) -> String {
        (["time", "t", "end_t", "device", "metric", "unit", "gateway", "node"] + aggregates).joined(separator: ",")
    }

    /// Returns the time of a row.
    package static func time(of row: ArraySlice<UInt8>) -> UnixTime? {
        let fields = row.split(separator: UInt8(ascii: ","), maxSplits: 2)
        return fields.dropFirst().first.flatMap { Int64(String(decoding: $0, as: UTF8.self)) }.map(UnixTime.init)
    }

    package mutating func names(of series: Series) -> Names {
        if let names = known[series] { return names }
        if known.count >= 2 * Limits.series { known = [:] }
        let names = Names(name: Fields([series.device.rawValue, series.metric]), unit: Fields([series.unit ?? ""]))
        known[series] = names
        return names
    }

    /// - Parameter source: The quality, the gateway, the node and the log.
    package mutating func write(
        _ value: Value, of names: Names, at time: UnixTime, source: Fields, offset: UInt64?, to row: inout JSONWriter
    ) {
        write(time, to: &row)
        row.raw(names.name.bytes)
        Self.write(value, to: &row)
        row.raw(names.unit.bytes)
        row.raw(source.bytes)
        if let offset { row.integer(offset) } else { row.raw([]) }
    }

    /// Writes the fields before the values of a window.
    ///
    /// - Parameter names: The device, the metric, the unit, the gateway and the node.
    package mutating func begin(_ window: Range<UnixTime>, names: Fields, in row: inout JSONWriter) {
        write(window.lowerBound, to: &row)
        row.integer(window.upperBound.rawValue)
        row.raw(names.bytes)
    }

    package static func write(_ value: Value?, to row: inout JSONWriter) {
        switch value {
        case .text(let text)?: row.raw(Fields([text]).bytes)
        case let value?: row.value(value)
        case nil: row.raw([])
        }
    }

    /// Within a second, only the three digits before the final `Z` change.
    private mutating func write(_ moment: UnixTime, to row: inout JSONWriter) {
        let present = moment.rawValue.flooredDivision(by: 1000)
        if present != second { (second, time) = (present, Array(moment.iso8601.utf8)) }
        var rest = moment.rawValue &- present &* 1000
        for place in 2...4 {
            time[time.count - place] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
        row.raw(time)
        row.integer(moment.rawValue)
    }
}
