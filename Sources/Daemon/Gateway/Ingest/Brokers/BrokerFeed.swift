import Batches
import Devices
import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import LogFormat
import MQTTLink
import MQTTSession
import Model
import RingLog
import SharedFeeds
import Synchronization
import TOMLConfiguration

/// Takes each batch of one broker's link through the steps of its ``BatchPlan``, and does the waiting between them. A
/// batch ends when it is durable, and the link then acknowledges its messages.
actor BrokerFeed {
    private let broker: String
    /// The name under which the core keeps the marks of the session.
    private let session: String
    private var planner: BatchPlanner
    private let directory: DeviceDirectory
    private let gateway: GatewayActor
    private let clock: any Environment.Clock
    /// The prefix of the topics that this gateway publishes. A wide filter would return them.
    private let ownTopics: String
    private let discovered: @Sendable (Discovery.Find) -> Void
    private let log: LimitedLog
    private let sessionLoss = Mutex<Task<Void, Never>?>(nil)
    private let hasReconnected = Atomic(false)
    /// A time since which the broker has run, by the stamps of this connection; `nil` if there was none.
    nonisolated let runningSince: Mutex<Timestamp?> = Mutex(nil)
    private let discoveryLinks: DiscoveryLinks?
    private let site: SiteFeed?
    private let twins: TwinWatch
    /// Messages that were stored although they may be redeliveries.
    nonisolated let possibleDuplicates = Atomic(0)
    private nonisolated let reader: SharedReader
    /// `true` if other gateways may process messages without stamps.
    private let sharesGuesses: Bool
    /// Batches that are being processed, those taken over from other gateways included.
    private var deliveries = 0
    /// Set when the first batch waits for announcements. No batch waits beyond it.
    private var announcementDeadline: MonotonicInstant?
    /// Enough for a second connection to the broker, and its retained messages.
    /// It is used up only if a queued message belongs to no device at all.
    private static let announcementWait = Duration.seconds(10)
    private var waitingForEnd: [CheckedContinuation<Void, Never>] = []

    /// - Parameter formerClient: The client id, if the link reads a ``FormerSession``.
    init(
        broker: String, formerClient: String? = nil, routes: [BrokerRoute], roster: DeviceRegistry,
        directory: DeviceDirectory,
        gateway: GatewayActor,
        clock: any Environment.Clock, ownTopics: String, log: LimitedLog, reader: SharedReader, twins: TwinWatch,
        discoveryLinks: DiscoveryLinks? = nil, site: SiteFeed? = nil,
        discovered: @escaping @Sendable (Discovery.Find) -> Void
    ) {
        self.broker = broker
        // A former session has message ids of its own.
        session = formerClient.map { "\(reader.key)/\($0)" } ?? reader.key
        planner = BatchPlanner(routes: routes, roster: roster, crashGuard: directory.crashGuard)
        self.directory = directory
        self.gateway = gateway
        self.clock = clock
        self.ownTopics = ownTopics
        self.log = log
        self.reader = reader
        // No other gateway has the reports about a former session.
        sharesGuesses = reader.isShared && formerClient == nil
        self.discoveryLinks = discoveryLinks
        self.site = site
        self.twins = twins
        self.discovered = discovered
    }

    /// The broker has lost the session, so its message ids begin anew. Takes effect before the next batch, and is
    /// stored even if none follows, as the next process will find the new session present.
    nonisolated func sessionLost() {
        sessionLoss.withLock { $0 = Task { [gateway, session] in await gateway.handle(.sessionLost(session)) } }
    }

    /// Messages may have been missed. Takes effect before the next batch.
    nonisolated func reconnected() {
        runningSince.withLock { $0 = nil }
        hasReconnected.store(true, ordering: .releasing)
    }

    /// Replaces the routes for the next batch.
    func setRoutes(_ routes: [BrokerRoute]) { planner.setRoutes(routes) }

    /// Returns when no batch is being processed, so that earlier routes are no longer in use.
    func waitUntilIdle() async {
        guard deliveries > 0 else { return }
        await withCheckedContinuation { waitingForEnd.append($0) }
    }

    /// Returns `true` once every message of the batch is durable or counted, or is left to another gateway.
    func deliver(_ batch: LinkBatch) async -> Bool {
        begin()
        defer { end() }
        await sessionLoss.withLock { $0.take() }?.value
        if hasReconnected.exchange(false, ordering: .acquiring) { await noteMissedMessages() }
        await waitForAnnouncements(batch)
        let usesStamps = batch.hasStamps ? await reader.usesStamps : false
        let stored = await findStored(batch, usesStamps: usesStamps)
        let times = await times(of: batch)
        noteRun(of: batch, times: times)
        var plan = planner.route(
            batch, times: times, stored: stored, usesStamps: usesStamps, in: surroundings)
        await perform(plan.takeDirectives())
        let taken = await share(&plan, usesStamps: usesStamps)
        await reader.received(times)
        await decode(&plan)
        await gateway.commit { [plan, session, broker = reader.key] core in
            plan.submission(session: core.session(of: session), broker: broker)
        }
        if let taken { await reader.finished(taken) }
        return true
    }

    private var surroundings: BatchPlanner.Surroundings {
        var surroundings = BatchPlanner.Surroundings(now: clock.now, wall: clock.timestamp.wall)
        surroundings.hasLostAddress = site?.holders.isFormer(broker) ?? false
        surroundings.isAnnouncement = isAnnouncement
        surroundings.devices = { [directory] in directory.elements }
        return surroundings
    }

    private func perform(_ directives: [BatchPlan.Directive]) async {
        for directive in directives {
            switch directive {
            case .request(let request): discoveryLinks?.send(request, to: broker)
            case .presence(let device, let isOnline): directory.setOnline(isOnline, device)
            case .report(let reports): directory.report(reports)
            case .rejected(let device, let rejection): log.rejection(of: device, rejection)
            case .unrouted(let message, let rejection): directory.noteUnrouted(message, rejection, clock: clock)
            case .activeOnPeer(let device): await directory[device]?.device.activeOnPeer(now: clock.now)
            }
        }
    }

    private func noteMissedMessages() async {
        planner.reconnected()
        guard reader.isShared else { return }
        let now = clock.timestamp.uptime
        let patterns = Set(planner.routes.filter(\.device.rules.mayDropValues).map(\.device.id))
        for (_, entry) in directory.all where patterns.contains(entry.pattern) {
            await entry.device.leaveToPeer(topic: nil, at: now)
        }
    }

    private func times(of batch: LinkBatch) async -> [MessageTime] {
        let needsAnchors = batch.messages.contains { $0.verifiedStamp.map { $0.age == nil } ?? false }
        let anchors = needsAnchors ? await gateway.read { $0.ring.clock.anchors } : []
        return MessageTime.all(of: batch, now: clock.now, timestamp: clock.timestamp, anchors: anchors)
    }

    private func noteRun(of batch: LinkBatch, times: [MessageTime]) {
        guard !hasReconnected.load(ordering: .acquiring) else { return }
        runningSince.withLock { $0 = batch.runningSince(times: times, known: $0) }
    }

    /// Processes messages that another gateway should have processed.
    func takeOver(_ taken: BatchID, _ messages: [SharedMessage]) async {
        begin()
        defer { end() }
        var plan = BatchPlan(takingOver: messages, at: clock.timestamp.uptime)
        await decode(&plan)
        let submission = plan.submission(session: nil, broker: reader.key)
        if !submission.entries.isEmpty || !submission.counts.isEmpty { await gateway.commit(submission) }
        await reader.finished(taken)
    }

    /// Topics are subscribed before their announcements are saved. After a crash in between, the broker's queue has
    /// messages of devices that are unknown until the retained announcements have arrived again.
    private func waitForAnnouncements(_ batch: LinkBatch) async {
        if let announcementDeadline, announcementDeadline <= clock.now { return }
        guard discoveryLinks?.discoversDevices(at: broker) ?? false else { return }
        var unknown = batch.messages.filter { $0.isQueued && planner.isUnknown($0.message) }.map(\.message)
        guard !unknown.isEmpty else { return }
        let end = announcementDeadline ?? clock.now.advanced(by: Self.announcementWait)
        announcementDeadline = end
        while !unknown.isEmpty, clock.now < end {
            do { try await clock.sleep(for: .milliseconds(200)) } catch { return }
            unknown = unknown.filter { planner.isUnknown($0) }
        }
    }

    private func begin() { deliveries += 1 }

    private func end() {
        deliveries -= 1
        guard deliveries == 0 else { return }
        for waiter in waitingForEnd { waiter.resume() }
        waitingForEnd.removeAll()
    }

    /// `true` for topics that this gateway or another one of its cluster publishes.
    private func isAnnouncement(_ topic: String) -> Bool {
        if topic.hasPrefix(ownTopics) || site?.isOwnTopic(topic) ?? false { return true }
        guard reader.isShared, topic.hasPrefix("covey/") else { return false }
        let rest = topic.dropFirst("covey/".count)
        return reader.isForeign(String(rest.prefix { $0 != "/" }))
    }

    /// Returns the id under which the reader expects the commit.
    private func share(_ plan: inout BatchPlan, usesStamps: Bool) async -> BatchID? {
        let offers = plan.offers(isShared: reader.isShared, sharesGuesses: sharesGuesses)
        guard !offers.isEmpty else { return nil }
        let admission = await reader.admit(offers, usesStamps: usesStamps)
        plan.share(by: admission.decisions, isShared: reader.isShared)
        return admission.taken
    }

    /// Returns the indexes of the messages that seem to be stored already.
    private func findStored(_ batch: LinkBatch, usesStamps: Bool) async -> Set<Int> {
        let suspects = batch.suspects(usesStamps: usesStamps)
        guard !suspects.isEmpty else { return [] }
        let answer = await gateway.read { [session] in suspects.find(in: $0, session: session) }
        if !answer.doubtful.isEmpty { possibleDuplicates.add(answer.doubtful.count, ordering: .relaxed) }
        return Set(answer.stored)
    }

    /// Calls the actor of each device once, however many messages it has in the batch.
    private func decode(_ plan: inout BatchPlan) async {
        let series = plan.hasOverlaps ? await twins.seriesInUse() : nil
        planner.assign(&plan, series: series)
        await perform(plan.takeDirectives())
        let devices = plan.shares.map { share in
            if let known = directory[share.device] { return known.device }
            let (entry, isNew) = directory.findOrMake(share.device, share.route.device, now: clock.now)
            if isNew { discovered(Discovery.Find(device: share.device, pattern: share.route.device.id)) }
            return entry.device
        }
        if !plan.twins.isEmpty { await twins.report(plan.twins) }
        // A device that this batch has made needs them too, as one may lie between two of its own messages.
        for message in plan.peerMessages {
            await directory[message.device]?.device.leaveToPeer(topic: message.topic, at: message.uptime)
        }
        let stored: @Sendable (DeviceID) async -> StoredDevice = { [gateway, twins] id in
            await gateway.read { StoredDevice(id, in: $0, includingCopies: true) }.noting(twins.users)
        }
        // Each share is freed while its messages are still in the processor's cache.
        var shares: [BatchPlan.Share] = plan.takeShares().reversed()
        for device in devices {
            let share = shares.removeLast()
            let outcome = await device.process(share.messages, now: clock.now, stored: stored)
            plan.complete(share, outcome)
            log.device(share.device, outcome)
        }
    }
}
