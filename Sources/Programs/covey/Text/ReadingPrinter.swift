import APIDocuments
import ArgumentParser
import Console
import Model

/// The output formats of readings.
enum ReadingFormat: String, ExpressibleByArgument {
    case table, json
    /// One JSON object per line.
    case jsonLines = "jsonl"
    case csv, line
    /// CSV in the conventions of a locale. A ``SpreadsheetWriter`` writes it.
    case spreadsheet

    static let allValueStrings = ["table", "json", "jsonl", "csv", "spreadsheet", "line"]

    init?(argument: String) { self.init(rawValue: argument) }
}

/// Receives the lines of a stream of readings, one after the other.
protocol ReadingConsumer {
    /// Readings received so far.
    var count: Int { get }
    /// Time of one of the last readings, for the progress line.
    var reached: UnixTime? { get }
    var notes: StreamNotes { get }
    /// `true` if it also accepts rows of ``QueryCSV``.
    var copiesCSV: Bool { get }

    mutating func begin() throws
    /// Accepts one line of the stream: a reading or a note about the stream.
    mutating func consume(_ line: ArraySlice<UInt8>) throws
    /// Completes the output. Later calls do nothing.
    mutating func end() throws
}

/// Notes about the stream itself, which go to standard error.
struct StreamNotes {
    /// `true` if the stream had a note, for example that the answer is partial.
    private(set) var wasNoted = false
    /// The daemon's error, if it could not complete the answer.
    private(set) var failure: Failure?

    /// Beginnings of lines that are notes.
    private static let marks = ["{\"error\"", "{\"note\"", "{\"dropped\""]

    /// Returns `true` if the line is a note about the stream and not a reading.
    mutating func consume(_ line: ArraySlice<UInt8>) -> Bool {
        guard Self.marks.contains(where: { line.starts(with: $0.utf8) }), let note = JSONValue(line),
            note["device"] == nil
        else { return false }
        if let count = note["dropped"]?.integer {
            printMessage("\(count) readings are missing here: they came faster than they were read")
        }
        if let text = note["note"]?.string {
            wasNoted = true
            printMessage(text)
        }
        guard let text = note["error"]?.string else { return true }
        failure = Failure(
            .unhealthy, "the answer is incomplete: \(text)" + (note["hint"]?.string.map { "; \($0)" } ?? ""))
        return true
    }
}

/// Prints readings as they arrive, in one of the formats, and notes about the stream to standard error.
struct ReadingPrinter: ReadingConsumer {
    private let format: ReadingFormat
    private let output: Output
    private let sheet: SpreadsheetWriter?
    private var table: ReadingTable
    private var csv = QueryCSV()
    /// Rows that are held back until there are enough to set the column widths.
    private var waiting: [ReadingRow] = []
    private var isMeasured = false
    private var hasBegun = false
    private(set) var count = 0
    private(set) var reached: UnixTime?
    private(set) var notes = StreamNotes()

    /// Rows that set the column widths: enough to have seen the names, few enough to start at once.
    private static let measuredRows = 500
    /// Of the lines that are copied, one in this many is parsed, to know the time that the query has reached.
    static let sampled = 4096

    var copiesCSV: Bool { format == .csv }

    init(
        _ format: ReadingFormat, to output: Output, sheet: SpreadsheetWriter? = nil, terminal: Terminal,
        now: UnixTime = .now, labels: StateLabels? = nil
    ) {
        self.sheet = sheet
        self.format = format
        self.output = output
        table = ReadingTable(terminal, now: now, labels: labels)
    }

    mutating func begin() throws {
        hasBegun = true
        if format == .json { try output.write("[") }
        if format == .csv { try output.line(QueryCSV.readingHeader) }
        try sheet?.begin()
    }

    mutating func consume(_ line: ArraySlice<UInt8>) throws {
        if copiesCSV, line.first != UInt8(ascii: "{") {
            if count % Self.sampled == 0 { reached = QueryCSV.time(of: line) }
            count += 1
            return try output.record(line)
        }
        if notes.consume(line) { return }
        switch format {
        case .json:
            try output.write(count == 0 ? "\n" : ",\n")
            try output.write(line)
            if count % Self.sampled == 0 { reached = JSONValue(line).flatMap(ReadingRow.init)?.time ?? reached }
        case .jsonLines:
            try output.write(line)
            try output.write("\n")
        case .table, .csv, .spreadsheet, .line:
            guard let row = JSONValue(line).flatMap(ReadingRow.init) else {
                return printMessage("skipped a line that is not a reading")
            }
            reached = row.time
            switch format {
            case .csv: try output.record(row.csv(with: &csv))
            case .spreadsheet: try sheet?.add(row)
            case .line: try output.record(row.lineProtocol)
            case .table, .json, .jsonLines: try show(row)
            }
        }
        count += 1
    }

    /// Prints the rows that are held back. A command that follows a stream calls this when no more lines are buffered.
    mutating func flush() throws {
        try showWaiting()
        try output.flush()
    }

    mutating func end() throws {
        guard hasBegun else { return }
        hasBegun = false
        if format == .json { try output.write(count == 0 ? "]\n" : "\n]\n") }
        try sheet?.end()
        try flush()
    }

    // MARK: Parts

    private mutating func show(_ row: ReadingRow) throws {
        waiting.append(row)
        if isMeasured || waiting.count >= Self.measuredRows { try showWaiting() }
    }

    private mutating func showWaiting() throws {
        guard !waiting.isEmpty else { return }
        for line in table.lines(waiting) { try output.line(line) }
        waiting = []
        isMeasured = true
    }
}
