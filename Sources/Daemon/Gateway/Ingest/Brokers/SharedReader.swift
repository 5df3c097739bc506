import Batches
import Devices
import Environment
import GatewayCore
import GatewaySetup
import LogFormat
import MQTTLink
import MQTTSession
import Model
import SharedFeeds
import Synchronization
import TOMLConfiguration

/// The shell of ``SharedBroker``. Each broker has one, also if no other gateway may read it.
actor SharedReader {
    typealias Takeover = @Sendable (BatchID, [SharedMessage]) async -> Void

    nonisolated let id: BrokerID
    /// See ``BrokerKeys``.
    nonisolated let key: String
    /// The node id of this gateway when the reader was made.
    nonisolated let node: NodeID
    nonisolated let isShared: Bool
    nonisolated let gate = AcknowledgementGate()
    private var broker: SharedBroker
    private let gateway: GatewayActor
    private let clock: any Environment.Clock
    private let locate: @Sendable ([String]) -> BrokerLocation
    /// The IP addresses of the broker's host at the last connection.
    private var addresses: [String] = []
    /// Callers of ``admit(_:)`` that wait until the owners of their messages are known.
    private var waiting: [CheckedContinuation<Void, Never>] = []
    private var takeover: Takeover?
    private var logLostSession: @Sendable () -> Void = {}
    private var toTake: [(id: BatchID, messages: [SharedMessage])] = []
    private var taking: Task<Void, Never>?
    /// Events for the core, in order.
    private var outgoing: [GatewayEvent] = []
    private var isSending = false
    private var waker: ScheduledAction?
    private var isRetired = false
    /// The route and topic of each device's last message that another gateway processes. At most one entry for each
    /// device.
    private var elsewhere: [DeviceID: (route: RouteID, topic: UInt64)] = [:]
    /// Events from the link's thread, in order.
    private nonisolated let linkNews = Mutex<[LinkNews]>([])
    private nonisolated let foreign = Mutex<Set<String>>([])

    enum LinkNews: Sendable {
        case resolved([String])
        case up(hasSession: Bool)
        case down
        case formerSessionLost
        case queueLost(since: UnixTime)
        case refused([RouteID])
        case granted([RouteID])
        case stamps(StampSupport)
    }

    /// - Parameter locate: Returns the location of the broker if its host has these IP addresses; `nil` if it is not
    ///   shared.
    init(
        _ configured: BrokerConfiguration, key: String, node: NodeID, routes: [RouteID],
        settings: SharedFeedSettings,
        gateway: GatewayActor,
        clock: any Environment.Clock, locate: (@Sendable ([String]) -> BrokerLocation)?
    ) async {
        self.node = node
        self.gateway = gateway
        self.clock = clock
        self.key = key
        isShared = locate != nil
        let nowhere = BrokerLocation(id: BrokerID(host: "", port: 0), text: "", port: 0, usesTLS: false)
        self.locate = locate ?? { _ in nowhere }
        var settings = settings
        settings.sessionExpiry = configured.longestSession
        broker = SharedBroker(
            location: self.locate([]), node: node, reporter: Self.randomNumber(), isShared: isShared,
            saved: await gateway.read { $0.savedStamps(of: key) }, settings: settings)
        id = broker.id
        step(.routes(routes))
    }

    private static func randomNumber() -> UInt64 { .random(in: .min ... .max) }

    /// - Parameter takeover: Processes messages that other gateways did not.
    func begin(takeover: @escaping Takeover, logLostSession: @escaping @Sendable () -> Void = {}) async {
        self.logLostSession = logLostSession
        self.takeover = takeover
        guard isShared, let view = await gateway.read({ $0.brokerView }) else { return }
        step(.located(broker.location))
        await receive(.view(view))
    }

    // MARK: From the link and the feed

    /// Called on the link's thread. Does not block.
    nonisolated func link(_ news: LinkNews) {
        linkNews.withLock { $0.append(news) }
        Task {
            await applyLinkEvents()
            await flush()
        }
    }

    private func applyLinkEvents() {
        for item in linkNews.withLock({ exchange(&$0, with: []) }) {
            switch item {
            case .resolved(let addresses):
                self.addresses = addresses
                step(.located(locate(addresses)))
            case .up(let hasSession): step(.linkUp(epoch: Self.randomNumber(), hasSession: hasSession))
            case .down: step(.linkDown)
            case .formerSessionLost: step(.formerSessionLost)
            case .queueLost(let time): step(.queueLost(since: time))
            case .refused(let routes): step(.refused(routes))
            case .granted(let routes): step(.granted(routes))
            case .stamps(let support): step(.canReadStamps(support != .unverified && support != .oldProtocol))
            }
        }
    }

    /// `true` if stamps decide about the messages that have one. Returns once the other gateways are found.
    var usesStamps: Bool {
        get async {
            applyLinkEvents()
            while true {
                if let usesStamps = broker.usesStamps { return usesStamps }
                guard !isRetired else { return false }
                broker.noteWait(now: clock.now)
                await withCheckedContinuation { waiting.append($0) }
            }
        }
    }

    /// Returns once the feed has decided which gateway processes each message.
    func admit(_ messages: [SharedMessage], usesStamps: Bool) async -> (decisions: [SharedDecision], taken: BatchID?) {
        // The connection on which the messages arrived must be known first.
        applyLinkEvents()
        while true {
            if let admission = broker.admit(messages, usesStamps: usesStamps, now: clock.now) {
                gate.isOpen = broker.mayAcknowledge
                scheduleWake()
                for (message, decision) in zip(messages, admission.decisions) where decision == .standBy {
                    // Only the list of devices shows these, and each returns with its next message.
                    if elsewhere.count >= 2 * Limits.devices { elsewhere = [:] }
                    if let device = message.payload(as: Claim.self).device {
                        elsewhere[device] = (message.route, message.topic)
                    }
                }
                return admission
            }
            guard !isRetired else { return (messages.map { _ in .process }, nil) }
            await withCheckedContinuation { waiting.append($0) }
        }
    }

    /// Call it between the admission of a batch and its commit, which then saves the gaps that it has shown.
    func received(_ times: [MessageTime]) async {
        applyLinkEvents()
        await perform(times.batchEvent)
    }

    func setClient(_ client: BrokerClient) async { await perform(.client(client)) }

    func finished(_ id: BatchID) async { await perform(.durable(id)) }

    func setRoutes(_ routes: [RouteID]) async { await perform(.routes(routes)) }

    func setSite(_ site: SiteConfiguration?) async { await perform(.sinksMergeCopies(site?.name != nil)) }

    func setCommitWindow(_ window: Duration) async { await perform(.commitWindow(window)) }

    /// The link was stopped. Returns when the messages that this gateway takes over are durable.
    func linkEnded() async {
        applyLinkEvents()
        step(.linkDown)
        await perform(.stopping)
        while broker.isFinishing, !isRetired { await withCheckedContinuation { waiting.append($0) } }
        await taking?.value
    }

    func updateLocation() async {
        let location = locate(addresses)
        if location != broker.location { await perform(.located(location)) }
    }

    /// The broker is not read any more, or has another id.
    func retire() async {
        applyLinkEvents()
        isRetired = true
        // The feed has this reader, too.
        takeover = nil
        waker?.cancel()
        wakeWaiters()
        await taking?.value
        outgoing += broker.withdrawal.compactMap { $0.coreEvent(broker: key) }
        await flush()
    }

    // MARK: From the cluster

    func receive(_ news: BrokerNews) async {
        if case .view(let view) = news { foreign.withLock { $0 = Set(view.names) } }
        await perform(SharedBrokerEvent(news))
    }

    // MARK: Status

    /// `true` for names of other gateways, which publish their own values below these.
    nonisolated func isForeign(_ name: String) -> Bool { foreign.withLock { $0.contains(name) } }

    var status: SharedFeedStatus { broker.status }

    var stampStatus: StampStatus {
        broker.setClock(clock.timestamp, now: clock.now)
        return broker.stampStatus
    }

    /// The other gateways that process messages which arrived here too, by device.
    var owners: [DeviceID: NodeID] {
        elsewhere.compactMapValues { broker.owner($0.route, $0.topic) }
    }

    // MARK: Steps

    private func perform(_ event: SharedBrokerEvent) async {
        step(event)
        await flush()
    }

    private func step(_ event: SharedBrokerEvent) {
        guard !isRetired else { return }
        broker.setClock(clock.timestamp, now: clock.now)
        for directive in broker.step(event, now: clock.now) {
            if case .sessionLost = directive { logLostSession() }
            if case .process(let id, let messages) = directive { toTake.append((id, messages)) }
            if let event = directive.coreEvent(broker: key) { outgoing.append(event) }
        }
        gate.isOpen = broker.mayAcknowledge
        scheduleWake()
        wakeWaiters()
        takeOver()
    }

    /// One caller at a time passes the events on, as calls of an actor may overtake each other.
    private func flush() async {
        guard !isSending else { return }
        isSending = true
        defer { isSending = false }
        while !outgoing.isEmpty { await gateway.handle(exchange(&outgoing, with: [])) }
    }

    private func wakeWaiters() {
        let woken = waiting
        waiting.removeAll()
        for waiter in woken { waiter.resume() }
    }

    /// Processes one part after the other, so that messages of a device keep their order.
    private func takeOver() {
        guard taking == nil, !toTake.isEmpty, let takeover else { return }
        taking = Task {
            while let next = nextToTake() { await takeover(next.id, next.messages) }
        }
    }

    private func nextToTake() -> (id: BatchID, messages: [SharedMessage])? {
        guard !toTake.isEmpty else {
            taking = nil
            return nil
        }
        let (id, messages) = toTake.removeFirst()
        return (id, broker.dequeue(id, messages, now: clock.now))
    }

    private func scheduleWake() {
        let moment = isRetired ? nil : broker.wake
        guard moment != waker?.deadline else { return }
        waker?.cancel()
        waker = moment.map { clock.schedule(at: $0) { [weak self] in Task { await self?.wake() } } }
    }

    private func wake() async {
        waker.take()?.cancel()
        await perform(.tick)
    }
}
