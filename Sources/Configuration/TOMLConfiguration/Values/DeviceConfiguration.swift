package import Devices
package import Outputs

/// One `[[device]]`.
package struct DeviceConfiguration: Hashable, Sendable {
    /// A device's id, or a pattern with one `{device}` that is replaced by a part of the topic or payload.
    package var id: String
    package var source: Source
    /// The device's own setting, or that of `[storage]`.
    package var commitWindow: Duration
    /// Maximum rate of readings. Readings over it are acknowledged, dropped and counted. `nil` for no limit.
    package var maximumRate: Rate?
    /// A device that is silent for longer is stale. `nil` for never.
    package var expectedInterval: Duration?
    /// 0 to 9. While readings not yet uploaded fill the ring, new readings of devices with the lowest priority are
    /// dropped first.
    package var priority: Int
    package var rules: [ValueRule]

    package enum Source: Hashable, Sendable {
        case mqtt(MQTTSource)
        case gpio(GPIOSource)
        /// `driver = "gpio"` with `mode = "output"`.
        case output(OutputPin, OutputRules)
        case simulated(SimulatedSettings)
        case local(LocalSource)

        /// The chip and line of a GPIO input or output.
        package var pin: (chip: String, line: Line)? {
            switch self {
            case .gpio(let input): (input.chip, input.line)
            case .output(let output, _): (output.chip, output.line)
            case .mqtt, .simulated, .local: nil
            }
        }

        /// The driver's name in the configuration.
        package var driver: DriverKind {
            switch self {
            case .mqtt: .mqtt
            case .gpio, .output: .gpio
            case .simulated: .simulated
            case .local(.exec): .exec
            case .local(.file): .file
            case .local(.system): .system
            case .local(.modbus): .modbus
            case .local(.http): .http
            case .local(.bluetooth): .bluetooth
            }
        }
    }

    /// Raw values are the words of the configuration.
    package enum DriverKind: String, Hashable, Sendable, CaseIterable {
        case mqtt
        case gpio
        case simulated
        case exec
        case file
        case system
        case modbus
        case http
        case bluetooth
    }

    package struct MQTTSource: Hashable, Sendable {
        /// The name of a ``BrokerConfiguration``.
        package var broker: String
        /// Valid ``TopicFilter``s, which may contain `{device}` and `{metric}`; none with ``discovery``.
        package var topics: [String]
        /// Members of the payload that name the device, instead of a level of the topic.
        package var devicePath: [String]
        package var decoder: DecoderKind
        package var decoding: DecoderSettings
        /// `nil` if the device accepts no commands.
        package var commands: MQTTOutput?
        /// Set if announcements give the topics and say how to decode them.
        package var discovery: AnnouncementSource?

        /// The route and decoder settings of each topic for the device with this id.
        package func routes(id: String) throws(TopicFilterError) -> [(route: TopicRoute, decoding: DecoderSettings)] {
            var routes: [(route: TopicRoute, decoding: DecoderSettings)] = []
            for topic in topics {
                let filter = try TopicFilter(topic)
                var decoding = decoding
                // For plain values, name the metric after the topic. Otherwise one device with many topics would mix
                // volts and percents in one series.
                let isMixed = !id.contains("{device}") && decoder.isPlain && decoding.metric == nil
                decoding.topicMetric = TopicMetric(filter, takesWildcards: isMixed)
                routes.append((try TopicRoute(filter: filter, id: id, naming: naming(topic)), decoding))
            }
            return routes
        }

        private func naming(_ topic: String) -> DeviceNaming {
            if !devicePath.isEmpty { return .payload(devicePath) }
            if decoder.namesDevices, !topic.contains("{device}") { return .format(decoder) }
            let isWhole = decoder == .zigbee2mqtt && topic == decoding.baseTopic + "/{device}/#"
            return isWhole ? .friendlyName(base: decoding.baseTopic) : .level
        }
    }

    package struct GPIOSource: Hashable, Sendable {
        /// `gpiochip0`, a chip's label, or a path below `/dev`.
        package var chip: String
        package var line: Line
        package var mode: Mode
        package var edge: Edge
        package var bias: Bias
        package var activeLow: Bool
        /// Zero for none.
        package var debounce: Duration
        /// Time between readings of a count, a frequency or a sampled level.
        package var interval: Duration
    }

    /// See ``GPIOSource``.
    package struct OutputPin: Hashable, Sendable {
        package var chip: String
        package var line: Line
        package var activeLow: Bool
    }

    package enum Line: Hashable, Sendable {
        /// 0 to 1023 on the chip.
        case number(Int)
        /// The line's name in the board's device tree.
        case name(String)
    }

    /// Raw values are the words of the configuration.
    package enum Mode: String, Hashable, Sendable, CaseIterable {
        case level
        case count
        case frequency
    }

    /// Raw values are the words of the configuration.
    package enum Edge: String, Hashable, Sendable, CaseIterable {
        case rising
        case falling
        case both
        /// The level is sampled at the interval. Only for ``Mode/level``.
        case none
    }

    /// Raw values are the words of the configuration.
    package enum Bias: String, Hashable, Sendable, CaseIterable {
        case asIs = "as-is"
        case disabled
        case pullUp = "pull-up"
        case pullDown = "pull-down"
    }
}
