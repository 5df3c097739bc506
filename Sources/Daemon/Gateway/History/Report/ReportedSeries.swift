// Pure.
import APIDocuments
import Catalogue
import Model
import Rules
import Statistics

/// One series of the monthly report: its table of days, and its row on the first page.
struct ReportedSeries {
    private struct Column {
        let aggregate: Aggregate
        let title: String
        /// By the index of the day.
        var values: [Int: Double] = [:]
    }

    let shown: ShownSeries
    /// Scripts find its table by this, so it has the metric where ``plainTitle`` has a label.
    let title: String
    let plainTitle: String
    /// The title of the sum of a meter's tariffs, if this is one of them.
    let titleOfTotal: String?
    /// The narrowest limits of the alarms that watch its values.
    let limits: ValueLimits
    var remarks: [String] = []
    /// `false` for a value such as one phase of a meter, which a reader would otherwise add to the total.
    var isInSummary = true
    private let month: ReportMonth
    /// No readings are missing after it.
    private let endOfService: UnixTime
    private var columns: [Column]
    /// In the display unit.
    private var meter = MeterTotal()
    /// For each day, the minutes in which it has a value.
    private var knownMinutes: [Double]
    /// The minutes in which a boolean was false, by the index of the day.
    private var falseMinutes: [Int: Double] = [:]

    /// - Parameter place: The end of its titles, such as " on north".
    init(_ shown: ShownSeries, place: String, limits: ValueLimits, month: ReportMonth, _ catalogue: Catalogue) {
        self.shown = shown
        let device = shown.name.device
        let deviceName = catalogue.name(of: device) ?? device.rawValue
        title = "\(deviceName): \(shown.entry.meaning.name ?? shown.name.metric)\(place)"
        plainTitle = shown.title(in: catalogue, separator: ": ") + place
        titleOfTotal = shown.entry.totalLabel.map { "\(deviceName): \($0), all tariffs\(place)" }
        self.limits = shown.isCounter || shown.entry.type == .flag ? ValueLimits() : limits
        self.month = month
        knownMinutes = month.days.map { _ in 0 }
        columns = Self.headings(of: shown, limits).map { Column(aggregate: $0, title: $1) }
        let retirements = catalogue.retirements
        endOfService = min(retirements[device]?.time ?? month.times.upperBound, month.times.upperBound)
        for former in retirements.predecessors(of: device).reversed() + [device] {
            guard let end = retirements[former], month.times.contains(end.time), shown.isCounter || shown.rank == 0
            else { continue }
            let overlap = end.successorSince.map { "; each has its own values from \(month.text(of: $0)) on" } ?? ""
            remarks.append(
                "\(former) was \(end.successor.map { "replaced by \($0)" } ?? "retired") on \(month.text(of: end.time))"
                    + overlap)
        }
    }

    private static func headings(of series: ShownSeries, _ limits: ValueLimits) -> [(Aggregate, String)] {
        let unit = series.entry.meaning.unit.map { " (\($0))" } ?? ""
        if series.entry.metric == RelaySeries.metric { return [(.timeOn, "On (min)"), (.starts, "Starts")] }
        if series.entry.type == .flag { return [(.timeOn, "True (min)"), (.starts, "Became true")] }
        if series.isCounter { return [(.increase, "Used" + unit)] }
        var headings: [(Aggregate, String)] = [
            (.lowest, "Lowest" + unit), (.average, "Average" + unit), (.highest, "Highest" + unit),
        ]
        if series.entry.meaning.kind == .angle { headings.remove(at: 1) }
        for case (let aggregate, let side, let limit?) in [
            (Aggregate.timeBelow, "Below", limits.below), (.timeAbove, "Above", limits.above),
        ] {
            headings.append(
                (aggregate, "\(side) \(String(decoding: Value.number(limit).plainText, as: UTF8.self)) (min)"))
        }
        return headings
    }

    private func plainHeading(of column: Column) -> String {
        let state = shown.entry.states.titles[1]
        switch column.aggregate {
        case .timeOn: return "\(state) (min)"
        case .starts: return state == "On" ? "Starts" : "Times \(state.lowercased())"
        default: return column.title
        }
    }

    mutating func add(_ row: WindowRow) {
        guard let day = month.days.firstIndex(where: { $0.lowerBound == row.window.lowerBound }) else { return }
        knownMinutes[day] = minutes(of: day) * (row.value(.known)?.asNumber ?? 0)
        // The known time has ten digits, and its error must not become a minute.
        falseMinutes[day] = row.value(.timeOn)?.asNumber.map { max(knownMinutes[day] - $0 / 60 - 1e-3, 0).rounded(.up) }
        if shown.isCounter { meter.add(row, conversion: shown.unit.conversion) }
        for place in columns.indices {
            let aggregate = columns[place].aggregate
            // A few seconds beyond a limit must not show as none.
            columns[place].values[day] = row.value(aggregate)?.asNumber.map {
                aggregate.isDuration ? ($0 / 60).rounded(.up) : $0
            }
        }
    }

    var notes: [String] {
        guard shown.isCounter, let day = knownMinutes.lastIndex(where: { $0 > 0 }),
            month.days[day].upperBound < endOfService,
            columns[0].values.keys.max() == day
        else { return remarks }
        return remarks + ["it has no reading at the end of the month, so the use of the last days is missing"]
    }

    private func minutes(of day: Int, until end: UnixTime = UnixTime(.max)) -> Double {
        Double(min(month.days[day].upperBound, end).rawValue - month.days[day].lowerBound.rawValue) / 60_000
    }

    private var gaps: Column {
        let values = month.days.indices.map {
            ($0, max(minutes(of: $0, until: endOfService) - knownMinutes[$0], 0).rounded())
        }
        return Column(aggregate: .count, title: "No data (min)", values: Dictionary(uniqueKeysWithValues: values))
    }

    /// The use in the display unit.
    private var use: Column {
        let unit = shown.unit
        return Column(
            aggregate: .increase, title: "Used (\(unit.symbol ?? ""))",
            values: columns[0].values.mapValues { unit.conversion($0) })
    }

    /// The contact of a door is true while that is closed, but people ask how long it was open.
    private var timeOpen: Column? {
        guard shown.entry.type == .flag, !shown.entry.states.notableLevel else { return nil }
        return Column(aggregate: .count, title: "Open (min)", values: falseMinutes)
    }

    private func total(of column: Column) -> Double? {
        let days = column.values.sorted { $0.key < $1.key }
        guard !days.isEmpty else { return nil }
        switch column.aggregate {
        case .lowest: return days.map(\.value).min()
        case .highest: return days.map(\.value).max()
        case .average:
            let time = days.reduce(0) { $0 + knownMinutes[$1.key] }
            return time > 0 ? days.reduce(0) { $0 + $1.value * knownMinutes[$1.key] } / time : nil
        default: return days.reduce(0) { $0 + $1.value }
        }
    }

    /// Use keeps its litres and watt-hours.
    private static func cell(_ number: Double?, of column: Column) -> Value? {
        guard let number else { return nil }
        let scale = number.magnitude < 1 || column.aggregate == .increase ? 1000.0 : 100
        return .number((number * scale).rounded() / scale)
    }

    private func totalCell(of column: Column) -> Value? { Self.cell(total(of: column), of: column) }

    var table: ReportDocument.Table {
        // Programs rely on the column in the series' own unit, so one in the display unit is added.
        let isConverted = shown.isCounter && shown.unit.symbol != shown.entry.meaning.unit
        let all = columns + [gaps] + (isConverted ? [use] : []) + [timeOpen].compactMap(\.self)
        var table = ReportDocument.Table(title, columns: ["Day"] + all.map(\.title))
        table.rows = month.days.indices.map { day in [date(of: day)] + all.map { Self.cell($0.values[day], of: $0) } }
        table.total = [.text("Month")] + all.map(totalCell)
        table.plainTitle = plainTitle
        table.plainColumns = ["Day"] + all.map(plainHeading)
        table.device = shown.name.device.rawValue
        table.metric = shown.name.metric
        if isConverted { table.shown = [0, 3, 2] }
        if timeOpen != nil { table.shown = [0, 4, 2, 3] }
        return table
    }

    private func date(of day: Int) -> Value? { .text(month.date(of: month.days[day].lowerBound)) }
    private var missingHours: Value { .number(((total(of: gaps) ?? 0) / 6).rounded(.up) / 10) }

    var meterRow: [Value?]? {
        guard shown.isCounter else { return nil }
        let account = meter.account
        let figures = [account?.first, account?.last, account?.added, account?.leftOut]
        return [
            .text(plainTitle), totalCell(of: use), .text(shown.unit.symbol ?? ""), missingHours,
            .text(meter.summary ?? (notes.isEmpty ? "" : "see the notes")),
        ] + figures.map { Self.cell($0, of: use) }
    }

    var extremesRow: [Value?]? {
        let extremes = columns.filter { [.lowest, .highest].contains($0.aggregate) }
        guard !extremes.isEmpty, shown.entry.meaning.kind != .angle else { return nil }
        let cells = extremes.flatMap { column -> [Value?] in
            let extreme = total(of: column)
            return [totalCell(of: column), column.values.filter { $0.value == extreme }.keys.min().flatMap(date)]
        }
        let beyond = columns.filter(\.aggregate.isDuration).compactMap(total)
        let rest: [Value?] = [
            .text(shown.entry.meaning.unit ?? ""), beyond.isEmpty ? nil : .number(beyond.reduce(0, +)), missingHours,
        ]
        return [.text(plainTitle)] + cells + rest
    }
}
