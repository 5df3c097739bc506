import Model
import Synchronization

/// The limit of series for all devices together. Each series takes space in the indexes and in every segment.
package final class SeriesBudget: Sendable {
    private let limit: Int
    private let used = Atomic<Int>(0)

    package init(limit: Int = Limits.series) {
        self.limit = limit
    }

    package var count: Int { used.load(ordering: .relaxed) }

    /// Reserves one series; `false` if the limit is reached.
    package func claim() -> Bool {
        if used.wrappingAdd(1, ordering: .relaxed).newValue <= limit { return true }
        used.wrappingSubtract(1, ordering: .relaxed)
        return false
    }

    /// Returns the series of a device that was removed.
    package func release(_ count: Int) {
        used.wrappingSubtract(count, ordering: .relaxed)
    }
}

/// The series of one device. Each is created once, so that its readings share their strings. Messages of a device are
/// usually alike, so the series that followed last time is tried first, and hashing is only the fallback.
struct SeriesTable: Sendable {
    struct Slot: Sendable {
        let series: Series
        var latest: Reading?
        /// `true` if the value of ``latest`` has ended, or another one is known. The next one is then stored, however
        /// little it differs.
        var isOutdated: Bool = false
        /// The uptime of the last ``SourceReport/unchanged(_:)``.
        var reportedUnchangedAt: Microseconds?
        var type = SeriesType.unknown
        /// The hash of the first ``Decoded/origin``.
        var origin: UInt64?
        /// The place of its last value among those of that value's message.
        var placeInMessage = 0
        /// The slot of the next value in the previous message.
        fileprivate var next = 0
    }

    private struct Key: Hashable {
        let metric: String
        let unit: String?
    }

    enum Finding {
        case slot(Int)
        /// A new series, and the slot of the same metric with its previous unit, if there is one.
        case added(Int, changedFrom: Int?)
        case rejected(Rejection)
        /// A password or the like, which gets no series.
        case credential
    }

    let device: DeviceID
    private let budget: SeriesBudget
    private(set) var slots: [Slot] = []
    private var index: [Key: Int] = [:]
    private var latestOfMetric: [String: Int] = [:]
    private var first = 0
    /// By metric, for series that have no type in a slot.
    private var storedTypes: [String: SeriesType] = [:]
    /// The slot of the sibling that has got the last value of a metric.
    private var lastSiblings: [String: Int] = [:]

    /// Series per device. Without it, one device that keeps sending new metric names would use up the shared budget.
    static let limit = Limits.valuesPerMessage

    init(device: DeviceID, budget: SeriesBudget) {
        self.device = device
        self.budget = budget
    }

    /// `true` if the device has ever sent a value of this name.
    func contains(metric: String) -> Bool { latestOfMetric[metric] != nil }

    /// The last reading of the newest series of this name.
    func latest(metric: String) -> Reading? { latestOfMetric[metric].flatMap { slots[$0].latest } }

    mutating func markEnded(by end: ValueEnd) {
        // The words that a device sends in place of the value have not ended.
        let words = end.metric.map { $0 + Sibling.text.rawValue }
        for slot in slots.indices where end.concerns(slots[slot].series.metric) && slots[slot].series.metric != words {
            slots[slot].isOutdated = true
        }
    }

    /// Marks the series whose newest reading in the site has another value than the last one here.
    mutating func markOutdated(by newest: [Series: Reading]) {
        for slot in slots.indices {
            guard let own = slots[slot].latest, let other = newest[own.series] else { continue }
            if other.value != own.value { slots[slot].isOutdated = true }
        }
    }

    /// The configuration has changed, so the series may have other senders from now on.
    mutating func forgetSenders() {
        for slot in slots.indices { slots[slot].origin = nil }
    }

    mutating func recallTypes(_ stored: StoredDevice) {
        var seen = stored.types
        for reading in stored.readings {
            let metric = reading.series.metric
            // The rules have stored this state, and a metric of the device takes its place.
            if case .flag = reading.value, metric == Series.relayMetric { continue }
            if case .number = reading.value { seen[metric, default: []].insert(.number) }
            storedTypes[metric] = SeriesType(newest: reading.value, seen: seen[metric] ?? [])
        }
        // Booleans go to this sibling only after a number other than 0 and 1.
        for metric in storedTypes.keys.compactMap(Sibling.flag.metric) where storedTypes[metric]?.kind == .number {
            storedTypes[metric] = .numbers(areBinary: false)
        }
    }

    /// The type of the series of this name, whatever its unit.
    ///
    /// - Parameter previous: The slot of the previous value in the same message.
    func type(of metric: String, after previous: Int? = nil) -> SeriesType {
        let guess = previous.map { slots[$0].next } ?? first
        let slot = guess < slots.count && slots[guess].series.metric == metric ? guess : latestOfMetric[metric]
        if let slot, slots[slot].type.kind != nil { return slots[slot].type }
        return storedTypes[metric] ?? .unknown
    }

    /// `true` if the metric has had numbers, in its own series or in a sibling.
    func hasNumbers(_ metric: String) -> Bool {
        type(of: metric).kind == .number || type(of: metric + Sibling.number.rawValue).kind == .number
    }

    /// Records that a value of `metric` goes to a slot, and that the metric has this type.
    mutating func place(_ metric: String, of type: SeriesType, in slot: Int, sibling value: Value?) {
        guard let value else {
            slots[slot].type = type
            // A deadband must not compare with a value that one of another type has followed.
            if !lastSiblings.isEmpty, let last = lastSiblings.removeValue(forKey: metric) {
                slots[last].isOutdated = true
            }
            return
        }
        slots[slot].type = SeriesType(newest: value, seen: .differentWords)
        lastSiblings[metric] = slot
        storedTypes[metric] = type
        if let own = latestOfMetric[metric] { slots[own].isOutdated = true }
    }

    subscript(slot: Int) -> Slot {
        // With `_read`, Swift 6.3 releases the slot's reading after the access has ended, unless it is inlined.
        get { slots[slot] }
        _modify { yield &slots[slot] }
    }

    /// Finds or creates the series. `previous` is the slot of the previous value in the same message.
    mutating func find(metric: String, unit: String?, value: Value, after previous: Int?) -> Finding {
        let guess = previous.map { slots[$0].next } ?? first
        if guess < slots.count, slots[guess].series.metric == metric, slots[guess].series.unit == unit {
            return .slot(guess)
        }
        if let known = index[Key(metric: metric, unit: unit)] {
            follow(known, after: previous)
            return .slot(known)
        }
        if Credentials.isSecret(metric: metric, value: value) { return .credential }
        if let defect = Self.defect(metric: metric, unit: unit) { return .rejected(defect) }
        guard slots.count < Self.limit, budget.claim() else {
            return .rejected(Rejection(.tooManySeries, "series limit reached: \(excerpt(metric.utf8)) is not stored"))
        }
        let slot = slots.count
        let before = latestOfMetric.updateValue(slot, forKey: metric)
        slots.append(Slot(series: Series(device: device, metric: metric, unit: unit)))
        index[Key(metric: metric, unit: unit)] = slot
        follow(slot, after: previous)
        return .added(slot, changedFrom: before)
    }

    private mutating func follow(_ slot: Int, after previous: Int?) {
        if let previous { slots[previous].next = slot } else { first = slot }
    }

    static func defect(metric: String, unit: String?) -> Rejection? {
        guard (1...Limits.metricNameBytes).contains(metric.utf8.count), metric.utf8.allSatisfy(isPlain) else {
            let rule = "1 to \(Limits.metricNameBytes) bytes without control characters"
            return Rejection(.badName, "\(excerpt(metric.utf8)) is not a valid metric name (\(rule))")
        }
        guard let unit else { return nil }
        guard (1...Limits.unitBytes).contains(unit.utf8.count), unit.utf8.allSatisfy(isPlain) else {
            let rule = "1 to \(Limits.unitBytes) bytes without control characters"
            return Rejection(.badName, "\(excerpt(unit.utf8)) is not a valid unit (\(rule))")
        }
        return nil
    }

    private static func isPlain(_ byte: UInt8) -> Bool { byte >= 0x20 && byte != 0x7F }
}
