import Model

/// Turns the summaries and readings of a query's pages into its rows.
protocol RowMaker: Sendable {
    /// The memory of a row that waits for those of other series.
    static var rowBytes: Int { get }
    /// The rows that all series together may make from one page.
    static var pageRows: Int { get }

    init(_ query: WindowQuery)

    /// Adds all that one of `count` series has before `end`. Both arrays are in the order of time.
    mutating func add(
        _ summaries: [Summary], _ points: [Point], of series: SeriesDescription, until end: Int64, among count: Int)
    /// Says that all input before `time` was added; all of it if that is `nil`.
    mutating func endPage(at time: UnixTime?)
    /// Ascending by time, device, metric, gateway and unit. The rows of one window come in one call. Returns none once
    /// the page is used up.
    mutating func nextRows() -> [WindowRow]
}

extension RowMaker {
    /// The windows of one page for so many series.
    static func rowsAhead(series: Int) -> Int { min(max(1, pageRows / series), 1024) }
}

extension WindowQuery {
    var rowMaker: any RowMaker.Type { WindowGrid.suits(choice) ? WindowGrid.self : WindowEngine.self }
}
