package import Environment
import LogFormat
package import Model
package import RingLog

/// Fills a ``WindowTable`` with the readings of this disk, in steps of bounded work. It takes summaries from the index where they
/// lie within one window, points from the index at the borders of windows, and from the ring what no file has.
package struct WindowScan {
    package enum Progress {
        case working
        /// The ring has moved or evicted these readings. Pass a new plan for them to ``WindowScan/resume(with:)``.
        case needsPlan([LogID: OffsetRanges])
        case done
    }

    private typealias OpenFile = (reader: IndexReader, log: LogID, offsets: OffsetRanges)

    /// About so many are decoded in one step.
    private static let stepReadings = 65_536

    package private(set) var table: WindowTable
    private let index: HistoryIndex
    private let owner: (LogID) -> NodeID
    private let empty: WindowTable
    private let plan: QueryPlan
    /// The next one is last.
    private var files: [(file: IndexFile, offsets: OffsetRanges)] = []
    private var failedFiles: Set<String> = []
    private var openFile: OpenFile?
    /// What is left of that file; the next one is last.
    private var nodes: [(node: IndexNode, source: Int)] = []
    private var rest: QueryPlan
    private var overwritten: [LogID: OffsetRanges] = [:]

    /// - Parameter plan: For the table's times, oldest first.
    package init(_ table: WindowTable, plan: QueryPlan, index: HistoryIndex, owner: @escaping (LogID) -> NodeID) {
        self.table = table
        empty = table
        self.plan = plan
        rest = plan
        self.index = index
        self.owner = owner
        begin()
    }

    private mutating func begin() {
        files = index.files(for: plan, except: failedFiles).sorted {
            $0.file.times.lowerBound > $1.file.times.lowerBound
        }
        table = empty
        rest = plan
        overwritten = [:]
        openFile = nil
        rest.exclude(Dictionary(files.map { ($0.file.log, $0.offsets) }) { $0.union($1) })
    }

    /// Blocks the thread.
    ///
    /// - Parameter report: Gets the damage and the failure that the ring has shown.
    package mutating func step(on disk: any Disk, report: (QueryResult) -> Void) -> Progress {
        if openFile != nil || !files.isEmpty {
            do {
                if openFile == nil, let (file, offsets) = files.popLast() { try open(file, offsets) }
                if let openFile { try readNodes(of: openFile) }
            } catch {
                index.discard(error)
                failedFiles.insert(error.name)
                begin()
            }
            return .working
        }
        let part = rest.removeFirst(readings: Self.stepReadings, before: table.times.upperBound)
        guard part.blocks > 0 else {
            return overwritten.isEmpty ? .done : .needsPlan(exchange(&overwritten, with: [:]))
        }
        let (faults, missed) = part.forEach(on: disk, where: empty.wish.selection.matches) { log, offset, reading in
            let point = SeriesPoint(reading, at: offset, clocks: part.clocks)
            guard table.times.contains(point.time) else { return }
            table.add(CollectionOfOne(point), of: table.source(reading.series, owner(log)), in: log)
        }
        overwritten.merge(missed) { $0.union($1) }
        report(faults)
        return .working
    }

    package mutating func resume(with plan: QueryPlan) { rest = plan }

    private mutating func open(_ file: IndexFile, _ offsets: OffsetRanges) throws(FileFault) {
        guard file.times.overlaps(table.times) else { return }
        let reader = try IndexReader(file.name, in: index.folder)
        let roots = try reader.roots(of: file, empty.wish.selection)
        nodes = roots.reversed().map { ($0.node, table.source($0.series, owner(file.log))) }
        openFile = (reader, file.log, offsets)
    }

    private mutating func readNodes(of file: OpenFile) throws(FileFault) {
        var decoded = 0
        while decoded < Self.stepReadings {
            guard let (node, source) = nodes.popLast() else { return openFile = nil }
            guard node.times.overlaps(table.times) else { continue }
            let isHeld = file.offsets.contains(node.offsets)
            if isHeld, table.add(summaryOf: node, of: source) { continue }
            guard isHeld || !file.offsets.intersection(node.offsets).isEmpty else { continue }
            if node.height > 0 {
                nodes += try file.reader.children(of: node).reversed().map { ($0, source) }
            } else {
                let points = try file.reader.points(of: node)
                table.add(
                    isHeld ? points : points.filter { file.offsets.contains($0.offset) }, of: source, in: file.log)
                decoded += points.count
            }
        }
    }
}
