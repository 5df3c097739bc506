import LogFormat
import Model

/// The small records of a ring: their latest values, the changes that are in no block yet, and the snapshot, which are
/// the records that a new segment must repeat.
struct RecordTable: Sendable {
    private(set) var values: [StateKey: [UInt8]] = [:]
    private var valueBytes = 0
    /// Changed keys that are in no block yet, oldest first. A key that changes again keeps its place, and is written
    /// with its newest value.
    private var dirtyStates: [(key: StateKey, version: UInt64)] = []
    private var dirtyKeys: Set<StateKey> = []
    private(set) var version: UInt64 = 0
    /// Gaps, logs and anchors that are in no block yet.
    var dirty: [Record] = []
    /// The part of the current segment's snapshot that is still to be written, next item last.
    var snapshot: [SnapshotItem] = []
    /// `true` until the current segment repeats everything.
    var snapshotIsOpen = false
    /// `true` if the block that is being filled completes the snapshot.
    var snapshotIsComplete: Bool { snapshotIsOpen && snapshot.isEmpty && dirty.isEmpty }

    var stamps = StampTable()
    private(set) var marks = MarkTable()
    var maxMarks = 4096
    /// Number of marks that a new segment repeats. This many are sure to survive a crash.
    private var marksRepeated: Int { maxMarks / 4 }

    enum SnapshotItem: Sendable {
        case record(Record)
        /// Written with the value that the record has at that time.
        case state(StateKey)
    }

    mutating func put(_ key: StateKey, _ value: [UInt8], maxBytes: Int) throws(RingError) -> UInt64 {
        let old = values[key].map { Record.state(key, $0).maxBytes } ?? 0
        let bytes = valueBytes - old + Record.state(key, value).maxBytes
        guard bytes <= maxBytes else { throw .tooManyStates }
        valueBytes = bytes
        values[key] = value
        version += 1
        if dirtyKeys.insert(key).inserted { dirtyStates.append((key, version)) }
        return version
    }

    /// Removes a record if it exists. On the disk, an empty value states the removal; a snapshot leaves the key out.
    mutating func remove(_ key: StateKey) {
        guard let old = values.removeValue(forKey: key) else { return }
        valueBytes -= Record.state(key, old).maxBytes
        version += 1
        if dirtyKeys.insert(key).inserted { dirtyStates.append((key, version)) }
    }

    /// Call before a complete snapshot is replayed: records that it does not repeat had been removed before it.
    mutating func forgetValues() {
        values = [:]
        valueBytes = 0
        stamps = StampTable()
    }

    mutating func recover(_ key: StateKey, _ value: [UInt8]) {
        guard !value.isEmpty else {
            if let old = values.removeValue(forKey: key) { valueBytes -= Record.state(key, old).maxBytes }
            return
        }
        valueBytes += Record.state(key, value).maxBytes - (values[key].map { Record.state(key, $0).maxBytes } ?? 0)
        values[key] = value
    }

    mutating func remember(_ mark: DeliveryMark) {
        guard marks.append(mark), marks.count > maxMarks + maxMarks / 4 else { return }
        marks.trim(maxMarks)
    }

    mutating func forgetMarks(ofSessions isOver: (String) -> Bool) -> Bool { marks.forget(isOver) }

    /// Queues a gap. If it continues the last one, that one is extended, so that a long outage stays one record.
    mutating func queue(_ gap: Gap) {
        guard case .gap(let last)? = dirty.last, last.log == gap.log, last.reason == gap.reason,
            last.range.upperBound == gap.range.lowerBound
        else { return dirty.append(.gap(gap)) }
        dirty[dirty.count - 1] = .gap(
            Gap(log: gap.log, range: last.range.lowerBound..<gap.range.upperBound, reason: gap.reason))
    }

    /// Removes a restored range from the gaps that are still to be written. Otherwise a later segment would state that
    /// it is missing.
    mutating func forgetGap(of log: LogID, _ range: Range<Offset>) {
        func rest(_ record: Record) -> [Record] {
            guard case .gap(let gap) = record, gap.log == log else { return [record] }
            return gap.without(range).map { .gap($0) }
        }
        dirty = dirty.flatMap { rest($0) }
        snapshot = snapshot.flatMap { item -> [SnapshotItem] in
            guard case .record(let record) = item else { return [item] }
            return rest(record).map { .record($0) }
        }
    }

    var hasDirty: Bool { !dirty.isEmpty || !dirtyStates.isEmpty || !stamps.unwritten.isEmpty }
    /// All changes up to this version have been in a block that was cut.
    var plannedVersion: UInt64 { dirtyStates.first.map { $0.version - 1 } ?? version }

    /// The records that one block contains.
    struct BlockRecords: Sendable {
        var records: [Record] = []
        var states: [(key: StateKey, version: UInt64)] = []
        /// The values of `states`.
        var values: [[UInt8]] = []
        var stamps: [Record] = []
        var snapshot: [SnapshotItem] = []
    }

    /// Adds as many records to `builder` as fit into the part `share` of the block, so that there is always space for
    /// readings.
    mutating func fill(_ builder: inout BlockBuilder, share: Double) -> BlockRecords {
        var taken = BlockRecords()
        while let record = dirty.first, builder.add(record, share: share) {
            taken.records.append(record)
            dirty.removeFirst()
        }
        var count = 0
        for (key, version) in dirtyStates {
            let value = values[key] ?? []
            guard builder.add(.state(key, value), share: share) else { break }
            taken.states.append((key, version))
            taken.values.append(value)
            dirtyKeys.remove(key)
            count += 1
        }
        dirtyStates.removeFirst(count)
        while let item = snapshot.last {
            let record: Record
            switch item {
            case .record(let given): record = given
            case .state(let key): record = .state(key, values[key] ?? [])
            }
            guard builder.add(record, share: share) else { break }
            taken.snapshot.append(snapshot.removeLast())
        }
        if !stamps.unwritten.isEmpty { taken.stamps = stamps.fill(&builder, share: share) }
        return taken
    }

    /// Takes back the records of a block that did not become durable.
    mutating func putBack(_ taken: BlockRecords, snapshotToo: Bool) {
        dirty = taken.records + dirty
        let again = Set(taken.states.map { $0.key })
        dirtyStates = taken.states + dirtyStates.filter { !again.contains($0.key) }
        dirtyKeys.formUnion(again)
        stamps.putBack(taken.stamps)
        if snapshotToo { snapshot.append(contentsOf: taken.snapshot.reversed()) }
    }

    mutating func startSnapshot(logs: [LogRecord], gaps: [Gap], anchors: [ClockAnchor], stampBytes: Int) {
        // All logs come first, so that a start that replays only this segment gets them in the order of their age.
        dirty.removeAll { if case .log = $0 { true } else { false } }
        dirty.insert(contentsOf: logs.map { .log($0) }, at: 0)
        var items: [SnapshotItem] = []
        items += gaps.map { .record(.gap($0)) }
        items += anchors.map { .record(.anchor($0)) }
        items += values.keys.sorted().map { .state($0) }
        items += stamps.snapshot(maxBytes: stampBytes).map { .record($0) }
        items += marks.newest(marksRepeated).map { .record(.repeatedMark($0)) }
        snapshot = items.reversed()
        snapshotIsOpen = true
    }
}
