import APIDocuments
import Catalogue
import GatewaySetup
import HTTPAPI
import Environment
import Model
import Posix
import Statistics

/// Answers the requests for charts and their files.
struct ChartRoutes: Sendable {
    let history: HistoryStore
    let catalogueRoutes: CatalogueRoutes

    var context: GatewayContext { history.context }

    /// `GET /v1/chart`: the steps, totals and extremes of some series in a range, or the same as a file.
    func chart(_ request: APIRequest) async throws(APIError) -> APIResponse {
        let chart = try ChartRequest(request.parameters, now: context.clock.timestamp.wall)
        let series = await series(of: chart)
        if let writer = chart.csv {
            let (rows, remarks) = try rows(of: series, chart)
            let file = ChartFile(
                chart, of: series, rows: rows, remarks: remarks, writer: writer, catalogue: context.catalogue)
            return .csv(LineStream { try await file.next() })
        }
        var traces = try await traces(of: series, chart)
        for place in traces.indices {
            if chart.rows == .total { traces[place].steps = [] }
            for side in [\ChartDocument.Trace.lowest, \.highest] {
                traces[place][keyPath: side] = try await locateExtreme(side, of: traces[place], series[place], chart)
            }
        }
        let steps = chart.steps(hasCounter: series.contains(where: \.shown.isCounter))
        return .json(
            ChartDocument {
                $0.since = chart.range.lowerBound
                $0.until = chart.range.upperBound
                $0.every = steps.name
                $0.stepLength = Int(steps.windows.length)
                $0.traces = traces
            })
    }

    private func series(of chart: ChartRequest) async -> [ChartSeries] {
        let live = ShownSeries.outlined(
            await catalogueRoutes.liveSeries(ofDevicesMatching: chart.series.map { Glob($0.name.description) }))
        var series: [ChartSeries] = []
        for (name, gateway) in chart.series {
            var namesakes = live.filter { $0.name == name }
            if namesakes.isEmpty {
                namesakes = await catalogueRoutes.allSeries(of: name.device).filter { $0.name == name }
            }
            let own = namesakes.first { $0.identity.board == gateway }
            let shown =
                own ?? namesakes.first ?? ShownSeries(name, on: nil, meaning: SeriesMeaning(of: name), type: .number)
            series.append(ChartSeries(shown, on: own?.identity.board))
        }
        return series
    }

    private func rows(of series: [ChartSeries], _ chart: ChartRequest) throws(APIError) -> (WindowRows, RowRemarks) {
        let hasCounter = series.contains(where: \.shown.isCounter)
        // Only a counter needs the time after the range, and only a string needs its readings.
        var choice =
            hasCounter || series.contains { $0.shown.entry.type == .text }
            ? AggregateChoice.automatic : .listed([.average])
        if chart.rows == .reading { choice = .listed([.first]) }
        let query = WindowQuery(
            chart.steps(hasCounter: hasCounter).windows, choice, since: chart.range.lowerBound,
            until: chart.range.upperBound, now: context.clock.timestamp.wall)
        let subject = WindowRows.Subject(
            names: series.map(\.shown.name), merged: Set(series.filter { $0.board == nil }.map(\.shown.name)))
        return (
            try WindowRows(query, of: subject, history: history),
            RowRemarks(for: query, zone: chart.zone, catalogue: context.catalogue)
        )
    }

    private func traces(of series: [ChartSeries], _ chart: ChartRequest) async throws(APIError) -> [ChartDocument
        .Trace]
    {
        var (rows, remarks) = try rows(of: series, chart)
        var traces = series.map(\.emptyTrace)
        var totals = series.map { _ in MeterTotal() }
        let notes = try await rows.readAll { row in
            for place in series.indices where series[place].has(row) {
                series[place].add(row, within: chart.range, to: &traces[place])
                series[place].add(row, to: &totals[place])
                traces[place].notes += remarks.remarks(on: row)
            }
        }
        for place in traces.indices {
            traces[place].notes += notes
            traces[place].summaryOfNotes = totals[place].summary
            traces[place].account = totals[place].account.map { account in
                ChartDocument.Account {
                    $0.first = account.first
                    $0.last = account.last
                    $0.added = account.added
                    $0.leftOut = account.leftOut
                }
            }
        }
        return traces
    }

    /// A step may be hours long, so the one with the extreme is read again in finer steps.
    private func locateExtreme(
        _ side: KeyPath<ChartDocument.Trace, ChartDocument.Extreme?>, of trace: ChartDocument.Trace,
        _ series: ChartSeries,
        _ chart: ChartRequest
    ) async throws(APIError) -> ChartDocument.Extreme? {
        let coarse = trace[keyPath: side]
        guard let step = trace.steps.first(where: { $0.start == coarse?.time }),
            step.end.rawValue - step.start.rawValue > 60_000
        else { return coarse }
        var finer = chart
        finer.range = step.start..<step.end
        let fine = try await traces(of: [series], finer)[0][keyPath: side]
        return fine?.value == coarse?.value ? fine : coarse
    }
}
