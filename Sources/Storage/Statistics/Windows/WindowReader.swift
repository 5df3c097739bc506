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
        /// The series before `next` have been given to the engine.
        case feeding(WindowPage, points: [Int: [Point]], times: Range<UnixTime>, next: Int)
        case emitting
    }

    private struct RouteKey: Hashable {
        let series: StoredSeries
        let isNumber: Bool
    }

    /// The bytes of the packed summaries of one page.
    private static let packedLimit: Int64 = 8 << 20
    /// So many are given to the engine before other queries get their turn.
    private static let seriesAtOnce: Int = 128

    /// For people.
    package var notes: [String] = []
    /// Readings of peers that belong to an earlier page.
    package private(set) var lateReadings = 0

    private let query: WindowQuery
    private var lens: SeriesLens
    private let archive: any ReadingArchive
    private let source: any HourSource
    private let readingsPerPage: Int
    private var engine: any RowMaker
    private var stage = Stage.between
    /// The times that no page has had. Both ends begin as whole hours.
    private var rest: Range<UnixTime>
    private var isFirstPage = true
    /// Where the next page will probably be full. Work behind its real end is wasted.
    private var expectedEnd: UnixTime?
    /// In the order of time.
    private var ofPeers: [PeerReading] = []
    private var hasAllOfPeers = false
    private var defects: Set<String> = []
    /// The times whose hours were lost to damage.
    private var lostTimes: [SeriesIdentity: [Range<Int64>]] = [:]
    /// Each page needs them again, and a guess from a name is slow.
    private var knownRoutes: [RouteKey: [SeriesLens.Route]] = [:]
    /// All series of the statistics, and those that the query selects, ascending.
    private var listed: (all: Set<StoredSeries>, selected: [StoredSeries]) = ([], [])
    /// No selected series had a summary between the last page and this hour.
    private var emptyUntil: Int64 = .min

    /// - Parameter context: How far before and after the range it looks for readings that are not summarized.
    package init(
        _ query: WindowQuery, lens: SeriesLens, archive: any ReadingArchive, hours: any HourSource, context: Duration,
        readingsPerPage: Int
    ) {
        self.query = query
        self.lens = lens
        self.archive = archive
        self.readingsPerPage = readingsPerPage
        source = hours
        engine = query.rowMaker.init(query)
        let times = query.times(withContext: context)
        let end = query.choice.mayCount ? query.range.upperBound + WindowQuery.lookAhead : times.upperBound.rawValue
        rest = Hour.times(Hour.of(times.lowerBound.rawValue)..<Hour.of(end + Hour.length - 1))
        guard let store = hours.snapshot?.hours else { return }
        // The last reading of a series may be gone from the ring.
        let stored = store.series.filter { $0.series.unit != nil && lens.isWanted($0.series) }
        self.lens.addNewestUnits(of: stored.map { (Hour.times(store.lastHour(of: $0) ?? 0).lowerBound, $0.series) })
    }

    /// The readings of one page for so many series. The index is read in leaves of 128 readings.
    package static func readingsPerPage(series: Int) -> Int { min(max(256 * series, 8192), 131_072) }

    /// About the most bytes that a query holds at one time.
    package static func memory(for query: WindowQuery, series: Int) -> Int {
        let span = min(query.range.upperBound, query.now) - query.range.lowerBound
        let windows = Int(min(max(span / query.windows.length, 0) + 2, Int64(WindowEngine.waitingLimit)))
        let rowBytes = min(series * windows, query.rowMaker.pageRows) * query.rowMaker.rowBytes
        let summaries = min(series * 2 * Int(HourChunk.hours), WindowPage.unpackedLimit)
        // Arrays grow by doubling, and a reading is in three of them while it is merged.
        return rowBytes + summaries * MemoryLayout<Summary>.stride
            + 4 * readingsPerPage(series: series) * MemoryLayout<Point>.stride + series * 8192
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
                try await finish(page, scan.table)
            }
        case .feeding(var page, let points, let times, let next):
            let end = min(next + Self.seriesAtOnce, page.seriesCount)
            try page.feed(&engine, with: next..<end, points: points, times: times)
            if end < page.seriesCount {
                stage = .feeding(page, points: points, times: times, next: end)
            } else {
                engine.endPage(at: rest.isEmpty ? nil : rest.lowerBound)
                stage = .emitting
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
        try page.findOverlaps()
        let note =
            "the answer may be partial: the statistics do not divide an hour between the gateways that have stored it"
        if let time = page.firstSharedHour, time < lens.oldestReading?.rawValue ?? .max, defects.insert(note).inserted {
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
        var store = store
        let selected = selectedSeries(in: store)
        let start = Hour.of(rest.lowerBound.rawValue)
        // Of the time before the range, only the last rows of each series are read.
        let first = isFirstPage ? max(start, Hour.of(query.range.lowerBound)) : start
        let limit = Hour.of(min(rest.upperBound, expectedEnd ?? rest.upperBound).rawValue + Hour.length - 1)
        let next = earliestHour(of: selected, from: max(first, emptyUntil), in: store)
        let end = min(limit, next.map { endOfPage(from: $0, of: selected, in: store) } ?? limit)
        let hours = first..<max(first, end)
        let needsContext = isFirstPage && query.choice.followsValues
        let context = needsContext ? 2 * CounterFilter.horizon : 0
        var page = WindowPage(query, lens, store)
        var later = limit
        for place in selected.indices {
            if place.isMultiple(of: HourStore.seriesAtOnce) {
                await Task.yield()
                try Task.checkCancellation()
                await store.preload(
                    selected[place...].prefix(HourStore.seriesAtOnce).map { ($0, first - context..<hours.upperBound) })
            }
            await load(selected[place], hours, withContext: needsContext, from: store, into: &page)
            // The directory does not tell where the rows of a period begin, or pause.
            if page.seriesCount == 0, later > end {
                later = min(later, await store.nextHour(of: selected[place], from: end) ?? later)
            }
        }
        emptyUntil = page.seriesCount == 0 ? later : .min
        return (page, Hour.times(end).lowerBound)
    }

    private mutating func selectedSeries(in store: HourStore) -> [StoredSeries] {
        let all = store.series
        if all.count != listed.all.count || !all.allSatisfy(listed.all.contains) {
            let selected = all.filter { lens.isWanted($0.series) && $0.node.map { lens.nodes?.contains($0) } != false }
            listed = (Set(all), selected.sorted())
        }
        return listed.selected
    }

    private func earliestHour(of selected: [StoredSeries], from hour: Int64, in store: HourStore) -> Int64? {
        var earliest: Int64?
        for series in selected where earliest != hour {
            if let next = store.earliestHour(of: series, from: hour) { earliest = min(earliest ?? next, next) }
        }
        return earliest
    }

    private mutating func load(
        _ series: StoredSeries, _ hours: Range<Int64>, withContext: Bool, from store: HourStore,
        into page: inout WindowPage
    ) async {
        do {
            var ranges = [hours]
            if withContext { try await addContext(of: series, in: store, to: &ranges) }
            for hours in ranges {
                try page.add(try await store.packed(series, in: hours)) { routes(of: series, isNumber: $0) }
            }
            if isFirstPage, case let lost = try await store.lostTimes(of: series), !lost.isEmpty {
                for route in routes(of: series) {
                    lostTimes[route.target.identity, default: []] += lost
                }
            }
        } catch {
            if let damage = error as? HourStore.DamagedChunk { source.report(damage) }
            let cause = (error as? KeyValueError)?.message ?? "those of \(series.series) are damaged"
            if defects.count < 8, defects.insert(cause).inserted {
                notes.append("the answer may be partial: hourly statistics cannot be read: \(cause)")
            }
            page.addUnreadable(series.series, routes: routes(of: series))
        }
    }

    /// A page has as many hours as the engine turns into rows at once. So long windows need few pages, however many
    /// series there are. It ends with a block if it can, so that none is unpacked for two pages.
    private func endOfPage(from start: Int64, of selected: [StoredSeries], in store: HourStore) -> Int64 {
        let series = selected.count
        let period = HourChunk.period(of: start)
        var sizes = [1, 1, 1]
        for case let entries? in selected.map({ store.directory[$0] }) {
            for place in sizes.indices { sizes[place] += entries[period + Int64(place)]?.bytes ?? 0 }
        }
        let fitting = Self.packedLimit * HourChunk.hours / Int64(sizes.max() ?? 1)
        let windows = Int64(query.rowMaker.rowsAhead(series: series))
        let packed = min(max(fitting, HourBlock.hours), 2 * HourChunk.hours)
        let isAfterRange = start > Hour.of(query.range.upperBound)
        let hours = isAfterRange ? packed : min(packed, windows * min(query.windows.length / Hour.length, packed))
        let end = start + max(hours, min(Int64(WindowPage.unpackedLimit / series), packed), 4)
        let border = end.flooredDivision(by: HourBlock.hours) * HourBlock.hours
        return border > start ? border : end
    }

    private mutating func routes(of stored: StoredSeries, isNumber: Bool = true) -> [SeriesLens.Route] {
        let key = RouteKey(series: stored, isNumber: isNumber)
        if let known = knownRoutes[key] { return known }
        let routes = lens.routes(of: stored.series, storedBy: stored.node, isNumber: isNumber)
        knownRoutes[key] = routes
        return routes
    }

    /// Adds the hours of the last rows that count before the first range. A rhythm needs three, and a counter its
    /// horizons.
    private mutating func addContext(of stored: StoredSeries, in store: HourStore, to ranges: inout [Range<Int64>])
        async throws
    {
        let routes = routes(of: stored)
        let counts = routes.contains { query.recipe(for: $0.target.meaning).keepsLevels }
        var needed = counts ? Int(2 * CounterFilter.horizon) : 3
        for route in routes.reversed() where needed > 0 && route.times.lowerBound < ranges[0].lowerBound * Hour.length {
            let end = min(ranges[0].lowerBound, Hour.of(route.times.upperBound - 1) + 1)
            let rows = try await store.rows(of: stored, before: end, count: needed).drop {
                $0.end + 1 < route.times.lowerBound
            }
            guard let start = rows.first?.hour else { continue }
            needed -= rows.count
            if end == ranges[0].lowerBound {
                ranges[0] = start..<ranges[0].upperBound
            } else {
                ranges.insert(start..<end, at: 0)
            }
        }
    }

    private mutating func scan(_ times: Range<UnixTime>, for page: WindowPage) async {
        let table = PointTable(of: lens.storedSelection, times: times, demand: page.demand, limit: readingsPerPage)
        stage = .scanning(page, PointScan(table, plan: await archive.plan(times, offsets: nil), index: archive.index))
    }

    private mutating func finish(_ page: WindowPage, _ table: PointTable) async throws {
        var page = page
        let times = table.times
        let remote = Dictionary(grouping: ofPeers.filter { $0.point.time < times.upperBound }) {
            SourceKey($0.series, $0.log)
        }
        let points = page.route(
            table.sources.map { ($0.series, $0.log, $0.points) }
                + remote.map { ($0.key.series, $0.key.log, $0.value.map(\.point)) }
        ) { routes(of: $0, isNumber: $1) }
        guard try !page.widenDemand(for: points, times: times) else { return await scan(times, for: page) }
        ofPeers.removeAll { $0.point.time < times.upperBound }
        rest = times.upperBound..<rest.upperBound
        isFirstPage = false
        stage = .feeding(page, points: points, times: times, next: 0)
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
