package import Devices
package import Environment
package import Model

/// Follows the births at one broker. It must see all Sparkplug messages in their order, also those that another
/// gateway stores. Pure.
///
/// Births are not saved: a node may have given its aliases to other metrics while this gateway was away.
package struct SparkplugHost: Sendable {
    private struct Node: Sendable {
        var births: [String: SparkplugDecoder] = [:]
        /// The last levels of the topics of its devices that are online.
        var devices: Set<String> = []
        var session: SparkplugPayload.Content?
        var sequence: UInt64?
        /// `true` from a new connection to the node's next message, whose number shows if one was missed.
        var mayHaveGap = false
        var askedAt: MonotonicInstant?
    }

    package static let offline = Decoded(measurements: [Measurement(metric: "online", value: .flag(false))])
    private static let askInterval = Duration.seconds(30)

    private var nodes: [String: Node] = [:]
    /// Metrics of all births; at most ``AnnouncementLimits/birthMetrics``.
    private var size = 0
    /// Devices of all nodes; at most ``Limits/devices``.
    private var deviceCount = 0
    /// The topics on which the devices of the last dead node would have announced their deaths.
    private var deaths: [String] = []
    /// `true` if the last message was the death of a node whose birth, and so whose devices, this gateway has missed.
    package private(set) var lacksDevices = false

    package init() {}

    package mutating func reconnected() {
        for name in nodes.keys.sorted() { nodes[name]?.mayHaveGap = true }
    }

    /// A node's will is all that is sent for its devices. Returns a death for each, if the last message was one.
    package mutating func takeDeaths() -> [Message] {
        exchange(&deaths, with: []).map { Message(topic: $0, payload: []) }
    }

    /// Returns the decoder for this message, and a request for a rebirth to publish if one is needed.
    package mutating func receive(
        _ message: Message, now: MonotonicInstant, wall: UnixTime
    ) -> (decoder: any Decoder, request: Message?) {
        lacksDevices = false
        guard let topic = SparkplugTopic(message.topic), let payload = try? SparkplugPayload(message.payload),
            !message.isRetained, topic.name.utf8.count <= Limits.deviceNameBytes,
            nodes[topic.node] != nil || nodes.count < Limits.devices
        else { return (SparkplugDecoder(), nil) }
        var node = nodes.removeValue(forKey: topic.node) ?? Node()
        defer { nodes[topic.node] = node }
        if topic.isNode, topic.kind == .death {
            // The will of an earlier connection may come after the birth of the next. Some nodes number only their
            // births.
            let session = payload[SparkplugPayload.session]
            let isLate = node.session != nil && session != nil && node.session != session
            if isLate { return (Decoded(), nil) }
            var levels = TopicFilter.split(message.topic)
            levels[2] = "DDEATH"
            deaths = exchange(&node.devices, with: []).sorted().map { levels.joined(separator: "/") + "/" + $0 }
            deviceCount -= deaths.count
            lacksDevices = node.births[topic.name] == nil
            return (SparkplugDecoder(), nil)
        }
        if !topic.isNode, let device = TopicFilter.split(message.topic).last.map(String.init) {
            if topic.kind == .death {
                if node.devices.remove(device) != nil { deviceCount -= 1 }
            } else if deviceCount < Limits.devices, node.devices.insert(device).inserted {
                deviceCount += 1
            }
        }
        let isNew = topic.isNode && topic.kind == .birth
        if isNew || node.mayHaveGap && payload.sequence != node.sequence.map({ ($0 &+ 1) % 256 }) {
            size -= node.births.values.reduce(0) { $0 + $1.count }
            (node.births, node.session) = ([:], isNew ? payload[SparkplugPayload.session] : nil)
        }
        node.sequence = payload.sequence
        node.mayHaveGap = false
        if topic.kind == .birth {
            size -= node.births.removeValue(forKey: topic.name)?.count ?? 0
            let birth = SparkplugDecoder(birth: payload.metrics)
            guard size + birth.count <= AnnouncementLimits.birthMetrics else {
                let limit = "the births at this broker have more than \(AnnouncementLimits.birthMetrics) metrics"
                return (SparkplugDecoder(fault: Rejection(.tooManySeries, limit)), nil)
            }
            if birth.count > 0 {
                node.births[topic.name] = birth
                size += birth.count
            }
        }
        let decoder = node.births[topic.name] ?? SparkplugDecoder()
        guard topic.kind == .data, payload.metrics.contains(where: { decoder.definition(of: $0) == nil }),
            node.askedAt.map({ $0.duration(to: now) >= Self.askInterval }) ?? true
        else { return (decoder, nil) }
        node.askedAt = now
        return (decoder, Self.rebirthRequest(at: topic.node, time: wall))
    }

    /// - Parameter topic: That of the node's commands.
    static func rebirthRequest(at topic: String, time: UnixTime) -> Message {
        let rebirth = SparkplugPayload.Metric(
            name: SparkplugPayload.rebirth, time: time, type: SparkplugPayload.type(of: .flag(true)),
            content: .value(.flag(true)))
        return Message(topic: topic, payload: SparkplugPayload(time: time, metrics: [rebirth]).encoded)
    }
}
