import Catalogue
import DiskSimulator
import Environment
import History
import KeyValue
import LogFormat
import Model
import RingLog
import Statistics
import Synchronization
import Testing

let minute: Int64 = 60_000
let hour: Int64 = 3_600_000
let day = 24 * hour
/// 2026-01-01 in UTC.
let newYear: Int64 = 1_767_225_600_000

func reading(
    _ name: String, _ value: Value, at time: Int64, unit: String? = nil, quality: Quality = .good,
    untrusted: BootID? = nil
) -> Reading {
    let parts = name.split(separator: "/").map(String.init)
    let timestamp = Timestamp(
        boot: untrusted ?? BootID(high: 9, low: 9), uptime: Microseconds(time * 1000),
        wallOffset: Microseconds(newYear * 1000),
        isTrusted: untrusted == nil)
    return Reading(
        series: Series(device: DeviceID(parts[0]), metric: parts[1], unit: unit), timestamp: timestamp, value: value,
        quality: quality)
}

/// A small ring on a simulated disk with its hourly statistics. Times count from ``newYear``.
final class SummarizingBoard {
    private struct NoIndex: IndexFolder {
        func names() -> [String] { [] }
        func contains(_ name: String) -> Bool { false }
        func open(_ name: String) throws(DiskError) -> (any IndexInput)? { nil }
        func create(_ name: String) throws(DiskError) -> any IndexOutput { preconditionFailure("no index is written") }
        func remove(_ name: String) {}
    }

    private final class Archive: ReadingArchive, HourSource {
        let state: Mutex<(ring: RingLog, disk: SimulatedDisk, hours: HourStore?)>
        let damage = Mutex<[HourStore.DamagedChunk]>([])
        let plans = Atomic<Int>(0)
        let index = HistoryIndex(NoIndex())

        init(_ ring: RingLog, _ disk: SimulatedDisk) { state = Mutex((ring, disk, nil)) }

        var disk: any Disk { state.withLock { $0.disk } }
        var snapshot: (hours: HourStore, saves: Int)? { state.withLock { $0.hours.map { ($0, 0) } } }

        func plan(_ times: Range<UnixTime>, offsets: [LogID: OffsetRanges]?) -> QueryPlan {
            plans.add(1, ordering: .relaxed)
            return state.withLock { state in
                state.ring.queryPlan(from: times.lowerBound, to: times.upperBound, newestFirst: false, limit: .max) {
                    log in
                    offsets.map { .only($0[log]?.ranges ?? []) } ?? .all
                }
            }
        }

        func report(_ faults: QueryResult) { #expect(faults.notes.isEmpty) }
        func report(_ chunk: HourStore.DamagedChunk) { damage.withLock { $0.append(chunk) } }
    }

    let store = MemoryStore()
    var catalogue = Catalogue(gateway: "north")
    var summarizer: Summarizer
    private(set) var notes: [String] = []
    /// Those of the last query.
    private(set) var pages = 0
    private let archive: Archive
    private var options = RingOptions()
    private var random = SeededRandom(seed: 1)
    private var schedule: HourSchedule
    private var copied: [LogID: Offset] = [:]

    var ring: RingLog {
        get { archive.state.withLock { $0.ring } }
        set { archive.state.withLock { $0.ring = newValue } }
    }

    init(segments: Int = 8, seed: UInt64 = 1) throws {
        random = SeededRandom(seed: seed)
        options.geometry = Geometry(segmentBytes: 64 << 10, blockBytes: 16 << 10)
        options.backgroundBytes = 32 << 10
        options.marksKept = 512
        let disk = SimulatedDisk(size: segments << 16)
        archive = Archive(try RingLog.open(disk: disk, options: options, using: &random).ring, disk)
        summarizer = Summarizer(HourStore(store), archive: archive, readingsAtOnce: 700)
        schedule = HourSchedule(ringBytes: disk.size, now: .zero)
    }

    func declare(_ name: String, _ traits: SeriesTraits) {
        catalogue.configured = { [earlier = catalogue.configured] in $0.description == name ? traits : earlier($0) }
    }

    /// - Parameter log: That of another gateway; `nil` for the own one.
    func store(_ readings: [Reading], copyOf log: UInt64? = nil) throws {
        for first in stride(from: 0, to: readings.count, by: 50) {
            releaseAll()
            let part = Array(readings[first...].prefix(50))
            guard let log = log.map(LogID.init) else {
                _ = try ring.append(Entry(part, mark: nil))
                continue
            }
            let offset = copied[log] ?? .zero
            _ = try ring.store(
                LogName(node: NodeID(high: 7, low: 7), log: log), first: offset, readings: part, anchors: [])
            copied[log] = offset.advanced(by: part.count)
        }
        releaseAll()
        var ring = ring
        let now = MonotonicInstant(nanoseconds: 0)
        for _ in 0..<1000 {
            if let work = ring.maintenance() { _ = ring.finished(work.perform(on: archive.disk)) }
            guard let plan = ring.makeWritePlan(now: now, using: &random) else { break }
            _ = ring.finished(plan.id, plan.perform(on: archive.disk), now: now)
        }
        self.ring = ring
    }

    /// As if everything was uploaded.
    private func releaseAll() {
        for held in ring.heldLogs { ring.setReleased(held.log, upTo: held.ranges.end) }
    }

    /// It goes on with an empty ring.
    func evictAll() throws {
        let disk = SimulatedDisk(size: archive.disk.size)
        let ring = try RingLog.open(disk: disk, options: options, using: &random).ring
        archive.state.withLock { $0 = (ring, disk, nil) }
    }

    private var meanings: Summarizer.Meanings {
        Summarizer.Meanings(storer: { NodeID(high: 0, low: $0.rawValue) }) { series, _ in
            StoredSeries(series, node: nil)
        } recipe: { [catalogue] in
            Recipe(catalogue.meaning(of: $0.series, on: nil).meaning)
        }
    }

    /// As the gateway does it: it saves only when the schedule says so.
    func summarize(rounds: Int = .max) async throws {
        for chunk in archive.damage.withLock({ exchange(&$0, with: []) }) { summarizer.hours.discard(chunk) }
        for _ in 0..<rounds {
            let backlog = summarizer.backlog(of: ring.heldLogs, clock: ring.clock)
            schedule.observe(ring.heldLogs, backlog: backlog, hours: summarizer.hours, alive: [], now: .zero)
            if schedule.shouldSave(summarizer.hours, now: .zero) { try await save() }
            if !backlog.isEmpty {
                #expect(try await summarizer.summarize(backlog, meanings))
            } else if try await !summarizer.refresh(meanings) {
                break
            }
        }
    }

    var missedReadings: UInt64 { schedule.missedReadings }

    func save() async throws { try await summarizer.hours.save(held: Set(ring.heldLogs.map(\.log))) }

    func cutPower() async throws {
        let disk = archive.state.withLock { $0.disk }.afterPowerCut(keeping: { _ in false })
        let ring = try RingLog.open(disk: disk, options: options, using: &random).ring
        archive.state.withLock { $0 = (ring, disk, nil) }
        summarizer = Summarizer(HourStore(store), archive: archive, readingsAtOnce: 700)
        try await summarizer.hours.load()
    }

    func fetch(from peer: SummarizingBoard) async throws {
        let theirs = peer.summarizer.hours
        try await summarizer.hours.fetch(asking: { try await theirs.answer($0) }, adopted: { _ in })
    }

    static func query(
        _ every: String, _ aggregates: String, from: Int64? = nil, to: Int64? = nil, now: Int64 = 400 * day,
        limits: ValueLimits = ValueLimits(), zone: TimeZoneRules = .utc
    ) throws -> WindowQuery {
        WindowQuery(
            try TimeWindows(every, zone: zone), try AggregateChoice(aggregates, limits: limits), limits: limits,
            since: from.map { UnixTime(newYear + $0) }, until: to.map { UnixTime(newYear + $0) },
            now: UnixTime(newYear + now))
    }

    func rows(_ query: WindowQuery, of globs: [String] = [], pageReadings: Int = 1 << 17) async throws -> [WindowRow] {
        archive.state.withLock { [hours = summarizer.hours] in $0.hours = hours }
        var reader = WindowReader(
            query, lens: SeriesLens(SeriesSelection(globs.map(Glob.init)), catalogue: catalogue), archive: archive,
            hours: archive,
            context: SeriesMeaning.longestHoldOfChanges, readingsPerPage: pageReadings)
        var rows: [WindowRow] = []
        archive.plans.store(0, ordering: .relaxed)
        while true {
            switch try await reader.step() {
            case .working: break
            case .rows(let more): rows += more
            case .needsPeers: reader.add(ofPeers: nil)
            case .done:
                notes = reader.notes
                pages = archive.plans.load(ordering: .relaxed)
                return rows
            }
        }
    }

    /// One aggregate of each row.
    func numbers(_ every: String, _ aggregate: Aggregate, of glob: String = "*", from: Int64? = nil, to: Int64? = nil)
        async throws -> [Double?]
    {
        try await rows(Self.query(every, aggregate.rawValue, from: from, to: to), of: [glob]).map {
            $0.value(aggregate)?.asNumber
        }
    }
}

/// Checks the answers from the readings, from their hours, and from the hours alone.
func inAllStates(
    _ readings: [Reading], _ traits: SeriesTraits = SeriesTraits(), _ check: (SummarizingBoard) async throws -> Void
) async throws {
    let board = try SummarizingBoard()
    board.declare(readings[0].series.description, traits)
    try board.store(readings)
    try await check(board)
    try await board.summarize()
    try await check(board)
    try await board.save()
    try board.evictAll()
    try await board.cutPower()
    try await check(board)
}

func series(_ name: String, unit: String? = nil, _ values: [(time: Int64, value: Double)]) -> [Reading] {
    values.map { reading(name, .number($0.value), at: $0.time, unit: unit) }
}
