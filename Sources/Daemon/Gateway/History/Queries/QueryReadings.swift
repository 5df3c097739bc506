import GatewaySetup
import HTTPAPI
import Environment
import GatewayCore
import GatewayStatus
import History
import Model
import Posix
import RingLog
import Threads

/// The readings of a query in pages, from this gateway's disk and from peers. For windows it has only those of peers.
actor QueryReadings {
    private let history: HistoryStore
    private var request: QueryRequest
    /// The gateways whose readings are wanted; `nil` for all.
    private let nodes: Set<NodeID>?
    /// Readings that peers are not asked for.
    private let known: [LogID: OffsetRanges]
    private let mail: QueryMail
    nonisolated let memory: QueryMemory
    private var random = SystemRandomNumberGenerator()
    private var query: ClusterQuery?
    private let selection: SeriesSelection
    private var own = OwnPages()
    /// Notes for people, sent with the next page.
    private var notes: [String] = []
    /// The newest readings, newest first, for a query with a limit. All of them are in memory, so the limit bounds that
    /// too.
    private var newest: [QueryReading] = []
    private var isCollected = false
    /// Readings that are fetched for a query with a limit, and how many of them have come. They are more than the limit
    /// if some are copies.
    private var fetchLimit: Int
    private var fetched = 0
    private var copies = CopyFilter<Content>()
    /// `true` if all readings are of one log, so that none is a copy.
    private var hasOneLog: Bool = false
    private var isDone = false

    private struct Content: Hashable {
        let series: Series
        let value: Value
        let revision: Int?
    }

    /// The progress on this gateway's disk.
    private struct OwnPages {
        /// The end of the readings that the query has got.
        var position: QueryPlace?
        /// The rest of the last scan, and its ``QueryResult/end``. They can be dropped, and read again.
        var ahead: (readings: Slice<PackedReadings>, end: QueryPlace?)?
        /// `true` while the query waits for the next page.
        var isWanted: Bool = false
        var scan: QueryScan?
        /// How often the ring has changed under the scan of that page.
        var attempts: Int = 0
    }

    /// Readings of one page.
    private static let pageReadings = 1024
    /// Readings of this disk that are held and sorted together, unless there is memory for ``QueryPlan/largePage``. A
    /// query with a limit holds all its readings anyway.
    private static let ownPageReadings: Int = 4096
    private static let ownPageReadingsWithLimit: Int = 32_768
    /// See ``QueryScan``.
    private static let largePageBytes: Int = 2 * QueryPlan.largePage * PackedReadings.bytesPerReading
    private static let attemptLimit: Int = 8

    nonisolated var unownedExecutor: UnownedSerialExecutor { history.threads.queries.asUnownedSerialExecutor() }

    /// - Parameter names: See ``SeriesSelection/init(_:names:)``. Peers answer by the patterns alone.
    init(
        history: HistoryStore, request: QueryRequest, names: [Series]? = nil, nodes: Set<NodeID>?,
        except known: [LogID: OffsetRanges] = [:]
    ) throws(APIError) {
        let mail = QueryMail()
        guard let id = history.queries.add(mail) else {
            throw APIError(
                .unavailable, "\(RunningQueries.limit) queries are running", hint: "ask again in a moment")
        }
        self.mail = mail
        memory = QueryMemory(id: id, history: history)
        self.history = history
        self.request = request
        self.nodes = nodes
        self.known = known
        selection =
            names.map { SeriesSelection(request.globs, names: $0) } ?? SeriesSelection(ofReadings: request.globs)
        fetchLimit = request.limit.map { min($0, QueryResult.newestReadings) } ?? .max
    }

    deinit {
        history.queries.remove(memory.id)
    }

    /// Returns `nil` after the end, and no readings if a while has passed without any.
    func next() async throws -> (readings: [QueryReading], notes: [String])? {
        if isDone { return nil }
        var query = await begun()
        // Moved out and back, so that its pages are not copied.
        self.query = nil
        defer { self.query = query }
        let slices = QuerySlices(history.clock)
        while try await slices.next() {
            let readings = await readings(of: &query)
            if isCollected || query.isDone, request.limit == nil || newest.isEmpty { isDone = true }
            if isDone { notes += await missing(query) }
            if !readings.isEmpty || isDone { return (readings, exchange(&notes, with: [])) }
            if try await !advance(&query) {
                await mail.wait(until: min(query.wake ?? slices.pageEnd, slices.pageEnd), history.clock)
            }
        }
        return ([], [])
    }

    /// Frees its readings, and begins again at this time.
    func restart(from time: UnixTime?) {
        request.since = time
        own = OwnPages()
        query = nil
        newest = []
        isDone = false
    }

    /// The bytes that a query with a limit holds beyond one page: it has all its readings at once, in two arrays. `nil`
    /// for other queries, which claim their memory themselves, and can do without.
    var extraBytes: Int? {
        guard let limit else { return nil }
        let count = isCollected ? newest.count : limit
        return count > 4 * Self.pageReadings ? 2 * count * MemoryLayout<QueryReading>.stride : 0
    }

    /// The readings that no peer has delivered so far.
    var undelivered: [Missing] { query?.missing ?? [] }

    /// The readings that are not asked of peers.
    func ownScope() async -> LocalScope { await begun().ownScope }

    private func begun() async -> ClusterQuery {
        if let query { return query }
        let begun = await makeQuery()
        query = begun
        return begun
    }

    private func makeQuery() async -> ClusterQuery {
        let nodes = nodes
        let elsewhere = await history.core.read { $0.cluster?.remoteRanges(of: nodes) ?? [] }
            .compactMap { $0.subtracting(known[$0.log.log]) }
        hasOneLog = await history.core.read { $0.cluster == nil && $0.ring.logs.count == 1 }
        let wish = QueryWish(
            globs: request.globs, from: request.since, to: request.until, newestFirst: request.limit != nil)
        return ClusterQuery(wish, elsewhere: elsewhere, limit: fetchLimit)
    }

    private var limit: Int? { request.limit.map { min($0, QueryResult.newestReadings) } }

    /// The next readings of the answer. With a limit, there are none until all have arrived, and then the oldest come
    /// first.
    private func readings(of query: inout ClusterQuery) async -> [QueryReading] {
        guard let limit else {
            while true {
                let page = query.nextReadings(Self.pageReadings)
                let originals = await withoutCopies(page)
                if page.isEmpty || !originals.isEmpty { return originals }
            }
        }
        if !isCollected {
            let page = query.nextReadings(fetchLimit - fetched)
            fetched += page.count
            newest += await withoutCopies(page).prefix(limit - newest.count)
            guard newest.count == limit || fetched == fetchLimit || query.isDone else { return [] }
            if newest.count < limit, fetched == fetchLimit, fetchLimit < QueryResult.newestReadings {
                await fetchMore(&query)
                return []
            }
            isCollected = true
            if fetched == fetchLimit, request.limit ?? 0 > newest.count {
                notes.append("only the newest \(newest.count) readings are returned")
            }
        }
        // A slice would make the removal copy all other readings.
        let page = Array(newest.suffix(Self.pageReadings).reversed())
        newest.removeLast(page.count)
        return page
    }

    /// Begins again with a higher limit, as copies have used up a part of it.
    private func fetchMore(_ query: inout ClusterQuery) async {
        fetchLimit = min(fetchLimit * 2, QueryResult.newestReadings)
        fetched = 0
        newest = []
        notes = []
        copies = CopyFilter()
        own = OwnPages()
        query = await makeQuery()
    }

    /// Windows find their copies by themselves.
    private func withoutCopies(_ readings: [QueryReading]) async -> [QueryReading] {
        guard request.windows == nil, !hasOneLog, !readings.isEmpty else { return readings }
        let owners = await history.context.clockAndOwners.owners
        return readings.filter { entry in
            let stored = entry.reading.stored
            let content = Content(
                series: stored.reading.series, value: stored.reading.value, revision: stored.reading.windowRevision)
            guard copies.original(of: content, at: entry.reading.time.rawValue, in: stored.log) != nil else {
                return true
            }
            // The devices of one board may have the names and values of another board's.
            return history.context.board(of: stored.reading.series.device, storedBy: owners[entry]) != nil
        }
    }

    /// Processes the answers that have arrived, and performs the directives of the query. Returns `false` if there were
    /// none.
    private func advance(_ query: inout ClusterQuery) async throws -> Bool {
        let news = mail.drain()
        var directives: [ClusterQueryDirective] = []
        for news in news { directives += query.step(.news(news), now: history.clock.now, using: &random) }
        directives += query.step(.tick, now: history.clock.now, using: &random)
        await perform(directives, of: query)
        // The questions have been sent, so peers read their pages at the same time.
        guard own.isWanted else { return !news.isEmpty }
        guard let (readings, isLast) = try await readOwn(query.ownScope) else { return true }
        own.isWanted = false
        await perform(query.step(.own(readings, isLast: isLast), now: history.clock.now, using: &random), of: query)
        return true
    }

    private func perform(_ directives: [ClusterQueryDirective], of query: ClusterQuery) async {
        mail.expect(query.openQuestions)
        for directive in directives {
            switch directive {
            case .send(let bytes, let node): await history.core.handle(.queryMessage(bytes, to: node))
            case .readOwn: own.isWanted = true
            }
        }
    }

    /// Reads one slice of the next page of this disk. Returns `nil` until the page is complete.
    private func readOwn(_ scope: LocalScope) async throws -> (readings: [TimedReading], isLast: Bool)? {
        guard request.windows == nil else { return ([], true) }
        if own.ahead != nil { return nextOwnPage() }
        if own.scan == nil { own.scan = history.index.scan(await plan(scope), on: history.disk, selection) }
        guard let result = own.scan?.step(where: selection.matches) else { return nil }
        own.scan = nil
        if !result.damage.isEmpty { await history.core.handle(.damageFound(result.damage)) }
        guard !result.overwritten else {
            own.attempts += 1
            if own.attempts < Self.attemptLimit { return nil }
            throw APIError(
                .unavailable, "the ring is overwritten faster than it can be read", hint: "ask for a later time")
        }
        own.attempts = 0
        notes += result.notes
        own.ahead = (result.page[...], result.end)
        return nextOwnPage()
    }

    private func nextOwnPage() -> (readings: [TimedReading], isLast: Bool)? {
        guard let (readings, end) = own.ahead.take() else { return nil }
        guard limit != nil || readings.count <= Self.ownPageReadings else {
            let page = Array(readings.prefix(Self.ownPageReadings))
            own.ahead = (readings.dropFirst(page.count), end)
            own.position = page.last?.place
            return (page, false)
        }
        own.position = end
        if limit == nil { memory.release() }
        return (Array(readings), end == nil)
    }

    /// The first page is small, so that the answer begins at once. Later ones are large while that memory is free.
    private func ownPageSize() async -> Int {
        guard limit == nil else { return min(fetchLimit - fetched, Self.ownPageReadingsWithLimit) }
        guard own.position != nil else { return Self.ownPageReadings }
        let isGranted = await memory.acquireIfFree(Self.largePageBytes) { [weak self] in
            await self?.dropLargePage()
        }
        return isGranted ? QueryPlan.largePage : Self.ownPageReadings
    }

    private func dropLargePage() {
        (own.ahead, own.scan) = (nil, nil)
        memory.release()
    }

    private func plan(_ scope: LocalScope) async -> QueryPlan {
        let size = await ownPageSize()
        let position = own.position
        return await history.core.read {
            [nodes, request, name = history.context.name, node = history.context.node] core in
            let owners = core.owners(node: node, name: name)
            return core.ring.queryPlan(
                from: request.since, to: request.until, newestFirst: request.limit != nil, limit: size, after: position
            ) { log in
                nodes?.contains(owners[log].node) ?? true ? scope[log] : .nothing
            }
        }
    }

    private func missing(_ query: ClusterQuery) async -> [String] {
        await history.core.handle(.queried(query.counts))
        guard !query.missing.isEmpty else { return [] }
        let owners = await history.context.clockAndOwners.owners
        return Missing.sentences(query.missing) { node in
            let name = owners[node].name
            return name.isEmpty ? "\(node)" : name
        }
    }
}
