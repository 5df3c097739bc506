import Devices
import Environment
import GatewayCore
import MQTTLink
import MQTTSession
import Model
import SharedFeeds
import Synchronization

/// A message that another gateway should process, kept here until it has done so.
struct StandbyMessage: Sendable {
    let inbound: InboundMessage
    let device: DeviceID
    /// Replaces that of its route.
    var decoder: (any Devices.Decoder)?
}

/// The shell of ``SharedFeed``, for one broker that other gateways of the cluster may read as well.
actor SharedReader {
    typealias Shared = SharedMessage<StandbyMessage>
    typealias Takeover = @Sendable (BatchID, [Shared]) async -> Void

    nonisolated let id: BrokerID
    /// The node id of this gateway when the reader was made.
    nonisolated let node: NodeID
    private var feed: SharedFeed<StandbyMessage>
    private let gateway: GatewayActor
    private let clock: any Environment.Clock
    private let newEpoch: @Sendable () -> UInt64
    /// Callers of ``admit(_:)`` that wait until the owners of their messages are known.
    private var waiting: [CheckedContinuation<Void, Never>] = []
    private var takeover: Takeover?
    private var toTake: [(id: BatchID, messages: [Shared])] = []
    private var isTaking = false
    private var entries: [NodeID: SharedFeedEntry] = [:]
    private var waker: Task<Void, Never>?
    private var wakesAt: MonotonicInstant?
    private var isRetired = false
    /// The route and topic of each device's last message that another gateway processes. At most one entry for each device.
    private var elsewhere: [DeviceID: (route: RouteID, topic: UInt64)] = [:]
    /// Events from the link's thread, in order.
    private nonisolated let linkNews = Mutex<[LinkNews]>([])
    private var wanted: [RouteID]
    /// Routes whose subscription the broker refuses on this connection.
    private var refused: Set<RouteID> = []
    private nonisolated let foreign = Mutex<Set<String>>([])

    enum LinkNews: Sendable {
        case up(hasSession: Bool)
        case down
        case refused([RouteID])
        case granted([RouteID])
    }

    init(
        id: BrokerID, routes: [RouteID], gateway: GatewayActor, clock: any Environment.Clock, view: BrokerView,
        newEpoch: @escaping @Sendable () -> UInt64
    ) {
        self.id = id
        node = view.own
        self.gateway = gateway
        self.clock = clock
        self.newEpoch = newEpoch
        wanted = routes
        feed = SharedFeed(node: view.own, reporter: newEpoch())
        // Returns no directives before there is a connection.
        _ = feed.step(.routes(routes), now: clock.now)
    }

    /// - Parameter takeover: Processes messages that other gateways did not.
    func begin(_ view: BrokerView, takeover: @escaping Takeover) async {
        self.takeover = takeover
        await update(view)
    }

    // MARK: From the link and the feed

    /// Called on the link's thread. Does not block.
    nonisolated func link(_ news: LinkNews) {
        linkNews.withLock { $0.append(news) }
        Task { await applyLinkEvents() }
    }

    private func applyLinkEvents() async {
        let news = linkNews.withLock { news in
            defer { news = [] }
            return news
        }
        for item in news {
            switch item {
            case .up(let hasSession):
                refused = []
                await step([served, .linkUp(epoch: newEpoch(), hasSession: hasSession)])
            case .down: await step(.linkDown)
            case .refused(let routes):
                refused.formUnion(routes)
                await step(served)
            case .granted(let routes):
                guard !refused.isDisjoint(with: routes) else { continue }
                refused.subtract(routes)
                await step(served)
            }
        }
    }

    /// The routes that this gateway can read.
    private var served: SharedFeedEvent { .routes(wanted.filter { !refused.contains($0) }) }

    /// Returns once the feed has decided which gateway processes each message.
    func admit(_ messages: [Shared]) async -> (decisions: [SharedDecision], taken: BatchID?) {
        while true {
            if let admission = feed.admit(messages, now: clock.now) {
                scheduleWake()
                for (message, decision) in zip(messages, admission.decisions) where decision == .standBy {
                    elsewhere[message.payload.device] = (message.route, message.topic)
                }
                return admission
            }
            guard !isRetired else { return (messages.map { _ in .process }, nil) }
            await withCheckedContinuation { waiting.append($0) }
        }
    }

    func finished(_ id: BatchID) async { await step(.durable(id)) }

    func setRoutes(_ routes: [RouteID]) async {
        wanted = routes
        await step(served)
    }

    /// The link was removed or replaced.
    func retire() async {
        isRetired = true
        waker?.cancel()
        wakeWaiters()
        await gateway.handle(.served(broker: id.rawValue, pages: []))
    }

    // MARK: From the cluster

    func update(_ view: BrokerView) async {
        foreign.withLock { $0 = Set(view.names) }
        var events: [SharedFeedEvent] = []
        let own = view.entries.filter { $0.broker == id.rawValue }
        var known: [NodeID: SharedFeedEntry] = [:]
        for node in Set(own.map(\.node)).sorted() {
            let pages = own.filter { $0.node == node }.map(\.page)
            // Keeps the earlier entry until all pages of the new one have arrived.
            known[node] = SharedFeedEntry(pages: pages) ?? entries[node]
        }
        for node in Set(known.keys).union(entries.keys).sorted() where known[node] != entries[node] {
            events.append(.entry(known[node], of: node))
        }
        entries = known
        events.append(.members(own: view.own, present: view.present))
        await step(events)
    }

    func receive(_ payload: [UInt8], from node: NodeID) async { await step(.frame(payload, from: node)) }

    func lost(_ node: NodeID) async { await step(.lost(node)) }

    // MARK: Status

    /// `true` for names of other gateways, which publish their own values below these.
    nonisolated func isForeign(_ name: String) -> Bool { foreign.withLock { $0.contains(name) } }

    var status: SharedFeedStatus { feed.status }

    /// The other gateways that process messages which arrived here too, by device.
    var owners: [DeviceID: NodeID] {
        elsewhere.compactMapValues { feed.owner($0.route, $0.topic) }
    }

    // MARK: Steps

    private func step(_ event: SharedFeedEvent) async { await step([event]) }

    private func step(_ events: [SharedFeedEvent]) async {
        guard !isRetired else { return }
        var outgoing: [GatewayEvent] = []
        for event in events {
            for directive in feed.step(event, now: clock.now) {
                switch directive {
                case .announce(let entry):
                    outgoing.append(.served(broker: id.rawValue, pages: entry?.pages ?? []))
                case .frame(let payload, let node):
                    outgoing.append(.brokerMessage(SharedBrokers.seal(payload, of: id), to: node))
                case .process(let id, let messages): toTake.append((id, messages))
                }
            }
        }
        scheduleWake()
        wakeWaiters()
        takeOver()
        // All at once, so that they are sent in this order.
        if !outgoing.isEmpty { await gateway.handle(outgoing) }
    }

    private func wakeWaiters() {
        let woken = waiting
        waiting.removeAll()
        for waiter in woken { waiter.resume() }
    }

    /// Processes one part after the other, so that messages of a device keep their order.
    private func takeOver() {
        guard !isTaking, !toTake.isEmpty, let takeover else { return }
        isTaking = true
        Task {
            while let next = nextToTake() { await takeover(next.id, next.messages) }
        }
    }

    private func nextToTake() -> (id: BatchID, messages: [Shared])? {
        guard !toTake.isEmpty else {
            isTaking = false
            return nil
        }
        return toTake.removeFirst()
    }

    private func scheduleWake() {
        guard !isRetired, let moment = feed.wake else {
            waker?.cancel()
            waker = nil
            wakesAt = nil
            return
        }
        if wakesAt == moment { return }
        wakesAt = moment
        waker?.cancel()
        waker = Task { [clock, weak self] in
            do { try await clock.sleep(until: moment) } catch { return }
            await self?.wake()
        }
    }

    private func wake() async {
        wakesAt = nil
        await step(.tick)
    }
}
