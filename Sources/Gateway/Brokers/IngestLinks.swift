import Devices
import Environment
import GatewayCore
import GatewaySetup
import Logging
import MQTTLink
import Model
import SharedFeeds
import Synchronization
import TOMLConfiguration

/// The links that read from brokers. A reload replaces those whose configuration has changed.
final class IngestLinks: Sendable {
    /// The parts that all links share.
    struct Context: Sendable {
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
        /// Returns the handler for the events of a broker's link. It calls `sessionLost` if the broker has lost the session.
        let events:
            @Sendable (_ broker: String, _ sessionLost: @escaping @Sendable () -> Void) ->
                @Sendable (LinkEvent) ->
                Void
        var discoveryLinks: DiscoveryLinks?
    }

    private struct Entry: Sendable {
        let feed: BrokerFeed
        let link: IngestLink
        let routes: CurrentRoutes
        let reader: SharedReader?
        let isShared: Bool
    }

    /// The present routes of a broker. A reload may replace them on the same connection.
    private final class CurrentRoutes: Sendable {
        private let routes: Mutex<[BrokerFeed.Route]>

        init(_ routes: [BrokerFeed.Route]) {
            self.routes = Mutex(routes)
        }

        var value: [BrokerFeed.Route] {
            get { routes.withLock(\.self) }
            set { routes.withLock { $0 = newValue } }
        }

        func subscribed(by filter: String) -> [RouteID] {
            value.filter { $0.topic.filter.subscription == filter }.map(\.shared)
        }
    }

    /// The result of a reload for one broker.
    enum Exchange {
        case nothing
        /// Done: the same connection has other topics.
        case routes
        /// A new connection is needed. Call `take` once the old link has ended.
        case link(take: @Sendable () async -> Void)
    }

    private let context: Context
    private let memory: SubscriptionMemory
    private let entries: Mutex<[String: Entry]>
    /// Sessions under earlier client ids, whose messages are read once.
    let formerSessions: [FormerSession]

    init(
        _ configuration: GatewayConfiguration, _ memory: SubscriptionMemory, _ context: Context
    ) async throws {
        self.context = context
        self.memory = memory
        var entries: [String: Entry] = [:]
        var formerSessions: [FormerSession] = []
        for broker in configuration.brokers {
            let routes = try configuration.routes(from: broker.name, announced: context.discoveryLinks)
            guard configuration.reads(from: broker.name) else { continue }
            let held = await memory.exchange(broker.name, for: Self.filters(routes))
            entries[broker.name] = await Self.entry(broker, routes, held: held, configuration, context)
            guard let client = await memory.formerClient(of: broker) else { continue }
            formerSessions.append(
                Self.formerSession(broker, client, routes, held: held, configuration, context) {
                    await memory.storeClient(of: broker)
                })
        }
        self.entries = Mutex(entries)
        self.formerSessions = formerSessions
    }

    /// Sorted by the broker's name.
    var all: [(name: String, link: IngestLink)] {
        entries.withLock { $0.map { (name: $0.key, link: $0.value.link) } }.sorted { $0.name < $1.name }
    }

    /// Messages of a broker that were stored although they may be redeliveries.
    func possibleDuplicates(_ broker: String) -> Int {
        entries.withLock { $0[broker]?.feed }?.possibleDuplicates.load(ordering: .relaxed) ?? 0
    }

    subscript(broker: String) -> IngestLink? { entries.withLock { $0[broker]?.link } }

    func remove(_ broker: String) async {
        let old = entries.withLock { $0.removeValue(forKey: broker) }
        if let reader = old?.reader { await context.sharing?.remove(reader) }
    }

    /// The link was stopped. Other gateways process the broker's messages now.
    func linkEnded(of broker: String) { entries.withLock { $0[broker]?.reader }?.link(.down) }

    /// The readers of shared brokers, sorted by the broker's name.
    var readers: [(name: String, reader: SharedReader)] {
        entries.withLock { entries in
            entries.compactMap { name, entry in entry.reader.map { (name: name, reader: $0) } }
        }.sorted { $0.name < $1.name }
    }

    /// Applies a new configuration to the link of `broker`. Messages that have arrived already use the old routes.
    func exchange(_ broker: BrokerConfiguration, in configuration: GatewayConfiguration) async throws -> Exchange {
        let routes = try configuration.routes(from: broker.name, announced: context.discoveryLinks)
        let held = await memory.exchange(broker.name, for: Self.filters(routes))
        let window = Self.window(routes, configuration)
        guard let old = entries.withLock({ $0[broker.name] }), old.isShared == broker.shared, !hasMoved(broker),
            old.link.settings == broker.settings(commitWindow: window)
        else {
            return .link {
                await self.remove(broker.name)
                let new = await Self.entry(broker, routes, held: held, configuration, self.context)
                self.entries.withLock { $0[broker.name] = new }
            }
        }
        if old.routes.value == routes {
            // The broker may now accept filters that it refused.
            old.link.resubscribe()
            return .nothing
        }
        await old.feed.setRoutes(routes)
        old.routes.value = routes
        old.link.setFilters(Self.filters(routes))
        await old.reader?.setRoutes(routes.map(\.shared))
        return .routes
    }

    /// `true` if the id of a shared broker has changed since the connection was made. A broker on a loopback address is identified by the address of
    /// its gateway, which may change, or arrive long after the start.
    func hasMoved(_ broker: BrokerConfiguration) -> Bool {
        guard let reader = entries.withLock({ $0[broker.name]?.reader }) else { return false }
        return context.sharing?.id(of: broker, node: reader.node) != reader.id
    }

    private static func entry(
        _ broker: BrokerConfiguration, _ routes: [BrokerFeed.Route], held: [String],
        _ configuration: GatewayConfiguration, _ shared: Context
    ) async -> Entry {
        let reader = broker.shared ? await shared.sharing?.add(broker, routes: routes.map(\.shared)) : nil
        let feed = BrokerFeed(
            broker: broker.name, routes: routes, roster: shared.roster, directory: shared.directory,
            gateway: shared.gateway, clock: shared.clock, ownTopics: shared.ownTopics, log: shared.log,
            reader: reader, discoveryLinks: shared.discoveryLinks, discovered: shared.discovered)
        if let reader {
            await shared.sharing?.begin(reader) { [weak feed] in await feed?.takeOver($0, $1) }
        }
        let current = CurrentRoutes(routes)
        let tell = shared.events(broker.name) { feed.sessionLost() }
        let link = IngestLink(
            settings: broker.settings(commitWindow: window(routes, configuration)), filters: filters(routes),
            held: held, seed: shared.seed, away: shared.away,
            events: { event in
                tell(event)
                switch event {
                case .connected(let sessionPresent, _):
                    feed.reconnected()
                    reader?.link(.up(hasSession: sessionPresent))
                case .disconnected: reader?.link(.down)
                case .refused(let filter, _): reader?.link(.refused(current.subscribed(by: filter)))
                case .subscribed(let filter, _): reader?.link(.granted(current.subscribed(by: filter)))
                default: break
                }
            },
            deliver: { await feed.deliver($0) })
        return Entry(feed: feed, link: link, routes: current, reader: reader, isShared: broker.shared)
    }

    private static func formerSession(
        _ broker: BrokerConfiguration, _ client: String, _ routes: [BrokerFeed.Route], held: [String],
        _ configuration: GatewayConfiguration, _ shared: Context, finished: @escaping @Sendable () async -> Void
    ) -> FormerSession {
        let name = "\(broker.name)/\(client)"
        // The session has message ids of its own, so the core treats it as another broker.
        let feed = BrokerFeed(
            broker: name, routes: routes, roster: shared.roster, directory: shared.directory, gateway: shared.gateway,
            clock: shared.clock, ownTopics: shared.ownTopics, log: shared.log, reader: nil,
            discovered: shared.discovered)
        var settings = broker.settings(commitWindow: window(routes, configuration))
        settings.name = name
        settings.clientID = client
        settings.silentAlarm = nil
        let link = IngestLink(
            settings: settings, filters: [], held: held, seed: shared.seed &+ 2, away: shared.away,
            events: { [log = shared.log] event in
                guard case .connected(true, _) = event else { return }
                log.line(
                    .notice, source: name,
                    "broker \(broker.name): reading the messages that were kept for the former client id \(client)")
            },
            deliver: { await feed.deliver($0) })
        return FormerSession(broker: name, link: link, clock: shared.clock, finished: finished)
    }

    private static func window(_ routes: [BrokerFeed.Route], _ configuration: GatewayConfiguration) -> Duration {
        routes.map(\.device.commitWindow).min() ?? configuration.storage.commitWindow
    }

    private static func filters(_ routes: [BrokerFeed.Route]) -> [String] {
        Set(routes.map(\.topic.filter.subscription)).sorted()
    }
}

extension GatewayConfiguration {
    /// The routes of all devices on this broker. Throws for an invalid topic, which a loaded configuration does not have.
    func routes(from broker: String, announced: DiscoveryLinks? = nil) throws -> [BrokerFeed.Route] {
        try devices.flatMap { device -> [BrokerFeed.Route] in
            guard case .mqtt(let source) = device.source, source.broker == broker else { return [] }
            if let discovery = source.discovery {
                return (announced?.catalog(discovery, at: broker).feeds ?? []).compactMap { feed in
                    guard let id = device.deviceID(named: feed.device),
                        let topic = try? TopicRoute(filter: TopicFilter(feed.topic), id: id.rawValue)
                    else { return nil }
                    var route = BrokerFeed.Route(
                        topic: topic, decoder: feed.decoder, device: device, kind: source.decoder,
                        decoding: source.decoding)
                    route.announced = feed
                    return route
                }
            }
            return try source.routes(id: device.id).map { route, decoding in
                BrokerFeed.Route(
                    topic: route, decoder: source.decoder.makeDecoder(decoding), device: device, kind: source.decoder,
                    decoding: decoding)
            }
        }
    }
}
