import Decoders
import Devices
import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import Logging
import MQTTLink
import Model
import SavedFiles
import Supervision
import Synchronization
import TOMLConfiguration

/// Performs the ``DiscoveryPlan`` of each broker, and keeps the announced devices. They are saved in files, because the
/// messages that a broker has queued arrive before the announcements.
final class DiscoveryLinks: Sendable {
    private struct Key: Hashable {
        let broker: String
        let source: AnnouncementSource
    }

    private struct State {
        /// The catalogs in use, and those with the latest announcements.
        var applied: [Key: DeviceCatalog] = [:]
        var received: [Key: DeviceCatalog] = [:]
        var unsaved: Set<Key> = []
        var discoversDevices: [String: Bool] = [:]
        var rejected = Tally<Rejection.Reason>()
        /// The first fault of each announcement that has one, by its topic.
        var faults: [String: Rejection] = [:]
        var requests: [String: Mailbox<Message>] = [:]
        /// The link to the site's broker on this board.
        var ownSiteLink: PublishLink?
        /// The links to the site's brokers on other boards, by name.
        var peerLinks: [String: PublishLink] = [:]
    }

    /// A device stops publishing after 60 s.
    private static let victronInterval = Duration.seconds(25)
    private static let victronLimit = 64
    private static let holderWait = Duration.seconds(3)
    /// Announcements whose faults are kept for the status. The log and the counters have all.
    private static let faultLimit = 256

    /// Has an element when announcements have arrived.
    let arrivals = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    private let state = Mutex(State())
    private let files: DataDirectory
    private let holders: AddressHolders
    private let crashGuard: (any CrashGuard)?
    private let log: LimitedLog
    private let events: @Sendable (String) -> @Sendable (LinkEvent) -> Void

    init(
        files: DataDirectory, holders: AddressHolders = AddressHolders(), crashGuard: (any CrashGuard)? = nil,
        log: LimitedLog,
        events: @escaping @Sendable (String) -> @Sendable (LinkEvent) -> Void
    ) {
        self.files = files
        self.holders = holders
        self.crashGuard = crashGuard
        self.log = log
        self.events = events
    }

    /// The first call reads the file.
    func catalog(_ source: AnnouncementSource, at broker: String) -> DeviceCatalog {
        let key = Key(broker: broker, source: source)
        if let known = state.withLock({ $0.applied[key] }) { return known }
        let catalog = DeviceCatalog(source, saved: files.read(name(of: key)) { JSONValue($0) != nil } ?? [])
        state.withLock { $0.applied.merge([key: catalog]) { known, _ in known } }
        return catalog
    }

    /// Records whether announcements create devices at this broker, or at most describe them.
    func setDiscoversDevices(_ discovers: Bool, at broker: String) {
        state.withLock { $0.discoversDevices[broker] = discovers }
    }

    func discoversDevices(at broker: String) -> Bool { state.withLock { $0.discoversDevices[broker] ?? false } }

    /// Applies the announcements so far.
    func apply() -> (changedBrokers: Set<String>, rejected: Tally<Rejection.Reason>) {
        let (changed, rejected) = state.withLock { state in
            let changed = state.received.filter { state.applied[$0.key] != $0.value }
            state.applied.merge(changed) { $1 }
            state.unsaved.formUnion(changed.keys)
            return (changed.keys, exchange(&state.rejected, with: Tally()))
        }
        return (Set(changed.map(\.broker)), rejected)
    }

    /// Saves the applied announcements.
    func save() {
        let catalogs = state.withLock { state in
            let unsaved = exchange(&state.unsaved, with: [])
            return state.applied.filter { unsaved.contains($0.key) }
        }
        for (key, catalog) in catalogs { files.save(catalog.saved, as: name(of: key)) }
    }

    /// Publishes a request to a device once the link is connected.
    func send(_ request: Message, to broker: String) { requests(broker).offer(request) }

    /// The supervised child of one broker.
    func run(_ plan: DiscoveryPlan, clock: any Environment.Clock, context: ChildContext) async throws {
        let name = plan.broker.name
        let link = PublishLink(
            settings: plan.broker.settings(clientSuffix: "discovery"), presence: nil, seed: .random(in: .min ... .max),
            events: { [weak self, report = events(name + "/discovery")] event in
                report(event)
                if case .connected = event, plan.broker.siteAddress != nil, !plan.broker.isOfPeer { self?.copyAgain() }
            })
        if plan.broker.isOfPeer { state.withLock { $0.peerLinks[name] = link } }
        defer { state.withLock { if $0.peerLinks[name] === link { $0.peerLinks[name] = nil } } }
        if plan.broker.siteAddress != nil {
            if !plan.broker.isOfPeer { state.withLock { $0.ownSiteLink = link } }
            // Whether retained announcements count depends on the holder of the address.
            let end = clock.now.advanced(by: Self.holderWait)
            while holders.holders.isEmpty, clock.now < end { try await clock.sleep(for: .milliseconds(100)) }
        }
        // The broker sends its retained announcements again, and a reload may have removed a source.
        defer { state.withLock { $0.faults = [:] } }
        let portals = Portals()
        let filters = plan.sources.flatMap(\.filters) + plan.victronSerials
        var listener = PublishLink.Listener(filters: filters, orderFilters: []) { message in
            guard message.topic.hasSuffix("/Serial") else { return self.receive(message, plan) }
            let levels = TopicFilter.split(message.topic).dropLast(3)
            let topic = (levels.dropLast(2) + ["R", levels.last ?? "", "keepalive"]).joined(separator: "/")
            guard portals.admit(topic, isRetained: message.isRetained, now: clock.uptime) else { return }
            // An empty request is answered with all values. The serial number comes after each reconnection of this
            // link or of the device, and changes may have been lost before it.
            self.send(Message(topic: topic, payload: []), to: name)
        } notReadyReason: { _ in
        }
        listener.payloadBytes = AnnouncementLimits.payloadBytes
        link.listen(listener)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                while let request = try await self.requests(name).next(upTo: 1)?.first {
                    while !link.sendOnce(topic: request.topic, payload: request.payload) {
                        try await clock.sleep(for: .milliseconds(500))
                    }
                }
            }
            group.addTask {
                let onlyChanges = Array(#"{"keepalive-options":["suppress-republish"]}"#.utf8)
                while !plan.victronSerials.isEmpty {
                    try await clock.sleep(for: Self.victronInterval)
                    for topic in portals.askedAt.withLock(\.keys) { link.sendOnce(topic: topic, payload: onlyChanges) }
                }
            }
            defer { group.cancelAll() }
            try await link.run(heartbeat: context.heartbeat)
        }
    }

    private final class Portals: Sendable {
        /// Each answer includes the serial number, also one to another program that asks every few seconds.
        private static let pause: Duration = .seconds(300)

        /// When each was last asked for all values, by its topic for requests.
        let askedAt: Mutex<[String: Duration]> = Mutex([:])

        /// - Parameter isRetained: `true` if this link has just connected.
        func admit(_ topic: String, isRetained: Bool, now: Duration) -> Bool {
            askedAt.withLock { askedAt in
                let isDue = askedAt[topic].map { isRetained || now - $0 >= Self.pause }
                guard isDue ?? (askedAt.count < DiscoveryLinks.victronLimit) else { return false }
                askedAt[topic] = now
                return true
            }
        }
    }

    /// Announcements that cannot be read completely, sorted by topic.
    var faults: [(topic: String, fault: Rejection)] {
        state.withLock(\.faults).sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Retained messages do not move with the site's address, and zigbee2mqtt announces its devices only once. So each
    /// gateway copies those of the holder to its own broker. Returns `false` for one that another broker may have kept
    /// for too long.
    private func passOn(_ message: Message, from broker: BrokerConfiguration) -> Bool {
        let holders = holders.holders
        guard broker.siteAddress != nil, !holders.isEmpty else { return true }
        guard holders.contains(broker.name) else { return !message.isRetained }
        if !holders.contains(broker.feed) {
            state.withLock { $0.ownSiteLink }?.offerLatest(topic: message.topic, payload: message.payload)
        }
        return true
    }

    /// This board's broker may have lost the copies. The holder sends its retained announcements to a new connection.
    private func copyAgain() {
        for holder in holders.holders { state.withLock { $0.peerLinks[holder] }?.reconnect() }
    }

    private func receive(_ message: Message, _ plan: DiscoveryPlan) {
        guard passOn(message, from: plan.broker) else { return }
        let topic = String(message.topic.prefix(200))
        let slot = crashGuard?.begin(message)
        defer { crashGuard?.end(slot) }
        let isSetAside = crashGuard?.isSetAside(message) ?? false
        var fault: Rejection?
        for source in plan.sources {
            let key = Key(broker: plan.broker.feed, source: source)
            let saved = catalog(source, at: plan.broker.feed)
            let rejections = state.withLock { state in
                var rejections =
                    isSetAside ? [.setAside(message)] : state.received[key, default: saved].receive(message)
                if !plan.deviceSources.contains(source) { rejections.removeAll { $0.reason != .tooManySeries } }
                for rejection in rejections { state.rejected.add(1, rejection.reason) }
                return rejections
            }
            fault = fault ?? rejections.first
            for rejection in rejections {
                log.line(.warning, source: "announcement", burst: 20, "announcement \(topic): \(rejection.detail)")
            }
        }
        state.withLock { if fault == nil || $0.faults.count < Self.faultLimit { $0.faults[topic] = fault } }
        arrivals.offer(())
    }

    private func requests(_ broker: String) -> Mailbox<Message> {
        state.withLock { state in
            let mailbox = state.requests[broker] ?? Mailbox(capacity: 256, overflow: .dropNewest)
            state.requests[broker] = mailbox
            return mailbox
        }
    }

    private func name(of key: Key) -> String {
        let hash = "\(key.broker) \(key.source.format.rawValue) \(key.source.base)".stableHash
        return "announced-\(String(hash, radix: 16)).json"
    }
}
