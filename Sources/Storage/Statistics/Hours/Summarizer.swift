import History
import LogFormat
package import Model
package import RingLog

/// Adds the readings of the ring to an ``HourStore``, own ones and copies alike.
///
/// | new readings of an hour | what happens |
/// |---|---|
/// | before or after those of its row | they are joined to the row |
/// | between them | the row is computed again from the ring |
/// | the same, and the ring has lost some | they are added, and the row is marked as approximate |
/// | without a trusted time | they wait until a clock anchor gives them one |
package struct Summarizer: Sendable {
    /// Says whose series a reading is, and what it means.
    package struct Meanings: Sendable {
        let storer: @Sendable (LogID) -> NodeID
        let place: @Sendable (Series, NodeID) -> StoredSeries
        let recipe: @Sendable (StoredSeries) -> Recipe

        package init(
            storer: @escaping @Sendable (LogID) -> NodeID, place: @escaping @Sendable (Series, NodeID) -> StoredSeries,
            recipe: @escaping @Sendable (StoredSeries) -> Recipe
        ) {
            self.storer = storer
            self.place = place
            self.recipe = recipe
        }
    }

    private typealias Rows = [StoredSeries: [Int64: Summary]]

    /// Hours that one call computes again.
    private static let hoursAtOnce = 16_384
    private static let allTimes = UnixTime(-WindowQuery.farthest)..<UnixTime(WindowQuery.farthest)

    package var hours: HourStore
    private let archive: any ReadingArchive
    private let readingsAtOnce: Int
    /// Readings without a trusted time, and the anchors that have not given them one.
    private var undated: [LogID: OffsetRanges] = [:]
    private var anchors: [ClockAnchor] = []

    /// - Parameter readingsAtOnce: It limits the memory, and the writes of one save.
    package init(_ hours: HourStore, archive: any ReadingArchive, readingsAtOnce: Int = 16_384) {
        self.hours = hours
        self.archive = archive
        self.readingsAtOnce = readingsAtOnce
    }

    /// The readings of the ring that wait for ``summarize(_:_:)``.
    package mutating func backlog(of logs: [HeldLog], clock: ClockTable) -> [LogID: OffsetRanges] {
        if exchange(&anchors, with: clock.anchors) != clock.anchors { undated = [:] }
        var backlog: [LogID: OffsetRanges] = [:]
        for held in logs {
            let rest = [hours.summarized[held.log], undated[held.log]].compactMap(\.self).reduce(held.ranges) {
                $0.subtracting($1)
            }
            if !rest.isEmpty { backlog[held.log] = rest }
        }
        return backlog
    }

    /// Adds the oldest part of the backlog. Returns `false` if none of it could be read.
    package mutating func summarize(_ backlog: [LogID: OffsetRanges], _ meanings: Meanings) async throws -> Bool {
        let (batch, read) = await readOldest(of: backlog, meanings)
        var changed: Rows = [:]
        var mixed: [StoredSeries: [Int64: (row: Summary, points: ArraySlice<Point>)]] = [:]
        let divided = batch.sorted { $0.key < $1.key }.map { (series: $0.key, parts: $0.value.byHour) }
        let known = try await rows(of: divided.map { ($0.series, $0.parts.map(\.hour)) })
        for (series, parts) in divided {
            let recipe = meanings.recipe(series)
            let known: [Int64: Summary] = known[series] ?? [:]
            for (hour, points) in parts {
                let new = Summary(points, recipe)
                if let row = known[hour], row.overlaps(new) {
                    mixed[series, default: [:]][hour] = (row, points)
                } else {
                    changed[series, default: [:]][hour] = known[hour]?.joined(with: new) ?? new
                }
            }
        }
        let offsets = hours.summarized.merging(read) { $0.union($1) }
        let fresh = try await recompute(mixed.mapValues { $0.keys.map(Hour.times) }, from: offsets, meanings)
        for (series, parts) in mixed.sorted(by: { $0.key < $1.key }) {
            for (hour, (row, points)) in parts {
                let needed = row.isForeign ? row.count : row.count + points.count
                // New readings that are copies of summarized ones add nothing.
                let copies = min(fresh.copies[series]?[hour] ?? 0, needed - row.count)
                let whole = fresh.rows[series]?[hour].flatMap { $0.isComplete(row, count: needed - copies) ? $0 : nil }
                changed[series, default: [:]][hour] = whole ?? row.adding(points, meanings.recipe(series))
            }
        }
        for (series, rows) in changed {
            // The hours of a new series need no check.
            if hours.lastHour(of: series) == nil { hours.setRecipe(meanings.recipe(series), of: series) }
            hours.put(Array(rows.values), of: series)
        }
        hours.markSummarized(read)
        return !read.isEmpty || backlog.contains { undated[$0.key]?.intersection($0.value).isEmpty == false }
    }

    /// Returns the rows that these hours have already.
    ///
    /// - Parameter touched: The hours of each series, ascending.
    private func rows(of touched: [(series: StoredSeries, hours: [Int64])]) async throws -> Rows {
        var known: Rows = [:]
        var missing: [(series: StoredSeries, hours: Range<Int64>)] = []
        for (series, numbers) in touched {
            var inMemory: [Int64: Summary] = [:]
            for hour in numbers { inMemory[hour] = hours.unsaved[series]?.unpackedRow(of: hour) }
            known[series] = inMemory
            for part in Dictionary(grouping: numbers.filter { inMemory[$0] == nil }, by: HourChunk.period).values {
                missing.append((series, part[0]..<part[part.count - 1] + 1))
            }
        }
        var stored = hours
        for (place, (series, numbers)) in missing.enumerated() {
            if place.isMultiple(of: HourStore.seriesAtOnce) {
                await stored.preload(Array(missing[place...].prefix(HourStore.seriesAtOnce)))
            }
            for row in try await stored.rows(of: series, in: numbers) { known[series]?[row.hour] = row }
        }
        return known
    }

    /// Returns the readings by series in the order of time, and the offsets that are done with them.
    private mutating func readOldest(of backlog: [LogID: OffsetRanges], _ meanings: Meanings) async -> (
        points: [StoredSeries: [Point]], offsets: [LogID: OffsetRanges]
    ) {
        var plan = await archive.plan(Self.allTimes, offsets: backlog)
        let part = plan.removeFirst(readings: readingsAtOnce, before: Self.allTimes.upperBound)
        var found: [LogID: [Series: [SeriesPoint]]] = [:]
        var untrusted: [LogID: OffsetRanges] = [:]
        let (defects, overwritten) = part.forEach(on: archive.disk, where: { _ in true }) { log, offset, reading in
            if !part.clocks.time(of: reading.timestamp).isTrusted {
                untrusted[log, default: OffsetRanges()].insert(offset..<offset.advanced(by: 1))
            } else {
                found[log, default: [:]][reading.series, default: []].append(
                    SeriesPoint(reading, at: offset, clocks: part.clocks))
            }
        }
        await archive.report(defects)
        undated.merge(untrusted) { $0.union($1) }
        var merges: [StoredSeries: PointMerge] = [:]
        var offsets: [LogID: OffsetRanges] = [:]
        for (log, sources) in found.sorted(by: { $0.key < $1.key }) {
            let storer = meanings.storer(log)
            for (series, points) in sources where !series.isUploadWindow {
                let place = meanings.place(series, storer)
                var merge = merges.removeValue(forKey: place) ?? PointMerge()
                for point in points {
                    merge.add(Point(point, of: series, storer: storer), log: log, offset: point.offset)
                }
                merges[place] = merge
            }
            let isWhole = defects.damage.isEmpty && defects.failure == nil && overwritten.isEmpty && untrusted.isEmpty
            offsets[log] = isWhole ? part.ranges[log] : OffsetRanges(exactly: sources.values.joined().map(\.offset))
        }
        return (merges.mapValues(\.sorted), offsets)
    }

    // MARK: Computing hours again

    /// Computes the hours of some series again whose meaning has changed. Returns `false` if there are none.
    package mutating func refresh(_ meanings: Meanings) async throws -> Bool {
        var stale: [StoredSeries: [Int64: Summary]] = [:]
        var wanted: [StoredSeries: [Range<UnixTime>]] = [:]
        var room = Self.hoursAtOnce
        for series in hours.series + hours.recipes.keys where room > 0 && wanted[series] == nil {
            let recipe = meanings.recipe(series)
            guard hours.recipes[series] != recipe else { continue }
            let rows = try await hours.rows(of: series, in: .min ..< .max)
            stale[series] = Dictionary(uniqueKeysWithValues: rows.map { ($0.hour, $0) })
            // A chunk of it was lost.
            let lacksRows = hours.recipes[series] == Recipe(packed: 0)
            wanted[series] =
                lacksRows ? [Self.allTimes] : rows.filter { !$0.recipe.satisfies(recipe) }.map { Hour.times($0.hour) }
            room -= rows.count + 1
        }
        let fresh = try await recompute(wanted, from: hours.summarized, meanings).rows
        for series in wanted.keys.sorted() {
            let better = (fresh[series] ?? [:]).values.filter { new in
                stale[series]?[new.hour].map { new.isComplete($0, count: $0.count) } ?? true
            }
            hours.put(better, of: series)
            hours.setRecipe(meanings.recipe(series), of: series)
        }
        return !wanted.isEmpty
    }

    /// Also returns the number of readings in each hour that were left out as copies.
    private func recompute(
        _ wanted: [StoredSeries: [Range<UnixTime>]], from offsets: [LogID: OffsetRanges], _ meanings: Meanings
    ) async throws -> (rows: Rows, copies: [StoredSeries: [Int64: Int]]) {
        let all = Array(wanted.values.joined())
        guard let start = all.map(\.lowerBound).min(), let end = all.map(\.upperBound).max() else { return ([:], [:]) }
        let times = Dictionary(wanted.map { ($0.key.series, $0.value) }, uniquingKeysWith: +).mapValues(TimeRanges.init)
        let demand = PointTable.Demand(known: offsets, times: TimeRanges(all)) { times[$0] ?? TimeRanges() }
        let selection = SeriesSelection([], names: times.keys.map { Series(device: $0.device, metric: $0.metric) })
        var rows: Rows = [:]
        var copies: [StoredSeries: [Int64: Int]] = [:]
        var rest = start..<end
        while !rest.isEmpty {
            let table = try await archive.fill(
                PointTable(of: selection, times: rest, demand: demand, limit: 8 * readingsAtOnce), from: offsets)
            var merges: [StoredSeries: PointMerge] = [:]
            for source in table.sources {
                let storer = meanings.storer(source.log)
                let series = meanings.place(source.series, storer)
                for point in source.points where wanted[series] != nil {
                    merges[series, default: PointMerge()].add(
                        Point(point, of: source.series, storer: storer), log: source.log, offset: point.offset)
                }
            }
            for (series, merge) in merges.sorted(by: { $0.key < $1.key }) {
                for time in merge.times { copies[series, default: [:]][Hour.of(time), default: 0] += 1 }
                for (hour, points) in merge.sorted.byHour {
                    copies[series]?[hour]? -= points.count
                    let new = Summary(points, meanings.recipe(series))
                    let row = rows[series]?[hour]?.joined(with: new) ?? new
                    rows[series, default: [:]][hour] = row
                }
            }
            rest = table.times.upperBound..<end
        }
        return (rows, copies)
    }
}

extension Summary {
    /// `true` if it seems to have all the readings of a row.
    fileprivate func isComplete(_ row: Summary, count needed: Int) -> Bool {
        count >= needed && start <= row.start && end >= row.end
    }
}

extension OffsetRanges {
    fileprivate init(exactly offsets: [Offset]) {
        self.init()
        for offset in offsets.sorted() { insert(offset..<offset.advanced(by: 1)) }
    }
}
