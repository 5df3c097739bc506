import Catalogue
import History
import LogFormat
import Model

/// The hourly summaries and the readings of one page of a query. It decides for each series and hour which of them
/// count. Pure.
///
/// | the hour's summary | the ring | the answer uses |
/// |---|---|---|
/// | lies in one window, and has all that is asked | is not read | the summary, and readings that it lacks |
/// | is cut by a window, or lacks something | has all its readings | the readings |
/// | the same | has lost some | the summary, and is approximate |
/// | does not exist | | the readings |
struct WindowPage: Sendable {
    private struct Input: Sendable {
        let description: SeriesDescription
        var summaries: [Summary] = []
        /// `true` if the summaries are of several stored series, so that they may be out of order, or overlap.
        var isMixed = false
        var sources: Set<Series> = []
        /// Whose readings are read.
        var hours: Set<Int64> = []
        /// Of which that holds for all times.
        var lacksSummaries = false
    }

    /// The first reading of the first hour that several gateways have stored, if the query selects gateways. It needs
    /// the readings.
    private(set) var firstSharedHour: Int64?

    private let query: WindowQuery
    private let lens: SeriesLens
    private let summarized: [LogID: OffsetRanges]
    /// No summary is kept of earlier times.
    private let firstKept: UnixTime
    private var inputs: [SeriesIdentity: Input] = [:]
    /// The last one that was looked up.
    private var window = UnixTime(0)..<UnixTime(0)

    init(_ query: WindowQuery, _ lens: SeriesLens, _ hours: HourStore?) {
        self.query = query
        self.lens = lens
        summarized = hours?.summarized ?? [:]
        firstKept = hours.map { Hour.times(HourChunk.hours(of: $0.firstPeriod)).lowerBound } ?? UnixTime(.min)
    }

    private var sortedInputs: [(key: SeriesIdentity, value: Input)] { inputs.sorted { $0.key < $1.key } }

    // MARK: Summaries

    /// - Parameter rows: Ascending; `nil` if they cannot be read.
    mutating func add(_ rows: [Summary]?, of stored: StoredSeries) {
        let isNumber = rows?.first.map { $0.totals.texts == 0 && !($0.hasNumbers && $0.totals.good.areFlags) } ?? true
        for route in lens.routes(of: stored.series, storedBy: stored.node, isNumber: isNumber)
        where rows?.isEmpty != true {
            var input = inputs.removeValue(forKey: route.target.identity) ?? Input(description: route.target)
            input.isMixed = !input.sources.isEmpty
            input.sources.insert(stored.series)
            input.lacksSummaries = input.lacksSummaries || rows == nil
            input.summaries.reserveCapacity(input.summaries.count + (rows?.count ?? 0))
            let recipe = query.recipe(for: route.target.meaning)
            let needsEnds = query.choice.aggregates(for: route.target.meaning.kind, isText: !isNumber).contains {
                $0 == .first || $0 == .last
            }
            for var row in rows ?? [] where route.times.overlaps(row.start...row.end) {
                if let nodes = lens.nodes, row.hasSeveralStorers || !nodes.contains(row.storer) {
                    guard row.hasSeveralStorers else { continue }
                    input.hours.insert(row.hour)
                    if query.range.contains(row.start) { firstSharedHour = min(firstSharedHour ?? .max, row.start) }
                    continue
                }
                row.convert(route.conversion)
                let isExact = row.adapt(to: recipe, query.limits) && (!needsEnds || row.first != nil && row.last != nil)
                let isCut = !route.times.contains(row.start) || !route.times.contains(row.end)
                if !isExact || isCut || isSplit(row) { input.hours.insert(row.hour) }
                if !isExact || isCut { row.isApproximate = true }
                if route.times.contains(row.start) { input.summaries.append(row) }
            }
            inputs[route.target.identity] = input
        }
    }

    private mutating func isSplit(_ row: Summary) -> Bool {
        guard row.end >= query.range.lowerBound, row.start < query.range.upperBound else { return false }
        guard row.start >= query.range.lowerBound, row.end < query.range.upperBound else { return true }
        if !window.contains(UnixTime(row.start)) { window = query.windows.window(of: UnixTime(row.start)) }
        return row.end >= window.upperBound.rawValue
    }

    /// Puts the summaries of several stored series in order. Call it after the last ``add(_:of:)``.
    mutating func sortSummaries() {
        for (identity, var input) in sortedInputs where input.isMixed {
            var rows: [Summary] = []
            for row in input.summaries.sorted(by: { $0.start < $1.start }) {
                guard let last = rows.last, last.overlaps(row) else {
                    rows.append(row)
                    continue
                }
                // Both may have the same readings, summarized for a board and again for the site.
                var better = row.outranks(last) ? row : last
                better.isApproximate = true
                better.isForeign = true
                rows[rows.count - 1] = better
                input.hours.insert(row.hour)
            }
            input.summaries = rows
            inputs[identity] = input
        }
    }

    // MARK: Readings

    /// The readings that must be read from the ring.
    var demand: PointTable.Demand {
        let forgotten = UnixTime(.min)..<firstKept
        var times: [Series: [Range<UnixTime>]] = [:]
        for (_, input) in sortedInputs {
            let wanted = input.lacksSummaries ? [UnixTime(.min)..<UnixTime(.max)] : input.hours.map(Hour.times)
            for series in input.sources.sorted() where !wanted.isEmpty { times[series, default: []] += wanted }
        }
        let all = TimeRanges(times.values.joined() + [forgotten])
        let bySeries = times.mapValues { TimeRanges($0 + [forgotten]) }
        let usual = TimeRanges([forgotten])
        return PointTable.Demand(known: summarized, times: all) { bySeries[$0] ?? usual }
    }

    /// The readings of each series of the answer, in the order of time.
    mutating func route(_ readings: [(series: Series, log: LogID, points: [SeriesPoint])]) -> [SeriesIdentity: [Point]]
    {
        var merges: [SeriesIdentity: PointMerge] = [:]
        for (series, log, points) in readings where !points.isEmpty && !series.isUploadWindow {
            let storer = lens.storer(log)
            let known = summarized[log] ?? OffsetRanges()
            let isNumber = if case .number = points[0].value { true } else { false }
            for route in lens.routes(of: series, storedBy: storer, isNumber: isNumber) {
                let identity = route.target.identity
                inputs[identity, default: Input(description: route.target)].sources.insert(series)
                var merge = merges.removeValue(forKey: identity) ?? PointMerge()
                for stored in points where route.times.contains(stored.time.rawValue) {
                    var point = Point(stored, storer: storer)
                    point.value = point.value.converted(route.conversion)
                    point.isNew = !known.contains(stored.offset)
                    merge.add(point, log: log, offset: stored.offset)
                }
                merges[identity] = merge
            }
        }
        return merges.mapValues(\.sorted)
    }

    /// Asks for the readings of further hours: those with late readings, and one that the page has only a part of.
    /// Returns `false` if there are none.
    mutating func widenDemand(for points: [SeriesIdentity: [Point]], times: Range<UnixTime>) -> Bool {
        let partial = Self.partialHours(of: times)
        var hasGrown = false
        for (identity, input) in sortedInputs where !partial.isEmpty || points[identity] != nil {
            let parts = Dictionary(uniqueKeysWithValues: points[identity]?.byHour ?? [])
            let hours = Set(parts.keys).union(partial).subtracting(input.hours)
            guard let first = hours.min() else { continue }
            for row in input.summaries.reversed().prefix(while: { $0.hour >= first }) where hours.contains(row.hour) {
                let isMixed = parts[row.hour]?.contains { $0.isNew && row.spans($0) }
                guard isMixed == true || partial.contains(row.hour) else { continue }
                inputs[identity]?.hours.insert(row.hour)
                hasGrown = true
            }
        }
        return hasGrown
    }

    private static func partialHours(of times: Range<UnixTime>) -> Set<Int64> {
        Set([times.lowerBound, times.upperBound].map(\.rawValue).filter { $0 % Hour.length != 0 }.map(Hour.of))
    }

    /// Gives the engine what counts of these times.
    func feed(_ engine: inout WindowEngine, points: [SeriesIdentity: [Point]], times: Range<UnixTime>) {
        let partial = Self.partialHours(of: times)
        for (identity, input) in sortedInputs {
            var rows = input.summaries
            if !partial.isEmpty || rows.last?.start ?? .min >= times.upperBound.rawValue {
                rows.removeAll { $0.start >= times.upperBound.rawValue || partial.contains($0.hour) }
            }
            var kept: [Point] = []
            var replaced: Set<Int64> = []
            var place = 0
            for (hour, part) in points[identity]?.byHour ?? [] {
                var rest = part
                while place < rows.count, rows[place].hour <= hour {
                    defer { place += 1 }
                    let row = rows[place]
                    guard row.hour == hour else { continue }
                    if row.isReplaced(by: part) {
                        replaced.insert(row.start)
                    } else {
                        rows[place] = row.adding(rest.filter { row.spans($0) }[...], row.recipe)
                        rest.removeAll { row.spans($0) }
                    }
                }
                kept += rest
            }
            if !replaced.isEmpty { rows.removeAll { replaced.contains($0.start) } }
            engine.add(rows, kept, of: input.description)
        }
    }
}

extension Summary {
    /// `true` if these readings of its hour include its own.
    fileprivate func isReplaced(by points: ArraySlice<Point>) -> Bool {
        points.count { spans($0) && (isForeign || !$0.isNew) } >= count
    }

    /// Fills in what a query needs and the summary has not kept. Returns `false` if that is an estimate.
    fileprivate mutating func adapt(to wanted: Recipe, _ limits: ValueLimits) -> Bool {
        guard hasNumbers else { return true }
        let least = totals.good.least
        let greatest = totals.good.greatest
        var isExact =
            recipe.longestHold == wanted.longestHold || end - start <= min(recipe.longestHold, wanted.longestHold)
        if wanted.keepsLevels, levels.all.isEmpty, least < greatest, totals.good.count > 2 { isExact = false }
        if wanted.keepsDirection, !recipe.keepsDirection {
            time.direction.add(Direction(degrees: closing), weight: time.known)
            isExact = isExact && least == greatest
        }
        if let limit = limits.above {
            time.above = time.known * (greatest <= limit ? 0 : share(above: limit))
            isExact = isExact && (greatest <= limit || least > limit)
        }
        if let limit = limits.below {
            time.below = time.known * (least >= limit ? 0 : 1 - share(above: limit))
            isExact = isExact && (least >= limit || greatest < limit)
        }
        return isExact
    }

    /// It takes the values to be spread evenly on each side of their average.
    private func share(above limit: Double) -> Double {
        let least = totals.good.least
        let greatest = totals.good.greatest
        guard limit >= least, limit < greatest, time.known > 0 else { return limit < least ? 1 : 0 }
        let average = min(max(time.area / time.known, least), greatest)
        let upper = (average - least) / (greatest - least)
        if limit >= average { return upper * (greatest - limit) / (greatest - average) }
        return upper + (1 - upper) * (average - limit) / (average - least)
    }
}
