package import Model

/// The expected type of the value at a configured path.
package enum ValueKind: String, Hashable, Sendable, CaseIterable {
    case number
    case flag
    case text
}

/// The use of a member such as `unit` beside a value.
package enum PayloadUnits: Hashable, Sendable {
    /// It is a text like any other.
    case ignored
    /// It gives the unit, unless the series is already stored without one.
    case forNewSeries
    case always
}

/// A value of a JSON document that the configuration selects.
package struct PathSetting: Hashable, Sendable {
    /// Dotted path, such as `meta.rssi`. ``DocumentLists`` has the forms for the elements of lists.
    package let path: String
    /// The reading's metric; `nil` uses the path.
    package let metric: String?
    package let unit: String?
    /// With a kind, text such as `"21.5"` or `"ON"` is converted to it, and any other value is a `wrong-type`. `nil`
    /// accepts any value.
    package let kind: ValueKind?

    package init(path: String, metric: String? = nil, unit: String? = nil, kind: ValueKind? = nil) {
        self.path = path
        self.metric = metric
        self.unit = unit
        self.kind = kind
    }
}

/// The timer that Covey sets in a Shelly relay with `dead_man_timer`.
package struct DeadManTimer: Hashable, Sendable {
    /// The beginning of the relay's topics, with the final slash.
    package let topicPrefix: String
    package let channel: Int
    package let seconds: Int64

    package init(topicPrefix: String, channel: Int, seconds: Int64) {
        self.topicPrefix = topicPrefix
        self.channel = channel
        self.seconds = seconds
    }
}

/// The decoding settings of one device. Every member has a default, and each decoder uses only those that concern it.
package struct DecoderSettings: Hashable, Sendable {
    /// `number`: the metric; `nil` means `value`.
    package var metric: String?
    /// `number`: the unit.
    package var unit: String?
    /// `json`, `tasmota`, `zigbee2mqtt`: the selected values; empty selects all.
    package var paths: [PathSetting]
    /// Metric → unit. Overrides the units of the payload and of the format's documentation.
    package var units: [String: String]
    /// The time zone of device times that name none.
    package var zone: TimeZoneRules
    /// `json`: the dotted path of the device's own time; `nil` looks for its usual names.
    package var timePath: String?
    /// The topic levels that name the metric, if any do.
    package var topicMetric: TopicMetric?
    /// `json`: `true` if one device has all topics of a filter with wildcards.
    package var hasManyTopics = false
    /// `json`: `true` for pages, which often have the settings of a device beside its values.
    package var dropsCredentials = false
    /// `json`: whether a value gets the unit that stands beside it.
    package var payloadUnits = PayloadUnits.ignored
    /// `columns`: the metric of each column, or an empty text for one that is skipped.
    package var columns: [String] = []
    /// `line`: the tags whose values are part of a name; `nil` for all.
    package var tags: [String]?
    /// `zigbee2mqtt`: its `base_topic`.
    package var baseTopic: String
    /// `shelly`: the timers of all relays at the broker, as a wildcard device may read those relays too.
    package var deadManTimers: [DeadManTimer] = []

    package init(
        metric: String? = nil, unit: String? = nil, paths: [PathSetting] = [], units: [String: String] = [:],
        zone: TimeZoneRules = .utc, timePath: String? = nil, topicMetric: TopicMetric? = nil,
        baseTopic: String = "zigbee2mqtt"
    ) {
        self.metric = metric
        self.unit = unit
        self.paths = paths
        self.units = units
        self.zone = zone
        self.timePath = timePath
        self.topicMetric = topicMetric
        self.baseTopic = baseTopic
    }

    /// Returns the metrics that the value at this dotted path has in a JSON message of this topic.
    package func metrics(at path: String, in topic: String) -> [String] {
        let members = paths.isEmpty ? [path] : paths.filter { $0.path == path }.map { $0.metric ?? path }
        guard let topicMetric, let name = topicMetric.name(in: topic) else { return members }
        return members.map { topicMetric.metric($0, after: name) }
    }
}
