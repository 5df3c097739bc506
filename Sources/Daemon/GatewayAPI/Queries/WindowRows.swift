import Catalogue
import ControlAPI
import Environment
import GatewayCore
import GatewayRuntime
import GatewayTasks
import History
import LogFormat
import Model
import Posix
import RingLog
import Statistics
import Synchronization
import Threads

/// The shell of ``WindowReader``: the rows of one query for windows, from this gateway's disk and from peers.
actor WindowRows {
    /// What a query for windows selects.
    struct Subject: Sendable {
        var globs: [Glob]
        /// The series of a chart, which have no units.
        var names: [Series]?
        /// The gateways whose readings are wanted; `nil` for all.
        var nodes: Set<NodeID>?
    }

    /// What the reader's closures learn while it runs.
    private final class Findings: Sendable {
        let notes = Mutex<[String]>([])
        /// The owners of logs that only peers have.
        let storers = Mutex<[LogID: NodeID]>([:])
    }

    /// A damaged block may have a note for each of its readings.
    private static let noteLimit = 32
    /// Peers that do not copy all logs compare their hours more often than this, so only newer readings are fetched for
    /// context.
    private static let contextAtPeers = Duration.seconds(3 * 3600)
    /// With more readings than this outside of the statistics, a query of many series looks only an hour beyond its
    /// range.
    private static let backlogLimit: UInt64 = 1 << 20

    private let parts: GatewayParts
    private let query: WindowQuery
    private let subject: Subject
    private let lens: SeriesLens
    let peers: QueryReadings
    private let findings = Findings()
    private var reader: WindowReader?
    private var noteCount = 0
    private var isDone = false

    nonisolated var unownedExecutor: UnownedSerialExecutor { parts.threads.queries.asUnownedSerialExecutor() }

    init(_ query: WindowQuery, of subject: Subject, parts: GatewayParts) throws(ControlError) {
        self.parts = parts
        self.query = query
        self.subject = subject
        lens = SeriesLens(SeriesSelection(subject.globs, names: subject.names), catalogue: parts.context.catalogue)
        let times = query.times(withContext: Self.contextAtPeers)
        let former = subject.globs.isEmpty ? [] : lens.predecessors.map { Glob($0.rawValue + "/*") }
        let request = QueryRequest(
            globs: subject.globs + former, since: times.lowerBound, until: times.upperBound,
            windows: WindowRequest(.steps(1, series: []), aggregates: nil))
        // The hours of this disk answer for readings that only peers still have, unless windows cut them.
        let hasWholeHours = query.windows.length % 3_600_000 == 0 && subject.nodes == nil
        let known = hasWholeHours ? parts.hours.snapshot?.hours.summarized : nil
        peers = try QueryReadings(parts: parts, request: request, nodes: subject.nodes, except: known ?? [:])
    }

    /// Returns `nil` after the end, and no rows if a while has passed without any.
    func next() async throws -> (rows: [WindowRow], notes: [String])? {
        if isDone { return nil }
        let pause = parts.clock.now.advanced(by: QueryReadings.silence)
        var rows: [WindowRow] = []
        while parts.clock.now < pause, rows.isEmpty, !isDone {
            try Task.checkCancellation()
            rows = try await advance()
            // Other queries have the same thread.
            await Task.yield()
        }
        return (rows, takeNotes())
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
        switch parts.hours.availability {
        case .opening: return try await parts.clock.sleep(for: .milliseconds(20))
        case .unreadable(let cause): note(["the answer may be partial: hourly statistics cannot be read: \(cause)"])
        case .open, .off: break
        }
        let (context, findings, selection) = (parts.context, findings, lens.storedSelection)
        let core = await parts.gateway.read { $0 }
        let owners = context.owners(of: core, node: parts.node)
        let newest =
            (core.latest.entries(matching: subject.globs, values: 0)
            + core.copiedLatest.entries(matching: subject.globs, values: 0))
            .map(\.stored.reading).filter { selection.matches($0.series) }
            .sorted { core.ring.clock.time(of: $0.stamp).time < core.ring.clock.time(of: $1.stamp).time }
        var lens = lens
        lens.nodes = subject.nodes
        lens.oldestReading = core.ring.statistics.oldest
        lens.mergesBoards = subject.names != nil
        lens.storer = { log in findings.storers.withLock { $0[log] } ?? owners[log].node }
        lens.board = { context.board(of: $0.device, storedBy: owners[$1]) }
        for series in newest.map(\.series) where series.unit != nil {
            lens.newestUnits[Series(device: series.device, metric: series.metric)] = series.unit
        }
        let scope = await peers.ownScope()
        let archive = RingArchive(parts) { [nodes = subject.nodes] log in
            nodes?.contains(owners[log].node) ?? true ? scope[log] : .nothing
        } notes: { notes in
            findings.notes.withLock { $0 += notes }
        }
        let summarized = parts.hours.snapshot?.hours.summarized ?? [:]
        let backlog = core.ring.heldLogs.reduce(0) {
            $0 + $1.ranges.subtracting(summarized[$1.log] ?? OffsetRanges()).readings
        }
        let isCostly = backlog > Self.backlogLimit && newest.count > 32
        reader = WindowReader(
            query, lens: lens, archive: archive, hours: parts.hours,
            context: isCostly ? .seconds(3600) : SeriesMeaning.longestHoldOfChanges)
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
