import Catalogue
import Devices
import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import Logging
import MQTTLink
import Model
import Rules
import Supervision
import TOMLConfiguration

/// The shell of `DeviceEviction`. It applies that to the devices of this gateway, and to the newest readings that it
/// has of each peer. An evicted device loses its newest values and its retained topics, and keeps its history.
struct EvictionTask {
    private typealias Entries = [LatestTable.Entry]
    private typealias Candidate = DeviceEviction.Candidate

    /// Each round visits all series.
    private static let pause: Duration = .seconds(1)
    /// For postponed evictions, and for devices whose messages a peer stores.
    private static let interval: Duration = .seconds(60)

    private let devices: DeviceService
    private let rules: RuleRunner
    private let quietSeries: QuietSeries
    private let reloadLock: AsyncLock
    private var eviction = DeviceEviction()
    /// A new device counts as heard, also before its first message is processed.
    private var admissions: [DeviceID: MonotonicInstant] = [:]

    private var context: GatewayContext { devices.context }
    private var roster: DeviceRegistry { devices.roster }

    init(devices: DeviceService, rules: RuleRunner, quietSeries: QuietSeries, reloadLock: AsyncLock) {
        self.devices = devices
        self.rules = rules
        self.quietSeries = quietSeries
        self.reloadLock = reloadLock
    }

    mutating func run() async {
        let signals: [ChangeSignal] = [
            context.directory.changes, context.core.newSeries, context.live.changes, context.sharedCatalogue.changes,
        ]
        let changes = Changes(of: signals, pause: Self.pause, clock: context.clock)
        var seenRevisions: [Int] = []
        var nextScan = context.clock.now
        while await changes.next(every: Self.interval) {
            noteAdmissions()
            if context.clock.now < nextScan, await hasSpareRoom {
                changes.wake(by: nextScan)
                continue
            }
            let revisions = signals.map(\.revision)
            let hasChanged = exchange(&seenRevisions, with: revisions) != revisions
            guard hasChanged || roster.count > roster.limit else { continue }
            guard await mayBeFull else {
                roster.canEvict = true
                continue
            }
            // A reload may make a discovered device a configured one.
            await reloadLock.enter()
            let began = context.clock.now
            await evict()
            nextScan = context.nextScan(after: began)
            reloadLock.leave()
        }
    }

    private mutating func noteAdmissions() {
        for id in roster.drainNewcomers() { admissions[id] = context.clock.now }
    }

    /// `true` if most of the room for new devices and their series is free, so that a round can wait.
    private var hasSpareRoom: Bool {
        get async {
            let series = await context.core.read { max($0.latest.count, $0.copiedLatest.count) }
            return roster.count < roster.limit + DeviceEviction.sparePlaces / 4
                && series < (DeviceEviction.seriesLimit + Limits.series) / 2
        }
    }

    private var mayBeFull: Bool {
        get async {
            let (own, copied) = await context.core.read { ($0.latest.count, $0.copiedLatest.count) }
            let isOwnTableFull = roster.count >= roster.limit || own > DeviceEviction.seriesLimit
            return isOwnTableFull || copied >= Limits.devices || !context.evictedDevices.isEmpty
        }
    }

    private mutating func evict() async {
        let ids = Set(roster.ids).union(context.directory.all.map(\.id))
        noteAdmissions()
        admissions = admissions.filter { ids.contains($0.key) }
        let entries = context.entries(of: await context.core.read { $0 }, matching: [], values: 2)
        for entry in entries {
            if let arrival = entry.arrival { context.evictedDevices.noteReading(of: entry.device, at: arrival) }
        }
        let isProtected = await protection(entries)

        let candidates = await ownCandidates(ids, entries)
        let plan = eviction.plan(for: candidates, now: context.clock.now, isProtected: isProtected)
        roster.canEvict = plan.canEvict
        await removeOwn(plan.evicted, entries.filter { $0.owner == nil && plan.evicted.contains($0.device) })

        let byPeer = Dictionary(grouping: entries.filter { $0.owner != nil }, by: \.owner)
        var room = DeviceEviction.seriesLimit
        // All peers share one table of series, so the one with the most gets what the others leave.
        for case (let peer?, let copies) in byPeer.sorted(by: { $0.value.count < $1.value.count }) {
            // The peer limits the rate of its evictions itself.
            var unlimited = DeviceEviction()
            let evicted = unlimited.plan(
                for: self.candidates(ofPeer: copies), seriesLimit: room, now: context.clock.now,
                isProtected: isProtected
            ).evicted
            let removed = copies.filter { evicted.contains($0.device) }
            room -= copies.count - removed.count
            guard !removed.isEmpty else { continue }
            let elsewhere = entries.filter { $0.owner != peer }.map(\.device)
            context.evictedDevices.insert(evicted.subtracting(elsewhere), at: context.clock.now)
            context.peerValues.forget(evicted, of: peer)
            await context.core.handle(.devicesEvicted(evicted, owner: peer))
            quietSeries.forget(removed)
        }
    }

    // MARK: Candidates

    /// A device counts as heard whichever gateway has stored its reading.
    private func ownCandidates(_ ids: Set<DeviceID>, _ entries: Entries) async -> [Candidate] {
        var candidates: [DeviceID: Candidate] = [:]
        for id in ids {
            var candidate = Candidate(id, isInTable: true)
            candidate.isRetired = context.sharedCatalogue.retirements.contains(id)
            let health = await context.directory[id]?.device.health
            let signs = [health?.activeAt, health?.activeOnPeerAt].compactMap(\.self)
            if let last = signs.max() ?? admissions[id] { candidate.lastHeard = .inThisRun(last) }
            candidates[id] = candidate
        }
        for entry in entries where entry.owner == nil {
            candidates[entry.device, default: Candidate(entry.device, isInTable: false)].seriesCount += 1
        }
        let now = context.clock.timestamp
        for entry in entries { candidates[entry.device]?.observe(entry, at: now) }
        return Array(candidates.values)
    }

    private func candidates(ofPeer entries: Entries) -> [Candidate] {
        let now = context.clock.timestamp
        return Dictionary(grouping: entries, by: \.device).map { device, series in
            var candidate = Candidate(device, isInTable: !device.isReport && device != .derived)
            candidate.seriesCount = series.count
            for entry in series { candidate.observe(entry, at: now) }
            return candidate
        }
    }

    /// Returns a test for the devices that must stay: configured ones, and those that a rule of any gateway watches.
    private func protection(_ entries: Entries) async -> (DeviceID) -> Bool {
        let configuration = context.live.adjusted
        var ruleSet = configuration.ruleSet
        ruleSet.adopt(context.catalogue)
        let isWatched = ruleSet.watchTest
        var series = Dictionary(grouping: entries.map(\.stored.reading.series), by: \.device)
        // These need not be stored yet.
        for (id, entry) in context.directory.all { series[id, default: []] += await entry.device.series }
        let isReadByPeer = await rules.engine.watchTestOfPeers
        let retirements = context.sharedCatalogue.retirements
        let configured = configuration.devices.compactMap { element in
            element.isPattern ? element.bridge : DeviceID(validating: element.id)
        }
        let fixed = Set(configured + DeviceID.reserved(hasDerivedSeries: true))
        return { device in
            guard !fixed.contains(device) else { return true }
            let known = series[device] ?? []
            return isWatched(device, known) || !retirements.contains(device) && known.contains(where: isReadByPeer)
        }
    }

    // MARK: Removal

    private func removeOwn(_ evicted: Set<DeviceID>, _ entries: Entries) async {
        guard !evicted.isEmpty else { return }
        context.evictedDevices.insert(evicted, at: context.clock.now)
        let topics = LocalTopics(names: context.names, publishers: context.publishers)
        // The names of the topics depend on the directory, which still has the devices.
        let deletions: [(series: Series, topic: String)] = entries.map(\.stored.reading.series).map {
            ($0, topics.topic(of: $0, isOfSite: context.names.isOfSite($0.device)))
        }
        for (series, _) in deletions { context.directory.retainedMemory.setValue(nil, of: series) }
        for device in evicted.sorted() {
            roster.remove(device)
            context.directory.layouts.setLayouts(nil, of: device)
            guard let entry = context.directory[device] else { continue }
            context.directory.remove(device)
            devices.discovery.finds.offer(Discovery.Find(device: device, pattern: entry.pattern))
            context.log.line(
                .info, source: "eviction", burst: 20,
                "the table of devices is full, so \(device) is removed until its next message; its history stays")
        }
        roster.senders.forget(evicted)
        await context.core.handle(.devicesEvicted(evicted, owner: nil))
        // A new connection publishes all values of the core, so this comes last. A returned device keeps its topics.
        await context.core.read { core in
            let links = topics.links
            for (series, topic) in deletions where core.latest.reading(of: series) == nil {
                for link in links { link.offerLatest(topic: link.topicRoot + topic, payload: []) }
            }
        }
        quietSeries.forget(entries)
    }
}

extension LatestTable.Entry {
    fileprivate var device: DeviceID { stored.reading.series.device }
}
