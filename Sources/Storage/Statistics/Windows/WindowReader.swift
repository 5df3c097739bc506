import Catalogue
import History
import KeyValue
package import LogFormat
package import Model

/// The hourly statistics of a running gateway.
package protocol HourSource: Sendable {
    /// `nil` if there are none. `saves` has grown before the store gets anything that an earlier snapshot lacks.
    var snapshot: (hours: HourStore, saves: Int)? { get }
    func report(_ damage: HourStore.DamagedChunk)
}

/// Answers a query for windows from the hourly statistics, the ring and the readings of peers, in steps of bounded
/// work.
package struct WindowReader {
    package enum Progress {
        case working
        case rows([WindowRow])
        /// Pass the next readings of peers to ``WindowReader/add(ofPeers:)``.
        case needsPeers
        case done
    }

    package typealias PeerReading = (series: Series, log: LogID, point: SeriesPoint)

    private enum Stage {
        case between
        case scanning(WindowPage, PointScan)
        case emitting
    }

    /// A page of few series has at most two chunks of each, so that it fits the processor's cache.
    private static let rowsPerPage = 32_768

    /// For people.
    package var notes: [String] = []
    /// Readings of peers that belong to an earlier page.
    package private(set) var lateReadings = 0

    private let query: WindowQuery
    private var lens: SeriesLens
    private let archive: any ReadingArchive
    private let source: any HourSource
    private let readingsPerPage: Int
    private var engine: WindowEngine
    private var stage = Stage.between
    /// The times that no page has had. Both ends begin as whole hours.
    private var rest: Range<UnixTime>
    private var isFirstPage = true
    /// Where the next page will probably be full. Work behind its real end is wasted.
    private var expectedEnd: UnixTime?
    /// In the order of time.
    private var ofPeers: [PeerReading] = []
    private var hasAllOfPeers = false
    private var faults: Set<String> = []
    /// The times whose hours were lost to damage.
    private var lostTimes: [SeriesIdentity: [Range<Int64>]] = [:]

    /// - Parameter context: How far before and after the range it looks for readings that are not summarized.
    package init(
        _ query: WindowQuery, lens: SeriesLens, archive: any ReadingArchive, hours: any HourSource, context: Duration,
        readingsPerPage: Int = 131_072
    ) {
        self.query = query
        self.lens = lens
        self.archive = archive
        self.readingsPerPage = readingsPerPage
        source = hours
        engine = WindowEngine(query)
        let times = query.times(withContext: context)
        let end = query.choice.mayCount ? query.range.upperBound + WindowQuery.lookAhead : times.upperBound.rawValue
        rest = Hour.times(Hour.of(times.lowerBound.rawValue)..<Hour.of(end + Hour.length - 1))
        guard let store = hours.snapshot?.hours else { return }
        // The last reading of a series may be gone from the ring.
        let stored = store.series.filter { $0.series.unit != nil && lens.isWanted($0.series) }
        let newest = stored.map { (hour: store.lastHour(of: $0) ?? 0, series: $0.series) }.sorted(by: >)
        for (_, series) in newest
        where self.lens.newestUnits[Series(device: series.device, metric: series.metric)] == nil {
            self.lens.newestUnits[Series(device: series.device, metric: series.metric)] = series.unit
        }
    }

    /// - Parameter readings: In the order of time; `nil` after the last.
    package mutating func add(ofPeers readings: [PeerReading]?) {
        hasAllOfPeers = readings == nil
        let timely = (readings ?? []).filter { $0.point.time >= rest.lowerBound }
        lateReadings += (readings?.count ?? 0) - timely.count
        ofPeers += timely
    }

    package mutating func step() async throws -> Progress {
        switch exchange(&stage, with: .between) {
        case .between:
            guard !rest.isEmpty else { return .done }
            guard hasAllOfPeers || endOfPeers > rest.lowerBound && ofPeers.count >= readingsPerPage else {
                return .needsPeers
            }
            try await beginPage()
        case .scanning(let page, var scan):
            if try await archive.step(&scan) {
                stage = .scanning(page, scan)
            } else {
                await finish(page, scan.table)
            }
        case .emitting:
            let rows = engine.nextRows()
            guard !rows.isEmpty else { break }
            stage = .emitting
            return .rows(lostTimes.isEmpty ? rows : rows.map(markingLoss))
        }
        return .working
    }

    /// The rise of a counter would be too small in such a window, or too large in the one after the loss.
    private func markingLoss(in row: WindowRow) -> WindowRow {
        let window = row.window.lowerBound.rawValue..<row.window.upperBound.rawValue
        guard lostTimes[row.identity]?.contains(where: window.overlaps) == true else { return row }
        var marked = row
        marked.isApproximate = true
        marked.increase = nil
        return marked
    }

    /// All readings of peers before this time have arrived.
    private var endOfPeers: UnixTime {
        guard !hasAllOfPeers else { return UnixTime(.max) }
        guard let last = ofPeers.last?.point.time else { return rest.lowerBound }
        let hour = Hour.times(Hour.of(last.rawValue)).lowerBound
        return hour > rest.lowerBound ? hour : last
    }

    private mutating func beginPage() async throws {
        var (page, end) = try await loadPage()
        page.sortSummaries()
        let note =
            "the answer may be partial: the statistics do not divide an hour between the gateways that have stored it"
        if let time = page.firstSharedHour, time < lens.oldestReading?.rawValue ?? .max, faults.insert(note).inserted {
            notes.append(note)
        }
        await scan(rest.lowerBound..<min(end, endOfPeers, expectedEnd ?? end), for: page)
    }

    /// Loads again if a save has changed the store meanwhile. Without statistics, the page has no summaries.
    private mutating func loadPage() async throws -> (page: WindowPage, end: UnixTime) {
        while let (hours, saves) = source.snapshot {
            let loaded = try await loadSummaries(from: hours)
            if source.snapshot?.saves == saves { return loaded }
        }
        return (WindowPage(query, lens, nil), rest.upperBound)
    }

    /// Returns the page, and the time until which it has the summaries.
    private mutating func loadSummaries(from store: HourStore) async throws -> (WindowPage, UnixTime) {
        let selected = store.series.filter {
            lens.isWanted($0.series) && $0.node.map { lens.nodes?.contains($0) } != false
        }
        let start = Hour.of(rest.lowerBound.rawValue)
        // Of the time before the range, only the last rows of each series are read.
        let first = isFirstPage ? max(start, Hour.of(query.range.lowerBound)) : start
        let next = selected.compactMap { store.periods(of: $0).first { HourChunk.hours(of: $0).upperBound > first } }
            .min()
        let length = min(Int64(max(4, Self.rowsPerPage / max(selected.count, 1))), 2 * HourChunk.hours)
        let limit = Hour.of(min(rest.upperBound, expectedEnd ?? rest.upperBound).rawValue + Hour.length - 1)
        let end = min(limit, next.map { max(first, $0 * HourChunk.hours) + length } ?? limit)
        var page = WindowPage(query, lens, store)
        for series in selected.sorted() {
            do {
                var rows = try await store.rows(of: series, in: first..<max(first, end))
                if isFirstPage, query.choice.followsValues {
                    rows = try await store.rows(of: series, before: first, count: contextRows(of: series)) + rows
                }
                page.add(rows, of: series)
                if isFirstPage, case let lost = try await store.lostTimes(of: series), !lost.isEmpty {
                    for route in lens.routes(of: series.series, storedBy: series.node, isNumber: true) {
                        lostTimes[route.target.identity, default: []] += lost
                    }
                }
            } catch {
                if let damage = error as? HourStore.DamagedChunk { source.report(damage) }
                let cause = (error as? KeyValueError)?.message ?? "those of \(series.series) are damaged"
                if faults.count < 8, faults.insert(cause).inserted {
                    notes.append("the answer may be partial: hourly statistics cannot be read: \(cause)")
                }
                page.add(nil, of: series)
            }
        }
        return (page, Hour.times(end).lowerBound)
    }

    /// A rhythm needs three hours, and a counter its horizons.
    private func contextRows(of stored: StoredSeries) -> Int {
        let counts = lens.routes(of: stored.series, storedBy: stored.node, isNumber: true).contains {
            query.choice.aggregates(for: $0.target.meaning.kind).contains(.increase)
        }
        return counts ? Int(2 * CounterFilter.horizon) : 3
    }

    private mutating func scan(_ times: Range<UnixTime>, for page: WindowPage) async {
        let table = PointTable(of: lens.storedSelection, times: times, demand: page.demand, limit: readingsPerPage)
        stage = .scanning(page, PointScan(table, plan: await archive.plan(times, offsets: nil), index: archive.index))
    }

    private mutating func finish(_ page: WindowPage, _ table: PointTable) async {
        var page = page
        let times = table.times
        let remote = Dictionary(grouping: ofPeers.filter { $0.point.time < times.upperBound }) {
            SourceKey($0.series, $0.log)
        }
        let points = page.route(
            table.sources.map { ($0.series, $0.log, $0.points) }
                + remote.map { ($0.key.series, $0.key.log, $0.value.map(\.point)) })
        guard !page.widenDemand(for: points, times: times) else { return await scan(times, for: page) }
        page.feed(&engine, points: points, times: times)
        ofPeers.removeAll { $0.point.time < times.upperBound }
        rest = times.upperBound..<rest.upperBound
        engine.endPage(at: rest.isEmpty ? nil : rest.lowerBound)
        isFirstPage = false
        stage = .emitting
        let length = times.upperBound.rawValue - times.lowerBound.rawValue
        let wasFull = table.count > readingsPerPage / 4 && length < 1 << 40
        expectedEnd = wasFull ? Hour.times(Hour.of(times.upperBound.rawValue + 2 * length)).upperBound : nil
    }
}

private struct SourceKey: Hashable {
    let series: Series
    let log: LogID

    init(_ series: Series, _ log: LogID) {
        self.series = series
        self.log = log
    }
}
