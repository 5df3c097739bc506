package import ConnectorKit
import Decoders
import Devices
import MQTTLink
package import Model
import Supervision
import Synchronization
package import Uploads

/// The gateway as an edge node of Sparkplug B. Readings that are no longer current are sent as historical values.
///
/// The specification asks for QoS 0. This uses QoS 1, as a reading may only be given up once the broker has it.
package actor SparkplugSink: SessionSink {
    /// Changed on the link's thread.
    private final class Signals: Sendable {
        let needsBirth = Atomic(true)
        let host = Mutex(PrimaryHost())
        /// `true` if the host has gone offline, which ends the session.
        let mustReconnect = Atomic(false)
        let changes = Mailbox<Void>(capacity: 1, overflow: .dropNewest)

        func requestBirth() {
            needsBirth.store(true, ordering: .releasing)
            changes.offer(())
        }
    }

    private struct Failure: Error {
        let outcome: SendOutcome
    }

    private let context: SessionContext
    private let group: String
    private let host: String?
    private let needsSubscriber: Bool
    private let link: PublishLink
    private let firstSession: UInt64
    private let signals = Signals()
    private let turn = AsyncLock()
    private var sequence: UInt8 = 0
    /// The metrics of each device's birth by their names, with their current values.
    private var births: [DeviceID: [String: NativeBatch.Item]] = [:]
    /// The devices that have had a birth in this session, and no death since.
    private var living: Set<DeviceID> = []
    /// The newest readings of the series that were not overdue at the last look.
    private var fresh: [DeviceID: [NativeBatch.Item]] = [:]

    /// `host`: the primary host. Readings wait while it is offline.
    package init(_ context: SessionContext, group: String, host: String?, needsSubscriber: Bool) {
        self.context = context
        self.group = group
        self.host = host
        self.needsSubscriber = needsSubscriber
        let node = context.publicName.asTopicLevel
        // The will of the previous process should have another number.
        let first = UInt64(truncatingIfNeeded: context.now().rawValue / 1000)
        firstSession = first
        link = PublishLink(
            settings: context.broker, presence: nil,
            will: { connects in
                let death = SparkplugPayload(time: context.now(), metrics: [Self.session(first &+ connects &+ 1, nil)])
                return Message(topic: "spBv1.0/\(group)/NDEATH/\(node)", payload: death.encoded)
            }, seed: node.stableHash, events: context.events)
        let commands = "spBv1.0/\(group)/NCMD/\(node)"
        let filters = [commands] + (host.map { ["spBv1.0/STATE/" + $0] } ?? [])
        var listener = PublishLink.Listener(filters: filters, orderFilters: []) { [signals] message in
            if message.topic != commands {
                let change = signals.host.withLock { $0.receive(message.payload) }
                if change == .lost { signals.mustReconnect.store(true, ordering: .releasing) }
                if change != nil { signals.requestBirth() }
            } else if (try? SparkplugPayload(message.payload))?[SparkplugPayload.rebirth] == .value(.flag(true)) {
                signals.requestBirth()
            }
        } notReadyReason: { [signals] reason in
            if reason == nil {
                signals.changes.offer(())
            } else {
                signals.host.withLock { $0 = PrimaryHost() }
                signals.needsBirth.store(true, ordering: .releasing)
            }
        }
        listener.qos = 1
        link.listen(listener)
    }

    package func run(heartbeat: @escaping @Sendable () -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { while try await self.signals.changes.next(upTo: 1) != nil { _ = await self.publish([]) } }
            group.addTask { try await SessionContext.watch { await self.watchDevices() } }
            defer { group.cancelAll() }
            try await link.run(heartbeat: heartbeat)
        }
    }

    /// A peer's readings are omitted: under this node's name, its `door` would pass for this gateway's.
    package func send(_ batch: NativeBatch) async -> SendOutcome {
        batch.gateway == context.gateway ? await publish(batch.items) : .omitted
    }

    private func watchDevices() async {
        guard link.connectionAge != nil, !signals.needsBirth.load(ordering: .acquiring) else { return }
        _ = await publish([])
    }

    /// A device that a peer has taken over is dead at this node, unless the node is a site's.
    private func look() async {
        fresh = Dictionary(grouping: await context.living(countsPeers: false), by: \.series.device)
    }

    /// Publishes deaths, returns, and the end of single derived series.
    private func publishChanges() async throws(Failure) {
        for device in births.keys.filter({ living.contains($0) != (fresh[$0] != nil) }).sorted() {
            if living.remove(device) != nil {
                try await publish("DDEATH", device, [])
            } else {
                for item in fresh[device] ?? [] { births[device]?[item.series.metric] = item }
                try await publishBirth(of: device)
            }
        }
        guard living.contains(.derived) else { return }
        let current = Set(fresh[.derived, default: []].map(\.series))
        for item in births[.derived, default: [:]].values where item.quality == .good && !current.contains(item.series)
        {
            let stale = NativeBatch.Item(
                offset: item.offset, series: item.series, time: context.now(), value: item.value, quality: .stale)
            births[.derived]?[item.series.metric] = stale
            try await publish("DDATA", .derived, [Self.metric(stale)])
        }
    }

    private func publish(_ items: [NativeBatch.Item]) async -> SendOutcome {
        await turn.enter()
        defer { turn.leave() }
        if signals.mustReconnect.exchange(false, ordering: .acquiringAndReleasing) { link.reconnect() }
        let current = Set(await context.latest(Set(items.map(\.series)), false))
        if items.isEmpty
            || items.contains(where: { item in fresh[item.series.device]?.contains { $0.series == item.series } != true
            })
        {
            await look()
        }
        do throws(Failure) {
            try await prepare()
            for (device, items) in Dictionary(grouping: items, by: \.series.device) {
                try await prepare()
                try await publish(items, of: device, current: current)
            }
            try await publishChanges()
            return .accepted
        } catch {
            // The host has missed a sequence number.
            signals.needsBirth.store(true, ordering: .releasing)
            return error.outcome
        }
    }

    /// Comes before each message of data, as a request for births or the host's end stops all data at once.
    private func prepare() async throws(Failure) {
        if let host, !signals.host.withLock(\.isOnline) {
            throw Failure(outcome: .unavailable(reason: "the primary host \(host) is not online", retryAfter: nil))
        }
        guard signals.needsBirth.exchange(false, ordering: .acquiringAndReleasing) else { return }
        sequence = 0
        births = [:]
        living = []
        await look()
        for item in await context.latest(nil, false).sorted(by: { $0.time < $1.time }) {
            births[item.series.device, default: [:]][item.series.metric] = item
        }
        let rebirth = SparkplugPayload.Metric(
            name: SparkplugPayload.rebirth, time: context.now(), type: SparkplugPayload.type(of: .flag(false)),
            content: .value(.flag(false)))
        try await publish("NBIRTH", nil, [Self.session(firstSession &+ link.status.connects, context.now()), rebirth])
        for device in births.keys.sorted() where fresh[device] != nil { try await publishBirth(of: device) }
    }

    private func publishBirth(of device: DeviceID) async throws(Failure) {
        let items = births[device, default: [:]].values.sorted { ($0.time, $0.series) < ($1.time, $1.series) }
        let metrics = items.map { item in
            var metric = Self.metric(item)
            metric.unit = item.series.unit
            return metric
        }
        try await publish("DBIRTH", device, metrics)
        living.insert(device)
    }

    /// The backlog of a silent device gets a birth too, as hosts take no data without one. Its death follows.
    private func publish(
        _ items: [NativeBatch.Item], of device: DeviceID, current: Set<NativeBatch.Item>
    ) async throws(Failure) {
        var metrics = [SparkplugPayload.Metric]()
        var needsBirth = !living.contains(device)
        for item in current where item.series.device == device && births[device]?[item.series.metric] == nil {
            births[device, default: [:]][item.series.metric] = item
            needsBirth = true
        }
        for item in items.sorted(by: { ($0.time, $0.offset) < ($1.time, $1.offset) }) {
            var metric = Self.metric(item)
            let known = births[device]?[item.series.metric]
            metric.isHistorical = !current.contains(item) && known.map { item.time < $0.time } ?? false
            metric.statesQuality = known.map { $0.quality != .good } ?? false
            if !metric.isHistorical {
                births[device, default: [:]][item.series.metric] = item
                needsBirth = needsBirth || known?.series != item.series || known.map(Self.metric)?.type != metric.type
            }
            metrics.append(metric)
        }
        // A message has only the type of the birth.
        for index in metrics.indices {
            let born = metrics[index].name.flatMap { births[device]?[$0] }.map(Self.metric)?.type
            if born != metrics[index].type {
                metrics[index].type = born
                metrics[index].content = .null
                metrics[index].quality = .bad
            }
        }
        if needsBirth { try await publishBirth(of: device) }
        try await publish("DDATA", device, metrics)
    }

    private func publish(_ kind: String, _ device: DeviceID?, _ metrics: [SparkplugPayload.Metric])
        async throws(Failure)
    {
        let levels = ["spBv1.0", group, kind, context.publicName] + (device.map { [$0.rawValue] } ?? [])
        let topic = levels.map(\.asTopicLevel).joined(separator: "/")
        let payload = SparkplugPayload(time: context.now(), sequence: UInt64(sequence), metrics: metrics)
        sequence &+= 1
        let outcome = await link.publish(topic: topic, payload: payload.encoded, needsSubscriber: needsSubscriber)
            .outcome(of: topic, needsSubscriber: needsSubscriber)
        guard outcome == .accepted else { throw Failure(outcome: outcome) }
    }

    private static func metric(_ item: NativeBatch.Item) -> SparkplugPayload.Metric {
        var metric = SparkplugPayload.Metric(
            name: item.series.metric, time: item.time, type: SparkplugPayload.type(of: item.value),
            content: item.usableValue.map { .value($0) } ?? .null)
        metric.quality = item.quality
        return metric
    }

    /// Its type is Int64.
    private static func session(_ number: UInt64, _ time: UnixTime?) -> SparkplugPayload.Metric {
        .init(name: SparkplugPayload.session, time: time, type: 4, content: .integer(number % 256))
    }
}
