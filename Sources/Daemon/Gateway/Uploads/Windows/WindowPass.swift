import Catalogue
import GatewaySetup
import HTTPAPI
import Environment
import GatewayCore
import GatewayLog
import LogFormat
import Logging
import Model
import Posix
import RingLog
import Statistics
import TOMLConfiguration
import Threads

/// Brings the stored windows of one work up to date, once. It runs the query of `covey query`, and stores each value
/// that is new or differs from the stored one.
///
/// It computes the windows that have ended since the checkpoint, and earlier ones of a series for these reasons:
///
/// | reason | from |
/// |---|---|
/// | a late reading, such as one of a board that has returned | its hour |
/// | another gateway has stored a version of a window, as in a partition | that window |
/// | a counter's reading has shown earlier ones to be false | ``WindowRow/revisesFrom`` |
/// | the series has another kind, hold or rollover | the oldest reading |
/// | the owner has made or undone a ``Correction`` | its period, however old |
actor WindowPass {
    /// A live peer has not delivered readings, so a computed value may be worse than the stored one.
    struct PeerFailure: Error {}

    struct Result {
        let checkpoint: WindowCheckpoint
        let meanings: [Series: SeriesMeaning]
        let hasStored: Bool
    }

    /// For each series without its unit, the time from which its windows may have changed.
    private typealias Changes = [Series: UnixTime]

    private enum Scope {
        /// All series. Earlier selections or versions of Covey have stored windows before `sentUntil`.
        case all(sentUntil: UnixTime?)
        case late(Changes)
        /// Adds no window.
        case revisions(Changes)
        /// The period of a correction, whose windows may have left the ring long ago.
        case corrected(Changes, period: Range<Int64>)
    }

    /// In milliseconds. Older readings change no window that was sent. They may be copies for a new board.
    static let lateLimit: Int64 = 35 * 86_400_000
    /// Gateways whose rules for a series differ would otherwise correct each other for ever.
    private static let disputeLimit = 8

    private let work: WindowWork
    private let windows: TimeWindows
    private let history: HistoryStore
    private let acceptsPartialAnswers: Bool
    private var meanings: [Series: SeriesMeaning]
    /// The readings that this gateway or a live peer had at the start, without those that were not delivered.
    private var available: [LogID: OffsetRanges] = [:]
    /// The series whose newest readings have no unit.
    private var withoutUnit: Set<Series> = []
    private var oldest: UnixTime?
    private var hasEvicted = false
    private var late: Changes = [:]
    private var revised: Changes = [:]
    private var hasStored = false

    nonisolated var unownedExecutor: UnownedSerialExecutor { history.threads.queries.asUnownedSerialExecutor() }

    /// - Parameter meanings: Those of the previous pass.
    init(_ work: WindowWork, meanings: [Series: SeriesMeaning], acceptsPartialAnswers: Bool, history: HistoryStore) {
        self.work = work
        self.meanings = meanings
        self.acceptsPartialAnswers = acceptsPartialAnswers
        self.history = history
        windows = work.windows
    }

    /// Returns when the windows are durable.
    ///
    /// - Parameters:
    ///   - sentUntil: The end of the windows of this length that were stored before the work began.
    ///   - corrections: Those that were made or undone since the previous pass.
    func run(from checkpoint: WindowCheckpoint?, to end: UnixTime, sentUntil: UnixTime?, corrections: [Correction])
        async throws -> Result
    {
        await takeInventory()
        await findSeriesWithoutUnit()
        if let checkpoint {
            // Progress in the future is from a wrong clock.
            let progress = min(checkpoint.end, end)
            let horizon = UnixTime(progress.rawValue - Self.lateLimit)
            // A counter's reading at the very end closes the last window.
            try await findLateReadings(in: horizon..<UnixTime(progress.rawValue + 1), except: checkpoint.readings)
            for correction in corrections { try await apply(correction, before: progress) }
            // Corrections come first where possible, as Prometheus may accept only ascending times.
            try await correct(horizon..<progress)
            try await store(.all(sentUntil: nil), from: progress, to: end)
            try await correct(horizon..<progress)
        } else {
            try await store(.all(sentUntil: sentUntil), from: oldest ?? end, to: end)
        }
        return Result(
            checkpoint: WindowCheckpoint(end: end, readings: available), meanings: meanings, hasStored: hasStored)
    }

    private func findSeriesWithoutUnit() async {
        let newest = await history.core.read { [$0.latest, $0.copiedLatest] }
        let all = newest.flatMap { $0.entries(matching: work.filter.only, values: 0) }.map(\.stored.reading.series)
        let withUnit = all.filter { $0.unit != nil }.map { Series(device: $0.device, metric: $0.metric) }
        withoutUnit = Set(all.filter { $0.unit == nil }).subtracting(withUnit)
    }

    /// A receiver takes windows with a new unit for another series. So they have none while their readings have none,
    /// unless a value rule names it.
    private func unit(of series: Series) -> String? {
        guard series.unit != nil, withoutUnit.contains(Series(device: series.device, metric: series.metric)) else {
            return series.unit
        }
        return history.context.catalogue.traits(of: series, on: work.board).unit == nil ? nil : series.unit
    }

    private func correct(_ times: Range<UnixTime>) async throws {
        if let first = late.values.min() {
            try await store(.late(exchange(&late, with: [:])), from: max(first, times.lowerBound), to: times.upperBound)
        }
        if let first = revised.values.min() {
            try await store(.revisions(revised), from: max(first, times.lowerBound), to: times.upperBound)
            revised = [:]
        }
    }

    private func apply(_ correction: Correction, before end: UnixTime) async throws {
        let retirements = history.context.sharedCatalogue.retirements
        let names = ([correction.series] + retirements.successors(of: correction.series)).filter(work.includes)
        guard !names.isEmpty else { return }
        let changes = Changes(names.map { ($0, UnixTime(.min)) }) { $1 }
        let hour: Int64 = 3_600_000
        // The next reading may be a day away, and a counter's verdicts depend on a week on each side.
        let scopes: [(Scope, before: Int64, after: Int64)] = [
            (.corrected(changes, period: correction.times), hour, 24 * hour),
            (.revisions(changes), CounterFilter.horizon * hour, Self.lateLimit),
        ]
        for (scope, before, after) in scopes {
            let last = windows.window(of: UnixTime(correction.times.upperBound + after)).upperBound
            try await store(scope, from: UnixTime(correction.times.lowerBound - before), to: min(last, end))
        }
    }

    // MARK: Changes

    private func takeInventory() async {
        let core = await history.core.read { $0 }
        let statistics = core.ring.statistics
        oldest = statistics.oldest
        hasEvicted =
            statistics.evictedUploaded + statistics.evictedPending + statistics.evictedCopies + statistics.expired > 0
            || core.ring.logs.contains { !core.ring.gaps(of: $0.log).isEmpty }
        for held in core.ring.heldLogs { available[held.log] = held.ranges }
        for remote in core.cluster?.remoteRanges(of: nil) ?? [] {
            for holder in remote.holders where holder.standing != .gone {
                available[remote.log.log, default: OffsetRanges()].formUnion(holder.ranges)
            }
        }
    }

    private func findLateReadings(in times: Range<UnixTime>, except known: [LogID: OffsetRanges]) async throws {
        let owners = await history.context.clockAndOwners.owners
        var earliest: [LogOwners.Owner: Changes] = [:]
        func note(_ reading: Reading, at time: UnixTime, of owner: LogOwners.Owner) {
            guard times.contains(time), reading.windowRevision ?? 0 < Self.disputeLimit else { return }
            earliest[owner, default: [:]].include(reading.series, from: time)
        }
        // Peers come first, as a copy that arrives in between is then found on this disk.
        let request = QueryRequest(
            globs: [Glob("*"), Glob("*/(window) *")], since: times.lowerBound, until: times.upperBound,
            windows: WindowRequest(.steps(1, series: []), aggregates: nil))
        let nodes: Set<NodeID>? = work.board == nil ? nil : [owners.own.node]
        let peers = try QueryReadings(history: history, request: request, nodes: nodes, except: known)
        while let page = try await peers.next() {
            for entry in page.readings { note(entry.reading.stored.reading, at: entry.reading.time, of: owners[entry]) }
        }
        try await checkAnswers(of: peers)
        var new = available
        for (log, offsets) in known { new[log]?.subtract(offsets) }
        var plan = await RingArchive(history).plan(times, offsets: new)
        while case let part = plan.removeFirst(readings: 65_536, before: times.upperBound), part.blocks > 0 {
            let (_, moved) = part.forEach(on: history.disk, where: { _ in true }) { log, _, reading in
                note(reading, at: part.clocks.time(of: reading.timestamp).time, of: owners[log])
            }
            for (log, offsets) in moved { available[log]?.subtract(offsets) }
            try await QuerySlices.takeTurn()
        }
        for (owner, changes) in earliest { record(changes, storedBy: owner, isOwn: owner == owners.own) }
    }

    private func record(_ changes: Changes, storedBy owner: LogOwners.Owner, isOwn: Bool) {
        let retirements = history.context.sharedCatalogue.retirements
        for (stored, time) in changes where history.context.board(of: stored.device, storedBy: owner) == work.board {
            if stored.isUploadWindow {
                if !isOwn, let series = work.filter.source(ofWindow: stored) { revised.include(series, from: time) }
                continue
            }
            // The windows of its hour may have been estimated from a peer's summary.
            let hour = UnixTime((time.rawValue - 1).flooredDivision(by: 3_600_000) * 3_600_000)
            for series in [stored] + retirements.successors(of: stored) where work.includes(series) {
                late.include(series, from: hour)
            }
        }
    }

    private func noteChanges(shownBy row: WindowRow) {
        let series = row.identity.series
        if let time = row.revisesFrom { revised.include(series, from: time) }
        // The series of devices that are long gone must not keep new ones out.
        if meanings.count >= 2 * Limits.series { meanings = [:] }
        guard !row.isText, let earlier = meanings.updateValue(row.meaning, forKey: series), let oldest,
            earlier.kind != row.meaning.kind || earlier.longestHold != row.meaning.longestHold
                || earlier.rollover != row.meaning.rollover
        else { return }
        late.include(series, from: oldest)
    }

    /// Readings that were not delivered count as late when they are.
    private func checkAnswers(of query: QueryReadings) async throws {
        for missing in await query.undelivered {
            let isLasting = missing.holders.allSatisfy { [.gone, .without].contains($0.reason) }
            guard isLasting || acceptsPartialAnswers else { throw PeerFailure() }
            available[missing.log.log]?.subtract(missing.ranges)
        }
    }

    // MARK: Windows

    private func store(_ scope: Scope, from first: UnixTime, to end: UnixTime) async throws {
        let start = windows.window(of: max(first, work.since ?? first)).lowerBound
        guard start < end else { return }
        let retirements = history.context.sharedCatalogue.retirements
        let devices: Set<DeviceID> =
            switch scope {
            case .all: []
            case .late(let changes), .revisions(let changes), .corrected(let changes, _):
                Set(changes.keys.map(\.device))
            }
        let areFew = (1...StoredWindowReader.deviceLimit).contains(devices.count)
        let globs = areFew ? devices.map { Glob($0.rawValue + "/*") } : work.filter.only
        let query = WindowQuery(
            windows, .listed(work.settings.aggregates ?? UploadConfiguration.Windows.automatic), since: start,
            until: end, now: history.clock.timestamp.wall)
        let rows = try WindowRows(query, of: WindowRows.Subject(globs: globs), longestWait: nil, history: history)
        var reader = try StoredWindowReader(
            start..<end, of: devices.union(devices.flatMap(retirements.predecessors)), history: history)
        var stored = (start: UnixTime(.min), windows: StoredWindows())
        while let page = try await rows.next() {
            var entries: [Entry] = []
            for row in page.rows where isWanted(row, in: scope) {
                noteChanges(shownBy: row)
                if stored.start != row.window.lowerBound {
                    stored = (row.window.lowerBound, try await reader.windows(at: row.window.lowerBound))
                }
                let readings = readings(of: row, differingFrom: stored.windows, scope, retirements)
                if !readings.isEmpty { entries.append(Entry(readings)) }
            }
            for query in [rows.peers, reader.query] { try await checkAnswers(of: query) }
            guard !entries.isEmpty else { continue }
            await history.core.commit(Submission(entries: entries, window: .zero))
            hasStored = true
        }
    }

    private func isWanted(_ row: WindowRow, in scope: Scope) -> Bool {
        let series = row.identity.series
        guard row.identity.board == work.board, work.includes(series) else { return false }
        switch scope {
        case .all: return true
        case .late(let changes), .revisions(let changes), .corrected(let changes, _):
            return changes[Series(device: series.device, metric: series.metric)] ?? UnixTime(.max)
                < row.window.upperBound
        }
    }

    /// `false` if readings of the window are gone, so that a value which was sent is better than this row.
    private func isComplete(_ row: WindowRow, in scope: Scope) -> Bool {
        // The owner has said that the value which was sent is wrong.
        if case .corrected(_, let period) = scope, history.hours.snapshot != nil,
            row.meaning.kind.isCounter
                || period.overlaps(row.window.lowerBound.rawValue..<row.window.upperBound.rawValue)
        {
            return true
        }
        guard hasEvicted, history.hours.snapshot == nil, let oldest else { return !row.isApproximate }
        // The oldest time may be that of the window before the oldest reading.
        return row.window.lowerBound > windows.window(of: oldest).upperBound
    }

    /// The revision of a window that no gateway holds; `nil` if it is not to be stored. Once the ring has evicted
    /// readings, such a window may have been sent.
    private func firstRevision(of row: WindowRow, beside stored: StoredWindows, _ scope: Scope) -> Int? {
        var mayBeEvicted: Bool { hasEvicted && !stored.hasWindows(of: work.settings.length, on: work.board) }
        switch scope {
        case .all(let sentUntil):
            guard let sentUntil, row.window.lowerBound < sentUntil else { return 0 }
            return isComplete(row, in: scope) && !mayBeEvicted ? 0 : nil
        case .late:
            guard isComplete(row, in: scope) else { return nil }
            return mayBeEvicted ? 1 : 0
        case .revisions: return nil
        case .corrected:
            guard isComplete(row, in: scope) else { return nil }
            return hasEvicted ? 1 : 0
        }
    }

    private func readings(
        of row: WindowRow, differingFrom stored: StoredWindows, _ scope: Scope, _ retirements: Retirements
    ) -> [Reading] {
        let series = row.identity.series
        let start = row.window.lowerBound
        let now = history.clock.timestamp
        let timestamp = now.earlier(
            by: Microseconds(now.uptime.rawValue + now.wallOffset.rawValue - start.rawValue * 1000))
        let predecessors = retirements.predecessors(of: series).filter {
            start < retirements[$0.device]?.handover ?? start
        }
        let seriesUnit = unit(of: series)
        return work.aggregates(of: row).compactMap { aggregate in
            guard let value = row.value(aggregate) else { return nil }
            let unit = aggregate.unit(ofSeriesIn: seriesUnit)
            guard let name = series.uploadWindow(ending: work.settings.ending(aggregate), unit: unit) else {
                history.context.log.line(
                    .warning, source: "windows", "\(series) has too long a name for its windows; rename it with `rules`"
                )
                return nil
            }
            let former = predecessors.compactMap { $0.uploadWindow(ending: work.settings.ending(aggregate), unit: nil) }
            switch stored.compare(value, of: name, on: work.board, predecessors: former) {
            case .unchanged: return nil
            case .missing:
                return firstRevision(of: row, beside: stored, scope).map {
                    Reading(window: name, timestamp: timestamp, value: value, revision: $0)
                }
            case .changed(let name, let value, let revision):
                return isComplete(row, in: scope)
                    ? Reading(window: name, timestamp: timestamp, value: value, revision: revision) : nil
            }
        }
    }
}

extension [Series: UnixTime] {
    fileprivate mutating func include(_ series: Series, from time: UnixTime) {
        let name = Series(device: series.device, metric: series.metric)
        self[name] = Swift.min(self[name] ?? time, time)
    }
}
