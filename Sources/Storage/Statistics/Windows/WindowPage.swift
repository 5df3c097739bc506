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
/// | is cut by a correction | has lost the readings | nothing, and is approximate |
struct WindowPage: Sendable {
    private struct Input: Sendable {
        /// The first of those that lead to this series of the answer.
        let route: SeriesLens.Route
        var parts: [(hours: PackedHours, route: SeriesLens.Route)] = []
        /// The summaries of all parts; `nil` if the page has no room for them.
        var unpacked: [Summary]? = []
        /// The hour of the last summary.
        var lastHour = Int64.min
        var sources: [Series] = []
        /// Whose readings are read.
        var hours: Set<Int64> = []
        /// Of which that holds for all times.
        var lacksSummaries = false
    }

    /// A page keeps so many summaries unpacked. It unpacks the others again, one series at a time.
    static let unpackedLimit = 16_384

    /// The first reading of the first hour that several gateways have stored, if the query selects gateways. It needs
    /// the readings.
    private(set) var firstSharedHour: Int64?

    private let query: WindowQuery
    private let lens: SeriesLens
    private let summarized: [LogID: OffsetRanges]
    /// No summary is kept of earlier times.
    private let firstKept: UnixTime
    private var inputs: [Input] = []
    private var places: [SeriesIdentity: Int] = [:]
    private var unpackedRows = 0
    /// The last one that was looked up.
    private var window = UnixTime(0)..<UnixTime(0)

    init(_ query: WindowQuery, _ lens: SeriesLens, _ hours: HourStore?) {
        self.query = query
        self.lens = lens
        summarized = hours?.summarized ?? [:]
        firstKept = hours.map { Hour.times(HourChunk.hours(of: $0.firstPeriod)).lowerBound } ?? UnixTime(.min)
    }

    var seriesCount: Int { inputs.count }

    /// Returns the place of the route's series, which has this source from now on.
    private mutating func place(of route: SeriesLens.Route, from source: Series) -> Int {
        let place = places[route.target.identity] ?? inputs.count
        if place == inputs.count {
            places[route.target.identity] = place
            inputs.append(Input(route: route))
        }
        if !inputs[place].sources.contains(source) { inputs[place].sources.append(source) }
        return place
    }

    // MARK: Summaries

    /// - Parameter routes: Returns those of the series, given whether it has numbers.
    mutating func add(_ packed: PackedHours, routes: (_ isNumber: Bool) -> [SeriesLens.Route]) throws {
        var rows = try packed.rows()
        guard let first = rows.first, let end = rows.last?.end else { return }
        let fitting = routes(first.isOfNumbers).filter { $0.times.overlaps(first.start...end + 1) }
        for (number, route) in fitting.enumerated() {
            let place = place(of: route, from: packed.series.series)
            inputs[place].parts.append((packed, route))
            inputs[place].lastHour = max(inputs[place].lastHour, Hour.of(end))
            // The last route changes the rows in place.
            var own = number == fitting.count - 1 ? exchange(&rows, with: []) : rows
            var hours: Set<Int64> = exchange(&inputs[place].hours, with: [])
            prepare(&own, for: route, demanding: &hours)
            inputs[place].hours = hours
            unpackedRows += own.count
            inputs[place].unpacked = inputs[place].unpacked.flatMap { earlier in
                guard unpackedRows <= Self.unpackedLimit else { return nil }
                return earlier.isEmpty ? own : earlier + own
            }
        }
    }

    /// The summaries of a series cannot be read, so all its readings are needed.
    mutating func addUnreadable(_ series: Series, routes: [SeriesLens.Route]) {
        for route in routes {
            let place = place(of: route, from: series)
            inputs[place].lacksSummaries = true
        }
    }

    /// Turns stored rows into those of a route, and notes the hours whose readings are needed.
    private mutating func prepare(
        _ rows: inout [Summary], for route: SeriesLens.Route, demanding hours: inout Set<Int64>
    ) {
        let kind = route.target.meaning.kind
        let recipe = query.recipe(for: route.target.meaning)
        let limits = query.limits
        let times = route.times
        let isText = rows.first?.isOfNumbers == false
        let needsEnds = query.choice.aggregates(for: kind, isText: isText).contains { $0 == .first || $0 == .last }
        var kept = 0
        for index in rows.indices {
            if rows[index].start == route.sharedMoment {
                rows[index].start += 1
                rows[index].end = max(rows[index].start, rows[index].end)
            }
            let span = rows[index].start...rows[index].end
            let hour = Hour.of(span.lowerBound)
            guard times.overlaps(span), lens.nodes == nil || isOfSelectedGateway(rows[index], demanding: &hours) else {
                continue
            }
            let isCut = !times.contains(span.lowerBound) || !times.contains(span.upperBound)
            if isCut, route.correctedEnds.contains(where: { $0 > span.lowerBound && $0 <= span.upperBound }) {
                let time = max(span.lowerBound, times.lowerBound)
                rows[index] = Summary(start: time, end: time, recipe: recipe, storer: rows[index].storer)
            }
            rows[index].convert(route.conversion)
            let isExact =
                rows[index].adapt(to: recipe, limits, needsLevels: kind != .netCounter)
                && (!needsEnds || rows[index].first != nil && rows[index].last != nil)
            if !isExact || isCut || isSplit(span) { hours.insert(hour) }
            if !isExact || isCut { rows[index].isApproximate = true }
            guard times.contains(rows[index].start) else { continue }
            if kept < index { rows.swapAt(kept, index) }
            kept += 1
        }
        rows.removeLast(rows.count - kept)
    }

    private mutating func isOfSelectedGateway(_ row: Summary, demanding hours: inout Set<Int64>) -> Bool {
        guard row.hasSeveralStorers else { return lens.nodes?.contains(row.storer) ?? true }
        hours.insert(row.hour)
        if query.range.contains(row.start) { firstSharedHour = min(firstSharedHour ?? .max, row.start) }
        return false
    }

    private mutating func isSplit(_ span: ClosedRange<Int64>) -> Bool {
        guard query.range.overlaps(span) else { return false }
        guard query.range.contains(span.lowerBound), query.range.contains(span.upperBound) else { return true }
        let start = UnixTime(span.lowerBound)
        if !window.contains(start) { window = query.windows.window(of: start) }
        return span.upperBound >= window.upperBound.rawValue
    }

    /// Asks for the hours that several stored series have. Call it after the last ``add(_:routes:)``.
    mutating func findOverlaps() throws {
        for place in inputs.indices where inputs[place].parts.count > 1 { _ = try summaries(at: place) }
    }

    /// In the order of time, and without overlaps.
    private mutating func summaries(at place: Int) throws -> [Summary] {
        var input = inputs[place]
        var all = input.unpacked ?? []
        for (packed, route) in input.parts where input.unpacked == nil {
            var rows = try packed.rows()
            prepare(&rows, for: route, demanding: &input.hours)
            all = all.isEmpty ? rows : all + rows
        }
        guard input.parts.count > 1 else { return all }
        var rows: [Summary] = []
        for row in all.sorted(by: { $0.start < $1.start }) {
            guard let last = rows.last, last.overlaps(row) else {
                rows.append(row)
                continue
            }
            // Both may have the same readings, summarized for a board and again for the site.
            var better = row.outranks(last) ? row : last
            better.isApproximate = true
            better.isForeign = true
            rows[rows.count - 1] = better
            inputs[place].hours.insert(row.hour)
        }
        return rows
    }

    // MARK: Readings

    /// The readings that must be read from the ring.
    var demand: PointTable.Demand {
        let forgotten = UnixTime(.min)..<firstKept
        var times: [Series: [Range<UnixTime>]] = [:]
        for input in inputs where input.lacksSummaries || !input.hours.isEmpty {
            let wanted = input.lacksSummaries ? [UnixTime(.min)..<UnixTime(.max)] : input.hours.map(Hour.times)
            for series in input.sources { times[series, default: []] += wanted }
        }
        let all = TimeRanges(times.values.joined() + [forgotten])
        let bySeries = times.mapValues { TimeRanges($0 + [forgotten]) }
        let usual = TimeRanges([forgotten])
        return PointTable.Demand(known: summarized, times: all) { bySeries[$0] ?? usual }
    }

    /// The readings of each series of the answer by its place, in the order of time.
    ///
    /// - Parameter routes: Returns those of a series, given its storer and whether it has numbers.
    mutating func route(
        _ readings: [(series: Series, log: LogID, points: [SeriesPoint])],
        routes: (StoredSeries, _ isNumber: Bool) -> [SeriesLens.Route]
    ) -> [Int: [Point]] {
        var merges: [Int: PointMerge] = [:]
        for (series, log, points) in readings where !points.isEmpty && !series.isUploadWindow {
            let storer = lens.storer(log)
            let known = summarized[log] ?? OffsetRanges()
            let isNumber = if case .number = points[0].value { true } else { false }
            for route in routes(StoredSeries(series, node: storer), isNumber) {
                let place = place(of: route, from: series)
                var merge = merges.removeValue(forKey: place) ?? PointMerge()
                for stored in points {
                    var point = Point(stored, of: series, storer: storer)
                    if point.time == route.sharedMoment { point.time += 1 }
                    guard route.times.contains(point.time) else { continue }
                    point.value = point.value.converted(route.conversion)
                    point.isNew = !known.contains(stored.offset)
                    merge.add(point, log: log, offset: stored.offset)
                }
                merges[place] = merge
            }
        }
        return merges.mapValues(\.sorted)
    }

    /// Asks for the readings of further hours: those with late readings, and one that the page has only a part of.
    /// Returns `false` if there are none.
    mutating func widenDemand(for points: [Int: [Point]], times: Range<UnixTime>) throws -> Bool {
        let partial = Self.partialHours(of: times)
        var hasGrown = false
        for place in inputs.indices where !partial.isEmpty || points[place] != nil {
            let parts = Dictionary(uniqueKeysWithValues: points[place]?.byHour ?? [])
            let hours = Set(parts.keys).union(partial).subtracting(inputs[place].hours)
            guard let first = hours.min(), first <= inputs[place].lastHour else { continue }
            for row in try summaries(at: place).reversed().prefix(while: { $0.hour >= first })
            where hours.contains(row.hour) {
                let isMixed = parts[row.hour]?.contains { $0.isNew && row.spans($0) }
                guard isMixed == true || partial.contains(row.hour) else { continue }
                inputs[place].hours.insert(row.hour)
                hasGrown = true
            }
        }
        return hasGrown
    }

    private static func partialHours(of times: Range<UnixTime>) -> Set<Int64> {
        Set([times.lowerBound, times.upperBound].map(\.rawValue).filter { $0 % Hour.length != 0 }.map(Hour.of))
    }

    /// Gives the engine what counts of these times, for the series at some places.
    mutating func feed(
        _ engine: inout some RowMaker, with series: Range<Int>, points: [Int: [Point]], times: Range<UnixTime>
    ) throws {
        let partial = Self.partialHours(of: times)
        for input in series {
            var rows = try summaries(at: input)
            if !partial.isEmpty || rows.last?.start ?? .min >= times.upperBound.rawValue {
                rows.removeAll { $0.start >= times.upperBound.rawValue || partial.contains($0.hour) }
            }
            var kept: [Point] = []
            var replaced: Set<Int64> = []
            var place = 0
            for (hour, part) in points[input]?.byHour ?? [] {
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
            let target = inputs[input].route.target
            engine.add(rows, kept, of: target, until: times.upperBound.rawValue, among: inputs.count)
            (inputs[input].parts, inputs[input].unpacked) = ([], nil)
        }
    }
}

extension Summary {
    fileprivate var isOfNumbers: Bool { totals.texts == 0 && !(hasNumbers && totals.good.areFlags) }

    /// `true` if these readings of its hour include its own.
    fileprivate func isReplaced(by points: ArraySlice<Point>) -> Bool {
        points.count { spans($0) && (isForeign || !$0.isNew) } >= count
    }

    /// Fills in what a query needs and the summary has not kept. Returns `false` if that is an estimate.
    ///
    /// - Parameter needsLevels: `false` for a net meter, whose use is the difference of an hour's ends.
    fileprivate mutating func adapt(to wanted: Recipe, _ limits: ValueLimits, needsLevels: Bool) -> Bool {
        guard hasNumbers else { return true }
        let least = totals.good.least
        let greatest = totals.good.greatest
        var isExact =
            recipe.longestHold == wanted.longestHold || end - start <= min(recipe.longestHold, wanted.longestHold)
        if wanted.keepsLevels, needsLevels, levels.all.isEmpty, least < greatest, totals.good.count > 2 {
            isExact = false
        }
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
