package import Model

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

    /// A value for which a device is asked.
    package struct Wanted: Sendable {
        /// Those of a topic of the device.
        package let levels: [String]
        /// The name that `{device}` stands for.
        package let name: String
        package let metric: String
        package let time: UnixTime
        /// `true` if entries with other formats have the same id, so that the device may be another product.
        package var mayBeForeign: Bool = false

        package init(levels: [String], name: String, metric: String, time: UnixTime) {
            self.levels = levels
            self.name = name
            self.metric = metric
            self.time = time
        }
    }

    /// Returns the read-only request that makes a device send a value; `nil` if this topic gives none.
    package typealias Question = @Sendable (Wanted) -> Message?
    /// Gets the levels of a topic filter of a device. Returns the levels that name the device, and the filters below
    /// them that have its will and its answers; `nil` if they do not follow from this topic.
    package typealias ImpliedTopics = @Sendable (_ levels: [String]) -> (prefix: [String], endings: [String])?

    /// The word of the configuration. It is part of the fingerprints that gateways compare.
    package let name: String
    package let keys: Set<Key>
    package let topicUse: TopicUse
    /// `true` if senders give their local time without a zone. They are usually in the zone of the gateway.
    package let sendsLocalTime: Bool
    package let question: Question?
    package let impliedTopics: ImpliedTopics?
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
        impliedTopics: ImpliedTopics? = nil,
        make: @escaping @Sendable (DecoderSettings) -> any Decoder
    ) {
        self.name = name
        self.keys = keys
        self.topicUse = topicUse
        self.sendsLocalTime = sendsLocalTime
        self.topics = topics
        self.sender = sender
        self.question = question
        self.impliedTopics = impliedTopics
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
