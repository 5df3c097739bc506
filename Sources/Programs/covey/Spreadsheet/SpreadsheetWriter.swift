import Console
import Model
import Statistics

/// Writes `--format spreadsheet`: a row for each reading or window, or with `--wide` a column for each series.
final class SpreadsheetWriter {
    private let locale: SpreadsheetLocale
    private let output: Output
    /// `nil` for single readings.
    private let aggregates: [Aggregate]?
    /// `true` if a series has one column, with the first of the aggregates that it has a value for.
    private let mergesAggregates: Bool
    private var wide: WideTable?
    private var rows = 0
    /// Readings in a wide table whose quality is not good.
    private var doubtful = 0

    /// Of Excel and LibreOffice, without the heading.
    private static let rowLimit = 1_048_575
    /// Without it, Excel does not read the file as UTF-8.
    private static let byteOrderMark = "\u{FEFF}"

    init(_ locale: SpreadsheetLocale, to output: Output, isWide: Bool, aggregates: [Aggregate]?, mergesAggregates: Bool)
    {
        self.locale = locale
        self.output = output
        self.aggregates = aggregates
        self.mergesAggregates = mergesAggregates
        wide = isWide ? WideTable() : nil
    }

    func begin() throws {
        guard wide == nil else { return }
        let values = aggregates?.map(\.rawValue) ?? ["value"]
        let names = ["time", "device", "metric"] + values + ["unit"] + (aggregates == nil ? ["quality"] : [])
        try output.write(Self.byteOrderMark + locale.row(names + ["gateway", "t"]))
    }

    func add(_ row: ReadingRow) throws {
        let series = WindowSeries(row)
        guard wide != nil else { return try write(row.time, series, [row.value], quality: [row.quality]) }
        if row.quality != "good" { doubtful += 1 }
        try wide?.add(
            locale.field(row.value), at: row.time, to: WideTable.Column(series, site: row.site, aggregate: nil))
    }

    func add(_ row: WindowLine) throws {
        let start = row.window.lowerBound
        guard wide != nil else { return try write(start, row.series, row.values.map(\.value), quality: []) }
        let values = row.values.filter { $0.value != nil }
        for (aggregate, value) in mergesAggregates ? Array(values.prefix(1)) : values {
            let column = WideTable.Column(row.series, aggregate: mergesAggregates ? nil : aggregate)
            try wide?.add(locale.field(value), at: start, to: column)
        }
    }

    func end() throws {
        if let wide, !wide.isOverfull {
            let order = wide.sortedColumns(aggregates: aggregates ?? [])
            try output.write(Self.byteOrderMark + locale.row(["time"] + order.map { locale.field($0.title) }))
            try wide.forEachRow { time, fields in
                try output.write(locale.row([locale.field(time)] + order.map { fields[$0.index] }))
                rows += 1
            }
        }
        try output.flush()
        if doubtful > 0 {
            printMessage("\(doubtful) of the readings have a quality other than good; leave out --wide to see which")
        }
        if rows > Self.rowLimit {
            printMessage("spreadsheets open only \(Self.rowLimit) of these \(rows) rows; use --every or --since")
        }
    }

    private func write(_ time: UnixTime, _ series: WindowSeries, _ values: [JSONValue?], quality: [String]) throws {
        let before = [series.device, series.metric].map { locale.field($0) }
        let after = ([series.unit ?? ""] + quality + [series.gatewayText]).map { locale.field($0) }
        let fields = before + values.map { locale.field($0) } + after
        try output.write(locale.row([locale.field(time)] + fields + [String(time.rawValue)]))
        rows += 1
    }
}
