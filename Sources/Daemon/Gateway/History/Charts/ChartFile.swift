import APIDocuments
import Catalogue
import Model
import Statistics

/// The series of a chart as a file for a spreadsheet, in chunks: a column for each series, two more for the extremes
/// of each measurement, and then the remarks.
actor ChartFile {
    private let request: ChartRequest
    private let series: [ChartSeries]
    private let titles: [String]
    private let extremes: [(series: Int, aggregate: Aggregate)]
    private let rows: WindowRows
    private let writer: CSVWriter
    private var remarks: RowRemarks
    private var notes: [String] = []
    /// The row of one second, which later series may still join.
    private var open: (time: String, fields: [String])?
    private var text: String
    private var isDone = false

    init(
        _ request: ChartRequest, of series: [ChartSeries], rows: WindowRows, remarks: RowRemarks, writer: CSVWriter,
        catalogue: Catalogue
    ) {
        self.request = request
        self.series = series
        self.rows = rows
        self.remarks = remarks
        self.writer = writer
        let titles = series.map {
            $0.shown.title(in: catalogue, separator: " · ") + ($0.board.map { " on \($0)" } ?? "")
        }
        self.titles = titles
        let measured = series.indices.filter { request.rows != .reading && series[$0].hasExtremes }
        let extremes = measured.flatMap { [($0, Aggregate.lowest), ($0, .highest)] }
        self.extremes = extremes
        let contents =
            series.indices.map { ($0, Self.content(of: series[$0].shown)) } + extremes.map { ($0, $1.rawValue) }
        let headings = contents.map { place, content in
            let unit = series[place].shown.unit.symbol.map { " (\($0))" } ?? ""
            return titles[place] + (request.rows == .reading ? "" : ", " + content) + unit
        }
        text = writer.start + writer.row((["Time (\(request.zone.name))"] + headings).map { writer.field($0) })
    }

    private static func content(of series: ShownSeries) -> String {
        switch series.entry.type {
        case .number: series.isCounter ? "use" : "average"
        case .flag: "share of the time \"\(series.entry.states.titles[1])\""
        case .text: "last"
        }
    }

    func next() async throws -> [UInt8]? {
        guard !isDone else { return nil }
        if let page = try await rows.next() {
            notes += page.notes
            for row in page.rows { add(row) }
        } else {
            isDone = true
            endRow()
            if !notes.isEmpty { text += ([""] + notes).map { writer.row([writer.field($0)]) }.joined() }
        }
        return Array(exchange(&text, with: "").utf8)
    }

    private func add(_ row: WindowRow) {
        for column in series.indices where series[column].has(row) {
            notes += remarks.remarks(on: row).map { "\(titles[column]): \($0)" }
            guard let value = cell(of: row, in: series[column]) else { continue }
            // With a space in place of the T, LibreOffice keeps a time as a string.
            let time = request.zone.isoText(of: max(row.window.lowerBound, request.range.lowerBound))
            if open?.time != time || open?.fields[column] != "" {
                endRow()
                open = (time, Array(repeating: "", count: series.count + extremes.count))
            }
            open?.fields[column] = writer.field(value: value)
            for (place, extreme) in zip(series.count..., extremes) where extreme.series == column {
                let number = series[column].number(extreme.aggregate, of: row)
                open?.fields[place] = writer.field(value: number.map(Value.number))
            }
        }
    }

    private func cell(of row: WindowRow, in series: ChartSeries) -> Value? {
        guard request.rows == .reading else {
            return series.shown.entry.type == .text ? row.value(.last) : series.value(of: row).map(Value.number)
        }
        guard let number = series.number(.first, of: row).map(Value.number) else {
            return row.isText ? row.value(.first) : nil
        }
        // As a string, a bad value is visible, and stays out of sums and charts.
        return row.hasNumbers ? number : .text("bad (\(String(decoding: number.plainText, as: UTF8.self)))")
    }

    private func endRow() { if let row = open.take() { text += writer.row([row.time] + row.fields) } }
}
