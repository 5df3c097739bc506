import Catalogue
import History
import Model

/// Makes the rows of a query that only counts and compares the readings of each window. Pure.
///
/// It gives the same rows as a ``WindowEngine``, but need not follow any value through time. So a row waits as a small
/// cell, and one page has room for many hours of thousands of series.
struct WindowGrid: RowMaker {
    private struct Cell: Sendable {
        let window: Range<UnixTime>
        var good = NumberSummary()
        var bad: UInt32 = 0
        var texts: UInt32 = 0
        /// A place in ``WindowGrid/storers``.
        var storer: UInt32 = 0
        var isApproximate: Bool
    }

    private struct Lane: Sendable {
        let identity: SeriesIdentity
        let meaning: SeriesMeaning
        /// Ascending. Those before ``next`` have become rows.
        var cells: [Cell] = []
        var next: Int = 0
        /// The time of the last reading.
        var end: Int64 = .min

        var nextStart: UnixTime { next < cells.count ? cells[next].window.lowerBound : UnixTime(.max) }
    }

    static let rowBytes: Int = MemoryLayout<Cell>.stride
    static let pageRows: Int = (16 << 20) / rowBytes
    private static let rowsAtOnce: Int = 1024

    private let query: WindowQuery
    private var lanes: [Lane] = []
    private var places: [SeriesIdentity: Int] = [:]
    /// The places in the order of the rows, each with its ``Lane/nextStart``.
    private var order: [(place: Int, start: UnixTime)] = []
    private var storers: [NodeID] = []
    /// The last one that was looked up.
    private var window: Range<UnixTime> = UnixTime(0)..<UnixTime(0)
    /// The cells of the series that is being added.
    private var cells: [Cell] = []
    /// All input before this time has arrived.
    private var horizon: Int64 = .min

    init(_ query: WindowQuery) { self.query = query }

    static func suits(_ choice: AggregateChoice) -> Bool {
        guard case .listed(let aggregates) = choice else { return false }
        return aggregates.allSatisfy(Aggregate.usual.contains)
    }

    mutating func add(
        _ summaries: [Summary], _ points: [Point], of series: SeriesDescription, until _: Int64, among _: Int
    ) {
        let place = places[series.identity] ?? lanes.count
        if place == lanes.count {
            places[series.identity] = place
            lanes.append(Lane(identity: series.identity, meaning: series.meaning))
        }
        cells.removeAll(keepingCapacity: true)
        cells += lanes[place].cells[lanes[place].next...]
        var rest = points[...]
        for index in summaries.indices {
            if !rest.isEmpty { add(&rest, before: summaries[index].start, of: series, to: place) }
            add(summaries[index], to: place)
        }
        add(&rest, before: .max, of: series, to: place)
        // A copy of exactly this size.
        (lanes[place].cells, lanes[place].next) = (cells.withUnsafeBufferPointer(Array.init), 0)
    }

    /// Sums are rounded alike only if the readings are divided as a ``SeriesCursor`` divides them.
    private mutating func add(
        _ points: inout ArraySlice<Point>, before end: Int64, of series: SeriesDescription, to place: Int
    ) {
        while let time = points.first?.time, time < end {
            let borders = [query.range.lowerBound, query.range.upperBound] + series.handovers
            let border = borders.filter { $0 > time }.reduce(end, min)
            let limit = min(border, (Hour.of(time) + 1) * Hour.length, window(of: time).upperBound.rawValue)
            let part = points.prefix { $0.time < limit }
            add(Summary(part, Recipe()), to: place)
            points = points[part.endIndex...]
        }
    }

    /// A window is approximate if it has only a part of an hour whose readings are gone.
    @inline(__always)
    private mutating func add(_ summary: borrowing Summary, to place: Int) {
        let earlierEnd = exchange(&lanes[place].end, with: summary.end)
        guard query.range.contains(summary.start) else { return }
        if cells.isEmpty || summary.start >= cells[cells.count - 1].window.upperBound.rawValue {
            let window = window(of: summary.start)
            let start = max(window.lowerBound.rawValue, query.range.lowerBound)
            cells.append(Cell(window: window, isApproximate: earlierEnd > start && summary.start > start))
        }
        let last = cells.count - 1
        if summary.totals.good.count > 0 { cells[last].good.merge(summary.totals.good) }
        cells[last].bad &+= UInt32(clamping: summary.totals.bad.count)
        cells[last].texts &+= UInt32(clamping: summary.totals.texts)
        cells[last].storer = number(of: summary.storer)
        if summary.isApproximate || summary.end > end(of: cells[last].window) { cells[last].isApproximate = true }
    }

    private mutating func window(of time: Int64) -> Range<UnixTime> {
        if !window.contains(UnixTime(time)) { window = query.windows.window(of: UnixTime(time)) }
        return window
    }

    private func end(of window: Range<UnixTime>) -> Int64 { min(window.upperBound.rawValue, query.range.upperBound) }

    private mutating func number(of storer: NodeID) -> UInt32 {
        if let known = storers.lastIndex(of: storer) { return UInt32(known) }
        storers.append(storer)
        return UInt32(storers.count - 1)
    }

    mutating func endPage(at time: UnixTime?) {
        horizon = time?.rawValue ?? .max
        var sorted = order.map(\.place)
        if sorted.count < lanes.count {
            sorted = (sorted + (sorted.count..<lanes.count)).sorted { lanes[$0].identity < lanes[$1].identity }
        }
        order = sorted.map { ($0, lanes[$0].nextStart) }
    }

    mutating func nextRows() -> [WindowRow] {
        var rows: [WindowRow] = []
        while rows.count < Self.rowsAtOnce, let first = order.min(by: { $0.start < $1.start }),
            first.start < UnixTime(.max), end(of: lanes[first.place].cells[lanes[first.place].next].window) <= horizon
        {
            rows.reserveCapacity(order.count + Self.rowsAtOnce)
            for index in order.indices where order[index].start == first.start {
                removeFirstCell(of: order[index].place, into: &rows)
                order[index].start = lanes[order[index].place].nextStart
            }
        }
        return rows
    }

    private mutating func removeFirstCell(of place: Int, into rows: inout [WindowRow]) {
        let cell = lanes[place].cells[lanes[place].next]
        lanes[place].next += 1
        if lanes[place].next == lanes[place].cells.count { (lanes[place].cells, lanes[place].next) = ([], 0) }
        guard cell.good.count > 0 || cell.bad > 0 || cell.texts > 0 else { return }
        let start = max(cell.window.lowerBound.rawValue, query.range.lowerBound)
        var row = WindowRow(
            window: cell.window, identity: lanes[place].identity, meaning: lanes[place].meaning,
            storer: storers[Int(cell.storer)], length: min(end(of: cell.window), query.now) - start)
        row.isApproximate = cell.isApproximate
        row.totals.good = cell.good
        row.totals.bad = NumberSummary(count: Int(cell.bad), least: 0, greatest: 0, sum: 0, areFlags: false)
        row.totals.texts = Int(cell.texts)
        rows.append(row)
    }
}
