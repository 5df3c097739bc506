/// A message format. The formats themselves are in the module `Decoders`, each with one instance.
package final class DecoderKind: Sendable {
    /// Keys of `[[device]]` that only some formats use.
    package enum Key: String, Sendable, CaseIterable {
        case metric, unit, paths, units, tags, columns
        case payloadUnits = "payload_units"
        case timeZone = "time_zone"
        case timePath = "time_path"
        case baseTopic = "base_topic"
    }

    /// What a format takes from the MQTT topic.
    package enum TopicUse: Sendable {
        /// Nothing, so that other drivers can use it too.
        case none
        /// The device. A `{metric}` in the filter still applies.
        case device
        /// The metrics.
        case metrics
    }

    /// Returns the read-only request that makes a device send a value; `nil` if this topic gives none.
    ///
    /// It gets the levels of a topic of the device, the name that `{device}` stands for, and the metric.
    package typealias Question = @Sendable (_ levels: [String], _ name: String, _ metric: String) -> Message?

    /// The word of the configuration. It is part of the fingerprints that gateways compare.
    package let name: String
    package let keys: Set<Key>
    package let topicUse: TopicUse
    /// `true` if senders give their local time without a zone. They are usually in the zone of the gateway.
    package let sendsLocalTime: Bool
    package let question: Question?
    private let topics: @Sendable (DecoderSettings) -> [String]
    /// Returns `nil` if the message belongs to no device.
    let sender: (@Sendable (Message) throws(Rejection) -> Sender?)?
    private let make: @Sendable (DecoderSettings) -> any Decoder

    /// - Parameters:
    ///   - topics: The topics of all devices with factory settings, if the format has such topics.
    ///   - sender: For a format that says which device has sent a message.
    package init(
        _ name: String, keys: Set<Key> = [], topicUse: TopicUse = .none, sendsLocalTime: Bool = false,
        topics: @escaping @Sendable (DecoderSettings) -> [String] = { _ in [] },
        sender: (@Sendable (Message) throws(Rejection) -> Sender?)? = nil, question: Question? = nil,
        make: @escaping @Sendable (DecoderSettings) -> any Decoder
    ) {
        self.name = name
        self.keys = keys
        self.topicUse = topicUse
        self.sendsLocalTime = sendsLocalTime
        self.topics = topics
        self.sender = sender
        self.question = question
        self.make = make
    }

    /// `true` if a payload is a single value without a name.
    package var isPlain: Bool { keys.contains(.metric) }

    package var namesDevices: Bool { sender != nil }

    package func defaultTopics(_ settings: DecoderSettings = DecoderSettings()) -> [String] { topics(settings) }

    /// It cannot fail: each setting is either valid or not used.
    package func makeDecoder(_ settings: DecoderSettings) -> any Decoder {
        let decoder = make(settings)
        guard let naming = settings.topicMetric, topicUse != .metrics else { return decoder }
        return TopicMetricDecoder(decoder, naming, units: settings.units)
    }
}

extension DecoderKind: Hashable, CustomStringConvertible {
    package var description: String { name }

    package static func == (left: DecoderKind, right: DecoderKind) -> Bool { left === right }

    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}
