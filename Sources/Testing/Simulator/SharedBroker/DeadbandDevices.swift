import Batches
import Decoders
import Devices
import Environment
import Model

/// The devices of one process as they would be with a `deadband`. The other checks need every message as a reading, so
/// these devices only say which messages they would drop.
struct DeadbandDevices {
    private static let rules: [ValueRule] = {
        var rule = ValueRule("*")
        rule.deadband = 0.5
        return [rule]
    }()

    private var devices: [DeviceID: DeviceState] = [:]

    /// Returns `true` if the device drops the message.
    mutating func process(
        _ routed: RoutedMessage, level: UInt64, for id: DeviceID, knowsPeers: Bool, now: MonotonicInstant
    ) -> Bool {
        var input = RoutedMessage(
            message: Message(topic: routed.message.topic, payload: Array("\(level)".utf8)), decoder: NumberDecoder(),
            timestamp: routed.timestamp, rules: Self.rules)
        if knowsPeers { input.takenOverAt = routed.takenOverAt }
        return devices[id, default: DeviceState(id: id, createdAt: now)].process([input], now: now).readings.isEmpty
    }

    /// Makes the devices of a batch before they get its messages, as the daemon does.
    mutating func add(_ ids: [DeviceID], now: MonotonicInstant) {
        for id in ids where devices[id] == nil { devices[id] = DeviceState(id: id, createdAt: now) }
    }

    mutating func leaveToPeer(_ message: BatchPlan.PeerMessage) {
        devices[message.device]?.leaveToPeer(topic: message.topic, at: message.uptime)
    }

    mutating func reconnected(at uptime: Microseconds) {
        for id in devices.keys { devices[id]?.leaveToPeer(topic: nil, at: uptime) }
    }
}

extension SiteMessage {
    /// One of two numbers that differ by more than the `deadband`.
    var level: UInt64 { hash >> 8 & 1 }
}
