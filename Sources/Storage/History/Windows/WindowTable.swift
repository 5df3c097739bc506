import LogFormat
package import Model
import RingLog

/// What a query wants to know of each window.
package struct WindowWish: Sendable {
    package let windows: TimeWindows
    package let selection: SeriesSelection
    /// `true` for the first or the last value, which summaries do not have.
    let needsFirstOrLast: Bool
    /// For charts: only numbers and flags that are not `bad`, and one row for all gateways and units of a series.
    package let isForCharts: Bool

    package init(_ windows: TimeWindows, of selection: SeriesSelection, aggregates: [Aggregate], isForCharts: Bool) {
        self.windows = windows
        self.selection = selection
        needsFirstOrLast = aggregates.contains(.first) || aggregates.contains(.last)
        self.isForCharts = isForCharts
    }
}

/// The tallies of the first windows of a range of time. When it has too many, it gives up its last windows.
package struct WindowTable: Sendable {
    package struct Source: Hashable, Sendable {
        package let series: Series
        /// `nil` for charts.
        package let node: NodeID?
    }

    private struct Key: Hashable {
        let source: Int
        let window: Range<Milliseconds>
    }

    let wish: WindowWish
    /// The times that it has.
    package private(set) var times: Range<Milliseconds>
    private let rowLimit: Int
    /// The number of rows at which it is shortened next.
    private var threshold: Int
    private var sources: [Source] = []
    private var places: [Source: Int] = [:]
    private var tallies: [Key: WindowTally] = [:]
    private var hasOrderedReading = false
    /// The last one that was looked up.
    private var window = Milliseconds(0)..<Milliseconds(0)

    /// - Parameter rowLimit: It keeps its first window, however many series that has.
    package init(_ wish: WindowWish, times: Range<Milliseconds>, rowLimit: Int = 4096) {
        self.wish = wish
        self.times = times
        self.rowLimit = rowLimit
        threshold = rowLimit
    }

    /// Ascending by time, device, metric, node and unit.
    package var rows: [(window: Range<Milliseconds>, source: Source, tally: WindowTally)] {
        let order = sources.indices.sorted { left, right in
            let (one, other) = (sources[left], sources[right])
            let zero = NodeID(high: 0, low: 0)
            return (one.series.device, one.series.metric, one.node ?? zero, one.series.unit ?? "")
                < (other.series.device, other.series.metric, other.node ?? zero, other.series.unit ?? "")
        }
        var ranks = order
        for (rank, source) in order.enumerated() { ranks[source] = rank }
        return tallies.keys.sorted {
            ($0.window.lowerBound, ranks[$0.source]) < ($1.window.lowerBound, ranks[$1.source])
        }
        .map { ($0.window, sources[$0.source], tallies[$0] ?? WindowTally()) }
    }

    /// Adds the next one of readings that come in the order of time, after all others. Returns `false` if it is for a later table.
    package mutating func addInOrder(_ reading: StoredReading, at time: Milliseconds, of node: NodeID) -> Bool {
        guard time < times.upperBound else { return false }
        guard wish.selection.matches(reading.reading.series) else { return true }
        // A table that was shortened later would lose the readings of its last windows.
        threshold = .max
        let isNextWindow = exchange(&hasOrderedReading, with: true) && !window.contains(time)
        if tallies.count >= rowLimit, isNextWindow {
            shorten(to: window(of: time).lowerBound)
            return false
        }
        let point = SeriesPoint(
            offset: reading.offset, time: time, value: reading.reading.value, quality: reading.reading.quality,
            deviceTime: nil)
        _ = window(of: time)
        add(CollectionOfOne(point), of: source(reading.reading.series, node), in: reading.log)
        return true
    }

    mutating func source(_ series: Series, _ node: NodeID) -> Int {
        let source =
            wish.isForCharts
            ? Source(series: Series(device: series.device, metric: series.metric), node: nil)
            : Source(series: series, node: node)
        if let place = places[source] { return place }
        places[source] = sources.count
        sources.append(source)
        return sources.count - 1
    }

    /// Ignores the points of other times.
    mutating func add(_ points: some Sequence<SeriesPoint>, of source: Int, in log: LogID) {
        var open: (key: Key, tally: WindowTally)?
        for point in points where times.contains(point.time) {
            if wish.isForCharts {
                if case .text = point.value { continue }
                if point.quality == .bad { continue }
            }
            if open?.key.window.contains(point.time) != true {
                if let open { add(open.tally, to: open.key) }
                open = (Key(source: source, window: window(of: point.time)), WindowTally())
            }
            open?.tally.add(
                point.value,
                at: wish.needsFirstOrLast ? QueryPlace(time: point.time, log: log, offset: point.offset) : nil)
        }
        if let open { add(open.tally, to: open.key) }
    }

    /// Returns `false` if the points of the node are needed.
    mutating func add(summaryOf node: IndexNode, of source: Int) -> Bool {
        guard let summary = node.summary, !wish.needsFirstOrLast, times.contains(node.times.lowerBound),
            times.contains(node.times.upperBound), window(of: node.times.lowerBound).contains(node.times.upperBound)
        else { return false }
        var tally = WindowTally()
        tally.add(summary)
        add(tally, to: Key(source: source, window: window))
        return true
    }

    private mutating func add(_ tally: WindowTally, to key: Key) {
        guard key.window.lowerBound < times.upperBound else { return }
        tallies[key, default: WindowTally()].merge(tally)
        guard tallies.count > threshold else { return }
        let windows = tallies.keys.map(\.window).sorted { $0.lowerBound < $1.lowerBound }
        shorten(to: max(windows[rowLimit * 2 / 3].lowerBound, windows[0].upperBound))
        threshold = max(rowLimit, tallies.count * 3 / 2)
    }

    private mutating func shorten(to end: Milliseconds) {
        times = times.lowerBound..<min(end, times.upperBound)
        tallies = tallies.filter { $0.key.window.lowerBound < end }
    }

    private mutating func window(of time: Milliseconds) -> Range<Milliseconds> {
        if !window.contains(time) { window = wish.windows.window(of: time) }
        return window
    }
}
