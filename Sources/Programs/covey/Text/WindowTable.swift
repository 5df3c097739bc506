import Console
import Model
import Statistics

/// A table of windows. The first rows set the columns and their widths, and wider rows extend them.
struct WindowTable {
    private var aggregates: [Aggregate]
    /// `true` if each series has the aggregates that fit it.
    private let isAutomatic: Bool
    private let terminal: Terminal
    private let now: UnixTime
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
    init(_ aggregates: [Aggregate]?, _ terminal: Terminal, now: UnixTime) {
        self.aggregates = aggregates ?? []
        isAutomatic = aggregates == nil
        self.terminal = terminal
        self.now = now
        table = Self.table(self.aggregates, hasOneGateway: true)
        natural = table.naturalWidths()
    }

    private static func table(_ aggregates: [Aggregate], hasOneGateway: Bool) -> Table {
        // Without its unit and its known share, a number could be misread.
        let values = aggregates.map { aggregate in
            let title = aggregate.rawValue.uppercased().replacing("_", with: " ")
            return Table.Column.right(title, isOptional: aggregate != .known)
        }
        let names: [Table.Column] = [.left("DEVICE", least: 8), .left("METRIC", least: 8)]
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
            table = Self.table(aggregates, hasOneGateway: hasOneGateway)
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
            Cell(
                shown.first { $0.aggregate == aggregate }.map { $0.value.map { Self.text($0, of: aggregate) } ?? "–" }
                    ?? "")
        }
        let isDays = row.window.upperBound.rawValue - row.window.lowerBound.rawValue >= 23 * 3_600_000
        let short = isDays && time.hasSuffix("00:00:00") ? time.prefix(10) : time.dropFirst(5)
        return [Cell(time, short: String(short))] + (hasOneGateway ? [] : [Cell(row.series.gatewayText)])
            + [Cell(row.series.device), Cell(row.series.metric)]
            + values + [Cell(row.series.unit ?? "")]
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
        guard aggregate.isDuration else { return text(value) }
        let seconds = Int(number.rounded())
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
