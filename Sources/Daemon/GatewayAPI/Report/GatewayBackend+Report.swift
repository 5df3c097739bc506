import APIDocuments
import Catalogue
import ControlAPI
import Environment
import GatewayControl
import GatewayCore
import GatewayRules
import GatewayRuntime
import GatewayStatus
import GatewayTasks
import Model
import Posix
import RingLog
import Rules
import Settings
import TOMLConfiguration

extension GatewayBackend {
    private struct Subject {
        let series: Series
        let title: String
        /// `nil` unless it is the hardware of one board.
        let board: String?
        let kind: SeriesKind
        let unit: String?
        let isFlag: Bool
        /// The narrowest limits of the alarms that watch its values.
        let above: Double?
        let below: Double?

        var hasLimit: Bool { above != nil || below != nil }
    }

    private static let reportedSeries = 40
    private static let reportedAlarmChanges = 10_000

    /// `GET /v1/report`: each day of a month for the main series, and its alarms.
    func report(_ request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        guard request.method == "GET" else { return .methodNotAllowed("GET, HEAD") }
        var parameters = request.parameters
        let name = parameters.text("month")
        let zoneName = parameters.text("time_zone")
        let globs = parts.context.catalogue.resolvingNames(in: try parameters.globs())
        try parameters.finish()
        guard let zone = zoneName == nil ? ZoneFiles.local : zoneName.flatMap(ZoneFiles.named) else {
            throw ControlError(.badRequest, "time_zone= names no known zone", hint: "write one such as Europe/Berlin")
        }
        let now = parts.clock.stamp.wall
        guard let month = ReportMonth(name, zone: zone, now: now) else {
            throw ControlError(.badRequest, "the month must be one that has begun, such as 2026-03")
        }
        let subjects = await subjects(matching: globs, since: month.times.lowerBound)
        var notes = ["Made on \(month.text(of: now)) by \(parts.name). Times are in the zone \(zone.name)."]
        if subjects.contains(where: \.hasLimit) {
            notes.append("The limits are those that the alarms have now, at all hours.")
        }
        notes.append(
            subjects.isEmpty ? "No value matches." : "A value counts until the next, or until that is long overdue.")
        if subjects.count > Self.reportedSeries {
            notes.append("\(subjects.count - Self.reportedSeries) more values are left out: choose a device.")
        }
        var tables = [try await alarmTable(month, globs: globs, notes: &notes)]
        for subject in subjects.prefix(Self.reportedSeries) {
            tables.append(try await table(of: subject, month, zoneName: zoneName, notes: &notes))
        }
        return .json(
            ReportDocument {
                $0.title = "\(parts.context.names.name ?? parts.name): report for \(month.name)"
                $0.month = month.name
                $0.notes = notes
                $0.tables = tables.map(\.document)
            })
    }

    /// Without patterns: the main values, the counters, the relays, and all that alarms watch, which come first.
    private func subjects(matching globs: [Glob], since: UnixTime) async -> [Subject] {
        let catalogue = parts.context.catalogue
        let alarms = parts.live.adjustedRules.alarms
        let hasPeers = await parts.gateway.read { $0.cluster != nil }
        var seen: Set<String> = []
        let subjects = await candidates(matching: globs, since: since).compactMap { series, board, isFlag -> Subject? in
            guard !series.device.isReport, !series.isUploadWindow else { return nil }
            let meaning = catalogue.meaning(of: series, on: board, isNumber: !isFlag).meaning
            let watching = alarms.filter { $0.window == nil && $0.hasThreshold && $0.matches(series) }
            let isUsual = meaning.role == .main || meaning.kind == .counter || series.metric == RelaySeries.metric
            guard !watching.isEmpty || (globs.isEmpty ? isUsual : meaning.role != .diagnostic) else { return nil }
            let place = board.flatMap { hasPeers ? " on \($0)" : nil } ?? ""
            guard seen.insert(series.description + place).inserted else { return nil }
            let name = catalogue.name(of: series.device) ?? series.device.rawValue
            return Subject(
                series: series, title: "\(name): \(meaning.name ?? series.metric)\(place)", board: board,
                kind: meaning.kind, unit: meaning.unit ?? series.unit, isFlag: isFlag,
                above: watching.compactMap(\.above).min(), below: watching.compactMap(\.below).max())
        }
        let byTitle = subjects.sorted { $0.title < $1.title }
        return byTitle.filter(\.hasLimit) + byTitle.filter { !$0.hasLimit }
    }

    /// The numbers and flags of the devices in service, and of those that were retired since then. A successor has the
    /// history of its predecessor.
    private func candidates(matching globs: [Glob], since: UnixTime) async -> [(
        series: Series, board: String?, isFlag: Bool
    )] {
        let context = parts.context
        await context.peerValues.refresh()
        let core = await parts.gateway.read { $0 }
        let entries = context.entries(of: core, matching: globs)
        var all = context.newestValues(of: core, among: entries, node: parts.node).filter {
            $0.reading.value.asNumber != nil
        }.map { value in
            let isFlag = if case .flag = value.reading.value { true } else { false }
            return (
                series: value.reading.series,
                board: context.board(of: value.reading.series.device, storedBy: value.owner), isFlag: isFlag
            )
        }
        for (device, end) in context.sharedCatalogue.retirements.all where end.successor == nil && end.time > since {
            for (series, _) in await newestReadings(of: device)
            where globs.isEmpty || globs.contains(where: { $0.matches(series) }) {
                all.append((series, nil, false))
            }
        }
        return all
    }

    private func table(of subject: Subject, _ month: ReportMonth, zoneName: String?, notes: inout [String])
        async throws(ControlError) -> ReportTable
    {
        let unit = subject.unit.map { " (\($0))" } ?? ""
        var wanted: [(aggregate: String, title: String, total: ReportTable.Column.Total)]
        switch subject.kind {
        case _ where subject.series.metric == RelaySeries.metric:
            wanted = [("time_on", "On (min)", .sum), ("starts", "Starts", .sum)]
        // A contact is true while its door is closed.
        case _ where subject.isFlag: wanted = [("time_on", "True (min)", .sum), ("starts", "Became true", .sum)]
        case .counter, .resettingCounter, .netCounter: wanted = [("increase", "Used" + unit, .sum)]
        case .sample, .held, .state, .angle:
            wanted = [
                ("lowest", "Lowest" + unit, .lowest), ("average", "Average" + unit, .average),
                ("highest", "Highest" + unit, .highest),
            ]
            if subject.kind == .angle { wanted.remove(at: 1) }
            for (side, limit) in [("Below", subject.below), ("Above", subject.above)] {
                guard let limit else { continue }
                let text = String(decoding: Value.number(limit).plainText, as: UTF8.self)
                wanted.append(("time_" + side.lowercased(), "\(side) \(text) (min)", .sum))
            }
        }
        func limit(_ value: Double?, for aggregate: String) -> Double? {
            wanted.contains { $0.aggregate == aggregate } ? value : nil
        }
        let windows = WindowRequest(
            .every("1d", zone: zoneName), aggregates: (wanted.map(\.aggregate) + ["known"]).joined(separator: ","),
            above: limit(subject.above, for: "time_above"), below: limit(subject.below, for: "time_below"))
        let request = QueryRequest(
            globs: [Glob(subject.series.description)], since: month.times.lowerBound, until: month.times.upperBound,
            gateways: subject.board.map { [$0] } ?? [], windows: windows)
        let rows = try await lines(of: request, notes: &notes).filter {
            $0.text("metric") == subject.series.metric && $0["unit"]?.string == subject.unit
        }
        let days = month.days.map { day in rows.first { $0["t"]?.integer == day.lowerBound.rawValue } }
        let columns = wanted.map { aggregate, title, total in
            let values = days.map { $0?[aggregate]?.double }
            let isTime = aggregate.hasPrefix("time_")
            // A few seconds beyond a limit must not show as none.
            return ReportTable.Column(
                title: title, total: total, values: isTime ? values.map { $0.map { ($0 / 60).rounded(.up) } } : values)
        }
        return ReportTable(subject.title, columns, known: days.map { $0?["known"]?.double ?? 0 }, month: month)
    }

    private func alarmTable(_ month: ReportMonth, globs: [Glob], notes: inout [String]) async throws(ControlError)
        -> ReportTable
    {
        // An alarm may have begun before the month, or ended after it.
        let margin: Int64 = 31 * 86_400_000
        let request = QueryRequest(
            globs: [Glob(DeviceID.alarms.rawValue)], since: UnixTime(month.times.lowerBound.rawValue - margin),
            until: UnixTime(month.times.upperBound.rawValue + margin), limit: Self.reportedAlarmChanges)
        let rows = try await lines(of: request, notes: &notes)
        let oldest = await parts.gateway.read { $0.ring.inventory.statistics.oldest }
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
        let answers = try await Acknowledgement.all(in: parts.control.acknowledgements)
        return ReportTable(alarms: changes, acknowledgements: answers, month: month)
    }

    /// The rows of an answer. Its remarks go to `notes`.
    private func lines(of request: QueryRequest, notes: inout [String]) async throws(ControlError) -> [JSONValue] {
        var rows: [JSONValue] = []
        do {
            let stream = try await query(request)
            while let bytes = try await stream.next() {
                rows += bytes.split(separator: 0x0A).compactMap { JSONValue($0) }
            }
        } catch {
            throw error as? ControlError ?? ControlError(.failed, "\(error)")
        }
        for note in rows.compactMap({ $0["note"]?.string }) where !notes.contains(note) { notes.append(note) }
        return rows.filter { $0["t"] != nil }
    }
}
