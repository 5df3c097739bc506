import APIDocuments
import Console
import Model
import Statistics

/// Prints the windows of a gateway's answer. If it gets readings, it computes their windows.
struct WindowPrinter: ReadingConsumer {
    /// Readings and notes begin with other members.
    private static let startOfWindow: String = #"{"t":"#

    /// `nil` for those that each line has.
    private let aggregates: [Aggregate]?
    private let format: ReadingFormat
    private let output: Output
    private let sheet: SpreadsheetWriter?
    private var table: WindowTable
    private var local: LocalWindows?
    private var csv = QueryCSV()
    private var hasBegun = false
    private var rows = 0
    private(set) var count = 0
    private(set) var reached: UnixTime?
    private(set) var notes = StreamNotes()

    var copiesCSV: Bool { format == .csv }

    init(
        _ query: WindowQuery, _ format: ReadingFormat, to output: Output, sheet: SpreadsheetWriter?, terminal: Terminal,
        now: UnixTime, labels: StateLabels? = nil
    ) {
        aggregates = if case .listed(let list) = query.choice { list } else { nil }
        self.sheet = sheet
        self.format = format
        self.output = output
        local = LocalWindows(query)
        table = WindowTable(aggregates, terminal, within: query.range, now: now, labels: labels)
    }

    mutating func begin() throws {
        hasBegun = true
        if format == .json { try output.write("[") }
        if format == .csv { try output.line(QueryCSV.windowHeader((aggregates ?? []).map(\.rawValue))) }
        try sheet?.begin()
    }

    mutating func consume(_ line: ArraySlice<UInt8>) throws {
        if copiesCSV, line.first != UInt8(ascii: "{") {
            if count % ReadingPrinter.sampled == 0 { reached = QueryCSV.time(of: line) }
            count += 1
            return try output.record(line)
        }
        if format == .json || format == .jsonLines, line.starts(with: Self.startOfWindow.utf8) {
            if rows % ReadingPrinter.sampled == 0 { reached = JSONValue(line)?["t"]?.integer.map(UnixTime.init) }
            count += 1
            return try print(json: line)
        }
        if notes.consume(line) { return }
        let json = JSONValue(line)
        if let json, let row = WindowLine(line, json, aggregates) {
            count += max(1, Int(json["count"]?.integer ?? 1))
            reached = row.window.lowerBound
            return try print(row)
        }
        guard let row = json.flatMap(ReadingRow.init) else {
            return printMessage("skipped a line that is not a reading")
        }
        var windows = local.take()
        defer { local = windows }
        try windows?.add(row) { try consume($0) }
    }

    mutating func end() throws {
        guard hasBegun else { return }
        hasBegun = false
        var windows = local.take()
        try windows?.flush(until: nil) { try consume($0) }
        if format == .json { try output.write(rows == 0 ? "]\n" : "\n]\n") }
        for line in table.rest() { try output.line(line) }
        try sheet?.end()
        try output.finish()
        guard let late = windows?.late, late > 0 else { return }
        printMessage("\(late) readings arrived after a later window had begun and are not counted")
    }

    private mutating func print(json: ArraySlice<UInt8>) throws {
        if format == .json { try output.write(rows == 0 ? "\n" : ",\n") }
        try output.write(json)
        if format == .jsonLines { try output.write("\n") }
        rows += 1
    }

    private mutating func print(_ row: WindowLine) throws {
        switch format {
        case .json, .jsonLines: return try print(json: row.json[...])
        case .csv: try output.record(row.csv(with: &csv))
        case .spreadsheet: try sheet?.add(row)
        case .line: if let line = row.lineProtocol { try output.record(line) }
        case .table: for line in table.add(row) { try output.line(line) }
        }
        rows += 1
    }
}
