import Catalogue
import GatewaySetup
import HTTPAPI
import Environment
import GatewayCore
import History
import LogFormat
import Model
import Posix
import RingLog
import Settings
import Statistics
import Synchronization
import Threads

/// The shell of ``WindowReader``: the rows of one query for windows, from this gateway's disk and from peers.
///
/// If its client is slow and others need the memory, it drops its reader, and later continues with a new one.
actor WindowRows {
    /// What a query for windows selects.
    struct Subject: Sendable {
        var globs: [Glob]
        /// The series of a chart, which have no units.
        var names: [Series]?
        /// The gateways whose readings are wanted; `nil` for all.
        var nodes: Set<NodeID>?
        /// See ``SeriesLens/mergedNames``.
        var mergedNames: Set<Series> = []
        /// `nil` for the present one.
        var catalogue: Catalogue?
    }

    /// What the reader's closures learn while it runs.
    private final class Findings: Sendable {
        let notes = Mutex<[String]>([])
        /// The owners of logs that only peers have.
        let storers = Mutex<[LogID: NodeID]>([:])
    }

    private struct Demand {
        let series: Int
        let bytes: Int
        let since: MonotonicInstant
    }

    /// A damaged block may have a note for each of its readings.
    private static let noteLimit = 32
    /// Peers that do not copy all logs compare their hours more often than this, so only newer readings are fetched for
    /// context.
    private static let contextAtPeers = Duration.seconds(3 * 3600)
    /// With more readings than this outside of the statistics, a query of many series looks only an hour beyond its
    /// range.
    private static let backlogLimit: UInt64 = 1 << 20

    private let history: HistoryStore
    /// For the windows that were not returned yet.
    private var query: WindowQuery
    private let subject: Subject
    private let lens: SeriesLens
    nonisolated let peers: QueryReadings
    private let findings = Findings()
    private var reader: WindowReader?
    private var noteCount = 0
    private var isDone = false
    private var isWorking = false
    private var wasEvicted = false
    private let longestWait: Duration?
    /// Set while it waits for memory.
    private var demand: Demand?
    /// When the reader began, and how long it has worked for its first rows. A new reader would cost as much.
    private var begunAt: MonotonicInstant?
    private var restartCost = Duration.zero

    nonisolated var unownedExecutor: UnownedSerialExecutor { history.threads.queries.asUnownedSerialExecutor() }

    /// - Parameter longestWait: For memory; `nil` for the gateway's own work, which nobody would ask for again.
    init(
        _ query: WindowQuery, of subject: Subject, longestWait: Duration? = QueryMemory.longestWait,
        history: HistoryStore
    ) throws(APIError) {
        self.longestWait = longestWait
        self.history = history
        self.query = query
        self.subject = subject
        lens = SeriesLens(
            SeriesSelection(subject.globs, names: subject.names),
            catalogue: subject.catalogue ?? history.context.catalogue)
        let times = query.times(withContext: Self.contextAtPeers)
        let former = subject.globs.isEmpty ? [] : lens.predecessors.map { Glob($0.rawValue + "/*") }
        let request = QueryRequest(
            globs: subject.globs + former, since: times.lowerBound, until: times.upperBound,
            windows: WindowRequest(.steps(1, series: []), aggregates: nil))
        // The hours of this disk answer for readings that only peers still have, unless windows cut them.
        let hasWholeHours = query.windows.length % 3_600_000 == 0 && subject.nodes == nil
        let known = hasWholeHours ? history.hours.snapshot?.hours.summarized : nil
        peers = try QueryReadings(history: history, request: request, nodes: subject.nodes, except: known ?? [:])
    }

    /// Returns `nil` after the end, and no rows if a while has passed without any.
    func next() async throws -> (rows: [WindowRow], notes: [String])? {
        if isDone { return nil }
        isWorking = true
        peers.memory.resume()
        defer {
            isWorking = false
            peers.memory.pause(patience: restartCost + .milliseconds(100))
        }
        let slices = QuerySlices(history.clock)
        var rows: [WindowRow] = []
        while rows.isEmpty, !isDone, try await slices.next() { rows = try await advance() }
        if let last = rows.last {
            query = query.resumed(at: last.window.upperBound)
            restartCost = begunAt.take()?.duration(to: history.clock.now) ?? restartCost
        }
        if isDone { dropReader() }
        return (rows, takeNotes())
    }

    /// Passes each row to `body`, and returns the notes.
    nonisolated func readAll(_ body: (WindowRow) -> Void) async throws(APIError) -> [String] {
        var notes: [String] = []
        do {
            while let page = try await next() {
                for row in page.rows { body(row) }
                notes += page.notes
            }
        } catch { throw error as? APIError ?? APIError(.failed, "\(error)") }
        return notes
    }

    private func evict() {
        guard !isWorking, reader != nil else { return }
        wasEvicted = true
        dropReader()
    }

    private func dropReader() {
        reader = nil
        peers.memory.release()
    }

    /// Returns the number of selected series once their memory is granted.
    private func acquireMemory() async throws -> Int? {
        let demand = if let demand { demand } else { await makeDemand() }
        let isGranted = try await peers.memory.acquire(
            demand.bytes, until: longestWait.map(demand.since.advanced)
        ) { [weak self] in await self?.evict() }
        self.demand = isGranted ? nil : demand
        return isGranted ? demand.series : nil
    }

    /// Windows before the oldest data need no memory. Otherwise each query without a start would count as large, and
    /// wait for an export.
    private func makeDemand() async -> Demand {
        let series = await countSeries()
        let inRing = await history.core.read { $0.ring.statistics.oldest }
        let oldest = [inRing, history.hours.snapshot?.hours.earliestTime].compactMap(\.self).min()
        let bytes = WindowReader.memory(for: oldest.map(query.resumed) ?? query, series: series)
        return Demand(series: series, bytes: bytes, since: history.clock.now)
    }

    private func countSeries() async -> Int {
        if let names = subject.names { return names.count }
        let selection = lens.storedSelection
        let live = await history.core.read { [$0.latest, $0.copiedLatest] }
        let stored = history.hours.snapshot?.hours.series.count { selection.matches($0.series) }
        return max(stored ?? 0, live.reduce(0) { $0 + $1.all.count { selection.matches($0.reading.series) } })
    }

    private func advance() async throws -> [WindowRow] {
        // Moved out and back, so that its pages are not copied.
        guard var reader = self.reader.take() else {
            try await begin()
            return []
        }
        defer { self.reader = reader }
        let progress = try await reader.step()
        note(exchange(&reader.notes, with: []))
        switch progress {
        case .working: break
        case .rows(let rows): return rows
        case .needsPeers: reader.add(ofPeers: try await nextOfPeers())
        case .done:
            isDone = true
            if reader.lateReadings > 0 {
                note(["\(reader.lateReadings) readings arrived after a later window had begun and are not counted"])
            }
        }
        return []
    }

    private func begin() async throws {
        if case .opening = history.hours.availability { return try await history.clock.sleep(for: .milliseconds(20)) }
        guard let seriesCount = try await acquireMemory() else { return }
        begunAt = history.clock.now
        if wasEvicted {
            await peers.restart(from: query.times(withContext: Self.contextAtPeers).lowerBound)
        } else if case .unreadable(let cause) = history.hours.availability {
            note(["the answer may be partial: hourly statistics cannot be read: \(cause)"])
        }
        let (context, findings, selection) = (history.context, findings, lens.storedSelection)
        let core = await history.core.read { $0 }
        let owners = context.owners(of: core, node: history.context.node)
        let newest: [(time: UnixTime, series: Series)] = (core.latest.all + core.copiedLatest.all)
            .filter { selection.matches($0.reading.series) }
            .map { (core.ring.clock.time(of: $0.reading.timestamp).time, $0.reading.series) }
        var lens = lens
        lens.nodes = subject.nodes
        lens.oldestReading = core.ring.statistics.oldest
        lens.mergedNames = subject.mergedNames
        lens.zone = ZoneFiles.local
        lens.storer = { log in findings.storers.withLock { $0[log] } ?? owners[log].node }
        lens.board = { context.board(of: $0.device, storedBy: owners[$1]) }
        lens.addNewestUnits(of: newest)
        let scope = await peers.ownScope()
        let archive = RingArchive(history) { [nodes = subject.nodes] log in
            nodes?.contains(owners[log].node) ?? true ? scope[log] : .nothing
        } notes: { notes in
            findings.notes.withLock { $0 += notes }
        }
        let summarized = history.hours.snapshot?.hours.summarized ?? [:]
        let backlog = core.ring.heldLogs.reduce(0) {
            $0 + $1.ranges.subtracting(summarized[$1.log] ?? OffsetRanges()).readings
        }
        let isCostly = backlog > Self.backlogLimit && newest.count > 32
        var reach = isCostly ? .seconds(3600) : SeriesMeaning.longestHoldOfChanges
        // A meter's last reading may be months before the range, and not summarized yet.
        if query.choice.mayCount, (1...Self.backlogLimit / 16).contains(backlog) { reach = .seconds(400 * 86_400) }
        reader = WindowReader(
            query, lens: lens, archive: archive, hours: history.hours,
            context: reach,
            readingsPerPage: WindowReader.readingsPerPage(series: seriesCount))
    }

    private func nextOfPeers() async throws -> [WindowReader.PeerReading]? {
        guard let page = try await peers.next() else { return nil }
        note(page.notes)
        findings.storers.withLock { storers in
            for case let name? in page.readings.map(\.name) { storers[name.log] = name.node }
        }
        return page.readings.map { entry in
            let stored = entry.reading.stored
            let point = SeriesPoint(
                offset: stored.offset, time: entry.reading.time, value: stored.reading.value,
                quality: stored.reading.quality,
                deviceTime: nil)
            return (stored.reading.series, stored.log, point)
        }
    }

    private func note(_ notes: [String]) { findings.notes.withLock { $0 += notes } }

    private func takeNotes() -> [String] {
        let all = findings.notes.withLock { exchange(&$0, with: []) }
        let room = Self.noteLimit - noteCount
        noteCount += all.count
        return all.prefix(max(room, 0)) + ((0..<all.count).contains(room) ? ["more readings are missing"] : [])
    }
}

extension WindowRows.Subject {
    /// - Parameter names: Without units.
    init(names: [Series], merged: Set<Series> = [], catalogue: Catalogue? = nil) {
        // A question to a peer has room for few patterns.
        let globs = names.count <= StoredWindowReader.deviceLimit ? names.map { Glob($0.description) } : []
        self.init(globs: globs, names: names, mergedNames: merged, catalogue: catalogue)
    }
}
