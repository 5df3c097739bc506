package import Model

/// Follows the zigbee2mqtt bridges at one broker. A bridge sends the cached state of every device when it starts, and
/// again 30 s later for Home Assistant. That includes devices which have long been dead. Pure.
package struct BridgeReplay: Sendable {
    /// Microseconds from the birth of a bridge.
    private static let length: Int64 = 60_000_000

    /// The last birth of each bridge, by its base topic.
    private var births: [String: Microseconds] = [:]

    package init() {}

    package mutating func noteBirth(of base: String, at time: Microseconds) { births[base] = time }

    /// `true` if a message of this time may come from the cache of a bridge.
    package func mayInclude(_ message: Message, at time: Microseconds) -> Bool {
        births.contains { base, birth in
            (0..<Self.length).contains(time.rawValue - birth.rawValue) && message.topic.hasPrefix(base + "/")
                && message.topic != Zigbee2MQTTTopic.stateTopic(ofBridge: base) && message.presence == nil
        }
    }

    /// `true` if the message only repeats stored values.
    ///
    /// - Parameters:
    ///   - rules: The rule of each value, or none at all.
    ///   - stored: The newest readings of the device on each gateway, the oldest first.
    static func isRepetition(_ decoded: Decoded, _ rules: [ValueRule?], of stored: [Reading], _ series: SeriesTable)
        -> Bool
    {
        let newest: [String: Reading] = Dictionary(stored.map { ($0.series.metric, $0) }) { $1 }
        return !decoded.measurements.isEmpty
            && decoded.measurements.enumerated().allSatisfy { index, found in
                let known: [Reading] = [newest[found.metric], series.latest(metric: found.metric)].compactMap(\.self)
                // The cache has no actions of buttons, and `last_seen` shows a new message.
                guard found.metric != "action", let last = known.max(by: { $0.timestamp.wall < $1.timestamp.wall }),
                    found.deviceTime == nil || found.deviceTime == last.deviceTime
                else { return false }
                let rule = rules.isEmpty ? nil : rules[index]
                return found.value == last.value || rule?.isWithinDeadband(found.value, of: last.value) == true
            }
    }
}
