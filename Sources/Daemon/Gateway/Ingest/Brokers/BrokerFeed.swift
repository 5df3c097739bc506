import Decoders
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

/// Processes the batches of one broker's link: finds the devices of each message, decodes it, and submits all readings
/// to the core at once. A batch ends when it is durable, and the link then acknowledges its messages.
actor BrokerFeed {
    private let broker: String
    /// The name under which the core keeps the marks of the session.
    private let session: String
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
    private var senders: SenderNews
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
        self.routes = routes
        router = TopicRouter(routes: routes.map(\.topic), roster: roster)
        senders = SenderNews(routes: routes, directory: directory)
        self.roster = roster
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
    func setRoutes(_ routes: [BrokerRoute]) {
        self.routes = routes
        router = TopicRouter(routes: routes.map(\.topic), roster: roster)
        senders.setRoutes(routes)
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
        if hasReconnected.exchange(false, ordering: .acquiring) { await noteMissedMessages() }
        await waitForAnnouncements(batch)
        let usesStamps = batch.messages.contains { $0.stamp != nil } ? await reader.usesStamps : false
        let stored = await findStored(batch, usesStamps: usesStamps)
        var work = BatchWork(messages: batch.messages.count)
        let times = await times(of: batch)
        noteRun(of: batch, times: times)
        let found = route(batch, times: times, stored: stored, usesStamps: usesStamps, &work)
        let share = await share(found.claims, usesStamps: usesStamps, &work)
        await reader.received(times)
        for (place, rejection) in found.rejections where !share.repeated.contains(place) {
            reject(rejection, of: Ledger.unrouted, &work)
            directory.noteUnrouted(batch.messages[place].message, rejection, clock: clock)
        }
        let series = share.claims.contains { !$0.readers.isEmpty } ? await twins.seriesInUse() : nil
        for claim in share.claims { add(claim, at: claim.place, series: series, &work) }
        await decode(&work)
        await commit(work, batch, leaving: share.stoodBy, usesStamps: usesStamps)
        if let taken = share.taken { await reader.finished(taken) }
        return true
    }

    private func noteMissedMessages() async {
        sparkplug.reconnected()
        guard reader.isShared else { return }
        let now: Microseconds = clock.timestamp.uptime
        let patterns: Set<String> = Set(routes.filter(\.device.rules.mayDropValues).map(\.device.id))
        for (_, entry) in directory.all where patterns.contains(entry.pattern) {
            await entry.device.leaveToPeer(topic: nil, at: now)
        }
    }

    private func times(of batch: LinkBatch) async -> [MessageTime] {
        let needsAnchors = batch.messages.contains { ($0.stamp ?? $0.retainedStamp).map { $0.age == nil } ?? false }
        let anchors = needsAnchors ? await gateway.read { $0.ring.clock.anchors } : []
        return MessageTime.all(of: batch, now: clock.now, timestamp: clock.timestamp, anchors: anchors)
    }

    /// A stamp says since when its broker has counted the topic. A queued one may be of an earlier run.
    private func noteRun(of batch: LinkBatch, times: [MessageTime]) {
        var earliest: Timestamp?
        for (index, time) in times.enumerated() where time.delay != nil && !batch.messages[index].isQueued {
            guard let stamp: BrokerStamp = batch.messages[index].stamp?.stamp else { continue }
            let counted: Int64 = max(0, stamp.uptime * 1000 - Int64(clamping: stamp.birth))
            let since: Timestamp = time.timestamp.earlier(by: Microseconds(counted))
            if earliest.map({ since.uptime < $0.uptime }) ?? true { earliest = since }
        }
        guard let earliest, !hasReconnected.load(ordering: .acquiring) else { return }
        // The times of two messages of one topic differ by a rounding error.
        runningSince.withLock {
            if $0.map({ earliest.uptime.rawValue + 1_000_000 < $0.uptime.rawValue }) ?? true { $0 = earliest }
        }
    }

    /// Finds the routes and devices of the messages.
    private func route(
        _ batch: LinkBatch, times: [MessageTime], stored: Set<Int>, usesStamps: Bool, _ work: inout BatchWork
    ) -> (claims: [Claim], rejections: [(place: Int, rejection: Rejection)]) {
        var claims: [Claim] = []
        claims.reserveCapacity(batch.messages.count)
        var rejections: [(place: Int, rejection: Rejection)] = []
        let hasLostAddress = site?.holders.isFormer(broker) ?? false
        for (index, inbound) in batch.messages.enumerated() {
            if isAnnouncement(inbound.message.topic) { continue }
            let isStamped = usesStamps && inbound.stamp != nil
            func claim(_ route: Int, for device: DeviceID?) -> Claim {
                Claim(inbound: inbound, place: index, time: times[index], route: routes[route], device: device)
            }
            func claimStamp(on routes: [Int]) {
                if isStamped { claims += routes.map { claim($0, for: nil) } }
            }
            if inbound.isFurtherCopy, !isStamped || !mayRepeat(inbound.message) { continue }
            // Routes and Sparkplug's births read the payload before any device does.
            if directory.crashGuard.isSetAside(inbound.message) {
                reject(.setAside(inbound.message), of: Ledger.unrouted, &work)
                claimStamp(on: router.routes(matching: inbound.message.topic))
                continue
            }
            let slot = directory.crashGuard.begin(inbound.message)
            defer { directory.crashGuard.end(slot) }
            let routing = router.route(inbound.message)
            claimStamp(on: routing.idleRoutes)
            senders.observe(inbound.message, routing, time: times[index], isOutdated: hasLostAddress)
            // The sensor has said `Online` at the new broker long before the old one misses it.
            if stored.contains(index) || hasLostAddress && inbound.message.hasWillPayload {
                work.countDuplicate(routing.targets.first?.device ?? Ledger.unrouted)
                claimStamp(on: routing.targets.map(\.route))
                continue
            }
            for rejection in routing.rejections where !inbound.isFurtherCopy { rejections.append((index, rejection)) }
            let firstClaim = claims.count
            defer {
                if routing.targets.count + routing.furtherTargets.count > 1 {
                    addReaders(routing, to: &claims[firstClaim...])
                }
            }
            for target in routing.targets {
                claims.append(claim(target.route, for: target.device))
                guard routes[target.route].kind == .sparkplug else { continue }
                let (decoder, request) = sparkplug.receive(inbound.message, now: clock.now, wall: clock.timestamp.wall)
                claims[claims.count - 1].decoder = decoder
                if let request { discoveryLinks?.send(request, to: broker) }
                let deaths = deaths(after: target.device, on: routes[target.route])
                if inbound.stamp != nil {
                    claims[claims.count - 1].deaths = deaths
                    continue
                }
                for device in deaths {
                    claims.append(claim(target.route, for: device))
                    claims[claims.count - 1].decoder = SparkplugHost.offline
                }
            }
        }
        return (claims, rejections)
    }

    /// Gives the claims of one message the entries that read it, unless all of those are equally specific. The claims
    /// stay as they are, because gateways with other entries must agree on the route that carries a device's message.
    private func addReaders(_ routing: TopicRouter.Routing, to claims: inout ArraySlice<Claim>) {
        let readers = routes.readers(of: routing) { device in claims.first { $0.device == device }?.decoder }
        for target in routing.targets where MessageOverlap.concerns(target.device, among: readers) {
            if let index = claims.firstIndex(where: { $0.device == target.device }) { claims[index].readers = readers }
        }
    }

    /// A copy for an overlapping filter is the only one if the first filter was added later, so its stamp decides.
    /// That is not possible for messages whose routing has effects.
    private func mayRepeat(_ message: Message) -> Bool {
        !directory.crashGuard.isSetAside(message)
            && !router.routes(matching: message.topic).contains { routes[$0].kind == .sparkplug }
    }

    /// The devices that have died with a Sparkplug node. After a restart they are known only by their names.
    private func deaths(after node: DeviceID, on route: BrokerRoute) -> [DeviceID] {
        var devices = Set(sparkplug.takeDeaths().flatMap { router.route($0).targets.map(\.device) })
        if sparkplug.lacksDevices {
            let prefix = node.rawValue + "/"
            devices.formUnion(
                directory.all.filter { $0.entry.pattern == route.device.id && $0.id.rawValue.hasPrefix(prefix) }.map(
                    \.id))
        }
        return devices.subtracting([node]).sorted()
    }

    /// Processes messages that another gateway should have processed.
    func takeOver(_ taken: BatchID, _ messages: [SharedMessage]) async {
        begin()
        defer { end() }
        var work = BatchWork(messages: messages.count)
        // A reload may have removed the route, but the message has arrived when it existed.
        let now: Microseconds = clock.timestamp.uptime
        let claims: [Claim] = messages.map { $0.payload(as: Claim.self) }
        let series = claims.contains { !$0.readers.isEmpty } ? await twins.seriesInUse() : nil
        for (index, claim) in claims.enumerated() {
            add(claim, at: index, takenOverAt: now, series: series, &work)
        }
        await decode(&work)
        let entries = work.entries(of: reader.key) { _ in nil }
        if !entries.isEmpty || !work.counts.isEmpty {
            await gateway.commit(Submission(entries: entries, counts: work.counts, window: .zero))
        }
        await reader.finished(taken)
    }

    /// Topics are subscribed before their announcements are saved. After a crash in between, the broker's queue has
    /// messages of devices that are unknown until the retained announcements have arrived again.
    private func waitForAnnouncements(_ batch: LinkBatch) async {
        if let announcementDeadline, announcementDeadline <= clock.now { return }
        guard discoveryLinks?.discoversDevices(at: broker) ?? false else { return }
        var unknown = batch.messages.filter { $0.isQueued && isUnknown($0.message) }.map(\.message)
        guard !unknown.isEmpty else { return }
        let end = announcementDeadline ?? clock.now.advanced(by: Self.announcementWait)
        announcementDeadline = end
        while !unknown.isEmpty, clock.now < end {
            do { try await clock.sleep(for: .milliseconds(200)) } catch { return }
            unknown = unknown.filter(isUnknown)
        }
    }

    private func isUnknown(_ message: Message) -> Bool {
        guard !directory.crashGuard.isSetAside(message) else { return false }
        let slot = directory.crashGuard.begin(message)
        defer { directory.crashGuard.end(slot) }
        return router.route(message).rejections.contains { $0.reason == .unknownTopic }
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

    /// The part of a batch that this gateway processes. Messages are given by their indexes.
    private struct Share {
        var claims: [Claim]
        /// Other gateways process them completely.
        var stoodBy: Set<Int> = []
        /// This gateway has stored them before.
        var repeated: Set<Int> = []
        var taken: BatchID?
    }

    private func share(_ claims: [Claim], usesStamps: Bool, _ work: inout BatchWork) async -> Share {
        // Retained messages are no readings. Each gateway rejects and counts its own.
        let offered = claims.indices.filter { index in
            !claims[index].inbound.message.isRetained
                && (sharesGuesses || usesStamps && claims[index].inbound.stamp != nil)
        }
        guard !offered.isEmpty else { return Share(claims: claims) }
        let admission = await reader.admit(
            offered.map { claims[$0].shared(isCompared: reader.isShared, usesStamps: usesStamps) },
            usesStamps: usesStamps)
        var share = Share(claims: claims, taken: admission.taken)
        var others: Set<Int> = []
        var devicesOnPeers: Set<DeviceID> = []
        for (index, decision) in zip(offered, admission.decisions) where decision != .process {
            let claim = claims[index]
            others.insert(index)
            if claim.inbound.isFurtherCopy { continue }
            if decision == .duplicate, claim.inbound.stamp != nil, claim.inbound.isRedelivery || !reader.isShared {
                if share.repeated.insert(claim.place).inserted { work.countDuplicate(claim.device ?? Ledger.unrouted) }
            } else if reader.isShared, !claim.route.topic.isImplied || claim.inbound.message.presence == nil {
                devicesOnPeers.formUnion(claim.deaths + [claim.device].compactMap(\.self))
                let mayDropValues =
                    claim.route.device.rules.mayDropValues || claim.readers.contains(where: \.rules.mayDropValues)
                guard let device: DeviceID = claim.device, mayDropValues else { continue }
                work.peerMessages.append(
                    BatchWork.PeerMessage(
                        device: device, topic: claim.inbound.message.topic, uptime: claim.time.timestamp.uptime))
            }
        }
        guard !others.isEmpty else { return share }
        share.claims = claims.indices.filter { !others.contains($0) }.map { claims[$0] }
        share.stoodBy = Set(others.map { claims[$0].place }).subtracting(share.claims.map(\.place))
        for device in devicesOnPeers { await directory[device]?.device.activeOnPeer(now: clock.now) }
        return share
    }

    /// - Parameter series: It is needed only for a claim with several readers.
    private func add(
        _ claim: Claim, at place: Int, takenOverAt: Microseconds? = nil, series: SeriesInUse?, _ work: inout BatchWork
    ) {
        if let mark = claim.mark { work.stamps[place].append(mark) }
        guard let device = claim.device else { return }
        let inbound = claim.inbound
        let route = claim.route
        guard inbound.oversize == 0 else {
            let detail =
                "\(inbound.message.topic): \(inbound.oversize) bytes, at most \(Limits.payloadBytes) are taken"
            return reject(Rejection(.tooLarge, detail), of: device, &work)
        }
        func add(for device: DeviceID, _ decoder: any Decoder, part: MessageOverlap.Part? = nil) {
            var message = RoutedMessage(
                message: inbound.message, decoder: decoder, timestamp: claim.time.timestamp,
                isQueued: claim.time.isQueued,
                delay: claim.time.delay, rules: part?.rules ?? route.device.rules)
            message.isStoredElsewhere = part?.isStoredElsewhere
            message.isImplied = route.topic.isImplied
            message.mayBeReplay = senders.replay.mayInclude(inbound.message, at: claim.time.timestamp.uptime)
            message.bornAt = senders.takeBirth(of: device)
            message.takenOverAt = takenOverAt
            message.retainedSince = claim.time.retainedSince
            work.add(message, at: place, for: device, on: route)
        }
        if let series, !claim.readers.isEmpty {
            let slot = directory.crashGuard.begin(inbound.message)
            let overlap = MessageOverlap(inbound.message, readers: claim.readers, device: device, series: series)
            directory.crashGuard.end(slot)
            for part in overlap.parts { add(for: device, part.decoded, part: part) }
            work.twins += overlap.twins
        } else {
            add(for: device, claim.decoder ?? route.decoder)
        }
        for device in claim.deaths { add(for: device, SparkplugHost.offline) }
    }

    /// The indexes of messages that seem to be stored already. Stamps need no such guess.
    private func findStored(_ batch: LinkBatch, usesStamps: Bool) async -> Set<Int> {
        var suspects = StoredMessages()
        for place in batch.messages.indices where !usesStamps || batch.messages[place].stamp == nil {
            let inbound: InboundMessage = batch.messages[place]
            suspects.add(
                at: place, messageID: inbound.messageID, qos: inbound.qos, isRedelivery: inbound.isRedelivery,
                isQueued: inbound.isQueued, hasRestartedID: inbound.hasRestartedID,
                hash: { inbound.message.deliveryHash })
        }
        guard !suspects.isEmpty else { return [] }
        let (broker, found) = (session, suspects)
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
        let devices: [Device] = work.shares.map { share in
            if let known: DeviceDirectory.Entry = directory[share.device] { return known.device }
            let (entry, isNew) = directory.findOrMake(share.device, share.route.device, now: clock.now)
            if isNew { discovered(Discovery.Find(device: share.device, pattern: share.route.device.id)) }
            return entry.device
        }
        if !work.twins.isEmpty { await twins.report(work.twins) }
        // A device that this batch has made needs them too, as one may lie between two of its own messages.
        for message in work.peerMessages {
            await directory[message.device]?.device.leaveToPeer(topic: message.topic, at: message.uptime)
        }
        for (share, device) in zip(work.shares, devices) {
            let outcome = await device.process(share.messages, now: clock.now) { [gateway, twins] in
                await gateway.read { StoredDevice(device.id, in: $0, includingCopies: true) }.noting(twins.users)
            }
            work.complete(share, outcome)
            log.device(share.device, outcome)
        }
    }

    /// - Parameter others: The indexes of messages that other gateways process. They get no marks here.
    private func commit(_ work: BatchWork, _ batch: LinkBatch, leaving others: Set<Int>, usesStamps: Bool) async {
        let marks: [(id: UInt16, hash: UInt64)?] = batch.messages.indices.map { index in
            // QoS 0 has no acknowledgements, and so no redeliveries.
            guard !usesStamps || batch.messages[index].stamp == nil, batch.messages[index].qos > 0,
                !others.contains(index)
            else { return nil }
            return (batch.messages[index].messageID, batch.messages[index].message.deliveryHash)
        }
        await gateway.commit { [broker = session, name = reader.key] core in
            let session = core.session(of: broker)
            let entries = work.entries(of: name) {
                marks[$0].map { DeliveryMark(session: session, message: $0.id, hash: $0.hash) }
            }
            return Submission(entries: entries, counts: work.counts, window: .zero)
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
