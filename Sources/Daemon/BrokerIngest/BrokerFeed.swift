import Decoders
import Devices
import Environment
import GatewayCore
import GatewayLog
import GatewayRuntime
import GatewaySetup
import LogFormat
import MQTTLink
import MQTTSession
import Model
import RingLog
import SharedFeeds
import Synchronization
import TOMLConfiguration

/// Processes the batches of one broker's link: finds the devices of each message, decodes it, and submits all readings to the core at once. A batch
/// ends when it is durable, and the link then acknowledges its messages.
actor BrokerFeed {
    private let broker: String
    private var routes: [BrokerRoute]
    private var router: TopicRouter
    private let roster: DeviceRegistry
    private let directory: DeviceDirectory
    private let gateway: GatewayActor
    private let clock: any Environment.Clock
    /// The prefix of the topics that this gateway publishes. A wide filter would return them.
    private let ownTopics: String
    private let discovered: @Sendable (Discovery.Find) -> Void
    private let log: LimitedLog
    private let sessionLoss = Mutex<Task<Void, Never>?>(nil)
    private let hasReconnected = Atomic(false)
    private var sparkplug = SparkplugHost()
    private let discoveryLinks: DiscoveryLinks?
    private let site: SiteFeed?
    /// Messages that were stored although they may be redeliveries.
    nonisolated let possibleDuplicates = Atomic(0)
    /// `nil` if no other gateway may read this broker.
    private nonisolated let reader: SharedReader?
    /// Batches that are being processed, those taken over from other gateways included.
    private var deliveries = 0
    private var hasWaitedForAnnouncements = false
    /// Enough for a second connection to the broker, and its retained messages.
    private static let announcementWait = Duration.seconds(2)
    private var waitingForEnd: [CheckedContinuation<Void, Never>] = []

    init(
        broker: String, routes: [BrokerRoute], roster: DeviceRegistry, directory: DeviceDirectory,
        gateway: GatewayActor,
        clock: any Environment.Clock, ownTopics: String, log: LimitedLog, reader: SharedReader?,
        discoveryLinks: DiscoveryLinks? = nil, site: SiteFeed? = nil,
        discovered: @escaping @Sendable (Discovery.Find) -> Void
    ) {
        self.broker = broker
        self.routes = routes
        router = TopicRouter(routes: routes.map(\.topic), roster: roster)
        self.roster = roster
        self.directory = directory
        self.gateway = gateway
        self.clock = clock
        self.ownTopics = ownTopics
        self.log = log
        self.reader = reader
        self.discoveryLinks = discoveryLinks
        self.site = site
        self.discovered = discovered
    }

    /// The broker has lost the session, so its message ids begin anew. Takes effect before the next batch, and is stored even if none
    /// follows, as the next process will find the new session present.
    nonisolated func sessionLost() {
        sessionLoss.withLock { $0 = Task { [gateway, broker] in await gateway.handle(.sessionLost(broker)) } }
    }

    /// Messages may have been missed. Takes effect before the next batch.
    nonisolated func reconnected() { hasReconnected.store(true, ordering: .releasing) }

    /// Replaces the routes for the next batch.
    func setRoutes(_ routes: [BrokerRoute]) {
        self.routes = routes
        router = TopicRouter(routes: routes.map(\.topic), roster: roster)
    }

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
        if hasReconnected.exchange(false, ordering: .acquiring) { sparkplug.reconnected() }
        await waitForAnnouncements(batch)
        let stored = await findStored(batch)
        var work = BatchWork(messages: batch.messages.count)
        var claims: [Claim] = []
        claims.reserveCapacity(batch.messages.count)
        let hasLostAddress = site?.holders.isFormer(broker) ?? false
        for (index, inbound) in batch.messages.enumerated() {
            if inbound.isFurtherCopy || isAnnouncement(inbound.message.topic) { continue }
            // Routes and Sparkplug's births read the payload before any device does.
            if directory.crashGuard.isSetAside(inbound.message) {
                reject(.setAside(inbound.message), of: Ledger.unrouted, &work)
                continue
            }
            let slot = directory.crashGuard.begin(inbound.message)
            defer { directory.crashGuard.end(slot) }
            let routing = router.route(inbound.message)
            // The sensor has said `Online` at the new broker long before the old one misses it.
            if stored.contains(index) || hasLostAddress && inbound.message.hasWillPayload {
                work.countDuplicate(routing.targets.first?.device ?? Ledger.unrouted)
                continue
            }
            for rejection in routing.rejections {
                reject(rejection, of: Ledger.unrouted, &work)
                directory.noteUnrouted(inbound.message, rejection, clock: clock)
            }
            for target in routing.targets {
                claims.append(Claim(place: index, device: target.device, route: routes[target.route]))
                guard routes[target.route].kind == .sparkplug else { continue }
                let (decoder, request) = sparkplug.receive(inbound.message, now: clock.now, wall: clock.stamp.wall)
                claims[claims.count - 1].decoder = decoder
                if let request { discoveryLinks?.send(request, to: broker) }
                claims += deaths(after: claims[claims.count - 1])
            }
        }
        let share = await share(claims, batch)
        let now = (monotonic: clock.now, stamp: clock.stamp)
        for claim in share.claims {
            add(
                batch.messages[claim.place], at: claim.place, for: claim.device, claim.route, claim.decoder,
                now: now, &work)
        }
        await decode(&work)
        await commit(work, batch, leaving: share.stoodBy)
        if let taken = share.taken { await reader?.finished(taken) }
        return true
    }

    /// The devices that have died with a Sparkplug node. After a restart they are known only by their names.
    private func deaths(after node: Claim) -> [Claim] {
        var devices = Set(sparkplug.takeDeaths().flatMap { router.route($0).targets.map(\.device) })
        if sparkplug.lacksDevices {
            let prefix = node.device.rawValue + "/"
            devices.formUnion(
                directory.all.filter { $0.entry.pattern == node.route.device.id && $0.id.rawValue.hasPrefix(prefix) }
                    .map(\.id))
        }
        return devices.subtracting([node.device]).sorted().map {
            Claim(place: node.place, device: $0, route: node.route, decoder: SparkplugHost.offline)
        }
    }

    /// Processes messages that another gateway should have processed. They have been acknowledged already.
    func takeOver(_ taken: BatchID, _ messages: [SharedReader.Shared]) async {
        begin()
        defer { end() }
        var work = BatchWork(messages: messages.count)
        let now = (monotonic: clock.now, stamp: clock.stamp)
        for (index, message) in messages.enumerated() {
            // A reload may have removed the route, but the message was acknowledged when it existed.
            let standby = message.payload
            add(standby.inbound, at: index, for: standby.device, standby.route, standby.decoder, now: now, &work)
        }
        await decode(&work)
        let entries = work.readings.flatMap([Entry].init(message:))
        if !entries.isEmpty || !work.counts.isEmpty {
            await gateway.commit(Submission(entries: entries, counts: work.counts, window: .zero))
        }
        await reader?.finished(taken)
    }

    /// Topics are subscribed before their announcements are saved. After a crash in between, the broker's queue has messages of devices that are
    /// unknown until the retained announcements have arrived again.
    private func waitForAnnouncements(_ batch: LinkBatch) async {
        guard !hasWaitedForAnnouncements, discoveryLinks?.hasCatalogs(at: broker) ?? false else { return }
        let isUnknown = batch.messages.contains { inbound in
            guard inbound.isQueued, !directory.crashGuard.isSetAside(inbound.message) else { return false }
            let slot = directory.crashGuard.begin(inbound.message)
            defer { directory.crashGuard.end(slot) }
            return router.route(inbound.message).rejections.contains { $0.reason == .unknownTopic }
        }
        guard isUnknown else { return }
        hasWaitedForAnnouncements = true
        try? await clock.sleep(for: Self.announcementWait)
    }

    private func begin() { deliveries += 1 }

    private func end() {
        deliveries -= 1
        guard deliveries == 0 else { return }
        for waiter in waitingForEnd { waiter.resume() }
        waitingForEnd.removeAll()
    }

    /// One message for one device.
    private struct Claim {
        let place: Int
        let device: DeviceID
        let route: BrokerRoute
        /// For formats in which earlier messages say how to read this one.
        var decoder: (any Decoder)?
    }

    /// `true` for topics that this gateway or another one of its cluster publishes.
    private func isAnnouncement(_ topic: String) -> Bool {
        if topic.hasPrefix(ownTopics) || site?.isOwnTopic(topic) ?? false { return true }
        guard let reader, topic.hasPrefix("covey/") else { return false }
        let rest = topic.dropFirst("covey/".count)
        return reader.isForeign(String(rest.prefix { $0 != "/" }))
    }

    /// Selects the claims that this gateway processes, and the messages that other gateways process completely.
    private func share(
        _ claims: [Claim], _ batch: LinkBatch
    ) async -> (claims: [Claim], stoodBy: Set<Int>, taken: BatchID?) {
        guard let reader else { return (claims, [], nil) }
        // Retained messages are no readings. Each gateway rejects and counts its own.
        let shared = claims.indices.filter { !batch.messages[claims[$0].place].message.isRetained }
        guard !shared.isEmpty else { return (claims, [], nil) }
        let admission = await reader.admit(shared.map { message(claims[$0], batch) })
        var others: Set<Int> = []
        for (index, decision) in zip(shared, admission.decisions) where decision != .process { others.insert(index) }
        let taken = claims.indices.filter { !others.contains($0) }.map { claims[$0] }
        let stoodBy = Set(others.map { claims[$0].place }).subtracting(taken.map(\.place))
        for device in Set(others.map { claims[$0].device }) {
            await directory[device]?.device.activeOnPeer(now: clock.now)
        }
        return (taken, stoodBy, admission.taken)
    }

    private func message(_ claim: Claim, _ batch: LinkBatch) -> SharedReader.Shared {
        let inbound = batch.messages[claim.place]
        let message = inbound.message
        return SharedReader.Shared(
            route: claim.route.shared, topic: message.topic.stableHash, hash: message.deliveryHash,
            bytes: message.topic.utf8.count + message.payload.count, arrival: inbound.arrival,
            messageID: inbound.messageID, isRedelivery: inbound.isRedelivery, wasInFlight: inbound.wasInFlight,
            isQueued: inbound.isQueued,
            payload: StandbyMessage(inbound: inbound, device: claim.device, route: claim.route, decoder: claim.decoder))
    }

    private func add(
        _ inbound: InboundMessage, at place: Int, for device: DeviceID, _ route: BrokerRoute, _ decoder: (any Decoder)?,
        now: (monotonic: MonotonicInstant, stamp: Stamp), _ work: inout BatchWork
    ) {
        guard inbound.oversize == 0 else {
            let detail =
                "\(inbound.message.topic): \(inbound.oversize) bytes, at most \(Limits.payloadBytes) are taken"
            return reject(Rejection(.tooLarge, detail), of: device, &work)
        }
        let age = Microseconds(inbound.arrival.duration(to: now.monotonic).nanoseconds / 1000)
        let message = RoutedMessage(
            message: inbound.message, decoder: decoder ?? route.decoder,
            stamp: now.stamp.earlier(by: age),
            isQueued: inbound.isQueued, rules: route.device.rules)
        work.add(message, at: place, for: device, configured: route.device)
    }

    /// The indexes of messages that are stored already.
    private func findStored(_ batch: LinkBatch) async -> Set<Int> {
        var suspects = StoredMessages()
        for (place, inbound) in batch.messages.enumerated() {
            suspects.add(
                at: place, messageID: inbound.messageID, qos: inbound.qos, isRedelivery: inbound.isRedelivery,
                isQueued: inbound.isQueued, hasRestartedID: inbound.hasRestartedID,
                hash: { inbound.message.deliveryHash })
        }
        guard !suspects.isEmpty else { return [] }
        let (broker, found) = (broker, suspects)
        let answer = await gateway.read { core in
            found.find(
                redeliveries: { core.redeliveries(broker: broker, $0, areLast: $1) },
                replays: { core.replays(broker: broker, $0, evidence: $1) })
        }
        if !answer.doubtful.isEmpty { possibleDuplicates.add(answer.doubtful.count, ordering: .relaxed) }
        return Set(answer.stored)
    }

    /// Calls the actor of each device once, however many messages it has in the batch.
    private func decode(_ work: inout BatchWork) async {
        for share in work.shares {
            let now = clock.now
            let (entry, isNew) = directory.findOrMake(share.device, share.configured, now: now)
            if isNew { discovered(Discovery.Find(device: share.device, pattern: share.configured.id)) }
            let outcome = await entry.device.process(share.messages, now: now)
            work.complete(share, outcome)
            log.device(share.device, outcome)
        }
    }

    /// - Parameter others: The indexes of messages that other gateways process. They get no marks here.
    private func commit(_ work: BatchWork, _ batch: LinkBatch, leaving others: Set<Int>) async {
        let (broker, readings, counts) = (broker, work.readings, work.counts)
        let marks = batch.messages.map { ($0.messageID, $0.message.deliveryHash, $0.qos) }
        await gateway.commit { core in
            let session = core.session(of: broker)
            var entries: [Entry] = []
            entries.reserveCapacity(marks.count)
            for (index, (id, hash, qos)) in marks.enumerated() {
                // QoS 0 has no acknowledgements, and so no redeliveries.
                let mark =
                    qos > 0 && !others.contains(index) ? DeliveryMark(session: session, message: id, hash: hash) : nil
                if !readings[index].isEmpty || mark != nil { entries.append(readings[index], mark: mark) }
            }
            return Submission(entries: entries, counts: counts, window: .zero)
        }
    }

    private func reject(_ rejection: Rejection, of device: DeviceID, _ work: inout BatchWork) {
        var counts = StreamCounts()
        counts.received = 1
        counts.rejected.add(1, for: rejection.reason.rawValue)
        work.counts.append((device, counts))
        log.rejection(of: device, rejection)
    }
}
