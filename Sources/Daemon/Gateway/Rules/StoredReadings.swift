import GatewaySetup
import HTTPAPI
import Environment
import GatewayCore
import GatewayLog
import Logging
import Model
import RingLog
import Rules

/// Answers the rules' requests for stored readings, with the same queries as `covey query`.
struct StoredReadings: Sendable {
    /// A query is refused while too many others run.
    private static let attempts: Int = 6
    private static let retryPause: Duration = .seconds(10)
    /// Nearly all sensors send within so many milliseconds. Only the others need a query of their own for their last
    /// reading before a window.
    private static let usualPause: Int64 = 3_600_000

    let history: HistoryStore

    /// Returns the requests with their readings, or as they were if those cannot be read.
    func answer(_ requests: [HistoryRequest]) async -> [HistoryRequest] {
        for attempt in 1...Self.attempts {
            do {
                return try await read(requests)
            } catch {
                if attempt < Self.attempts, (try? await history.clock.sleep(for: Self.retryPause)) != nil { continue }
                guard !Task.isCancelled, let first = requests.first?.source else { break }
                let others = requests.count > 1 ? " and \(requests.count - 1) more" : ""
                history.context.log.line(
                    .warning, source: "rules",
                    "the alarms of \(first)\(others) lack the readings from before the start: \(error)")
            }
        }
        return requests
    }

    private func read(_ empty: [HistoryRequest]) async throws -> [HistoryRequest] {
        guard let first = empty.first else { return empty }
        var requests = empty
        let sources = empty.map(\.source)
        func add(_ reading: TimedReading, to place: Int) {
            requests[place].add(reading.stored.reading.value, quality: reading.stored.reading.quality, at: reading.time)
        }
        if first.needsEarlierReading {
            for case (let place, let last?) in try await lastReadings(of: sources, before: first.since).enumerated() {
                add(last, to: place)
            }
        }
        try await forEachReading(of: sources, QueryRequest(since: first.since, limit: first.limit), add)
        return requests
    }

    private func lastReadings(of sources: [SiteSeries], before end: UnixTime) async throws -> [TimedReading?] {
        var found = [TimedReading?](repeating: nil, count: sources.count)
        if sources.count > 1 {
            let recent = QueryRequest(since: UnixTime(end.rawValue - Self.usualPause), until: end)
            try await forEachReading(of: sources, recent) { found[$1] = $0 }
        }
        for place in sources.indices where found[place] == nil {
            try await forEachReading(of: [sources[place]], QueryRequest(until: end, limit: 1)) { last, _ in
                found[place] = last
            }
        }
        return found
    }

    /// Rules also read the numbers and booleans of a series' siblings.
    private static func metrics(of series: Series) -> [String] {
        [series.metric] + [Sibling.number, .flag].map { series.metric + $0.rawValue }
    }

    /// A question to a peer has room for few patterns.
    private static func globs(for names: [Series]) -> [Glob] {
        let choices = [Set(names.map(\.description)), Set(names.map { "*/" + $0.metric })]
        return choices.first { $0.count <= StoredWindowReader.deviceLimit }?.sorted().map(Glob.init) ?? []
    }

    /// Passes each reading with a trusted time to `body`, with the place of its source. It is one query for all.
    private func forEachReading(
        of sources: [SiteSeries], _ range: QueryRequest, _ body: (TimedReading, _ place: Int) -> Void
    ) async throws {
        let context = history.context
        var places: [Series: [Int]] = [:]
        for (place, series) in sources.map(\.series).enumerated() {
            for metric in Self.metrics(of: series) {
                places[Series(device: series.device, metric: metric, unit: series.unit), default: []].append(place)
            }
        }
        let names = places.keys.map { Series(device: $0.device, metric: $0.metric) }
        var query = range
        query.globs = Self.globs(for: names)
        let pages = try QueryReadings(history: history, request: query, names: names, nodes: nil)
        var own = [Value?](repeating: nil, count: sources.count)
        var boards = [(node: NodeID, board: String?)?](repeating: nil, count: sources.count)
        while let page = try await pages.next() {
            let owners = await context.clockAndOwners.owners
            for entry in page.readings where entry.reading.isTrusted {
                let reading = entry.reading.stored.reading
                let owner = owners[entry]
                for place in places[reading.series] ?? [] {
                    // Other boards may have a device of the same name.
                    if boards[place]?.node != owner.node {
                        boards[place] = (owner.node, context.board(of: reading.series.device, storedBy: owner))
                    }
                    if let board = boards[place]?.board, board != sources[place].board ?? context.names.gateway {
                        continue
                    }
                    if reading.series == sources[place].series { own[place] = reading.value }
                    if reading.value.isReadable(among: own[place].map { [$0] } ?? []) { body(entry.reading, place) }
                }
            }
        }
    }
}
