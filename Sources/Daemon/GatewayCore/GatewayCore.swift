// Pure: no async, no clock, no randomness of its own, no I/O but the ring's reads at opening.
package import Environment
import LogFormat
import Membership
import Model
import Replication
package import RingLog
import Uploads

/// The state machine of one gateway.
///
/// An event goes in, and directives come out: everything that takes time is a directive, and its end is an event. The
/// program drives the core from an actor, and the simulator and tests from loops of their own. Each part below has a
/// folder with its state and its rules:
///
/// | part | folder | decides |
/// |---|---|---|
/// | ``intake`` | `Intake` | which readings the ring gets, and when their sources are answered |
/// | ``commits`` | `Commit` | when a block is written, and what follows once it is durable |
/// | ``ledger``, ``tallies`` | `Accounting` | what became of every reading, by stream |
/// | ``sinks``, ``uploadable``, ``holds`` | `Uploads` | what sinks get, and what may leave the ring |
/// | ``latest``, ``copiedLatest``, ``ends`` | `Latest` | the newest reading of each series, and whether it still holds |
/// | ``maintenance`` | `Maintenance` | scrubs, repairs, downsampling, wear |
/// | ``cluster`` | `Cluster` | copies on other gateways, who uploads what, membership, keys, queries |
package struct GatewayCore: Sendable {
    package struct Settings: Sendable {
        /// How long readings without a trusted time wait for the clock, before they are uploaded as `clock-unsynced`.
        package var clockWait: Duration = .seconds(30)
        /// How long small records (upload progress, counters) may wait for readings to share a block with.
        package var stateWindow: Duration = .seconds(5)
        /// A sink's account is written after so many readings have come to an end there …
        package var accountReadings = 32_768
        /// … or after this time. A start reads again what came between.
        package var accountWindow: Duration = .seconds(60)
        /// Counts of streams that only got readings are written after so many were stored …
        package var countsReadings = 32_768
        /// … or after this time. A start counts again what came between.
        package var countsWindow: Duration = .seconds(60)
        /// The duration of one pass over the ring that looks for damage; zero for none.
        package var scrubInterval: Duration = .seconds(7 * 86_400)
        /// The length of the windows that replace evicted readings with ``RingOptions/Retention/downsample``; `nil` for
        /// none.
        package var downsampleWindow: Duration?
        /// Readings that may wait for their commit. Beyond that, sources are not read.
        package var waitingReadings = 65_536

        package init() {}
    }

    package let settings: Settings
    package internal(set) var ring: RingLog
    var random: SeededRandom
    /// The result of the present step, in the order in which it is to be performed. Empty between two steps.
    var directives: [GatewayDirective] = []
    private var announcedWake: MonotonicInstant?
    var isStopping = false
    /// The disk is not writable. Readings are uploaded from RAM, and sources are answered when the sinks have them.
    package internal(set) var isMemoryOnly = false

    var intake = Intake()
    var commits: CommitSchedule
    package internal(set) var ledger = Ledger()
    var tallies = EvictionTallies()
    package internal(set) var sinks: [SinkState]
    /// The last few that a reload has removed, as they may return with other settings.
    var removedSinks: [SinkState] = []
    var uploadable = UploadableLog()
    var holds: ClockHolds
    package internal(set) var maintenance: RingMaintenance
    /// The newest readings of this gateway.
    package internal(set) var latest = LatestTable()
    /// The newest readings of other gateways, as far as this one has copies.
    package internal(set) var copiedLatest = LatestTable()
    /// The values that have ended at this gateway.
    var ends = ValueEnds()
    /// Those of earlier processes.
    var earlierEnds: ValueEnds = ValueEnds()
    /// `nil` for a gateway alone.
    package internal(set) var cluster: Cluster?
    /// Increases whenever a member, its state, or a gossiped entry of a peer changes. Idle probes do not change it.
    package internal(set) var clusterRevision: UInt64 = 0

    init(
        settings: Settings, ring: RingLog, sinks: [SinkState], random: SeededRandom, now: MonotonicInstant
    ) {
        self.settings = settings
        self.ring = ring
        self.sinks = sinks
        self.random = random
        commits = CommitSchedule(settings, segmentBytes: ring.segmentBytes)
        holds = ClockHolds(wait: settings.clockWait)
        maintenance = RingMaintenance(startedAt: now)
    }

    /// Handles one event. The directives are to be performed in order.
    package mutating func step(_ event: GatewayEvent, now: MonotonicInstant) -> [GatewayDirective] {
        process(event, now: now)
        endLogIfDue(now: now)
        extendCurrentLog(now: now)
        updateCluster(now: now)
        finishDownsampling(now: now)
        readForRepair(now: now)
        cutIfDue(now: now)
        announceWaiting()
        releaseUploadedFromMemory(now: now)
        tallyEvicted()
        attributeTheRest(now: now)
        pushNews(now: now)
        announceWake(now: now)
        return drainDirectives()
    }

    private mutating func process(_ event: GatewayEvent, now: MonotonicInstant) {
        switch event {
        case .submitted(let submission): submit(submission, now: now)
        case .written(let id, let result): written(id, result, now: now)
        case .maintained(let result):
            handle(ring.finished(result), now: now)
            if ring.hasWork { commits.scheduleState(now: now) }
        case .sent(let sink, let id, let outcome, let devices): sent(sink, id, outcome, devices, now: now)
        case .unreadable(let sink, let id, let log, let missing, let damage):
            handle(ring.markDamaged(damage), now: now)
            for gap in missing where gap.log == log { reportLoss(gap, now: now) }
            stepUpload(sink, .sendAbandoned(id), now: now)
        case .refusalsResolved(let sink, let resolution): resolveRefusals(resolution, at: sink, now: now)
        case .flush: flushUploads(now: now)
        case .tallied(let result): tallied(result)
        case .indexWritten(let bytes): maintenance.wear.indexBytes += UInt64(bytes)
        case .damageFound(let damage): handle(ring.markDamaged(damage), now: now)
        case .unreadFound(let unread): handle(ring.markUnreadable(unread, now: now), now: now)
        case .expire(let limit):
            handle(ring.expire(before: limit), now: now)
            // The record of the expiry must be durable before the space is used.
            if ring.hasWork { commits.scheduleState(now: now) }
        case .clockTrusted(let anchor):
            ring.anchor(anchor)
            publishAnchor(anchor, now: now)
            commits.scheduleState(now: now)
            releaseHolds(until: nil, now: now)
        case .sinkAdded(let setup, let id): addSink(setup, id: id, now: now)
        case .sinkRemoved(let index): removeSink(at: index, now: now)
        case .siteNamed(let name):
            if exchange(&ring.site, with: name) != name, let log = ring.currentLog { cluster?.logToEnd = log }
        case .sessionLost(let broker): loseSession(of: broker, now: now)
        case .stamps(let update, let broker): save(update, of: broker, now: now)
        case .readCompleted(let result): readCompleted(result, now: now)
        case .repair: orderRepair(now: now)
        case .stopping: isStopping = true
        case .tick:
            releaseHolds(until: now, now: now)
            tickUploads(now: now)
            scrubIfDue(now: now)
            tickCluster(now: now)

        case .datagram(let bytes, let peer): receive(bytes, asFrame: false, from: peer, now: now)
        case .frame(let bytes, let peer): receive(bytes, asFrame: true, from: peer, now: now)
        case .unreachable(let peer): lostStream(to: peer, now: now)
        case .seeds(let addresses):
            // The gateway also tries them if it joins again, under another node id or address.
            cluster?.setup.seeds = Array(addresses.prefix(MembershipLimits.seeds))
            stepMembership(.seeds(addresses), now: now)
        case .search(let address): stepMembership(.search(address), now: now)
        case .moved(let address): move(to: address, now: now)
        case .prepareToLeave: prepareToLeave(now: now)
        case .leave: stepMembership(.leave, now: now)
        case .forget(let node): stepMembership(.forget(node), now: now)
        case .keysLoaded(let keys): load(keys, now: now)
        case .keys(let order): self.order(order, now: now)
        case .keysStored(let version, let failure): stepKeys(.kept(version: version, failure: failure), now: now)
        case .served(let broker, let pages): serve(broker, pages, now: now)
        case .configurations(let copies): publishConfigurations(copies, now: now)
        case .valuesEnded(let ends): endValues(ends, now: now)
        case .devicesEvicted(let devices, let owner): forgetNewestReadings(of: devices, storedBy: owner)
        case .conditions(let conditions): publishConditions(conditions, now: now)
        case .catalogueChanged(let digest): publishCatalogueDigest(digest, now: now)
        case .brokerMessage(let payload, let node): send(.brokers, payload, to: node)
        case .queryMessage(let payload, let node): send(.queries, payload, to: node)
        case .queried(let counts): cluster?.questions.counts.asked.add(counts)
        }
    }

    mutating func drainDirectives() -> [GatewayDirective] {
        defer { directives = [] }
        return directives
    }

    /// Writes a line to the log.
    mutating func report(_ severity: Report.Severity, _ text: String) {
        directives.append(.report(Report(severity, text)))
    }

    /// `true` if everything that was submitted is durable and nothing is being written.
    package var isQuiet: Bool { !commits.isWriting && intake.isEmpty && commits.changedProgress.isEmpty }

    /// Requests one tick at the earliest moment that any part waits for.
    mutating func announceWake(now: MonotonicInstant) {
        if let announced = announcedWake, announced <= now { announcedWake = nil }
        var earliest = (cluster?.wake).orEarlier(holds.wake).orEarlier(maintenance.wake)
        earliest = earliest.orEarlier(intake.tickets.nextDeadline)
        for index in sinks.indices { earliest = earliest.orEarlier(sinks[index].wake) }
        if !commits.isWriting { earliest = earliest.orEarlier(nextCut) }
        guard let next = earliest, next != announcedWake else { return }
        announcedWake = next
        directives.append(.wake(at: next))
    }
}
