import Decoders
import Devices
import Drivers
import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import Logging
import MQTTLink
import Membership
import Model
import Posix
import SharedFeeds
import Synchronization
import TOMLConfiguration

/// The links that read from brokers. A reload replaces those whose configuration has changed.
final class IngestLinks: Sendable {
    /// The parts that all links share.
    struct Context: Sendable {
        typealias Events =
            @Sendable (_ broker: String, _ sessionLost: @escaping @Sendable () -> Void) -> @Sendable (LinkEvent) -> Void

        let seed: UInt64
        /// The time since the last stored reading; `nil` if there is none, or if the clock is not trusted.
        let away: Duration?
        let roster: DeviceRegistry
        let directory: DeviceDirectory
        let gateway: GatewayActor
        let clock: any Environment.Clock
        /// The prefix of the topics that this gateway publishes.
        let ownTopics: String
        let log: LimitedLog
        let discovered: @Sendable (Discovery.Find) -> Void
        /// `nil` without a cluster.
        let sharing: SharedBrokers?
        /// Returns the handler for the events of a broker's link. It calls `sessionLost` if the broker has lost the
        /// session.
        let events: Events
        let twins: TwinWatch
        var discoveryLinks: DiscoveryLinks?
        var site: SiteFeed?
    }

    private struct Entry: Sendable {
        let feed: BrokerFeed
        let link: IngestLink
        let routes: CurrentRoutes
        let reader: SharedReader
        /// As configured. A gateway without a cluster shares nothing all the same.
        let isShared: Bool
        let formerSession: FormerSession?
    }

    /// The present routes of a broker. A reload may replace them on the same connection.
    private final class CurrentRoutes: Sendable {
        private let routes: Mutex<(all: [BrokerRoute], byFilter: [String: [RouteID]])> = Mutex(([], [:]))

        init(_ routes: [BrokerRoute]) { value = routes }

        var value: [BrokerRoute] {
            get { routes.withLock(\.all) }
            set {
                let byFilter = Dictionary(newValue.map { ($0.topic.filter.subscription, [$0.id]) }, uniquingKeysWith: +)
                routes.withLock { $0 = (newValue, byFilter) }
            }
        }

        func subscribed(by filter: String) -> [RouteID] { routes.withLock { $0.byFilter[filter] ?? [] } }
    }

    /// The result of a reload for one broker.
    enum Exchange {
        case nothing
        /// Done: the same connection has other topics.
        case routes
        /// A new connection is needed. Call `take` once the old link has ended.
        case link(take: @Sendable () async -> Void)
    }

    /// A card that hangs must not hold up a reload for longer.
    private static let lastCommitTime = Duration.seconds(10)

    private let context: Context
    private let memory: SubscriptionMemory
    private let entries: Mutex<[String: Entry]>

    init(
        _ configuration: GatewayConfiguration, _ memory: SubscriptionMemory, _ context: Context
    ) async throws {
        self.context = context
        self.memory = memory
        var entries: [String: Entry] = [:]
        for broker in configuration.brokers {
            let routes = try context.routes(from: broker.name, in: configuration)
            guard configuration.reads(from: broker.name) else { continue }
            let key = memory.key(of: broker, among: configuration.brokers)
            entries[broker.name] = await Self.entry(broker, key: key, routes, memory, configuration, context)
        }
        self.entries = Mutex(entries)
    }

    var twins: TwinWatch { context.twins }

    /// Sessions under earlier client ids, whose messages are read once.
    var formerSessions: [FormerSession] { all.compactMap { formerSession(of: $0.name) } }

    func formerSession(of broker: String) -> FormerSession? { entries.withLock { $0[broker]?.formerSession } }

    /// Sorted by the broker's name.
    var all: [(name: String, link: IngestLink)] {
        entries.withLock { $0.map { (name: $0.key, link: $0.value.link) } }.sorted { $0.name < $1.name }
    }

    /// Messages of a broker that were stored although they may be redeliveries.
    func possibleDuplicates(_ broker: String) -> Int {
        entries.withLock { $0[broker]?.feed }?.possibleDuplicates.load(ordering: .relaxed) ?? 0
    }

    /// See ``BrokerFeed/runningSince``.
    func runningSince(_ broker: String) -> Timestamp? {
        entries.withLock { $0[broker]?.feed }?.runningSince.withLock(\.self)
    }

    /// The filters of a broker that the configuration does not name.
    func impliedFilters(_ broker: String) -> Set<String> {
        entries.withLock { $0[broker]?.routes }?.value.impliedSubscriptions ?? []
    }

    subscript(broker: String) -> IngestLink? { entries.withLock { $0[broker]?.link } }

    func remove(_ broker: String) async {
        guard let old = entries.withLock({ $0.removeValue(forKey: broker) }) else { return }
        await retire(old.reader)
        // A link that stops does not wait for a slow commit, but the broker's next reader needs its stamps.
        await context.clock.wait(atMost: Self.lastCommitTime) { await old.feed.waitUntilIdle() }
    }

    private func retire(_ reader: SharedReader) async {
        if reader.isShared { await context.sharing?.remove(reader) } else { await reader.retire() }
    }

    /// The link was stopped. Other gateways process the broker's messages now.
    func linkEnded(of broker: String) async { await entries.withLock { $0[broker]?.reader }?.linkEnded() }

    /// Ends all takeovers for a gateway that leaves, as peers would rely on readings that leave with it. Returns when
    /// the last messages are durable.
    func endSharing() async {
        for entry in entries.withLock({ Array($0.values) }) {
            guard entry.reader.isShared else { continue }
            await retire(entry.reader)
            await entry.feed.waitUntilIdle()
        }
    }

    /// The readers of shared brokers, sorted by the broker's name.
    var readers: [(name: String, reader: SharedReader)] {
        entries.withLock { $0.map { (name: $0.key, reader: $0.value.reader) } }.filter(\.reader.isShared).sorted {
            $0.name < $1.name
        }
    }

    func stampStatus(_ broker: String) async -> StampStatus {
        await entries.withLock { $0[broker]?.reader }?.stampStatus ?? StampStatus()
    }

    /// Applies a new configuration to the link of `broker`. Messages that are being processed use the old routes.
    ///
    /// - Parameter isUrgent: `true` waits neither for the disk nor for the end of those messages. Call
    ///   ``saveFilters()`` afterwards.
    func exchange(
        _ broker: BrokerConfiguration, in configuration: GatewayConfiguration, isUrgent: Bool = false
    ) async throws -> Exchange {
        let routes = try context.routes(from: broker.name, in: configuration)
        let old = entries.withLock { $0[broker.name] }
        let isSameBroker = old?.isShared == broker.shared && !hasMoved(broker)
        guard let old, isSameBroker, old.link.settings == configuration.ingestSettings(of: broker) else {
            let key = memory.key(of: broker, among: configuration.brokers)
            // With the same reader, peers notice no more than a short loss of the connection.
            let reader = isSameBroker && old?.reader.key == key ? old?.reader : nil
            return .link {
                if reader == nil { await self.remove(broker.name) }
                let new = await Self.entry(
                    broker, key: key, routes, reader: reader, self.memory, configuration, self.context)
                self.entries.withLock { $0[broker.name] = new }
            }
        }
        await old.reader.setSite(configuration.site)
        if old.routes.value == routes {
            // The broker may now accept filters that it refused.
            old.link.resubscribe()
            return .nothing
        }
        if !isUrgent { _ = memory.exchange(old.reader.key, for: routes.subscriptions) }
        // In this order, no part gets a message of a route that it does not know.
        await old.reader.setRoutes(routes.map(\.id))
        await old.feed.setRoutes(routes)
        old.routes.value = routes
        old.link.setFilters(routes.subscriptions)
        if !isUrgent { await old.feed.waitUntilIdle() }
        return .routes
    }

    /// Saves the present filters of all brokers. Waits for the disk.
    func saveFilters() {
        for entry in entries.withLock(\.values) {
            _ = memory.exchange(entry.reader.key, for: entry.routes.value.subscriptions)
        }
    }

    /// `true` if the id of a shared broker has changed since the connection was made. A broker on a loopback address is
    /// identified by the address of its gateway, which may change, or arrive long after the start.
    func hasMoved(_ broker: BrokerConfiguration) -> Bool {
        guard let reader = entries.withLock({ $0[broker.name]?.reader }), reader.isShared else { return false }
        return context.sharing?.id(of: broker, node: reader.node) != reader.id
    }

    /// - Parameter former: The reader of the link that this one replaces, if it stays in use.
    private static func entry(
        _ broker: BrokerConfiguration, key: String, _ routes: [BrokerRoute], reader former: SharedReader? = nil,
        _ memory: SubscriptionMemory, _ configuration: GatewayConfiguration, _ shared: Context
    ) async -> Entry {
        let held = memory.exchange(key, for: routes.subscriptions)
        await former?.setRoutes(routes.map(\.id))
        let reader =
            if let former { former } else {
                await shared.makeReader(of: broker, key: key, routes: routes.map(\.id))
            }
        let settings = configuration.ingestSettings(of: broker)
        await reader.setCommitWindow(settings.effectiveCommitWindow)
        await reader.setSite(configuration.site)
        let client = "\(broker.address) \(broker.clientID)".stableHash
        await reader.setClient(BrokerClient(id: client, isOnPeer: broker.isOfPeer))
        let feed = BrokerFeed(
            broker: broker.name, routes: routes, roster: shared.roster, directory: shared.directory,
            gateway: shared.gateway, clock: shared.clock, ownTopics: shared.ownTopics, log: shared.log,
            reader: reader, twins: shared.twins, discoveryLinks: shared.discoveryLinks, site: shared.site,
            discovered: shared.discovered)
        await reader.begin(
            takeover: { await feed.takeOver($0, $1) }, logLostSession: { shared.log.lostSession(at: broker.name) })
        let current = CurrentRoutes(routes)
        let successor = FormerSession.Successor()
        let tell = shared.events(broker.name) { feed.sessionLost() }
        let link = IngestLink(
            settings: settings, filters: routes.subscriptions,
            held: held, seed: shared.seed, away: shared.away,
            // They show whether a change was missed.
            repeatsRetained: true, gate: reader.gate,
            events: { event in
                tell(event)
                switch event {
                case .resolved(let addresses): reader.link(.resolved(addresses))
                case .connected(let sessionPresent, _):
                    feed.reconnected()
                    reader.link(.up(hasSession: sessionPresent))
                case .disconnected: reader.link(.down)
                case .refused(let filter, _): reader.link(.refused(current.subscribed(by: filter)))
                case .subscribed(let filter, _): reader.link(.granted(current.subscribed(by: filter)))
                case .subscriptionsAnswered: successor.hasSubscribed.withLock { $0 = true }
                case .queueLost(let time): reader.link(.queueLost(since: time))
                case .stamps(let support): reader.link(.stamps(support))
                default: break
                }
            },
            deliver: { await feed.deliver($0) })
        return Entry(
            feed: feed, link: link, routes: current, reader: reader, isShared: broker.shared,
            formerSession: await formerSession(
                broker, routes, held: held, reader: reader, successor: successor, memory, configuration, shared))
    }

    private static func formerSession(
        _ broker: BrokerConfiguration, _ routes: [BrokerRoute], held: [String], reader: SharedReader,
        successor: FormerSession.Successor,
        _ memory: SubscriptionMemory, _ configuration: GatewayConfiguration, _ shared: Context
    ) async -> FormerSession? {
        let place = CardPlace.of(dataDirectory: configuration.gateway.dataDirectory)
        guard let client = memory.formerClient(of: broker, key: reader.key, at: place) else { return nil }
        let name = "\(broker.name)/\(client.id)"
        let feed = BrokerFeed(
            broker: name, formerClient: client.id, routes: routes, roster: shared.roster, directory: shared.directory,
            gateway: shared.gateway,
            clock: shared.clock, ownTopics: shared.ownTopics, log: shared.log, reader: reader, twins: shared.twins,
            discovered: shared.discovered)
        let present = configuration.ingestSettings(of: broker)
        var settings = present
        settings.name = name
        settings.clientID = client.id
        settings.silentAlarm = nil
        let link = IngestLink(
            settings: settings, filters: [], held: held, seed: shared.seed &+ 2, away: shared.away, gate: reader.gate,
            events: { [log = shared.log] event in
                guard case .connected(let hasSession, _) = event else { return }
                guard hasSession else { return reader.link(.formerSessionLost) }
                log.line(
                    .notice, source: name,
                    "broker \(broker.name): reading the messages that were kept for the former client id \(client.id)")
            },
            deliver: { await feed.deliver($0) })
        let node = await shared.gateway.read { $0.identity?.node }
        let formerName = client.id.hasPrefix("covey-") ? String(client.id.dropFirst("covey-".count)) : nil
        return FormerSession(
            broker: name, successor: successor, link: link, clock: shared.clock, isInCluster: node != nil,
            isOfOtherPlace: client.isOfOtherPlace,
            isOfPeer: { [gateway = shared.gateway] in
                // Of two gateways with one node id, the one that started later changes it. That may be the original.
                await gateway.read { core in
                    core.identity?.node != node
                        || core.peers.contains { $0.state == .alive && $0.identity.name == formerName }
                }
            },
            isOnline: {
                guard let formerName, formerName != configuration.gateway.name else { return false }
                var settings = present
                settings.clientID += "-former"
                let presence = LocalTopics.presence(formerName)
                return await settings.retainedMessage(presence.topic) == presence.online
            },
            finished: { [log = shared.log] reason in
                if let reason {
                    log.line(
                        .notice, source: name,
                        "broker \(broker.name): skipping the session of the former client id \(client.id): \(reason)")
                }
                memory.storeClient(of: broker, key: reader.key, at: place)
            })
    }
}

extension IngestLinks.Context {
    fileprivate func makeReader(of broker: BrokerConfiguration, key: String, routes: [RouteID]) async
        -> SharedReader
    {
        if broker.shared, let reader = await sharing?.add(broker, key: key, routes: routes) { return reader }
        return await SharedReader(
            broker, key: key, node: NodeID(high: 0, low: 0), routes: routes, settings: SharedFeedSettings(),
            gateway: gateway,
            clock: clock,
            locate: nil)
    }

    fileprivate func routes(from broker: String, in configuration: GatewayConfiguration) throws -> [BrokerRoute] {
        let discovers = configuration.sources(at: broker).contains(where: \.readsAnnouncedTopics)
        discoveryLinks?.setDiscoversDevices(discovers, at: broker)
        return try configuration.routes(from: broker) {
            discoveryLinks?.catalog($0, at: BrokerConfiguration.feed(of: broker)) ?? DeviceCatalog($0)
        }.includingImplied
    }
}
