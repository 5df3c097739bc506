// Pure.
import APIDocuments
import GatewayRules
import Model

/// One table of the monthly report. It has all its words, so that the page and `covey report` show the same.
struct ReportTable {
    enum Cell {
        case text(String)
        /// `nil` if it is not known.
        case number(Double?)
    }

    /// One aggregate of a series for each day.
    struct Column {
        enum Total {
            case lowest, highest, sum
            /// Weighted by the time for which each day is known.
            case average
        }

        let title: String
        let total: Total
        let values: [Double?]
    }

    let title: String
    let columns: [String]
    let rows: [[Cell]]
    /// The row for the whole month; empty if there is none.
    var total: [Cell] = []

    /// - Parameter known: For each day, the share in which the series has a value.
    init(_ title: String, _ series: [Column], known: [Double], month: ReportMonth) {
        let minutes = month.days.map { Double($0.upperBound.rawValue - $0.lowerBound.rawValue) / 60_000 }
        let weights = zip(minutes, known).map(*)
        let gaps = zip(minutes, weights).map { ($0 - $1).rounded() }
        let all = series + [Column(title: "No data (min)", total: .sum, values: gaps)]
        self.title = title
        columns = ["Day"] + all.map(\.title)
        rows = month.days.indices.map { day in
            [.text(month.date(of: month.days[day].lowerBound))] + all.map { .number($0.values[day]) }
        }
        total = [.text("Month")] + all.map { .number(Self.total(of: $0, weights: weights)) }
    }

    private static func total(of column: Column, weights: [Double]) -> Double? {
        let days = zip(column.values, weights).compactMap { value, weight in value.map { (value: $0, weight: weight) } }
        guard !days.isEmpty else { return nil }
        switch column.total {
        case .lowest: return days.map(\.value).min()
        case .highest: return days.map(\.value).max()
        case .sum: return days.reduce(0) { $0 + $1.value }
        case .average:
            let time = days.reduce(0) { $0 + $1.weight }
            return time > 0 ? days.reduce(0) { $0 + $1.value * $1.weight } / time : nil
        }
    }

    /// The alarms that were active in the month.
    ///
    /// - Parameter changes: Those of the device `(alarms)`, the oldest first. Gateways may repeat one.
    init(
        alarms changes: [(metric: String, time: UnixTime, isActive: Bool)], acknowledgements: [Acknowledgement],
        month: ReportMonth
    ) {
        var spells: [(metric: String, began: UnixTime, ended: UnixTime?)] = []
        var open: [String: Int] = [:]
        for (metric, time, isActive) in changes {
            if isActive, open[metric] == nil {
                open[metric] = spells.count
                spells.append((metric, time, nil))
            } else if !isActive, let place = open.removeValue(forKey: metric) {
                spells[place].ended = time
            }
        }
        let times = month.times
        title = "Alarms"
        columns = ["Alarm", "Began", "Ended", "Acknowledged"]
        rows = spells.filter { $0.began < times.upperBound && $0.ended ?? times.lowerBound >= times.lowerBound }.map {
            metric, began, ended in
            let answer = acknowledgements.first {
                $0.metric == metric && $0.time >= began && $0.time <= ended ?? $0.time
            }
            let words = answer.map { month.text(of: $0.time) + ($0.author.map { " by \($0)" } ?? "") }
            return [metric, month.text(of: began), ended.map(month.text) ?? "not yet", words ?? ""].map(Cell.text)
        }
    }

    var document: ReportDocument.Table {
        ReportDocument.Table {
            $0.title = title
            $0.columns = columns
            $0.rows = rows.map { $0.map(Self.value) }
            $0.total = total.map(Self.value)
        }
    }

    private static func value(of cell: Cell) -> Value? {
        switch cell {
        case .text(let text): return .text(text)
        case .number(nil): return nil
        case .number(let number?):
            let scale = abs(number) < 1 ? 1000.0 : 100
            return .number((number * scale).rounded() / scale)
        }
    }
}
