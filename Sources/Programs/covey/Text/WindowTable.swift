import Catalogue
import Console
import Model
import Statistics

/// A table of windows. The first rows set the columns and their widths, and wider rows extend them.
struct WindowTable {
    private var aggregates: [Aggregate]
    /// `true` if each series has the aggregates that fit it.
    private let isAutomatic: Bool
    private let terminal: Terminal
    private let range: Range<Int64>
    private let now: UnixTime
    /// `nil` if `time_on` is shown as it is, because it was asked for by name or goes to a pipe.
    private let labels: StateLabels?
    private var hasOneGateway = true
    private var table: Table
    private var natural: Table.NaturalWidths
    private var layout: Table.Layout?
    /// Rows that are held back until there are enough to set the column widths.
    private var waiting: [WindowLine] = []

    private static let measuredRows = 500
    private static let usualOrder: [Aggregate] = [
        .average, .lowest, .highest, .increase, .timeOn, .starts, .last, .known, .count,
    ]

    /// - Parameter aggregates: `nil` for those that fit each series.
    init(
        _ aggregates: [Aggregate]?, _ terminal: Terminal, within range: Range<Int64>, now: UnixTime,
        labels: StateLabels?
    ) {
        self.range = range
        self.labels = aggregates == nil ? labels : nil
        self.aggregates = aggregates ?? []
        isAutomatic = aggregates == nil
        self.terminal = terminal
        self.now = now
        table = Self.table(self.aggregates, hasOneGateway: true, namesStates: false)
        natural = table.naturalWidths()
    }

    private static func table(_ aggregates: [Aggregate], hasOneGateway: Bool, namesStates: Bool) -> Table {
        // Without its unit and its known share, a number could be misread.
        let values = aggregates.map { aggregate in
            let title =
                namesStates && aggregate == .timeOn ? "TIME" : aggregate.rawValue.uppercased().replacing("_", with: " ")
            return Table.Column.right(title, isOptional: aggregate != .known)
        }
        let names: [Table.Column] = [.names("DEVICE", least: 8), .names("METRIC", least: 8)]
        return Table(
            [.left("FROM")] + (hasOneGateway ? [] : [.left("GATEWAY", least: 6)]) + names + values + [.left("UNIT")])
    }

    mutating func add(_ row: WindowLine) -> [String] {
        waiting.append(row)
        return layout != nil || waiting.count >= Self.measuredRows ? rest() : []
    }

    /// Returns the rows that were held back, with the heading before the first ones.
    mutating func rest() -> [String] {
        guard !waiting.isEmpty else { return [] }
        defer { waiting = [] }
        let present = Set(waiting.flatMap { Self.shown(of: $0).map(\.aggregate) }).union(aggregates)
        if layout == nil || isAutomatic && present.count > aggregates.count {
            hasOneGateway = hasOneGateway && Set(waiting.map(\.series.gatewayText)).count == 1
            if isAutomatic { aggregates = Self.usualOrder.filter(present.contains) }
            table = Self.table(aggregates, hasOneGateway: hasOneGateway, namesStates: labels != nil)
            natural = table.naturalWidths()
            layout = nil
        }
        let rows = waiting.map(cells)
        let known = natural
        for row in rows { natural.note(row) }
        let isFirst = layout == nil
        let layout = isFirst || known != natural ? table.layout(natural, terminal) : layout!
        self.layout = layout
        return (isFirst ? [table.heading(layout, terminal)] : []) + rows.map { table.line($0, layout, terminal) }
    }

    private func cells(_ row: WindowLine) -> [Cell] {
        let start = LocalTime(row.window.lowerBound)
        let time = row.window.lowerBound.rawValue % 1000 == 0 ? start.full : start.precise(now: now)
        let shown = isAutomatic ? Self.shown(of: row) : row.values
        let values = aggregates.map { aggregate in
            Cell(shown.first { $0.aggregate == aggregate }.map { text($0.value, of: aggregate, in: row) } ?? "")
        }
        let isDays = row.window.upperBound.rawValue - row.window.lowerBound.rawValue >= 23 * 3_600_000
        let short = isDays && time.hasSuffix("00:00:00") ? time.prefix(10) : time.dropFirst(5)
        return [Cell(time, short: String(short))] + (hasOneGateway ? [] : [Cell(row.series.gatewayText)])
            + [Cell(row.series.device), Cell(row.series.metric)]
            + values + [Cell(row.series.unit ?? "")]
    }

    /// A state's time is that of the state which people ask for, such as `open 0:03:23`.
    private func text(_ value: JSONValue?, of aggregate: Aggregate, in row: WindowLine) -> String {
        guard let value else { return "–" }
        guard aggregate == .timeOn || aggregate == .starts, let number = value.double,
            let states = labels?.states(of: row.series.device, row.series.metric)
        else { return Self.text(value, of: aggregate) }
        if aggregate == .starts { return (states.notableLevel ? "" : states.ofTrue + " ") + Self.text(value) }
        let end = min(row.window.upperBound.rawValue, range.upperBound, now.rawValue)
        let length = Double(end - max(row.window.lowerBound.rawValue, range.lowerBound)) / 1000
        let known = row.values.first { $0.aggregate == .known }?.value?.double ?? 0
        let seconds = states.notableLevel ? number : max(known * length - number, 0)
        return "\(states[states.notableLevel]) \(Self.text(seconds: seconds))"
    }

    /// The average of a counter or of a state would only distract from its other values.
    private static func shown(of row: WindowLine) -> [(aggregate: Aggregate, value: JSONValue?)] {
        let hasBetter = row.values.contains { $0.aggregate == .increase || $0.aggregate == .timeOn }
        return row.values.filter { !hasBetter || $0.aggregate != .average }
    }

    private static func text(_ value: JSONValue, of aggregate: Aggregate) -> String {
        guard let number = value.double, number.magnitude < 1e15 else { return text(value) }
        // A window with a gap must not look complete.
        if aggregate == .known { return "\(Int((number * 100 + 1e-6).rounded(.down))) %" }
        return aggregate.isDuration ? text(seconds: number) : text(value)
    }

    private static func text(seconds time: Double) -> String {
        let seconds = Int(min(time, 1e15).rounded())
        return "\(seconds / 3600):"
            + [seconds / 60 % 60, seconds % 60].map { ($0 < 10 ? "0" : "") + "\($0)" }.joined(separator: ":")
    }

    /// Seven digits, also for numbers with an exponent: the mean of a value that swings around 0 is tiny.
    private static func text(_ value: JSONValue) -> String {
        guard case .number(let number) = value, let mark = number.firstIndex(of: "e"),
            let mantissa = Double(number[..<mark])
        else { return ReadingRow.text(of: value) }
        return "\((mantissa * 1e6).rounded() / 1e6)" + number[mark...]
    }
}
