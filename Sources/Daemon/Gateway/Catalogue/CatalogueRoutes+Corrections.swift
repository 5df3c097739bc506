import APIDocuments
import Catalogue
import GatewaySetup
import HTTPAPI
import Environment
import Model
import Posix
import Statistics
import Settings

extension CatalogueRoutes {
    /// In milliseconds. Within a longer time, the largest step may well be use.
    private static let longestExchange: Int64 = 49 * 3_600_000
    private static let reasonBytes = 200

    private var correctionsInForce: [Correction] { context.catalogue.corrections.filter { !$0.isUndone } }

    func corrections(_ request: APIRequest) throws -> APIResponse {
        let zone = try request.read { try ZoneFiles.requested($0.text("time_zone")) }
        return .json(correctionsInForce.map { CorrectionDocument($0, zone: zone) })
    }

    func correct(_ request: APIRequest) async throws -> APIResponse {
        var parameters = request.parameters
        let zone = try ZoneFiles.requested(parameters.text("time_zone"))
        var (correction, series) = try await parseCorrection(parameters)
        correction.author = request.author
        let effect = try await effect(of: correction, on: series)
        try await task.save(correction, by: request.author)
        return .json(CorrectionDocument(correction, zone: zone, notes: effect))
    }

    func undoCorrection(_ request: APIRequest) async throws -> APIResponse {
        let zone = try request.read { try ZoneFiles.requested($0.text("time_zone")) }
        let id = request.arguments[0]
        guard var correction = correctionsInForce.first(where: { $0.id == id }) else {
            throw APIError(
                .notFound, "no correction has the id \"\(id.prefix(60))\"", hint: "covey devices correct lists them")
        }
        correction.isUndone = true
        correction.changedAt = context.clock.timestamp.wall
        try await task.save(correction, by: request.author)
        return .json(CorrectionDocument(correction, zone: zone))
    }

    private func parseCorrection(_ parameters: Parameters) async throws(APIError) -> (Correction, ShownSeries) {
        var parameters = parameters
        let now = context.clock.timestamp.wall
        let unit = parameters.text("unit").map { UnitTable.symbol(of: $0) ?? $0 }
        guard let action = Correction.Action(word: parameters.text("action") ?? "", unit: unit),
            let name = parameters.text("series")
        else {
            throw APIError(
                .badRequest, "a correction needs series=, and action= leave-out, exchange, count, or unit with unit=")
        }
        // Readings that have not arrived yet are a matter for the device's rules.
        let until = min(try parameters.integer("until", in: 0 ... .max) ?? .max, now.rawValue)
        guard let since = try parameters.integer("since", in: 0 ... .max), since < until else {
            throw APIError(.badRequest, "the period must have a start that is in the past, and before its end")
        }
        let gateway = parameters.text("gateway")
        let reason = parameters.text("reason")
        try parameters.finish()
        guard reason?.utf8.count ?? 0 <= Self.reasonBytes, unit?.utf8.count ?? 1 <= Limits.unitBytes, unit != "" else {
            throw APIError(
                .badRequest, "a reason has up to \(Self.reasonBytes) bytes, and a unit 1 to \(Limits.unitBytes)")
        }
        let series = try await knownSeries(name, on: gateway)
        var correction = Correction(
            action, of: series.name, on: gateway == nil ? nil : series.identity.board, in: since..<until, at: now)
        correction.reason = reason
        try Self.check(correction, fits: series)
        return (correction, series)
    }

    private static func check(_ correction: Correction, fits series: ShownSeries) throws(APIError) {
        let meaning = series.entry.meaning
        switch correction.action {
        case .leaveOut: break
        case .unit(let unit):
            guard series.entry.type != .number || UnitConversion(from: unit, to: meaning.unit) == nil else { return }
            throw APIError(
                .badRequest,
                "\(unit) cannot be converted to the present unit of \(series.name), which is \(meaning.unit ?? "none")",
                hint: "first set `unit` in the device's `rules`, and wait for its next reading")
        case .exchange where correction.times.count > longestExchange:
            throw APIError(
                .badRequest, "the period of an exchange may have two days at most", hint: "give its day or its time")
        case .exchange, .count:
            guard meaning.counterKind == nil else { return }
            throw APIError(
                .badRequest, "\(series.name) is not a counter",
                hint: "if it is one, set kind = \"counter\" in the device's `rules`")
        }
    }

    /// Accepts `DEVICE/METRIC`, both of which may have slashes.
    private func knownSeries(_ name: String, on gateway: String?) async throws(APIError) -> ShownSeries {
        var metrics: [String] = []
        for end in name.indices.filter({ name[$0] == "/" }).prefix(8) + [name.endIndex] {
            guard let device = try? await knownDevice(String(name[..<end])) else { continue }
            let all = await allSeries(of: device)
            metrics = DeviceOutline(all.map(\.entry)).entries.prefix(5).map { "\(device)/\($0.metric)" }
            let found = all.filter { $0.entry.metric == name[end...].dropFirst() }
            let chosen = found.filter { gateway == nil || $0.identity.board == nil || $0.identity.board == gateway }
            // A series has one entry for each unit that it has had.
            if Set(chosen.map(\.identity.board)).count == 1, let newest = chosen.max(by: { $0.readAt < $1.readAt }) {
                return newest
            }
            guard !found.isEmpty else { continue }
            let boards = Set(found.compactMap(\.identity.board)).sorted().joined(separator: " and ")
            throw APIError(.badRequest, "\(found[0].name) is on \(boards)", hint: "choose with --gateway")
        }
        throw APIError(
            .notFound, "no series is called \"\(name.prefix(80))\"",
            hint: metrics.isEmpty
                ? "covey devices series lists them" : "write one such as \(metrics.joined(separator: ", "))")
    }

    /// Tries a correction out. One that would change nothing is refused, as its time is probably wrong.
    private func effect(of correction: Correction, on series: ShownSeries) async throws(APIError) -> [String] {
        var without = context.catalogue
        without.corrections.removeAll { $0.id == correction.id }
        var with = without
        with.corrections.append(correction)
        let times = correction.times
        let readings = try await rows(of: series, in: times, .listed([.count, .known]), without)
        let count = readings.reduce(0) { $0 + $1.count }
        let isEstimate = readings.contains(where: \.isApproximate)
        var notes: [String] = []
        if correction.action != .exchange, correction.action != .count {
            guard count > 0 || isEstimate else {
                throw APIError(
                    .conflict, "\(series.name) has no readings in that time", hint: "covey query shows their times")
            }
            notes.append(
                isEstimate
                    ? "only hourly statistics remain of that time, so each hour that the period cuts is left out"
                    : "it applies to \(count) reading\(count == 1 ? "" : "s")")
            guard series.isCounter else { return notes }
        }
        let margin = CounterFilter.horizon * 3_600_000
        var totals: [String] = []
        for catalogue in [without, with] {
            let rows = try await rows(
                of: series, in: times.lowerBound - margin..<times.upperBound + margin, .listed([.increase]), catalogue)
            let own = rows.first { $0.identity.series == series.identity.series }
            totals.append(series.unit.text(of: own?.value(.increase)?.asNumber ?? 0))
        }
        guard totals[0] != totals[1] || correction.action != .count else {
            throw APIError(
                .conflict, "no leap of \(series.name) is left out in that time",
                hint: "covey query --every 1d names each leap with its time")
        }
        let change = totals[0] == totals[1] ? "stays" : "changes from \(totals[0]) to"
        return notes + ["the consumption of the period and a week on each side \(change) \(totals[1])"]
    }

    private func rows(of series: ShownSeries, in times: Range<Int64>, _ choice: AggregateChoice, _ catalogue: Catalogue)
        async throws(APIError) -> [WindowRow]
    {
        let query = WindowQuery(
            whole: UnixTime(times.lowerBound)..<UnixTime(times.upperBound), choice, now: context.clock.timestamp.wall)
        var rows: [WindowRow] = []
        _ = try await WindowRows(
            query, of: WindowRows.Subject(names: [series.name], catalogue: catalogue), history: history
        ).readAll {
            if series.identity.board == nil || $0.identity.board == series.identity.board { rows.append($0) }
        }
        return rows
    }
}

extension CorrectionDocument {
    fileprivate init(_ correction: Correction, zone: TimeZoneRules, notes: [String]? = nil) {
        self.init()
        id = correction.id
        device = correction.series.device.rawValue
        metric = correction.series.metric
        gateway = correction.board
        action = correction.action.word
        unit = correction.action.unit
        since = UnixTime(correction.times.lowerBound)
        until = UnixTime(correction.times.upperBound)
        reason = correction.reason
        time = correction.changedAt
        text = correction.text(in: zone)
        author = correction.author
        self.notes = notes
    }
}
