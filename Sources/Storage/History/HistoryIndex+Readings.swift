package import Environment
import LogFormat
import Model
package import RingLog

extension HistoryIndex {
    /// The result of ``QueryPlan/perform(on:where:)``, with as few blocks of the ring as possible. Readings from the
    /// index have a stamp that only gives their time, and the quality `clock-unsynced` if that is not trusted.
    package func perform(_ plan: QueryPlan, on disk: any Disk, _ selection: SeriesSelection) -> QueryResult {
        var scan = scan(plan, on: disk, selection)
        return scan.run(where: selection.matches)
    }

    /// Readings of the index need more memory than those of the ring, so its pages end earlier.
    private static let pageLimit: Int = QueryPlan.largePage / 4

    /// Reads the index, which costs about as much as the plan's limit. The returned scan reads the rest in the ring.
    package func scan(_ plan: QueryPlan, on disk: any Disk, _ selection: SeriesSelection) -> QueryScan {
        var failed: Set<String> = []
        var limited = plan
        limited.limit = min(plan.limit, Self.pageLimit)
        while true {
            var search = ReadingSearch(limited, selection, files: files(for: plan, except: failed), folder: folder)
            do {
                try search.run()
            } catch {
                discard(error)
                failed.insert(error.name)
                continue
            }
            var rest = search.covered.isEmpty ? plan : limited
            rest.exclude(search.covered)
            return QueryScan(rest, on: disk, found: search.readings)
        }
    }
}

/// Finds the first readings of a plan in the files. It always opens the file or node that begins first in the plan's
/// direction.
private struct ReadingSearch {
    private enum Part {
        case file(Int)
        case node(IndexNode, source: Int)
    }

    private struct Source {
        let file: Int
        let reader: IndexReader
        let series: Series
    }

    /// Each series costs a leaf for each page. With more of them the ring is faster, unless they are a small part of
    /// all.
    private static let fewSeries = 32

    private let plan: QueryPlan
    private let selection: SeriesSelection
    private let files: [(file: IndexFile, offsets: OffsetRanges)]
    private let folder: any IndexFolder
    private var sources: [Source] = []
    /// The next one is last. `start` is the first time of a part in the plan's direction.
    private var queue: [(start: UnixTime, part: Part)] = []
    private var found: [(place: QueryPlace, point: SeriesPoint, source: Int)] = []
    /// The time of the last reading of the result, once there are enough.
    private var horizon: UnixTime?
    /// The offsets that need not be read in the ring.
    private(set) var covered: [LogID: OffsetRanges] = [:]

    init(
        _ plan: QueryPlan, _ selection: SeriesSelection, files: [(file: IndexFile, offsets: OffsetRanges)],
        folder: any IndexFolder
    ) {
        self.plan = plan
        self.selection = selection
        self.files = files
        self.folder = folder
        for (index, (file, offsets)) in files.enumerated() {
            covered[file.log, default: OffsetRanges()].formUnion(offsets)
            enqueue(.file(index), times: file.times)
        }
    }

    /// One more than the plan's limit if there are more.
    var readings: [TimedReading] {
        found.map { place, point, source in
            let timestamp = Timestamp(
                boot: BootID(high: 0, low: 0), uptime: Microseconds(point.time.rawValue * 1000),
                wallOffset: Microseconds(0), isTrusted: true)
            let reading = Reading(
                series: sources[source].series, timestamp: timestamp, value: point.value, quality: point.quality,
                deviceTime: point.deviceTime)
            return TimedReading(
                stored: StoredReading(log: place.log, offset: place.offset, reading: reading), time: point.time,
                isTrusted: point.quality != .clockUnsynced)
        }
    }

    mutating func run() throws(IndexFileError) {
        while let (start, part) = queue.popLast(), !(horizon.map { comes($0, before: start) } ?? false) {
            switch part {
            case .file(let index):
                guard try open(index) else { return (found, covered) = ([], [:]) }
            case .node(let node, let source) where node.height > 0:
                for child in try sources[source].reader.children(of: node) { enqueue(child, of: source) }
            case .node(let leaf, let source): try collect(leaf, of: source)
            }
        }
        trim()
    }

    /// Returns `false` if so many series are selected that the ring is faster.
    private mutating func open(_ index: Int) throws(IndexFileError) -> Bool {
        let file = files[index].file
        let reader = try IndexReader(file.name, in: folder)
        let roots = try reader.roots(of: file, selection)
        guard roots.count <= max(Self.fewSeries, file.seriesCount / 8) else { return false }
        for (series, root) in roots {
            sources.append(Source(file: index, reader: reader, series: series))
            enqueue(root, of: sources.count - 1)
        }
        return true
    }

    private mutating func collect(_ leaf: IndexNode, of source: Int) throws(IndexFileError) {
        let (file, offsets) = files[sources[source].file]
        for point in try sources[source].reader.points(of: leaf) where offsets.contains(point.offset) {
            let place = QueryPlace(time: point.time, log: file.log, offset: point.offset)
            if plan.includes(place) { found.append((place, point, source)) }
        }
        if found.count - plan.limit > (horizon == nil ? 0 : plan.limit / 4) { trim() }
    }

    private mutating func trim() {
        let newestFirst = plan.newestFirst
        found.sort { $0.place.precedes(before: $1.place, newestFirst: newestFirst) }
        guard found.count > plan.limit else { return }
        found.removeLast(found.count - plan.limit - 1)
        horizon = found.last?.place.time
    }

    private mutating func enqueue(_ node: IndexNode, of source: Int) {
        enqueue(.node(node, source: source), times: node.times)
    }

    private mutating func enqueue(_ part: Part, times: ClosedRange<UnixTime>) {
        guard times.overlaps(plan.times) else { return }
        let start = plan.newestFirst ? times.upperBound : times.lowerBound
        let place = queue.lastIndex { !comes($0.start, before: start) }
        queue.insert((start, part), at: place.map { $0 + 1 } ?? 0)
    }

    private func comes(_ time: UnixTime, before other: UnixTime) -> Bool {
        plan.newestFirst ? time > other : time < other
    }
}
