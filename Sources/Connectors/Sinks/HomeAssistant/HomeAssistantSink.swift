package import ConnectorKit
import Decoders
import Devices
import MQTTLink
package import Model
import Supervision
package import Uploads

/// Announces each series to Home Assistant, and publishes its current value. Home Assistant cannot be given the past,
/// so a batch only says which series have changed, and an old one never replaces a newer value.
package actor HomeAssistantSink: SessionSink {
    private let context: SessionContext
    private let prefix: String

    private let link: PublishLink
    private let presence: String
    private let connections = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    private let turn = AsyncLock()
    /// The data type with which each series is announced on this connection.
    private var announced: [Series: UInt64] = [:]

    package init(_ context: SessionContext, prefix: String) {
        self.context = context
        self.prefix = prefix

        presence = "covey-values/\(context.gateway.asTopicLevel)/status"
        link = PublishLink(
            settings: context.broker,
            presence: .init(topic: presence, online: Array("online".utf8), offline: Array("offline".utf8)),
            seed: context.gateway.stableHash
        ) { [connections] event in
            context.events(event)
            if case .connected = event { connections.offer(()) }
        }
    }

    package func run(heartbeat: @escaping @Sendable () -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            // The broker may have lost its retained messages.
            group.addTask { while try await self.connections.next(upTo: 1) != nil { _ = await self.publish(nil) } }
            defer { group.cancelAll() }
            try await link.run(heartbeat: heartbeat)
        }
    }

    package func send(_ batch: NativeBatch) async -> SendOutcome {
        batch.gateway == context.gateway ? await publish(Set(batch.items.map(\.series))) : .omitted
    }

    private func publish(_ changed: Set<Series>?) async -> SendOutcome {
        await turn.enter()
        defer { turn.leave() }
        if changed == nil { announced = [:] }
        let items = await context.latest(changed, true)
        if items.isEmpty { return .omitted }
        // In groups, so that neither each waits for a round trip nor the link's queue overflows.
        for start in stride(from: 0, to: items.count, by: 32) {
            let failure = await withTaskGroup(of: SendOutcome.self) { group in
                for item in items[start...].prefix(32) { group.addTask { await self.publish(item: item) } }
                var failure: SendOutcome?
                for await outcome in group where outcome != .accepted { failure = outcome }
                return failure
            }
            if let failure { return failure }
        }
        return .accepted
    }

    private func publish(item: NativeBatch.Item) async -> SendOutcome {
        // A shared device keeps its entities when another gateway takes over, whereas each gateway's own `door` has its own.
        let entity = HomeAssistantEntity(item, gateway: context.isShared(item.series.device) ? nil : context.gateway)
        let type = SparkplugPayload.type(of: item.value)
        var messages = [(entity.stateTopic, entity.state)]
        if announced[item.series] != type {
            messages.append(("\(prefix)/\(entity.component)/covey/\(entity.id)/config", entity.configuration(presence)))
        }
        for (topic, payload) in messages {
            let outcome = await link.publish(topic: topic, payload: payload, retain: true).outcome(
                of: topic, needsSubscriber: false)
            guard outcome == .accepted else { return outcome }
        }
        announced[item.series] = type
        return .accepted
    }
}

private struct HomeAssistantEntity {
    private let item: NativeBatch.Item
    private let gateway: String?
    private let device: String
    /// Readable, and by its hash unique for any names.
    let id: String

    init(_ item: NativeBatch.Item, gateway: String?) {
        self.item = item
        self.gateway = gateway
        device = (gateway.map { $0 + " " } ?? "") + item.series.device.rawValue
        let name = device + "\n" + item.series.metric
        id =
            name.asIdentifier + "_"
            + String((name + "\n" + (item.series.unit ?? "")).stableHash & 0xFFFF_FFFF, radix: 16)
    }

    var component: String { if case .flag = item.value { "binary_sensor" } else { "sensor" } }
    var stateTopic: String { "covey-values/\(id)" }

    var state: [UInt8] {
        switch item.value {
        case .flag(let flag): Array((flag ? "ON" : "OFF").utf8)
        // The longest state that Home Assistant accepts.
        case .text(let text): Array(text.prefix(255).utf8)
        case .number: item.value.plainText
        }
    }

    func configuration(_ presence: String) -> [UInt8] {
        var texts = ["name": item.series.metric, "unique_id": "covey_" + id, "state_topic": stateTopic]
        if gateway != nil { texts["availability_topic"] = presence }
        if case .number = item.value {
            let quantity = item.series.unit.flatMap { Units.quantity(unit: $0, metric: item.series.metric) }
            texts["unit_of_measurement"] = item.series.unit
            texts["device_class"] = quantity
            texts["state_class"] = quantity == "energy" ? "total_increasing" : "measurement"
        }
        func write(_ texts: [String: String], _ json: inout JSONWriter) {
            for (key, text) in texts.sorted(by: <) {
                json.key(key)
                json.string(text)
            }
        }
        var json = JSONWriter()
        json.object { json in
            write(texts, &json)
            json.key("device")
            json.object { write(["name": device, "identifiers": "covey " + device], &$0) }
            json.key("origin")
            json.object { write(["name": "Covey"], &$0) }
        }
        return json.bytes
    }
}
