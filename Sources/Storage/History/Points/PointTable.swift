package import LogFormat
package import Model

/// The wanted readings of the first part of a range of time, by series and log. When it has too many, it gives up its
/// last times.
package struct PointTable: Sendable {
    /// Says which readings are wanted: those outside of ``known``, and all of some times.
    package struct Demand: Sendable {
        package var known: [LogID: OffsetRanges]
        /// Those of all series together.
        package var times: TimeRanges
        package var timesOfSeries: @Sendable (Series) -> TimeRanges

        package init(
            known: [LogID: OffsetRanges] = [:], times: TimeRanges = TimeRanges(),
            timesOfSeries: @escaping @Sendable (Series) -> TimeRanges = { _ in TimeRanges() }
        ) {
            self.known = known
            self.times = times
            self.timesOfSeries = timesOfSeries
        }
    }

    package struct Source: Sendable {
        package let series: Series
        package let log: LogID
        /// In no order.
        package fileprivate(set) var points: [SeriesPoint] = []
        fileprivate let known: OffsetRanges
        fileprivate let times: TimeRanges
    }

    private struct Key: Hashable {
        let series: Series
        let log: LogID
    }

    /// It ends at a whole hour if it can.
    private static let hour: Int64 = 3_600_000

    let selection: SeriesSelection
    /// The times that it has.
    package private(set) var times: Range<UnixTime>
    package private(set) var sources: [Source] = []
    package private(set) var count = 0
    private let demand: Demand
    private let limit: Int
    /// The number of readings at which it is shortened next.
    private var threshold: Int
    private var places: [Key: Int] = [:]

    /// - Parameter limit: It keeps its first millisecond, however many readings that has.
    package init(of selection: SeriesSelection, times: Range<UnixTime>, demand: Demand, limit: Int) {
        self.selection = selection
        self.times = times
        self.demand = demand
        self.limit = limit
        threshold = limit
    }

    /// - Parameter times: `nil` if they are uncertain.
    func mayWant(_ log: LogID, _ offsets: Range<Offset>, _ times: ClosedRange<UnixTime>?) -> Bool {
        demand.known[log]?.contains(offsets) != true || times.map(demand.times.overlaps) ?? true
    }

    func wants(_ offsets: Range<Offset>, _ times: ClosedRange<UnixTime>, of source: Int) -> Bool {
        times.overlaps(self.times)
            && (sources[source].times.overlaps(times) || !sources[source].known.contains(offsets))
    }

    mutating func source(_ series: Series, in log: LogID) -> Int {
        let key = Key(series: series, log: log)
        if let place = places[key] { return place }
        places[key] = sources.count
        sources.append(
            Source(
                series: series, log: log, known: demand.known[log] ?? OffsetRanges(),
                times: demand.timesOfSeries(series)))
        return sources.count - 1
    }

    /// Ignores the points that are not wanted.
    mutating func add(_ points: some Sequence<SeriesPoint>, of source: Int) {
        for point in points where times.contains(point.time) {
            guard sources[source].times.contains(point.time) || !sources[source].known.contains(point.offset) else {
                continue
            }
            sources[source].points.append(point)
            count += 1
        }
        if count > threshold { dropLastThird() }
    }

    private mutating func dropLastThird() {
        let all = sources.flatMap { $0.points.map(\.time.rawValue) }.sorted()
        let end = max(all[all.count * 2 / 3], all[0] + 1)
        let hour = end.flooredDivision(by: Self.hour) * Self.hour
        shorten(to: UnixTime(hour > times.lowerBound.rawValue ? hour : end))
        threshold = max(limit, count * 3 / 2)
    }

    private mutating func shorten(to end: UnixTime) {
        times = times.lowerBound..<min(end, times.upperBound)
        for index in sources.indices { sources[index].points.removeAll { $0.time >= end } }
        count = sources.reduce(0) { $0 + $1.points.count }
    }
}
