package import Model

/// Turns the readings and hourly summaries of any number of series into the rows of a query. Pure.
///
/// Its input comes page by page, in the order of time. After each page, call ``nextRows()`` until it returns none.
package struct WindowEngine: Sendable {
    /// About so many are made in one call.
    private static let rowsAtOnce = 4096
    /// Rows that wait for later values of a counter. Beyond this number they go with what is known.
    private static let waitingLimit = 32_768

    private let query: WindowQuery
    private var cursors: [SeriesCursor] = []
    private var places: [SeriesIdentity: Int] = [:]
    /// The places in the order of the rows.
    private var order: [Int] = []
    /// All input before this time has arrived.
    private var horizon = Int64.min
    /// The start of the first window that is not closed.
    private var position: Int64
    /// The window that has begun, and needs the next page.
    private var open: Range<UnixTime>?
    private var waiting: ArraySlice<(row: WindowRow, cursor: Int)> = []
    private var hasCounters = false

    package init(_ query: WindowQuery) {
        self.query = query
        position = query.range.lowerBound
    }

    package var seriesCount: Int { cursors.count }

    /// - Parameter points: In the order of time, and in the unit of the series.
    package mutating func add(_ points: [Point], of series: SeriesDescription) { add([], points, of: series) }

    mutating func add(_ summaries: [Summary], _ points: [Point], of series: SeriesDescription) {
        if places[series.identity] == nil {
            places[series.identity] = cursors.count
            cursors.append(SeriesCursor(series, query))
            hasCounters = hasCounters || cursors[cursors.count - 1].hasCounter
        }
        cursors[places[series.identity] ?? 0].enqueue(summaries, points)
    }

    /// Says that all input before `time` was added; all of it if that is `nil`.
    package mutating func endPage(at time: UnixTime?) {
        horizon = time?.rawValue ?? .max
        guard order.count < cursors.count else { return }
        order = cursors.indices.sorted { cursors[$0].description.identity < cursors[$1].description.identity }
    }

    /// Ascending by time, device, metric, gateway and unit.
    package mutating func nextRows() -> [WindowRow] {
        var rows: [WindowRow] = []
        while rows.count < Self.rowsAtOnce {
            let hasAdvanced = advance()
            // The cursors have consumed the whole page only if they cannot advance.
            release(knowing: hasAdvanced ? position : horizon, into: &rows)
            if !hasAdvanced { break }
        }
        return rows
    }

    /// Closes one window. Returns `false` if that needs the next page.
    private mutating func advance() -> Bool {
        if open == nil { consumeAll(until: position) }
        guard let window = open ?? nextWindow() else {
            consumeAll(until: horizon)
            return false
        }
        let part = max(window.lowerBound.rawValue, position)..<min(window.upperBound.rawValue, query.range.upperBound)
        let fills = query.choice.fillsWindows
        for index in cursors.indices {
            guard cursors[index].nextTime < part.upperBound || fills && cursors[index].holdsUntil > part.lowerBound
            else {
                continue
            }
            if !cursors[index].isOpen { cursors[index].open(window, part: part) }
            cursors[index].consume(until: part.upperBound)
        }
        open = part.upperBound > horizon ? window : nil
        guard open == nil else { return false }
        for index in order where cursors[index].isOpen {
            if let row = cursors[index].close(at: part.upperBound) { waiting.append((row, index)) }
        }
        position = part.upperBound
        return true
    }

    /// The next one in which a series has a reading or a value; `nil` if this page has none.
    private func nextWindow() -> Range<UnixTime>? {
        let holds = query.choice.fillsWindows && cursors.contains { $0.holdsUntil > position }
        let time = holds ? position : cursors.reduce(.max) { min($0, $1.nextTime) }
        return time < min(horizon, query.range.upperBound) ? query.windows.window(of: UnixTime(time)) : nil
    }

    private mutating func consumeAll(until time: Int64) {
        for index in cursors.indices where cursors[index].nextTime < time { cursors[index].consume(until: time) }
    }

    private mutating func release(knowing time: Int64, into rows: inout [WindowRow]) {
        while let (next, cursor) = waiting.first, rows.count < Self.rowsAtOnce {
            var row = next
            let isFinal = !hasCounters || row.window.upperBound.rawValue + WindowQuery.lookAhead <= time
            guard isFinal || waiting.count > Self.waitingLimit else { break }
            waiting.removeFirst()
            cursors[cursor].complete(&row)
            rows.append(row)
        }
        // A slice keeps the elements that were removed from it.
        if waiting.startIndex > waiting.count { waiting = Array(waiting)[...] }
    }
}
