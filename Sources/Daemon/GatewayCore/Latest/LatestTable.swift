package import Environment
package import Model
import RingLog

/// The newest durable reading and the last values of every series, at most ``Limits/series`` of them. Readings of
/// further series are stored, but not shown here.
///
/// The values of all series are in one buffer of 96 bytes each, 3 MiB at most: one allocation, which grows with the
/// series, and which copies of the table share.
package struct LatestTable: Sendable {
    /// A series with its last values.
    package struct Entry: Sendable {
        package let stored: StoredReading
        /// The gateway that has stored it; `nil` for this one.
        package let owner: NodeID?
        /// When this process got it; `nil` if the ring had it at the start.
        package let arrival: MonotonicInstant?
        /// Oldest first, at most ``Limits/historyValues``. Flags are 0 and 1, texts are left out.
        package let history: [Float]
        /// See ``Rhythm/usualInterval``.
        package let interval: Duration?

        package init(
            stored: StoredReading, owner: NodeID?, arrival: MonotonicInstant?, history: [Float], interval: Duration?
        ) {
            self.stored = stored
            self.owner = owner
            self.arrival = arrival
            self.history = history
            self.interval = interval
        }
    }

    private struct Row: Sendable {
        let owner: NodeID?
        var stored: StoredReading
        var arrival: MonotonicInstant?
        /// The number of values, and the slot of the next one.
        var held: UInt8 = 0
        var next: UInt8 = 0
        var types: SeenTypes = []
        var rhythm: Rhythm = Rhythm()
        /// The row whose reading followed this one's the last time.
        var successor: Int32 = 0

        mutating func advance(to newer: StoredReading) {
            let (gap, overflows) = newer.reading.timestamp.wall.rawValue.subtractingReportingOverflow(
                stored.reading.timestamp.wall.rawValue)
            if !overflows { rhythm.observe(milliseconds: gap, isRepeated: newer.reading.value == stored.reading.value) }
            types.add(newer.reading.value, after: stored.reading.value)
            stored = newer
        }
    }

    private static let length = Limits.historyValues

    /// `owner` is `nil` for a series of this gateway.
    private struct Key: Hashable, Comparable, Sendable {
        let series: Series
        let owner: NodeID?

        func _rawHashValue(seed: Int) -> Int {
            series._rawHashValue(seed: seed ^ Int(truncatingIfNeeded: owner?.low ?? 0))
        }

        static func < (left: Key, right: Key) -> Bool {
            if left.series != right.series { return left.series < right.series }
            guard let one = left.owner, let other = right.owner else { return left.owner == nil && right.owner != nil }
            return one < other
        }
    }

    private var places: [Key: Int] = [:]
    private var rows: [Row] = []
    /// The rows of each device, for all gateways.
    private var placesOfDevices: [DeviceID: [Int]] = [:]
    /// ``length`` slots for each row, used as a ring buffer.
    private var values: [Float] = []
    /// The row of the last reading of this gateway.
    private var lastNoted: Int?

    /// Increases whenever series change their places.
    package private(set) var generation: UInt64 = 0

    package init() {}

    /// Removes the series of these devices of one gateway, which is `nil` for this one.
    mutating func remove(_ devices: Set<DeviceID>, of owner: NodeID?) {
        generation += 1
        lastNoted = nil
        // From the end, so that no row moves before its own removal.
        for place in devices.flatMap({ places(of: $0) }).filter({ rows[$0].owner == owner }).sorted(by: >) {
            removeRow(at: place)
        }
    }

    /// The last row takes its place.
    private mutating func removeRow(at place: Int) {
        let last = rows.count - 1
        let removed = key(at: place)
        let moved = key(at: last)
        places[moved] = place
        places[removed] = nil
        let rest = places(of: removed.series.device).filter { $0 != place }
        placesOfDevices[removed.series.device] = rest.isEmpty ? nil : rest
        placesOfDevices[moved.series.device] = placesOfDevices[moved.series.device]?.map { $0 == last ? place : $0 }
        rows.swapAt(place, last)
        rows.removeLast()
        for slot in 0..<Self.length { values[place * Self.length + slot] = values[last * Self.length + slot] }
        values.removeLast(Self.length)
    }

    mutating func note(_ stored: StoredReading, now: MonotonicInstant) {
        guard let place = expectedPlace(of: stored.reading.series) ?? place(of: stored) else { return }
        if let lastNoted { rows[lastNoted].successor = Int32(place) }
        lastNoted = place
        guard !stored.reading.predates(rows[place].stored.reading) else { return }
        rows[place].advance(to: stored)
        rows[place].arrival = now
        remember(stored.reading.value, at: place)
    }

    /// Adds a reading of an earlier process, unless this process has one of the same series. Call it with the oldest
    /// first.
    package mutating func recall(_ stored: StoredReading) {
        guard let place = place(of: stored), rows[place].arrival == nil else { return }
        let known = rows[place].stored
        if stored.reading.predates(known.reading) { return }
        // The present reading came from the key-value store, and the ring will return it again. Its value is removed,
        // so that it appears once.
        if rows[place].held > 0, known.log == stored.log, known.offset >= stored.offset { rows[place].held = 0 }
        rows[place].advance(to: stored)
        remember(stored.reading.value, at: place)
    }

    /// Adds a reading of another gateway, unless it is older than the one in the table.
    ///
    /// - Parameter arrival: `nil` for a reading of an earlier process.
    mutating func updateCopy(_ stored: StoredReading, of owner: NodeID, clock: ClockTable, arrival: MonotonicInstant?) {
        let isKnown = places[Key(series: stored.reading.series, owner: owner)] != nil
        guard let place = place(of: stored, owner) else { return }
        let known = rows[place].stored
        if isKnown {
            let isNewer =
                known.log == stored.log
                ? known.offset < stored.offset
                : clock.time(of: known.reading.timestamp).time <= clock.time(of: stored.reading.timestamp).time
            guard isNewer, !stored.reading.predates(known.reading) else { return }
        }
        rows[place].advance(to: stored)
        rows[place].arrival = arrival
        remember(stored.reading.value, at: place)
    }

    /// The newest reading of a series of this gateway; `nil` if there is none.
    package func reading(of series: Series) -> StoredReading? {
        places[Key(series: series, owner: nil)].map { rows[$0].stored }
    }

    /// In no particular order.
    package var all: [StoredReading] { rows.map(\.stored) }
    package var count: Int { rows.count }

    /// Readings whose series matches one of `globs`, or all if there are none. Ascending by series.
    package func readings(matching globs: [Glob]) -> [StoredReading] { places(matching: globs).map { rows[$0].stored } }

    /// As ``readings(matching:)``, each with its last `values`: 0 to ``Limits/historyValues``.
    package func entries(matching globs: [Glob], values: Int) -> [Entry] {
        places(matching: globs).map { entry(at: $0, values: values) }
    }

    /// - Parameter place: Below ``count``. A series keeps its place until the ``generation`` changes.
    package func entry(at place: Int, values: Int) -> Entry {
        let row = rows[place]
        return Entry(
            stored: row.stored, owner: row.owner, arrival: row.arrival, history: history(at: place, values),
            interval: row.rhythm.usualInterval)
    }

    /// `true` if the series at this place has had a reading at this time or later.
    package func hasChanged(at place: Int, since time: MonotonicInstant) -> Bool {
        rows[place].arrival.map { $0 >= time } ?? false
    }

    func contains(_ device: DeviceID) -> Bool { placesOfDevices[device] != nil }

    func readings(of device: DeviceID) -> [Reading] { places(of: device).map { rows[$0].stored.reading } }

    /// The types of the readings that this table has seen, by metric.
    func types(of device: DeviceID) -> [(String, SeenTypes)] {
        places(of: device).map { (rows[$0].stored.reading.series.metric, rows[$0].types) }
    }

    /// In no particular order, and without their last values.
    package var allEntries: [Entry] {
        rows.map {
            Entry(
                stored: $0.stored, owner: $0.owner, arrival: $0.arrival, history: [], interval: $0.rhythm.usualInterval)
        }
    }

    /// The ends of series of the table. That of an object becomes one for each of its members.
    func known(of ends: [ValueEnd]) -> [ValueEnd] {
        ends.flatMap { end -> [ValueEnd] in
            let known = Set(readings(of: end.device).map(\.series.metric))
            guard end.metric != nil else { return known.isEmpty ? [] : [end] }
            return known.filter(end.concerns).sorted().map { ValueEnd(of: end.device, metric: $0, at: end.timestamp) }
        }
    }

    private func places(of device: DeviceID) -> [Int] { placesOfDevices[device] ?? [] }

    private func places(matching globs: [Glob]) -> [Int] {
        rows.indices
            .filter { place in globs.isEmpty || globs.contains { $0.matches(rows[place].stored.reading.series) } }
            .sorted { key(at: $0) < key(at: $1) }
    }

    private func key(at place: Int) -> Key {
        Key(series: rows[place].stored.reading.series, owner: rows[place].owner)
    }

    private func history(at place: Int, _ most: Int) -> [Float] {
        let row = rows[place]
        let count = min(Int(row.held), most)
        let first = Int(row.next) + Self.length - count
        return (0..<max(0, count)).map { values[place * Self.length + (first + $0) % Self.length] }
    }

    /// Series usually come in the same order as the last time. Comparing with that row is much cheaper than hashing
    /// three names.
    private func expectedPlace(of series: Series) -> Int? {
        guard let lastNoted else { return nil }
        let place = Int(rows[lastNoted].successor)
        return place < rows.count && rows[place].owner == nil && rows[place].stored.reading.series == series
            ? place : nil
    }

    /// The row of a series; `nil` for downsampled readings, which are of the past, and if there are too many series.
    private mutating func place(of stored: StoredReading, _ owner: NodeID? = nil) -> Int? {
        let key = Key(series: stored.reading.series, owner: owner)
        if let place = places[key] { return place }
        guard rows.count < Limits.series, !stored.reading.series.isDownsampled else { return nil }
        places[key] = rows.count
        placesOfDevices[key.series.device, default: []].append(rows.count)
        rows.append(Row(owner: owner, stored: stored))
        values.append(contentsOf: repeatElement(0, count: Self.length))
        return rows.count - 1
    }

    private mutating func remember(_ value: Value, at place: Int) {
        let number: Float
        switch value {
        case .number(let double):
            let most = Double(Float.greatestFiniteMagnitude)
            number = Float(min(max(double, -most), most))
        case .flag(let flag): number = flag ? 1 : 0
        case .text: return
        }
        values[place * Self.length + Int(rows[place].next)] = number
        rows[place].next = (rows[place].next + 1) % UInt8(Self.length)
        rows[place].held = min(rows[place].held + 1, UInt8(Self.length))
    }
}
