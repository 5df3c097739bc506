import Catalogue
package import ConnectorKit
import Decoders
import Devices
import MQTTLink
package import Model
import Supervision
import Synchronization
package import Uploads

/// Announces each series to Home Assistant, and publishes its current value once. Home Assistant cannot be given the
/// past, so a batch only says which series have changed, and an old one never replaces a newer value. The exception are
/// *events*: booleans and strings that were read during this connection. Each of them is published, in order.
///
/// An entity is available while the gateway that has announced it is online, and its device is not silent. Its own
/// value must not have ended either, unless `show_unavailable` is off.
package actor HomeAssistantSink: SessionSink {
    /// Why a value is published.
    private enum Occasion {
        case reading
        case connection
        /// All peers have confirmed that they have no newer one.
        case confirmation
    }

    /// The status topics that the broker had retained as `online`, and that have not been published since.
    private final class RetainedPresences: Sendable {
        /// Any client of the broker can make them up.
        private static let limit = 4096
        let topics = Mutex<Set<String>>([])

        func observe(_ message: Message) {
            topics.withLock { topics in
                topics.remove(message.topic)
                guard message.isRetained, message.payload == Array("online".utf8), topics.count < Self.limit else {
                    return
                }
                topics.insert(message.topic)
            }
        }
    }

    private let context: SessionContext
    private let prefix: String

    private let link: PublishLink
    private let presence: String
    private let connections = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    private let turn = AsyncLock()
    private let classes: HomeAssistantClasses
    /// Has an element if another gateway has gone offline.
    private let peerLosses = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    /// The type of each series' first value. Its entity keeps it.
    private var kinds: [Series: HomeAssistantEntity.Kind] = [:]
    /// The result of ``owner(of:)`` for each device that was published. After an eviction, the gateway cannot tell.
    private var owners: [DeviceID: String?] = [:]
    /// The number of the connection to which the following belongs.
    private var connects: UInt64 = 0
    /// The series that are announced on this connection.
    private var announced: Set<Series> = []
    /// The reading that was last published for each series on this connection.
    private var published: [Series: NativeBatch.Item] = [:]
    /// What was published for each device on this connection.
    private var isAvailable: [DeviceID: Bool] = [:]

    private let showsEnds: Bool
    /// The availability last published for each announced series on this connection. Empty without ``showsEnds``.
    private var isCurrent: [Series: Bool] = [:]

    /// Overdue series of living devices, which are published as unknown.
    private var unknown: Set<Series> = []
    private let startedAt: UnixTime
    /// Totals that are not published on this connection, as a peer may have a newer value.
    private var withheld: Set<Series> = []
    private let retainedPresences = RetainedPresences()

    /// The retained topics of relays and limits. The payload is `nil` until this connection has published one.
    private var controlTopics: [String: [UInt8]?] = [:]
    /// The units of the announced series, by `DEVICE/METRIC`.
    private var units: [String: String] = [:]
    /// The names with which the entities were announced.
    private var names: [DeviceID: Catalogue.Names]

    /// Messages that are under way at a time, so that neither each waits for a round trip nor the link's queue
    /// overflows.
    private static let window = 32

    package init(
        _ context: SessionContext, prefix: String, classes: HomeAssistantClasses = HomeAssistantClasses(),
        showsEnds: Bool = false
    ) {
        self.showsEnds = showsEnds
        names = context.traits.names()
        self.classes = classes
        startedAt = context.now()
        self.context = context
        self.prefix = prefix

        presence = Self.presence(of: context.publicName)
        link = PublishLink(
            settings: context.broker,
            presence: .init(topic: presence, online: Array("online".utf8), offline: Array("offline".utf8)),
            seed: context.gateway.stableHash
        ) { [connections] event in
            context.events(event)
            if case .connected = event { connections.offer(()) }
        }
        link.listen(
            .init(filters: ["covey-values/+/status"], orderFilters: []) {
                [peerLosses, presence, retainedPresences] message in
                retainedPresences.observe(message)
                if message.topic != presence, message.payload == Array("offline".utf8) { peerLosses.offer(()) }
            } notReadyReason: { _ in
            })
    }

    private static func presence(of gateway: String) -> String { "covey-values/\(gateway.asTopicLevel)/status" }

    package func run(heartbeat: @escaping @Sendable () -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            // The broker may have lost its retained messages.
            group.addTask { while try await self.connections.next(upTo: 1) != nil { await self.publishAll() } }
            // That gateway may have announced shared devices since this one did.
            group.addTask { while try await self.peerLosses.next(upTo: 1) != nil { await self.forgetShared() } }
            group.addTask { try await SessionContext.watch { await self.watchDevices() } }
            defer { group.cancelAll() }
            try await link.run(heartbeat: heartbeat)
        }
    }

    package func send(_ batch: NativeBatch) async -> SendOutcome {
        batch.gateway == context.gateway
            ? await publish(Set(batch.items.map(\.series)), of: batch.items, for: .reading) : .omitted
    }

    private func forgetShared() { announced = announced.filter { !context.isShared($0.device) } }

    private func publishAll() async {
        controlTopics = controlTopics.mapValues { _ in nil }
        await context.peers.refresh()
        _ = await publish(nil, for: .connection)
    }

    /// The broker may have returned with older totals, and without the last wills of gateways that died with it.
    private func repairRollback() async {
        guard let age = link.connectionAge, PublishLink.repairPeriod.contains(age) else { return }
        for topic in await context.peers.absent().map(Self.presence) where topic != presence {
            guard retainedPresences.topics.withLock({ $0.remove(topic) }) != nil else { continue }
            _ = await retain(Array("offline".utf8), at: topic)
        }
        if !withheld.isEmpty, await context.peers.confirm() {
            _ = await publish(exchange(&withheld, with: []), for: .confirmation)
        }
    }

    private func announceRenamed() async {
        let old = exchange(&names, with: context.traits.names())
        guard old != names else { return }
        let renamed = announced.filter { old[$0.device] != names[$0.device] }
        announced.subtract(renamed)
        _ = await publish(renamed, for: .reading)
    }

    /// Publishes what has changed about the relays and limits, and deletes the entities of those that are gone.
    private func publishControls() async {
        guard link.connectionAge != nil else { return }
        var wanted: [String: [UInt8]] = [:]
        for control in await context.controls() {
            let messages = control.messages(
                as: entity(of: control.series, kind: .text), prefix: prefix, presence: presence, units: units)
            wanted.merge(control.isWithdrawn ? messages.mapValues { _ in [] } : messages) { $1 }
        }
        let topics = Set(controlTopics.keys).union(wanted.keys).sorted()
        for topic in topics where wanted[topic] == nil || controlTopics[topic] != wanted[topic] {
            guard await retain(wanted[topic] ?? [], at: topic) == .accepted else { return }
            controlTopics[topic] = wanted[topic].map(Optional.some)
        }
    }

    private func entity(of series: Series, kind: HomeAssistantEntity.Kind) -> HomeAssistantEntity {
        HomeAssistantEntity(
            series, kind: kind, gateway: owner(of: series.device), deviceName: context.traits.deviceName(series.device))
    }

    private func watchDevices() async {
        await repairRollback()
        await announceRenamed()
        await publishControls()
        await turn.enter()
        defer { turn.leave() }
        guard link.connectionAge != nil, !isAvailable.isEmpty else { return }
        let living = await livingSeries()
        guard await deleteEvictedDevices(except: Set(living.map(\.device))) == .accepted else { return }
        _ = await publishAvailability(of: Set(isAvailable.keys), living: living)
        if showsEnds { _ = await publishEnds(of: Array(isCurrent.keys), ended: context.ended()) }
    }

    /// Removes their entities from Home Assistant, and their retained topics from the broker.
    private func deleteEvictedDevices(except alive: Set<DeviceID>) async -> SendOutcome {
        let evicted = owners.filter { !alive.contains($0.key) && context.wasEvicted($0.key) }
        guard !evicted.isEmpty else { return .accepted }
        var topics: [String] = []
        let series = kinds.filter { evicted[$0.key.device] != nil }
        for (series, kind) in series {
            let entity = HomeAssistantEntity(series, kind: kind, gateway: evicted[series.device] ?? nil)
            topics += ["\(prefix)/\(entity.component)/covey/\(entity.id)/config", entity.stateTopic]
            if showsEnds { topics.append(entity.valueAvailabilityTopic) }
        }
        topics += evicted.map { HomeAssistantEntity.availabilityTopic(of: $0.key, gateway: $0.value) }
        let outcome = await forEach(topics) { await self.retain([], at: $0) }
        guard outcome == .accepted else { return outcome }
        for device in evicted.keys {
            owners[device] = nil
            isAvailable[device] = nil
        }
        for series in series.keys {
            kinds[series] = nil
            units[series.description] = nil
            published[series] = nil
            isCurrent[series] = nil
            announced.remove(series)
            withheld.remove(series)
        }
        return .accepted
    }

    private func publishEnds(of series: [Series], ended: Set<Series>) async -> SendOutcome {
        await forEach(series.filter { isCurrent[$0] != !ended.contains($0) }.sorted()) {
            await self.publish(series: $0, isCurrent: !ended.contains($0))
        }
    }

    private func publish(series: Series, isCurrent current: Bool) async -> SendOutcome {
        let entity = HomeAssistantEntity(series, kind: .number, gateway: owner(of: series.device))
        let payload = Array((current ? "online" : "offline").utf8)
        let outcome = await retain(payload, at: entity.valueAvailabilityTopic)
        if outcome == .accepted { isCurrent[series] = current }
        return outcome
    }

    private func publish(_ changed: Set<Series>?, of batch: [NativeBatch.Item] = [], for occasion: Occasion) async
        -> SendOutcome
    {
        await turn.enter()
        defer { turn.leave() }
        // What is published without a connection waits for the next one.
        let status = link.status
        if exchange(&connects, with: status.connects + (status.state == .connected ? 0 : 1)) != connects {
            announced = []
            published = [:]
            isAvailable = [:]
            isCurrent = [:]
        }
        let news = news(in: batch, newest: await context.latest(changed, true))
        let items = news.values.compactMap(\.last).sorted { $0.series < $1.series }
        if items.isEmpty { return .omitted }
        let devices = Dictionary(grouping: items, by: \.series.device)
        let living = devices.keys.allSatisfy { isAvailable[$0] == true } ? [] : await livingSeries()
        let needsEnds = showsEnds && items.contains { isCurrent[$0.series] != true }
        let ended = needsEnds ? await context.ended() : []
        // On a slow link, the first devices need not wait for the announcements of all.
        for group in Self.groups(of: devices) {
            var outcome = await forEach(group) {
                await self.publish(item: $0, after: news[$0.series]?.dropLast() ?? [], for: occasion)
            }
            guard outcome == .accepted else { return outcome }
            // Afterwards, so that the last value from before a silence does not return for a moment.
            let unavailable = Set(group.map(\.series.device)).filter { isAvailable[$0] != true }
            outcome = await publishAvailability(of: unavailable, living: living)
            if needsEnds, outcome == .accepted { outcome = await publishEnds(of: group.map(\.series), ended: ended) }
            guard outcome == .accepted else { return outcome }
        }
        return .accepted
    }

    /// Returns what to publish of each series, in order.
    ///
    /// - Parameter newest: They may be ahead of the batch.
    private func news(in batch: [NativeBatch.Item], newest: [NativeBatch.Item]) -> [Series: [NativeBatch.Item]] {
        let connectedAt = link.connectionAge.map { UnixTime(context.now().rawValue - $0.nanoseconds / 1_000_000) }
        func isEvent(_ item: NativeBatch.Item) -> Bool {
            HomeAssistantEntity.Kind(item.value) != .number && item.quality != .stale
                && connectedAt.map { item.time >= $0 } ?? false
        }
        let events = Dictionary(grouping: batch.filter(isEvent), by: \.series)
        var news: [Series: [NativeBatch.Item]] = [:]
        for item in newest {
            let last = published[item.series]
            let own = events[item.series] ?? []
            let due = own.filter { event in
                event.time <= item.time && last.map { ($0.time, $0.offset) < (event.time, event.offset) } ?? true
            }
            if !due.isEmpty {
                news[item.series] = due.sorted { ($0.time, $0.offset) < ($1.time, $1.offset) }
            } else if last == nil || !announced.contains(item.series) {
                news[item.series] = [item]
            } else if last?.isSame(as: item) == false, !isEvent(item) || own.contains(where: item.isSame) {
                // Any other event follows in a batch of its own, perhaps after further ones.
                news[item.series] = [item]
            }
        }
        return news
    }

    /// Each group has whole devices, and all but the last fill the window.
    private static func groups(of devices: [DeviceID: [NativeBatch.Item]]) -> [[NativeBatch.Item]] {
        var groups: [[NativeBatch.Item]] = []
        for (_, items) in devices.sorted(by: { $0.key < $1.key }) {
            if groups.last.map({ $0.count >= window }) ?? true { groups.append([]) }
            groups[groups.count - 1] += items
        }
        return groups
    }

    private func livingSeries() async -> Set<Series> { Set(await context.living(countsPeers: true).map(\.series)) }

    private func publishAvailability(of devices: Set<DeviceID>, living: Set<Series>) async -> SendOutcome {
        guard !devices.isEmpty else { return .accepted }
        let alive = Set(living.map(\.device))
        // The derived series are one device, and end one by one.
        let ended = kinds.keys.filter { $0.device == .derived && !living.contains($0) && !unknown.contains($0) }
        let outcome = await forEach(ended) { await self.publish(unknown: $0) }
        guard outcome == .accepted else { return outcome }
        return await forEach(devices.filter { isAvailable[$0] != alive.contains($0) }.sorted()) {
            await self.publish(device: $0, isAvailable: alive.contains($0))
        }
    }

    private func publish(unknown series: Series) async -> SendOutcome {
        let entity = HomeAssistantEntity(series, kind: .number, gateway: owner(of: series.device))
        let outcome = await retain(HomeAssistantEntity.unknown, at: entity.stateTopic)
        if outcome == .accepted { unknown.insert(series) }
        return outcome
    }

    /// Returns a failure, if there is one.
    private func forEach<Element: Sendable>(
        _ elements: [Element], _ body: @escaping @Sendable (Element) async -> SendOutcome
    ) async -> SendOutcome {
        for start in stride(from: 0, to: elements.count, by: Self.window) {
            let failure = await withTaskGroup(of: SendOutcome.self) { group in
                for element in elements[start...].prefix(Self.window) { group.addTask { await body(element) } }
                var failure: SendOutcome?
                for await outcome in group where outcome != .accepted { failure = outcome }
                return failure
            }
            if let failure { return failure }
        }
        return .accepted
    }

    /// A shared device keeps its entities when another gateway takes over, whereas each gateway's own `door` has its
    /// own.
    private func owner(of device: DeviceID) -> String? {
        context.isShared(device) && !context.keepsGatewayName(device) ? context.site : context.publicName
    }

    private func publish(device: DeviceID, isAvailable available: Bool) async -> SendOutcome {
        let topic = HomeAssistantEntity.availabilityTopic(of: device, gateway: owner(of: device))
        let outcome = await retain(Array((available ? "online" : "offline").utf8), at: topic)
        if outcome == .accepted { isAvailable[device] = available }
        return outcome
    }

    private func publish(item: NativeBatch.Item, after events: ArraySlice<NativeBatch.Item>, for occasion: Occasion)
        async -> SendOutcome
    {
        let series = item.series
        let owner = owner(of: item.series.device)
        let kind = kinds[series] ?? HomeAssistantEntity.Kind(item.value)
        kinds[series] = kind
        owners[series.device] = .some(owner)
        let entity = entity(of: series, kind: kind)
        let meaning = context.traits.meaning(series, kind == .number)
        let choice = classes.of(series, kind: kind, meaning: meaning)
        // A peer may have published a newer value, and Home Assistant would take the fall of a counter for a new meter.
        let isDoubtful =
            context.isShared(series.device) && context.traits.hasPeers && choice.isTotal
            && (occasion == .connection || occasion == .reading && item.time < startedAt)
        if isDoubtful { withheld.insert(series) } else { withheld.remove(series) }
        var messages = isDoubtful ? [] : [(entity.stateTopic, entity.state(of: item, choice.conversion))]
        let earlier = events.map {
            PublishLink.LatestValue(
                topic: entity.stateTopic, payload: entity.state(of: $0, .identity), lifetime: nil, isEvent: true)
        }
        if !earlier.isEmpty { link.offerLatest(earlier) }
        unknown.remove(series)
        if !announced.contains(series) {
            units[series.description] = series.unit
            var availability = [presence, HomeAssistantEntity.availabilityTopic(of: series.device, gateway: owner)]
            if showsEnds { availability.append(entity.valueAvailabilityTopic) }
            messages.insert(("\(prefix)/\(entity.otherComponent)/covey/\(entity.id)/config", []), at: 0)
            messages.append(
                (
                    "\(prefix)/\(entity.component)/covey/\(entity.id)/config",
                    entity.configuration(availability: availability, classes: choice, meaning: meaning)
                ))
        }
        for (topic, payload) in messages {
            let outcome = await retain(payload, at: topic)
            guard outcome == .accepted else { return outcome }
        }
        announced.insert(series)
        if !isDoubtful { published[series] = item }
        return .accepted
    }

    private func retain(_ payload: [UInt8], at topic: String) async -> SendOutcome {
        await link.publish(topic: topic, payload: payload, retain: true).outcome(of: topic, needsSubscriber: false)
    }
}

extension NativeBatch.Item {
    /// A batch's item has more than that of the table of newest values.
    fileprivate func isSame(as other: Self) -> Bool {
        (time, offset, value, quality) == (other.time, other.offset, other.value, other.quality)
    }
}
