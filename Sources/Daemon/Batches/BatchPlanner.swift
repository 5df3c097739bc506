// Pure.
import Decoders
package import Devices
package import Environment
import GatewayCore
package import GatewaySetup
import LogFormat
package import MQTTLink
import MQTTSession
package import Model
import TOMLConfiguration

/// Makes a ``BatchPlan`` of each batch of one link, and keeps what earlier messages say about later ones.
package struct BatchPlanner: Sendable {
    /// What the routing needs to know of the gateway.
    package struct Surroundings {
        let now: MonotonicInstant
        let wall: UnixTime
        /// `true` at a broker that the senders have left.
        package var hasLostAddress: Bool = false
        /// Returns `true` for topics that this gateway or another one of its cluster publishes.
        package var isAnnouncement: (String) -> Bool = { _ in false }
        /// Returns the devices that exist, each with the id of its entry.
        package var devices: () -> [(id: DeviceID, pattern: String)] = { [] }

        package init(now: MonotonicInstant, wall: UnixTime) {
            self.now = now
            self.wall = wall
        }
    }

    package private(set) var routes: [BrokerRoute]
    private let roster: DeviceRegistry
    private let crashGuard: (any CrashGuard)?
    private var router: TopicRouter
    private var sparkplug: SparkplugHost = SparkplugHost()
    private var senders: SenderNews

    package init(routes: [BrokerRoute], roster: DeviceRegistry, crashGuard: (any CrashGuard)? = nil) {
        self.routes = routes
        self.roster = roster
        self.crashGuard = crashGuard
        router = TopicRouter(routes: routes.map(\.topic), roster: roster)
        senders = SenderNews(routes: routes)
    }

    /// Replaces the routes for the next batch.
    package mutating func setRoutes(_ routes: [BrokerRoute]) {
        self.routes = routes
        router = TopicRouter(routes: routes.map(\.topic), roster: roster)
        senders.setRoutes(routes)
    }

    /// Records that messages may have been missed.
    package mutating func reconnected() { sparkplug.reconnected() }

    /// Returns `true` if no route has the topic.
    package mutating func isUnknown(_ message: Message) -> Bool {
        guard !isSetAside(message) else { return false }
        let slot = crashGuard?.begin(message)
        defer { crashGuard?.end(slot) }
        return router.route(message).rejections.contains { $0.reason == .unknownTopic }
    }

    private func isSetAside(_ message: Message) -> Bool { crashGuard?.isSetAside(message) ?? false }

    // MARK: Routing

    /// Finds the routes and devices of the messages.
    ///
    /// - Parameter stored: The places of the messages that are stored already. See ``LinkBatch/suspects(usesStamps:)``.
    package mutating func route(
        _ batch: LinkBatch, times: [MessageTime], stored: Set<Int>, usesStamps: Bool, in surroundings: Surroundings
    ) -> BatchPlan {
        var plan = BatchPlan(batch.messages, usesStamps: usesStamps)
        plan.claims.reserveCapacity(batch.messages.count)
        let messages = batch.messages
        for place in messages.indices where !surroundings.isAnnouncement(messages[place].message.topic) {
            route(messages[place], at: place, time: times[place], isStored: stored.contains(place), surroundings, &plan)
        }
        return plan
    }

    private mutating func route(
        _ inbound: InboundMessage, at place: Int, time: MessageTime, isStored: Bool, _ surroundings: Surroundings,
        _ plan: inout BatchPlan
    ) {
        let isStamped = plan.usesStamps && inbound.stamp != nil
        let routes = routes
        func claim(_ route: Int, for device: DeviceID?) -> Claim {
            Claim(inbound, place: place, time: time, route: routes[route], device: device)
        }
        func claimStamp(on routes: [Int]) {
            if isStamped { plan.claims += routes.map { claim($0, for: nil) } }
        }
        if inbound.isFurtherCopy, !isStamped || !mayRepeat(inbound.message) { return }
        // Routes and Sparkplug's births read the payload before any device does.
        if isSetAside(inbound.message) {
            plan.reject(.setAside(inbound.message), of: Ledger.unrouted)
            return claimStamp(on: router.routes(matching: inbound.message.topic))
        }
        let slot = crashGuard?.begin(inbound.message)
        defer { crashGuard?.end(slot) }
        let routing = router.route(inbound.message)
        if !routing.idleRoutes.isEmpty { claimStamp(on: routing.idleRoutes) }
        senders.observe(inbound.message, routing, time: time, in: surroundings, &plan.directives)
        // The sensor has said `Online` at the new broker long before the old one misses it.
        if isStored || surroundings.hasLostAddress && inbound.message.hasWillPayload {
            plan.countDuplicate(routing.targets.first?.device ?? Ledger.unrouted)
            return claimStamp(on: routing.targets.map(\.route))
        }
        for rejection in routing.rejections where !inbound.isFurtherCopy { plan.unrouted.append((place, rejection)) }
        let firstClaim = plan.claims.count
        for target in routing.targets {
            plan.claims.append(claim(target.route, for: target.device))
            if routes[target.route].kind == .sparkplug { followSparkplug(of: target.device, surroundings, &plan) }
        }
        if routing.targets.count + routing.furtherTargets.count > 1 {
            addReaders(routing, to: &plan.claims[firstClaim...])
        }
    }

    /// Gives the last claim the decoder that knows the node's births, and adds the deaths that its message implies.
    private mutating func followSparkplug(of node: DeviceID, _ surroundings: Surroundings, _ plan: inout BatchPlan) {
        let claim = plan.claims.removeLast()
        let (decoder, request) = sparkplug.receive(
            claim.inbound.message, now: surroundings.now, wall: surroundings.wall)
        if let request { plan.directives.append(.request(request)) }
        let deaths = deaths(after: node, on: claim.route, surroundings)
        let isStamped = claim.inbound.stamp != nil
        plan.claims.append(claim.with(extras: Claim.Extras(decoder: decoder, deaths: isStamped ? deaths : [])))
        for device in deaths where !isStamped {
            plan.claims.append(claim.with(device: device, extras: Claim.Extras(decoder: SparkplugHost.offline)))
        }
    }

    /// Gives the claims of one message the entries that read it, unless all of those are equally specific. The claims
    /// stay as they are, because gateways with other entries must agree on the route that carries a device's message.
    private func addReaders(_ routing: TopicRouter.Routing, to claims: inout ArraySlice<Claim>) {
        let readers = routes.readers(of: routing) { device in claims.first { $0.device == device }?.extras?.decoder }
        for target in routing.targets where MessageOverlap.concerns(target.device, among: readers) {
            guard let index = claims.firstIndex(where: { $0.device == target.device }) else { continue }
            var extras = claims[index].extras ?? Claim.Extras()
            extras.readers = readers
            claims[index] = claims[index].with(extras: extras)
        }
    }

    /// A copy for an overlapping filter is the only one if the first filter was added later, so its stamp decides.
    /// That is not possible for messages whose routing has effects.
    private mutating func mayRepeat(_ message: Message) -> Bool {
        guard !isSetAside(message) else { return false }
        let matching = router.routes(matching: message.topic)
        return !matching.contains { routes[$0].kind == .sparkplug }
    }

    /// The devices that have died with a Sparkplug node. After a restart they are known only by their names.
    private mutating func deaths(after node: DeviceID, on route: BrokerRoute, _ surroundings: Surroundings)
        -> [DeviceID]
    {
        var devices: Set<DeviceID> = []
        for death in sparkplug.takeDeaths() { devices.formUnion(router.route(death).targets.map(\.device)) }
        if sparkplug.lacksDevices {
            let prefix = node.rawValue + "/"
            devices.formUnion(
                surroundings.devices().filter { $0.pattern == route.device.id && $0.id.rawValue.hasPrefix(prefix) }.map(
                    \.id))
        }
        return devices.subtracting([node]).sorted()
    }

    // MARK: Assigning

    /// Gives each device the messages that this gateway processes for it.
    ///
    /// - Parameter series: It is needed only if the plan ``BatchPlan/hasOverlaps``.
    package mutating func assign(_ plan: inout BatchPlan, series: SeriesInUse?) {
        plan.rejectUnrouted()
        plan.reserveShares()
        for claim in plan.claims { assign(claim, series: series, &plan) }
    }

    private mutating func assign(_ claim: Claim, series: SeriesInUse?, _ plan: inout BatchPlan) {
        if let mark = claim.mark { plan.add(mark, at: claim.place) }
        guard let device = claim.device else { return }
        let inbound = claim.inbound
        let route = claim.route
        guard inbound.oversize == 0 else {
            let detail = "\(inbound.message.topic): \(inbound.oversize) bytes, at most \(Limits.payloadBytes) are taken"
            return plan.reject(Rejection(.tooLarge, detail), of: device)
        }
        func add(for device: DeviceID, _ decoder: any Decoder, part: MessageOverlap.Part? = nil) {
            var message = RoutedMessage(
                message: inbound.message, decoder: decoder, timestamp: claim.time.timestamp,
                isQueued: claim.time.isQueued, delay: claim.time.delay, rules: part?.rules ?? route.device.rules)
            message.isStoredElsewhere = part?.isStoredElsewhere
            message.isImplied = route.topic.isImplied
            message.mayBeReplay = senders.replay.mayInclude(inbound.message, at: claim.time.timestamp.uptime)
            message.bornAt = senders.takeBirth(of: device)
            message.takenOverAt = plan.takenOverAt
            message.retainedSince = claim.time.retainedSince
            message.place = claim.place
            plan.add(message, for: device, on: route)
        }
        if let series, !claim.readers.isEmpty {
            let slot = crashGuard?.begin(inbound.message)
            let overlap = MessageOverlap(inbound.message, readers: claim.readers, device: device, series: series)
            crashGuard?.end(slot)
            for part in overlap.parts { add(for: device, part.decoded, part: part) }
            plan.twins += overlap.twins
        } else {
            add(for: device, claim.extras?.decoder ?? route.decoder)
        }
        for device in claim.deaths { add(for: device, SparkplugHost.offline) }
    }
}
