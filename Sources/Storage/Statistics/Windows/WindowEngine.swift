package import Model

/// Turns the readings and hourly summaries of any number of series into the rows of a query. Pure.
///
/// Its input comes page by page, in the order of time. After each page, call ``nextRows()`` until it returns none.
/// Each series makes its own rows, and the engine merges them.
package struct WindowEngine: RowMaker {
    /// About so many are returned by one call.
    private static let rowsAtOnce = 1024
    /// Rows that wait for later values of a counter. Beyond this number they go with what is known.
    static let waitingLimit = 32_768
    static let pageRows: Int = waitingLimit / 2
    /// As many rows again may wait for a counter, and arrays grow by doubling.
    static let rowBytes: Int = 4 * MemoryLayout<WindowRow>.stride

    private let query: WindowQuery
    private var cursors: [SeriesCursor] = []
    private var places: [SeriesIdentity: Int] = [:]
    /// The places in the order of the rows.
    private var order: [Int] = []
    /// All input before this time has arrived.
    private var horizon = Int64.min

    package init(_ query: WindowQuery) { self.query = query }

    package var seriesCount: Int { cursors.count }

    /// - Parameter points: In the order of time, and in the unit of the series.
    package mutating func add(_ points: [Point], of series: SeriesDescription) {
        let place = place(of: series)
        cursors[place].enqueue([], points)
    }

    /// It makes the rows of the page at once, so that the input can be freed.
    mutating func add(
        _ summaries: [Summary], _ points: [Point], of series: SeriesDescription, until end: Int64, among count: Int
    ) {
        let place = place(of: series)
        cursors[place].enqueue(summaries, points)
        for _ in 0...Self.rowsAhead(series: count) where !cursors[place].closeWindow(knowing: end) { break }
    }

    private mutating func place(of series: SeriesDescription) -> Int {
        if let place = places[series.identity] { return place }
        places[series.identity] = cursors.count
        cursors.append(SeriesCursor(series, query))
        return cursors.count - 1
    }

    package mutating func endPage(at time: UnixTime?) {
        horizon = time?.rawValue ?? .max
        guard order.count < cursors.count else { return }
        order = cursors.indices.sorted { cursors[$0].description.identity < cursors[$1].description.identity }
    }

    package mutating func nextRows() -> [WindowRow] {
        var rows: [WindowRow] = []
        while rows.count < Self.rowsAtOnce, let window = firstWindow(), isFinal(window) {
            for index in order where cursors[index].firstWindow == window {
                rows.append(cursors[index].removeFirstRow())
            }
        }
        guard rows.isEmpty else { return rows }
        // The input is used up, so that it is freed before the next page comes.
        for index in cursors.indices { while cursors[index].closeWindow(knowing: horizon) {} }
        return []
    }

    /// The earliest in which a series has a row; `nil` if this page completes none.
    private mutating func firstWindow() -> Range<UnixTime>? {
        var first: Range<UnixTime>?
        for index in cursors.indices {
            while cursors[index].rowCount == 0, cursors[index].closeWindow(knowing: horizon) {}
            guard let window = cursors[index].firstWindow else { continue }
            if window.lowerBound < first?.lowerBound ?? UnixTime(.max) { first = window }
        }
        return first
    }

    /// Lets the counters look ahead. Returns `false` if one needs the next page for that, and there is room to wait.
    private mutating func isFinal(_ window: Range<UnixTime>) -> Bool {
        let end = min(window.upperBound.rawValue, query.range.upperBound) + WindowQuery.lookAhead
        let room = max(2, Self.waitingLimit / cursors.count)
        var hasCounter = false
        for index in cursors.indices where cursors[index].hasCounter && cursors[index].firstWindow == window {
            hasCounter = true
            while cursors[index].closedUntil < end, cursors[index].rowCount < room,
                cursors[index].closeWindow(knowing: horizon)
            {}
        }
        guard hasCounter, end > horizon else { return true }
        return (min(horizon, query.range.upperBound) - window.lowerBound.rawValue) / query.windows.length > room
    }
}
