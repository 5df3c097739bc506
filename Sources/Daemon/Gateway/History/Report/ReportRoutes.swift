import APIDocuments
import Catalogue
import GatewaySetup
import HTTPAPI
import Environment
import GatewayCore
import GatewayStatus
import Model
import Posix
import RingLog
import Rules
import Settings
import Statistics
import Synchronization
import TOMLConfiguration

/// Answers the requests for the monthly report.
struct ReportRoutes: Sendable {
    let history: HistoryStore
    let catalogueRoutes: CatalogueRoutes
    let acknowledgements: BuiltInBucket

    var context: GatewayContext { history.context }

    /// Of meters, and of all other series.
    private static let reportedSeries = 250
    private static let reportedAlarmChanges = 10_000

    /// `GET /v1/report`: a month's totals, extremes and alarms, and each day of the main series.
    func report(_ request: APIRequest) async throws(APIError) -> APIResponse {
        var parameters = request.parameters
        let name = parameters.text("month")
        let zone = try ZoneFiles.requested(parameters.text("time_zone"))
        let writer = try parameters.csvWriter()
        let globs = context.catalogue.resolvingNames(in: try parameters.globs())
        try parameters.finish()
        let now = context.clock.timestamp.wall
        guard let month = ReportMonth(name, zone: zone, now: now) else {
            throw APIError(.badRequest, "the month must be one that has begun, such as 2026-03")
        }
        let report = try await report(for: month, matching: globs)
        guard let writer else { return .json(report) }
        let file = Mutex<[UInt8]?>(Array(report.csv(by: writer).utf8))
        return .csv(LineStream { file.withLock { $0.take() } })
    }

    private func report(for month: ReportMonth, matching globs: [Glob]) async throws(APIError) -> ReportDocument {
        var catalogue = context.catalogue
        // A later replacement changes no closed month. A pattern may name a successor, which needs its inherited past.
        if globs.isEmpty {
            catalogue.forgetRetirements(from: month.times.upperBound)
        }
        let now = context.clock.timestamp.wall
        var notes = ["Made on \(month.text(of: now)) by \(context.name). Times are in the zone \(month.zone.name)."]
        let all = try await series(in: month, matching: globs, catalogue)
        var series = await select(from: all, byPatterns: !globs.isEmpty, month, catalogue, notes: &notes)
        if series.contains(where: { $0.limits != ValueLimits() }) {
            notes.append("The limits are those that the alarms have now, at all hours.")
        }
        notes.append(series.isEmpty ? "No value matches." : "A value counts until the next, or until that is overdue.")
        for note in try await loadDays(&series, month, catalogue) where !notes.contains(note) { notes.append(note) }
        notes += series.flatMap { each in each.notes.map { "\(each.plainTitle): \($0)." } }
        let titles = Dictionary(all.map { ($0.name.description, $0.title(in: catalogue, separator: ": ")) }) { $1 }
        let alarms = try await alarmTable(month, globs: globs, titles: titles, notes: &notes)
        let times = month.times.lowerBound.rawValue..<month.times.upperBound.rawValue
        let corrections = catalogue.corrections.filter { correction in
            let names = [correction.series] + catalogue.retirements.successors(of: correction.series)
            return !correction.isUndone && correction.times.overlaps(times)
                && (globs.isEmpty || globs.contains { names.contains(where: $0.matches) })
        }.map { (titles[$0.series.description] ?? $0.series.description, $0) }
        return ReportDocument {
            $0.title = "\(context.names.name ?? context.name): report for \(month.name)"
            $0.month = month.name
            $0.notes = notes
            $0.summary = ReportDocument.Table.summary(
                of: series.filter(\.isInSummary), corrections: corrections, month: month)
            $0.tables = [alarms] + series.map(\.table)
        }
    }

    /// Those with readings in the month, and those of the devices that were in service without any.
    private func series(in month: ReportMonth, matching globs: [Glob], _ catalogue: Catalogue)
        async throws(APIError) -> [ShownSeries]
    {
        let query = WindowQuery(whole: month.times, .listed([.count]), now: context.clock.timestamp.wall)
        var all: [ShownSeries] = []
        _ = try await WindowRows(query, of: WindowRows.Subject(globs: globs, catalogue: catalogue), history: history)
            .readAll { row in
                guard !row.identity.series.device.isReport, row.hasNumbers else { return }
                all.append(
                    ShownSeries(
                        row.identity.series, on: row.identity.board, meaning: row.meaning,
                        type: row.isFlag ? .flag : .number))
            }
        let found = Set(all.map { SeriesIdentity($0.name, board: $0.identity.board) })
        let later = context.sharedCatalogue.retirements.all.filter { !catalogue.retirements.contains($0.key) }
        let newcomers = Set(later.values.compactMap(\.successor))
        all += await catalogueRoutes.liveSeries(ofDevicesMatching: globs).filter {
            !found.contains(SeriesIdentity($0.name, board: $0.identity.board)) && !newcomers.contains($0.name.device)
        }
        return ShownSeries.outlined(all).matching(globs).filter { $0.entry.type != .text }
    }

    /// Without patterns: the main values, the meters, the relays, and all that alarms watch, which come first.
    private func select(
        from all: [ShownSeries], byPatterns: Bool, _ month: ReportMonth, _ catalogue: Catalogue, notes: inout [String]
    ) async -> [ReportedSeries] {
        let alarms = context.live.adjustedRules.alarms.filter { $0.window == nil && $0.hasThreshold && $0.state == nil }
        let hasPeers = await context.core.read { $0.cluster != nil }
        let meteredDevices = Set(all.filter(\.entry.isMeter).map(\.name.device))
        let wanted = all.compactMap { series -> ReportedSeries? in
            let entry = series.entry
            let names = [series.name] + catalogue.retirements.predecessors(of: series.name)
            let watching = alarms.filter { names.contains(where: $0.matches) }
            let isUsual =
                entry.role == .main && !entry.isIncidental || entry.isMeter || entry.metric == RelaySeries.metric
            // Today's energy of a plug would repeat its total.
            let isRepetition = series.isCounter && !isUsual && meteredDevices.contains(series.name.device)
            let isInSummary = !watching.isEmpty || (byPatterns ? entry.role != .diagnostic && !isRepetition : isUsual)
            // Scripts rely on the days of each counter and main value, also of single phases.
            let meaning = entry.meaning
            let hasDays = byPatterns ? meaning.role != .diagnostic : meaning.role == .main || meaning.kind == .counter
            guard isInSummary || hasDays else { return nil }
            let place = series.identity.board.flatMap { hasPeers ? " on \($0)" : nil } ?? ""
            let limits = ValueLimits(
                above: watching.compactMap(\.above).min(), below: watching.compactMap(\.below).max())
            var reported = ReportedSeries(series, place: place, limits: limits, month: month, catalogue)
            reported.isInSummary = isInSummary
            return reported
        }.sorted { ($0.limits == ValueLimits() ? 1 : 0, $0.title) < ($1.limits == ValueLimits() ? 1 : 0, $1.title) }
        var counts: [Bool: Int] = [:]
        let kept = wanted.filter {
            counts[$0.shown.isCounter, default: 0] += 1
            return counts[$0.shown.isCounter, default: 0] <= Self.reportedSeries
        }
        if kept.count < wanted.count {
            notes.append("\(wanted.count - kept.count) more values are left out: choose a device.")
        }
        return kept
    }

    /// Runs one query for each pair of limits, and returns their notes.
    private func loadDays(_ series: inout [ReportedSeries], _ month: ReportMonth, _ catalogue: Catalogue)
        async throws(APIError) -> [String]
    {
        var notes: [String] = []
        for (limits, group) in Dictionary(grouping: series.indices, by: { series[$0].limits }).sorted(by: {
            $0.value[0] < $1.value[0]
        }) {
            let query = WindowQuery(
                TimeWindows(length: .seconds(86_400), zone: month.zone), .automatic, limits: limits,
                since: month.times.lowerBound, until: month.times.upperBound, now: context.clock.timestamp.wall)
            let places = Dictionary(group.map { (series[$0].shown.identity, $0) }) { $1 }
            let subject = WindowRows.Subject(names: group.map { series[$0].shown.name }, catalogue: catalogue)
            var remarks = RowRemarks(for: query, zone: month.zone, catalogue: catalogue)
            notes += try await WindowRows(query, of: subject, history: history).readAll { row in
                guard let place = places[row.identity] else { return }
                series[place].add(row)
                series[place].remarks += remarks.remarks(on: row)
            }
        }
        return notes
    }

    /// - Parameter titles: By `DEVICE/METRIC`.
    private func alarmTable(_ month: ReportMonth, globs: [Glob], titles: [String: String], notes: inout [String])
        async throws(APIError)
        -> ReportDocument.Table
    {
        // An alarm may have begun before the month, or ended after it.
        let margin: Int64 = 31 * 86_400_000
        let request = QueryRequest(
            globs: [Glob(DeviceID.alarms.rawValue)], since: UnixTime(month.times.lowerBound.rawValue - margin),
            until: UnixTime(month.times.upperBound.rawValue + margin), limit: Self.reportedAlarmChanges)
        let rows = try await lines(of: request, notes: &notes)
        let oldest = await context.core.read { $0.ring.inventory.statistics.oldest }
        let start = rows.count < Self.reportedAlarmChanges ? oldest : rows.first?["t"]?.integer.map(UnixTime.init)
        if let start, start > month.times.lowerBound {
            notes.append("Alarms before \(month.text(of: start)) are not known.")
        }
        let changes = rows.map { row in
            (
                metric: row.text("metric"), time: UnixTime(row["t"]?.integer ?? 0),
                isActive: row["value"] == .flag(true)
            )
        }.filter { change in
            // The metric of an alarm is `RULE: DEVICE/METRIC`.
            let name = String(change.metric.drop { $0 != " " }.dropFirst())
            return globs.isEmpty || globs.contains { $0.matches(name) || Glob($0.pattern + "/*").matches(name) }
        }
        let answers = try await Acknowledgement.all(in: acknowledgements)
        return ReportDocument.Table(alarms: changes, acknowledgements: answers, month: month) { metric in
            titles[String(metric.drop { $0 != " " }.dropFirst())].map { "\(metric.prefix { $0 != ":" }) (\($0))" }
                ?? metric
        }
    }

    /// The rows of an answer. Its remarks go to `notes`.
    private func lines(of request: QueryRequest, notes: inout [String]) async throws(APIError) -> [JSONValue] {
        var rows: [JSONValue] = []
        do {
            let stream = try await history.query(request)
            while let bytes = try await stream.next() {
                rows += bytes.split(separator: 0x0A).compactMap { JSONValue($0) }
            }
        } catch {
            throw error as? APIError ?? APIError(.failed, "\(error)")
        }
        for note in rows.compactMap({ $0["note"]?.string }) where !notes.contains(note) { notes.append(note) }
        return rows.filter { $0["t"] != nil }
    }
}
