import Model

/// This gateway's copy of the ``FactSet``, with its index. Removals take effect at ``commit()``, so that thousands
/// of them in one step cost one pass.
///
/// Invariant: between two steps, no removal waits.
struct FactReplica: Sendable {
    /// More removals than these are cheaper in one pass.
    private static let fewRemovals: Int = 8

    private(set) var set = FactSet()
    private(set) var index: FactIndex
    private let gateway: String
    /// Increases with each change.
    private(set) var revision: UInt64 = 0
    /// Increases with each change that this gateway has made.
    private(set) var ownRevision: UInt64 = 0
    private var removed: Set<FactSet.EntryID> = []
    /// The entries of these alarms from before that id go with the next commit.
    private var endedAlarms: [AlarmKey: FactSet.EntryID] = [:]
    private var firstSeen: [FactSet.EntryID: Duration] = [:]
    /// The ages that entries had at their arrival, as far as peers or the last run have said.
    private var agesAtArrival: [FactSet.EntryID: Duration] = [:]
    /// The entries that have come or gone since the last call of ``stampEntries(now:)``.
    private var unstamped: [FactSet.EntryID] = []

    init(of gateway: String) {
        self.gateway = gateway
        index = FactIndex(set, gateway: gateway)
    }

    var isCommitted: Bool { removed.isEmpty && endedAlarms.isEmpty }

    /// Returns when the entry has appeared here; `nil` if that was in this step.
    func arrival(of id: FactSet.EntryID) -> Duration? { firstSeen[id] }

    /// Returns for how long some gateway is known to have had the entry. That needs no wall clock.
    func watchedAge(of id: FactSet.EntryID, now: Duration) -> Duration {
        now - (firstSeen[id] ?? now) + agesAtArrival[id, default: .zero]
    }

    /// The time since an entry was added. Where clocks are not trusted, it lacks the times in which no gateway was
    /// running.
    func age(of entry: FactSet.Entry, run: UInt64, siteTime: Timestamp, now: Duration) -> Duration {
        let seen = now - (arrival(of: entry.id) ?? now)
        guard entry.id.origin != run else { return seen }
        guard entry.isTimeTrusted, siteTime.isTrusted else { return watchedAge(of: entry.id, now: now) }
        return max(seen, .milliseconds(siteTime.wall.rawValue &- entry.time.rawValue))
    }

    /// Returns the ages to save: those of runs, overrides and silences, each with `margin` added, and those of rests. A
    /// rest gets no margin, as it must not end early.
    func ages(now: Duration, margin: Duration = .zero) -> [EntryAge] {
        let runs = index.phases.filter { $0.content.state == .running }.map(\.entry)
        let limited: [EntryAge] = (runs + index.overrides.map(\.entry) + index.silences.map(\.entry)).map {
            EntryAge(id: $0.id, age: watchedAge(of: $0.id, now: now) + margin)
        }
        let rests = index.phases.filter { $0.content.state == .resting }.map {
            EntryAge(id: $0.entry.id, age: watchedAge(of: $0.entry.id, now: now))
        }
        return Array((limited + rests).prefix(EntryAge.limit))
    }

    /// Returns the ages for peers, which include those of the records of relays. The latter are not saved: that would
    /// wear the card, and too small an age is safe.
    func agesForPeers(now: Duration) -> [EntryAge] {
        let records = index.records.map { EntryAge(id: $0.entry.id, age: watchedAge(of: $0.entry.id, now: now)) }
        return Array((ages(now: now) + records).prefix(EntryAge.limit))
    }

    mutating func merge(_ ages: [EntryAge], now: Duration) {
        guard !ages.isEmpty else { return }
        let known = Set(set.entries.map(\.id))
        for entry in ages where known.contains(entry.id) {
            let gain = entry.age - watchedAge(of: entry.id, now: now)
            // Clocks that run at different speeds must not push each other on.
            if gain > .milliseconds(500) { agesAtArrival[entry.id, default: .zero] += gain }
        }
    }

    mutating func add(_ entry: FactSet.Entry) {
        set.add(entry)
        index.add(entry)
        unstamped.append(entry.id)
        markChanged()
    }

    mutating func replace(_ id: FactSet.EntryID, with entry: FactSet.Entry, arrivedAt: Duration) {
        remove([id])
        commit()
        add(entry)
        firstSeen[entry.id] = arrivedAt
    }

    mutating func remove(_ ids: [FactSet.EntryID]) { removed.formUnion(ids) }

    /// Removes an alarm with its marks. Both parts of a partition may have raised it.
    mutating func end(_ key: AlarmKey) {
        guard index.alarm(key) != nil else { return }
        index.hide(key)
        endedAlarms[key] = set.nextID(origin: 0)
    }

    mutating func commit() {
        guard !isCommitted else { return }
        var isIndexed = endedAlarms.isEmpty && removed.count <= Self.fewRemovals
        if isIndexed {
            for entry in removed.compactMap(set.entry) {
                isIndexed = index.remove(entry) && isIndexed
                set.remove(entry.id)
                unstamped.append(entry.id)
            }
        } else {
            var gone: [FactSet.EntryID] = []
            set.remove { [removed, endedAlarms] entry in
                let end = entry.content.alarmKey.flatMap { endedAlarms[$0] }
                guard removed.contains(entry.id) || end.map({ entry.id < $0 }) == true else { return false }
                gone.append(entry.id)
                return true
            }
            unstamped += gone
        }
        removed = []
        endedAlarms = [:]
        if !isIndexed { index = FactIndex(set, gateway: gateway) }
        markChanged()
    }

    /// Builds the index anew. Call it after a change of the ``RelayNames``.
    mutating func rebuildIndex() {
        commit()
        index = FactIndex(set, gateway: gateway)
    }

    mutating func merge(_ other: FactSet) {
        commit()
        let before = set.entries
        set.merge(other)
        guard set.entries != before else { return }
        revision += 1
        unstamped += before.map(\.id) + set.entries.map(\.id)
        index = FactIndex(set, gateway: gateway)
    }

    /// Notes the arrival of the entries that are new.
    mutating func stampEntries(now: Duration) {
        for id in exchange(&unstamped, with: []) {
            if set.entry(id) == nil {
                (firstSeen[id], agesAtArrival[id]) = (nil, nil)
            } else if firstSeen[id] == nil {
                firstSeen[id] = now
            }
        }
    }

    private mutating func markChanged() {
        revision += 1
        ownRevision += 1
    }
}

extension FactSet.Content {
    fileprivate var alarmKey: AlarmKey? {
        switch self {
        case .alarm(let alarm): alarm.key
        case .mark(let mark): mark.key
        default: nil
        }
    }
}
