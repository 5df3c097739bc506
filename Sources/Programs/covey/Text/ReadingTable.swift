import Console
import Model

/// A table of a stream of readings of any length. Columns are as wide as the values so far, and grow with later ones
/// while the line has room.
struct ReadingTable {
    private static func table(ofOneGateway hasOneGateway: Bool) -> Table {
        Table(
            [.right("TIME")] + (hasOneGateway ? [] : [.left("GATEWAY", least: 6)]) + [
                .names("DEVICE", least: 8), .names("METRIC", least: 8), .left("VALUE", least: 8),
                .left("QUALITY", least: 7, isOptional: true),
            ])
    }

    private let terminal: Terminal
    private let now: UnixTime
    private let labels: StateLabels?
    /// `false` if the first readings are from several gateways. The table then has the column `GATEWAY`.
    private var hasOneGateway = true
    private var table = ReadingTable.table(ofOneGateway: true)
    private var natural = ReadingTable.table(ofOneGateway: true).naturalWidths()
    private var layout: Table.Layout?

    /// Readings of the same day as `now` show only their time of day.
    init(_ terminal: Terminal, now: UnixTime, labels: StateLabels? = nil) {
        self.labels = labels
        self.terminal = terminal
        self.now = now
    }

    /// Returns the readings as lines, with the heading before the first ones.
    mutating func lines(_ readings: [ReadingRow]) -> [String] {
        if layout == nil, Set(readings.map(\.node)).count > 1 {
            hasOneGateway = false
            table = Self.table(ofOneGateway: false)
            natural = table.naturalWidths()
        }
        let rows = readings.map(cells)
        let known = natural
        for row in rows { natural.note(row) }
        let isFirst = layout == nil
        let layout = isFirst || known != natural ? table.layout(natural, terminal) : layout!
        self.layout = layout
        return (isFirst ? [table.heading(layout, terminal)] : [])
            + rows.map { table.line($0, layout, terminal) }
    }

    private func cells(_ row: ReadingRow) -> [Cell] {
        let time = LocalTime(row.time).precise(now: now)
        return [Cell(time, short: String(time.dropLast(4)))] + (hasOneGateway ? [] : [Cell(row.gatewayText)]) + [
            Cell(row.device), Cell(row.metric), Cell(row.valueText(labels)),
            Cell(row.quality, row.quality == "good" ? .dim : .warning),
        ]
    }
}
