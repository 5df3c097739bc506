package import KeyValue
package import Model

/// The hourly summaries of all series: those in a key-value store, and newer ones in memory. A copy is a snapshot.
///
/// | space | key | value |
/// |---|---|---|
/// | `chunks` | period and series | an ``HourChunk`` |
/// | `directory` | the same | the series, the period, and its ``Entry`` |
/// | `recipes` | series | the series, and the ``Recipe`` for which its hours were last checked |
/// | `state` | `progress` | the byte 1, the first period that is kept, and the summarized offsets of each log |
/// | `state` | `lost` | a list of the series and periods whose chunks were lost to damage |
///
/// Invariant: the rows have exactly the readings of ``summarized``, apart from foreign rows and from removed periods.
/// One transaction writes both. So a power cut loses only what is in memory, and that is computed again from the ring.
package struct HourStore: Sendable {
    /// A chunk cannot be read. The rest of the store is intact.
    package struct DamagedChunk: Error, Hashable, Sendable {
        package let series: StoredSeries
        let period: Int64
    }

    private struct Place: Hashable, Sendable {
        let series: StoredSeries
        let period: Int64
    }

    struct Entry: Sendable {
        let digest: UInt64
        let bytes: Int
        let lastHour: Int64
    }

    static let chunks = KeySpace("chunks")
    static let directorySpace = KeySpace("directory")
    private static let recipeSpace = KeySpace("recipes")
    static let state = KeySpace("state")
    /// Each start of a gateway begins a log. The oldest are long gone from all rings.
    private static let logLimit = 8192
    /// Each series costs memory. This is enough for five years of a dozen passing radio sensors a day.
    package static let seriesLimit: Int = 4 * Limits.series
    /// So many fit into one value, whatever their names.
    static let lostChunkLimit = 1024
    /// For one ``preload(_:)``, whose chunks are in memory together.
    static let seriesAtOnce: Int = 128

    let store: any KeyValueStore
    /// The offsets whose readings are in the rows.
    package private(set) var summarized: [LogID: OffsetRanges] = [:]
    /// Oldest first.
    private var logs: [LogID] = []
    /// Earlier periods were removed, and are not accepted.
    private(set) var firstPeriod = -WindowQuery.farthest / Hour.length / HourChunk.hours - 1024
    private(set) var directory: [StoredSeries: [Int64: Entry]] = [:]
    /// The rows that replace or extend the stored ones.
    private(set) var unsaved: [StoredSeries: UnsavedHours] = [:]
    private(set) var recipes: [StoredSeries: Recipe] = [:]
    /// Chunks that neither the ring nor a peer has replaced as a whole.
    var lostChunks: Set<DamagedChunk> = [] { didSet { hasUnsavedLosses = hasUnsavedLosses || lostChunks != oldValue } }
    private var hasUnsavedLosses = false
    private var unsavedRecipes: Set<StoredSeries> = []
    package private(set) var unsavedRows = 0
    package private(set) var unsavedReadings: UInt64 = 0
    /// The earliest reading that a power cut would take out of the rows.
    package private(set) var oldestUnsaved: UnixTime?
    package private(set) var seriesCount = 0
    /// The size of the stored chunks.
    package private(set) var bytes = 0
    private var oldestStoredPeriod: Int64?
    /// The values of chunks that ``preload(_:)`` has read.
    private var preloaded: [Place: [UInt8]] = [:]

    /// It is empty until ``load()``.
    package init(_ store: any KeyValueStore) { self.store = store }

    package var series: [StoredSeries] { Array(directory.keys) + unsaved.keys.filter { directory[$0] == nil } }
    package var hasUnsaved: Bool {
        unsavedRows > 0 || unsavedReadings > 0 || !unsavedRecipes.isEmpty || hasUnsavedLosses
    }
    /// The start of the oldest period with rows.
    package var oldest: UnixTime? {
        let inMemory = oldestUnsaved.map { HourChunk.period(of: Hour.of($0.rawValue)) }
        let period = [oldestStoredPeriod, inMemory].compactMap(\.self).min()
        return period.map { Hour.times(HourChunk.hours(of: $0)).lowerBound }
    }

    /// No saved hour is earlier; `nil` if there is none.
    package var earliestTime: UnixTime? {
        let period = directory.values.compactMap { $0.keys.min() }.min()
        return period.map { Hour.times(HourChunk.hours(of: $0)).lowerBound }
    }

    /// Ascending.
    var periods: [Int64] { Set(series.flatMap(periods)).sorted() }

    func periods(of series: StoredSeries) -> [Int64] {
        (unsaved[series]?.periods ?? []).union((directory[series] ?? [:]).keys).sorted()
    }

    func lastHour(of series: StoredSeries) -> Int64? {
        [directory[series]?.values.map(\.lastHour).max(), unsaved[series]?.lastHour].compactMap(\.self).max()
    }

    // MARK: Reading

    /// Ascending. Throws a ``DamagedChunk`` or a ``KeyValueError``.
    func rows(of series: StoredSeries, in hours: Range<Int64>) async throws -> [Summary] {
        try await packed(series, in: hours).rows()
    }

    func packed(_ series: StoredSeries, in hours: Range<Int64>) async throws -> PackedHours {
        var chunks: [HourChunk] = []
        for period in storedPeriods(of: series, in: hours) {
            chunks.append(try await chunk(of: series, period: period).keeping(hours))
        }
        return PackedHours(series: series, hours: hours, chunks: chunks, unsaved: unsaved[series])
    }

    /// Ascending.
    private func storedPeriods(of series: StoredSeries, in hours: Range<Int64>) -> [Int64] {
        (directory[series] ?? [:]).compactMap { hours.overlaps($0 * HourChunk.hours..<$1.lastHour + 1) ? $0 : nil }
            .sorted()
    }

    /// Reads the chunks of these hours in one call of the store, and keeps them in this snapshot until the next call.
    /// After a failure each chunk is read by itself, which shows the cause.
    mutating func preload(_ wanted: [(series: StoredSeries, hours: Range<Int64>)]) async {
        let places = wanted.flatMap { series, hours in
            storedPeriods(of: series, in: hours).map { Place(series: series, period: $0) }
        }
        preloaded.removeAll(keepingCapacity: true)
        guard !places.isEmpty else { return }
        let values = try? await store.get(places.map { Self.key($0.series, $0.period) }, in: Self.chunks)
        for (place, value) in zip(places, values ?? []) { preloaded[place] = value }
    }

    /// Returns a limit before which the series has no row from this hour on, as far as the directory shows; `nil` if it
    /// has none at all.
    func earliestHour(of series: StoredSeries, from hour: Int64) -> Int64? {
        let stored = directory[series]?.lazy.filter { $1.lastHour >= hour }.map(\.key).min()
        if let stored, stored * HourChunk.hours <= hour { return hour }
        return [stored.map { $0 * HourChunk.hours }, unsaved[series]?.nextHour(from: hour)].compactMap(\.self).min()
    }

    /// The same, but exact within the period of that hour.
    func nextHour(of series: StoredSeries, from hour: Int64) async -> Int64? {
        let period = HourChunk.period(of: hour)
        guard directory[series]?[period]?.lastHour ?? .min >= hour else { return earliestHour(of: series, from: hour) }
        let stored: Int64 = (try? await chunk(of: series, period: period).nextHour(from: hour)) ?? hour
        return min(stored, unsaved[series]?.nextHour(from: hour) ?? stored)
    }

    /// The last rows before an hour, however old they are.
    func rows(of series: StoredSeries, before hour: Int64, count: Int) async throws -> [Summary] {
        var rows: [Summary] = []
        for period in periods(of: series).reversed() where rows.count < count && period * HourChunk.hours < hour {
            let all = HourChunk.hours(of: period).clamped(to: .min..<hour)
            let near = all.clamped(to: all.upperBound - Int64(count)..<all.upperBound)
            rows = try await self.rows(of: series, in: near) + rows
            if rows.count < count {
                rows = try await self.rows(of: series, in: all.lowerBound..<near.lowerBound) + rows
            }
        }
        return rows.suffix(count)
    }

    /// The series of a device, each with the time of its last reading.
    package func lastTimes(of device: DeviceID) async throws -> [(series: Series, time: UnixTime)] {
        var times: [(series: Series, time: UnixTime)] = []
        for stored in series where stored.series.device == device {
            guard let hour = lastHour(of: stored) else { continue }
            times += try await rows(of: stored, in: hour..<hour + 1).map { (stored.series, UnixTime($0.end)) }
        }
        return times
    }

    /// Without the rows in memory.
    func chunk(of series: StoredSeries, period: Int64) async throws -> HourChunk {
        guard directory[series]?[period] != nil else { return HourChunk(period: period) }
        var bytes = preloaded[Place(series: series, period: period)]
        if bytes == nil { bytes = try await store.get(Self.key(series, period), in: Self.chunks) }
        do { return try HourChunk(bytes ?? [], period: period) } catch {
            throw DamagedChunk(series: series, period: period)
        }
    }

    /// The chunks of one period are neighbours, so that a save writes few pages.
    static func key(_ series: StoredSeries, _ period: Int64) -> String { "\(period)\n\(series.name)" }

    // MARK: Changes in memory

    /// Each row replaces that of its hour.
    mutating func put(_ rows: [Summary], of series: StoredSeries) {
        let kept = rows.filter { HourChunk.period(of: $0.hour) >= firstPeriod }
        guard let start = kept.map({ UnixTime($0.start) }).min() else { return }
        if unsaved[series] == nil, directory[series] == nil { seriesCount += 1 }
        unsavedRows += unsaved[series, default: UnsavedHours()].put(kept)
        oldestUnsaved = min(oldestUnsaved ?? start, start)
    }

    mutating func markSummarized(_ ranges: [LogID: OffsetRanges]) {
        for (log, offsets) in ranges.sorted(by: { $0.key < $1.key }) where !offsets.isEmpty {
            if summarized[log] == nil { logs.append(log) }
            summarized[log, default: OffsetRanges()].formUnion(offsets)
            unsavedReadings += offsets.readings
        }
    }

    mutating func setRecipe(_ recipe: Recipe, of series: StoredSeries) {
        recipes[series] = recipe
        unsavedRecipes.insert(series)
    }

    /// Gives up a chunk. Its hours are computed again as far as their readings exist, and peers have the others.
    package mutating func discard(_ chunk: DamagedChunk) {
        directory[chunk.series]?[chunk.period] = nil
        updateTotals()
        setRecipe(Recipe(packed: 0), of: chunk.series)
    }

    /// Call it after each change of the directory. The totals are read far more often than they change.
    private mutating func updateTotals() {
        seriesCount = series.count
        bytes = directory.values.reduce(0) { $0 + $1.values.reduce(0) { $0 + $1.bytes } }
        oldestStoredPeriod = directory.values.lazy.flatMap(\.keys).min()
    }

    // MARK: The store

    /// Loads the directory. A store that has lost entries is made consistent first.
    ///
    /// - Returns: `nil` if it was intact.
    @discardableResult
    package mutating func load() async throws(KeyValueError) -> Salvage? {
        let mark = KeySpace.salvageMark
        if try await loadEntries(), try await store.get(mark.text, in: mark.space) == nil { return nil }
        let salvage = Salvage(chunks: try await reconcile(), summarized: summarized)
        _ = try await loadEntries()
        return salvage
    }

    /// Entries that cannot be read are left out. Returns `false` if the progress is among them.
    private mutating func loadEntries() async throws(KeyValueError) -> Bool {
        self = HourStore(store)
        for var reader in try await values(in: Self.directorySpace) {
            guard let series = try? StoredSeries(from: &reader), let period = try? reader.signed(),
                let digest = try? reader.fixed(UInt64.self), let bytes = try? reader.count(limit: 1 << 20, "bytes"),
                let last = try? reader.signed(), HourChunk.period(of: last) == period, period.magnitude < 1 << 26
            else { continue }
            directory[series, default: [:]][period] = Entry(digest: digest, bytes: bytes, lastHour: last)
        }
        updateTotals()
        for var reader in try await values(in: Self.recipeSpace) {
            guard let series = try? StoredSeries(from: &reader), let packed = try? reader.signed() else { continue }
            recipes[series] = Recipe(packed: packed)
        }
        var reader = ByteReader(try await store.get("lost", in: Self.state) ?? [])
        lostChunks = Set((try? reader.list(limit: Self.lostChunkLimit, "chunks", DamagedChunk.init(from:))) ?? [])
        hasUnsavedLosses = false
        guard let progress = try await store.get("progress", in: Self.state) else { return true }
        return (try? readProgress(progress)) != nil
    }

    private func values(in space: KeySpace) async throws(KeyValueError) -> [ByteReader] {
        var values: [ByteReader] = []
        var last: String?
        while case let page = try await store.scan(space, prefix: "", after: last, limit: 4096), !page.isEmpty {
            values += page.map { ByteReader($0.value) }
            last = page.last?.key
        }
        return values
    }

    /// Writes all that is in memory, in one transaction. Returns the bytes of its values.
    ///
    /// - Parameter held: The logs that the ring has.
    @discardableResult
    package mutating func save(held: Set<LogID>) async throws -> Int {
        var saved = self
        var writes: [KeyValueWrite] = []
        var stored = self
        let changed: [(series: StoredSeries, period: Int64)] = unsaved.keys.sorted().flatMap { series in
            (unsaved[series]?.periods ?? []).sorted().map { (series, $0) }
        }
        for (place, (series, period)) in changed.enumerated() {
            if place.isMultiple(of: Self.seriesAtOnce) {
                await stored.preload(changed[place...].prefix(Self.seriesAtOnce).map { ($0, HourChunk.hours(of: $1)) })
            }
            let rows = unsaved[series]?.rows(in: HourChunk.hours(of: period)) ?? []
            var chunk = try await stored.chunk(of: series, period: period)
            guard (try? chunk.update(with: rows)) != nil, let all = try? chunk.rows() else {
                throw DamagedChunk(series: series, period: period)
            }
            saved.directory[series, default: [:]][period] = Self.write(chunk, rows: all, of: series, to: &writes)
        }
        for series in unsavedRecipes.sorted() {
            var bytes = series.encoded
            bytes.append(signed: recipes[series]?.packed ?? 0)
            writes.append(.put(Self.recipeSpace, key: series.name, value: bytes))
        }
        if hasUnsavedLosses {
            var bytes: [UInt8] = []
            bytes.append(list: lostChunks.sorted()) { $0 += $1.encoded }
            writes.append(.put(Self.state, key: "lost", value: bytes))
        }
        saved.forgetOldLogs(except: held)
        writes.append(.put(Self.state, key: "progress", value: saved.progress))
        try await store.apply(writes)
        self = saved
        unsaved = [:]
        unsavedRecipes = []
        hasUnsavedLosses = false
        unsavedRows = 0
        unsavedReadings = 0
        oldestUnsaved = nil
        updateTotals()
        return writes.reduce(0) { if case .put(_, _, let value) = $1 { $0 + value.count } else { $0 } }
    }

    /// - Parameter rows: All of the chunk, and at least one.
    @discardableResult
    static func write(_ chunk: HourChunk, rows: [Summary], of series: StoredSeries, to writes: inout [KeyValueWrite])
        -> Entry
    {
        let bytes = chunk.encoded
        let entry = Entry(digest: rows.digest, bytes: bytes.count, lastHour: rows[rows.count - 1].hour)
        let key = key(series, chunk.period)
        writes.append(.put(chunks, key: key, value: bytes))
        writes.append(.put(directorySpace, key: key, value: entry.encoded(series, chunk.period)))
        return entry
    }

    /// Removes the oldest period if it is too old, or if the store is too large. Returns `false` if there is no need.
    /// Call it after ``save(held:)``.
    ///
    /// - Parameter now: `nil` if the clock is not trusted.
    package mutating func removeOldest(keeping age: Duration, now: UnixTime?, byteLimit: Int)
        async throws(KeyValueError) -> Bool
    {
        let periods = periods
        guard !hasUnsaved, periods.count > 1, let oldest = periods.first else { return false }
        let hours = age.nanoseconds / 1_000_000 / Hour.length
        // A clock that jumps ahead by years must remove nothing.
        let isOld =
            now.map { (oldest + 1) * HourChunk.hours <= Hour.of($0.rawValue) - hours } == true
            && Int64(periods.count - 1) * HourChunk.hours > hours
        guard isOld || bytes > byteLimit else { return false }
        var rest = self
        rest.firstPeriod = oldest + 1
        var writes = [KeyValueWrite.put(Self.state, key: "progress", value: rest.progress)]
        for series in directory.keys.sorted() where rest.directory[series]?.removeValue(forKey: oldest) != nil {
            writes += [Self.chunks, Self.directorySpace].map { .delete($0, key: Self.key(series, oldest)) }
            guard rest.directory[series]?.isEmpty == true else { continue }
            rest.directory[series] = nil
            if rest.recipes.removeValue(forKey: series) != nil {
                writes.append(.delete(Self.recipeSpace, key: series.name))
            }
        }
        try await apply(writes)
        self = rest
        updateTotals()
        return true
    }

    /// Removes series if there are more than `limit`, and returns their number. Call it after ``save(held:)``.
    ///
    /// The quarter of the limit that was heard last stays. Of the others, those with the shortest history go first.
    package mutating func removeSurplusSeries(limit: Int = seriesLimit) async throws(KeyValueError) -> Int {
        guard !hasUnsaved, directory.count > limit else { return 0 }
        let sizes = directory.map { series, periods in
            (series: series, bytes: periods.values.reduce(0) { $0 + $1.bytes }, last: lastHour(of: series) ?? 0)
        }
        let removed = sizes.sorted { ($0.last, $0.series) < ($1.last, $1.series) }.dropLast(limit / 4)
            .sorted { ($0.bytes, $0.last, $0.series) < ($1.bytes, $1.last, $1.series) }
            .prefix(directory.count - limit + limit / 16).map(\.series)
        var rest = self
        var writes: [KeyValueWrite] = []
        for series in removed {
            for period in periods(of: series) {
                writes += [Self.directorySpace, Self.chunks].map { .delete($0, key: Self.key(series, period)) }
            }
            writes.append(.delete(Self.recipeSpace, key: series.name))
            rest.directory[series] = nil
            rest.recipes[series] = nil
        }
        try await apply(writes)
        self = rest
        updateTotals()
        return removed.count
    }

    private func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError) {
        for start in stride(from: 0, to: writes.count, by: KeyValueLimits.batchWrites) {
            try await store.apply(Array(writes[start...].prefix(KeyValueLimits.batchWrites)))
        }
    }

    private mutating func forgetOldLogs(except held: Set<LogID>) {
        let old = Set(logs.filter { !held.contains($0) }.prefix(max(0, logs.count - Self.logLimit)))
        logs.removeAll(where: old.contains)
        for log in old.sorted() { summarized[log] = nil }
    }

    private var progress: [UInt8] {
        var bytes: [UInt8] = [1]
        bytes.append(signed: firstPeriod)
        bytes.append(list: logs) { bytes, log in
            bytes.append(fixed: log.rawValue)
            bytes.append(list: summarized[log]?.ranges ?? []) { bytes, range in
                bytes.append(varint: range.lowerBound.rawValue)
                bytes.append(varint: range.length)
            }
        }
        return bytes
    }

    private mutating func readProgress(_ bytes: [UInt8]) throws {
        var reader = ByteReader(bytes)
        guard try reader.byte() == 1 else { throw FormatError.invalid("format") }
        firstPeriod = min(max(try reader.signed(), firstPeriod), 1 << 26)
        logs = try reader.list(limit: bytes.count, "logs") { reader in
            let log = LogID(try reader.fixed(UInt64.self))
            _ = try reader.list(limit: bytes.count, "ranges") { reader in
                let first = Offset(UInt64(try reader.count(limit: 1 << 60, "offset")))
                let range = first..<first.advanced(by: try reader.count(limit: 1 << 60, "offsets"))
                summarized[log, default: OffsetRanges()].insert(range)
            }
            return log
        }
    }
}

extension HourStore.Entry {
    fileprivate func encoded(_ series: StoredSeries, _ period: Int64) -> [UInt8] {
        var result = series.encoded
        result.append(signed: period)
        result.append(fixed: digest)
        result.append(varint: UInt64(bytes))
        result.append(signed: lastHour)
        return result
    }
}
