// Pure.
import APIDocuments
import Catalogue
import Model

// The tables of the report's first page.
extension ReportDocument.Table {
    init(_ title: String, columns: [String], rows: [[Value?]] = []) {
        self.init()
        self.title = title
        self.columns = columns
        self.rows = rows
        shown = Array(columns.indices)
    }

    /// The meters, the extremes and the corrections, as far as there are any.
    static func summary(of series: [ReportedSeries], corrections: [(title: String, Correction)], month: ReportMonth)
        -> [Self]
    {
        let made = corrections.map { title, correction -> [Value?] in
            let origin = month.text(of: correction.changedAt) + (correction.author.map { " by \($0)" } ?? "")
            return [title, correction.text(in: month.zone), origin, correction.id].map(Value.text)
        }
        return [
            meters(series),
            Self(
                "Extremes",
                columns: ["Value", "Lowest", "On", "Highest", "On", "Unit", "Beyond limits (min)", "No data (h)"],
                rows: series.compactMap(\.extremesRow)),
            Self("Corrections", columns: ["Value", "Correction", "Made", "Id"], rows: made),
        ].filter { !$0.rows.isEmpty }
    }

    /// The columns that people see read as the arithmetic of the use. The sum of a meter's tariffs follows them.
    private static func meters(_ series: [ReportedSeries]) -> Self {
        var table = Self(
            "Meters",
            columns: [
                "Meter", "Used", "Unit", "No data (h)", "Remarks", "First reading", "Last reading", "Added", "Left out",
            ])
        table.shown = [0, 5, 6, 7, 8, 1, 2, 3, 4]
        for (place, meter) in series.enumerated() {
            guard let row = meter.meterRow else { continue }
            table.rows.append(row)
            guard let title = meter.titleOfTotal,
                !series[(place + 1)...].contains(where: { $0.titleOfTotal == title })
            else { continue }
            let tariffs = series.filter { $0.titleOfTotal == title }.compactMap(\.meterRow)
            // A pattern may have selected only some of them.
            if tariffs.count == meter.shown.entry.tariffCount { table.rows.append(sum(of: tariffs, titled: title)) }
        }
        return table
    }

    /// A figure that one of the rows lacks is unknown.
    private static func sum(of rows: [[Value?]], titled title: String) -> [Value?] {
        func numbers(_ column: Int) -> [Double] { rows.compactMap { $0[column]?.asNumber } }
        func sum(_ column: Int) -> Value? {
            numbers(column).count < rows.count ? nil : .number((numbers(column).reduce(0, +) * 1000).rounded() / 1000)
        }
        return [.text(title), sum(1), rows[0][2], numbers(3).max().map(Value.number), .text("")] + (5...8).map(sum)
    }

    /// The alarms that were active in the month.
    ///
    /// - Parameter changes: Those of the device `(alarms)`, the oldest first. Gateways may repeat one.
    init(
        alarms changes: [(metric: String, time: UnixTime, isActive: Bool)], acknowledgements: [Acknowledgement],
        month: ReportMonth, plainName: (String) -> String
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
        self.init("Alarms", columns: ["Alarm", "Began", "Ended", "Acknowledged", "Name"])
        shown = [4, 1, 2, 3]
        rows = spells.filter { $0.began < times.upperBound && $0.ended ?? times.lowerBound >= times.lowerBound }.map {
            metric, began, ended in
            let answer = acknowledgements.first {
                $0.metric == metric && $0.time >= began && $0.time <= ended ?? $0.time
            }
            let words = answer.map { month.text(of: $0.time) + ($0.author.map { " by \($0)" } ?? "") }
            return [metric, month.text(of: began), ended.map(month.text) ?? "not yet", words ?? "", plainName(metric)]
                .map(Value.text)
        }
    }
}
