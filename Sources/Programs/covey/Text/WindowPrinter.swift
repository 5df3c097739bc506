import Console
import History
import Model

/// Prints the windows of a gateway's answer. If it gets readings, it aggregates them by series and window. They must come in order
/// of time, and a window is printed as soon as it is over, so that only one is in memory.
struct WindowPrinter: ReadingConsumer {
    private let windows: TimeWindows
    private let aggregates: [Aggregate]
    private let format: ReadingFormat
    private let output: Output
    private let sheet: SpreadsheetWriter?
    private var table: WindowTable
    private var window: Range<Milliseconds>?
    private var tallies: [WindowSeries: WindowAggregator] = [:]
    private var hasBegun = false
    private var rows = 0
    /// Readings of a window that was already printed.
    private var late = 0
    private(set) var count = 0
    private(set) var reached: Milliseconds?
    private(set) var notes = StreamNotes()

    /// Limit for the series of one window: those of a dozen full gateways.
    private static let maxSeries = 12 * Limits.series

    init(
        _ windows: TimeWindows, _ aggregates: [Aggregate], _ format: ReadingFormat, to output: Output,
        sheet: SpreadsheetWriter?, terminal: Terminal, now: Milliseconds
    ) {
        self.sheet = sheet
        self.windows = windows
        self.aggregates = aggregates
        self.format = format
        self.output = output
        table = WindowTable(aggregates, terminal, now: now)
    }

    mutating func begin() throws {
        hasBegun = true
        if format == .json { try output.write("[") }
        if format == .csv { try output.line(WindowRow.csvHeader(aggregates)) }
        try sheet?.begin()
    }

    mutating func consume(_ line: ArraySlice<UInt8>) throws {
        if notes.consume(line) { return }
        let json = JSONValue(line)
        if let json, let row = WindowRow(json, aggregates) {
            count += Int(json["count"]?.integer ?? 1)
            reached = row.window.lowerBound
            return try print(row)
        }
        guard let row = json.flatMap(ReadingRow.init) else {
            return printMessage("skipped a line that is not a reading")
        }
        count += 1
        reached = row.time
        if let window, !window.contains(row.time) {
            // Two gateways may date readings of an unsynchronized clock differently.
            guard row.time >= window.upperBound else {
                late += 1
                return
            }
            try close(window)
            self.window = nil
        }
        if window == nil { window = windows.window(of: row.time) }
        let series = WindowSeries(row)
        if tallies[series] == nil, tallies.count == Self.maxSeries {
            throw Failure(.unhealthy, "one window has more than \(Self.maxSeries) series: select fewer with a pattern")
        }
        tallies[series, default: WindowAggregator()].add(row.value)
    }

    mutating func end() throws {
        guard hasBegun else { return }
        hasBegun = false
        if let window { try close(window) }
        window = nil
        if format == .json { try output.write(rows == 0 ? "]\n" : "\n]\n") }
        for line in table.rest() { try output.line(line) }
        try sheet?.end()
        try output.finish()
        if late > 0 { printMessage("\(late) readings arrived after a later window had begun and are not counted") }
    }

    private mutating func close(_ window: Range<Milliseconds>) throws {
        let found = tallies.sorted { $0.key < $1.key }
        tallies.removeAll(keepingCapacity: true)
        for (series, tally) in found {
            try print(
                WindowRow(window: window, series: series, values: aggregates.map { ($0, tally.value($0)) }))
        }
    }

    private mutating func print(_ row: WindowRow) throws {
        switch format {
        case .json:
            try output.write(rows == 0 ? "\n" : ",\n")
            try output.write(row.json)
        case .jsonLines:
            try output.write(row.json)
            try output.write("\n")
        case .csv: try output.record(row.csv)
        case .spreadsheet: try sheet?.add(row)
        case .line: if let line = row.lineProtocol { try output.record(line) }
        case .table: for line in table.add(row) { try output.line(line) }
        }
        rows += 1
    }
}

/// A table of windows. The first rows set the column widths, and wider rows extend them.
private struct WindowTable {
    private let aggregates: [Aggregate]
    private let terminal: Terminal
    private let now: Milliseconds
    private var hasOneGateway = true
    private var table: Table
    private var natural: Table.NaturalWidths
    private var layout: Table.Layout?
    /// Rows that are held back until there are enough to set the column widths.
    private var waiting: [WindowRow] = []

    private static let measuredRows = 500

    init(_ aggregates: [Aggregate], _ terminal: Terminal, now: Milliseconds) {
        self.aggregates = aggregates
        self.terminal = terminal
        self.now = now
        table = Self.table(aggregates, hasOneGateway: true)
        natural = table.naturalWidths()
    }

    private static func table(_ aggregates: [Aggregate], hasOneGateway: Bool) -> Table {
        Table(
            [.left("FROM")] + (hasOneGateway ? [] : [.left("GATEWAY", least: 6)]) + [
                .left("DEVICE", least: 8), .left("METRIC", least: 8),
            ] + aggregates.map { .right($0.rawValue.uppercased(), isOptional: true) } + [
                .left("UNIT", isOptional: true)
            ])
    }

    mutating func add(_ row: WindowRow) -> [String] {
        waiting.append(row)
        return layout != nil || waiting.count >= Self.measuredRows ? rest() : []
    }

    /// Returns the rows that were held back, with the heading before the first ones.
    mutating func rest() -> [String] {
        guard !waiting.isEmpty else { return [] }
        defer { waiting = [] }
        if layout == nil, Set(waiting.map(\.series.node)).count > 1 {
            hasOneGateway = false
            table = Self.table(aggregates, hasOneGateway: false)
            natural = table.naturalWidths()
        }
        let rows = waiting.map(cells)
        let known = natural
        for row in rows { natural.note(row) }
        let isFirst = layout == nil
        let layout = isFirst || known != natural ? table.layout(natural, terminal) : layout!
        self.layout = layout
        return (isFirst ? [table.heading(layout, terminal)] : []) + rows.map { table.line($0, layout, terminal) }
    }

    private func cells(_ row: WindowRow) -> [Cell] {
        let start = LocalTime(row.window.lowerBound)
        let time = row.window.lowerBound.rawValue % 1000 == 0 ? start.full : start.precise(now: now)
        return [Cell(time, short: String(time.dropFirst(5)))] + (hasOneGateway ? [] : [Cell(row.series.gatewayText)])
            + [Cell(row.series.device), Cell(row.series.metric)]
            + row.values.map { Cell($0.value.map(Self.text) ?? "–") } + [Cell(row.series.unit ?? "")]
    }

    /// Seven digits, also for numbers with an exponent: the mean of a value that swings around 0 is tiny.
    private static func text(_ value: JSONValue) -> String {
        guard case .number(let number) = value, let mark = number.firstIndex(of: "e"),
            let mantissa = Double(number[..<mark])
        else { return ReadingRow.text(of: value) }
        return "\((mantissa * 1e6).rounded() / 1e6)" + number[mark...]
    }
}
