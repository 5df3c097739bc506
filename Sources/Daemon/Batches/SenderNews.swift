// Pure.
import Devices
import GatewaySetup
import Model

/// Finds in the messages of one broker which devices and bridges are online. Each gateway must know that, whichever one
/// stores the message.
struct SenderNews: Sendable {
    /// The routes behind each zigbee2mqtt, by the topic of its state.
    private var bridges: [String: (base: String, routes: [BrokerRoute])] = [:]
    /// When the senders that are no devices yet have connected.
    private var births: [DeviceID: Microseconds] = [:]
    private(set) var replay: BridgeReplay = BridgeReplay()

    init(routes: [BrokerRoute]) { setRoutes(routes) }

    mutating func setRoutes(_ routes: [BrokerRoute]) {
        bridges = [:]
        for route in routes where !route.topic.isImplied {
            guard let base = route.bridgeBase else { continue }
            bridges[Zigbee2MQTTTopic.stateTopic(ofBridge: base), default: (base, [])].routes.append(route)
        }
    }

    mutating func observe(
        _ message: Message, _ routing: TopicRouter.Routing, time: MessageTime,
        in surroundings: BatchPlanner.Surroundings, _ directives: inout [BatchPlan.Directive]
    ) {
        // It runs for each message, and all these payloads end with `e` or `}`.
        guard message.payload.count < 24, [UInt8(ascii: "e"), UInt8(ascii: "}")].contains(message.payload.last),
            !surroundings.hasLostAddress
        else { return }
        if let isOnline = message.presence {
            directives += (routing.targets.map(\.device) + routing.strangers).map { .presence($0, isOnline: isOnline) }
            // Of the products with a will, only ESPHome does not declare its sleep, so that Covey must guess it.
            guard isOnline, !message.isRetained, message.topic.hasSuffix("/status") else { return }
            if births.count >= Limits.devices { births = [:] }
            for device in routing.strangers { births[device] = time.timestamp.uptime }
        } else if let (base, routes) = bridges[message.topic], message.hasWillPayload || message.hasBirthPayload {
            let isOnline = message.hasBirthPayload
            if isOnline, let birth = message.isRetained ? time.retainedSince : time.timestamp {
                replay.noteBirth(of: base, at: birth.uptime)
            }
            directives.append(
                .report(devices(of: routes, surroundings).map { .bridge($0, isOnline: isOnline, time.timestamp) }))
        }
    }

    /// Returns once when the device has connected, if that was before its first message.
    mutating func takeBirth(of device: DeviceID) -> Microseconds? {
        births.isEmpty ? nil : births.removeValue(forKey: device)
    }

    /// Several entries may have the id `{device}`, so those of other products are among the result.
    private func devices(of routes: [BrokerRoute], _ surroundings: BatchPlanner.Surroundings) -> [DeviceID] {
        let ids = Set(routes.map(\.topic.id))
        return surroundings.devices().filter { ids.contains($0.id.rawValue) || ids.contains($0.pattern) }.map(\.id)
    }
}
