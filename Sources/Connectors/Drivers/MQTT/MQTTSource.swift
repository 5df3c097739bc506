package import ConnectorKit
package import Decoders
package import Devices
import Model
package import Outputs
package import Settings

/// The topics of a device at a broker. The link to that broker reads them.
package struct MQTTSource: DriverConnector {
    package static let name = "mqtt"
    package static let isAllowedInSite = true
    package static let summary = "Subscribes to topics on an MQTT broker, and can send commands through it."
    package static let example = """
        topic = "tele/soil-3/SENSOR"
        decoder = "tasmota"
        """
    package static let namesDevices = true
    private static let topicLimit = 64

    /// The name of a `[[broker]]`.
    package var broker = ""
    /// Valid ``TopicFilter``s, which may contain `{device}` and `{metric}`; none with ``discovery``.
    package var topics: [String] = []
    /// Members of the payload that name the device, instead of a level of the topic.
    package var devicePath: [String] = []
    package var decoder = DecoderKind.json
    package var decoding = DecoderSettings()
    /// `nil` if the device accepts no commands.
    package var commands: MQTTOutput?
    /// Set if announcements give the topics and say how to decode them.
    package var discovery: AnnouncementSource?
    /// It is `true` if the announcements of ``discovery`` only describe the values that other entries read.
    package var onlyDescribes: Bool = false

    package init?(_ table: TableReader) {
        let broker = table.broker()
        let isAnnounced = table.has("discover")
        let hasTopics = table.when(!isAnnounced, "without `discover`") { readTopics(table) }
        let format = table.optional(
            "discover", ValueType.choice(AnnouncementSource.Format.allCases, name: \.name), inSite: true,
            "Finds devices through MQTT discovery. Use it instead of `topic` and `decoder`.")
        discovery = table.when(isAnnounced, "with `discover`") {
            let format = format ?? .homeAssistant
            table.reject("topic", "decoder", because: "has no meaning with `discover`")
            if !table.isPattern {
                table.addError("discover", "needs {device} in `id`", suggestion: "id = \"{device}\"")
            }
            let base = table.value(
                "base_topic", .topic, default: format.defaultBase,
                shown: "`homeassistant`, `zigbee2mqtt` or `tasmota/discovery`", inSite: true,
                "The prefix of the discovery topics.")
            let describes = table.optional(
                "describe", .flag, unset: "`false`", inSite: true,
                "The entry creates no devices. Its announcements only give units, kinds and display names to the values that other entries read."
            )
            onlyDescribes = describes ?? false
            return AnnouncementSource(format, base: base)
        }
        if discovery?.format == .tasmota { decoding.zone = table.findings.localZone }
        guard let broker, hasTopics ?? isAnnounced else { return nil }
        self.broker = broker
    }

    /// Returns `false` if the topics or the decoder are missing or invalid.
    private mutating func readTopics(_ table: TableReader) -> Bool {
        let given = table.optional(
            "topic", Self.filters, unset: "the decoder's usual topics, for a wildcard device", inSite: true,
            "The topics to subscribe to. `+` matches one level, and `#` all remaining levels. `{device}` and `{metric}` match one level, and use it as the device or metric name. For zigbee2mqtt, a final `/#` includes availability and device names with a slash. `covey check --show` prints the default."
        )
        let kind = table.required(
            "decoder", ValueType.decoder.correcting(["homeassistant": "use discover = \"homeassistant\""]),
            example: #""json""#, inSite: true,
            "The format of the messages.")
        devicePath = table.devicePath() ?? []
        let hasManyMetrics = (given ?? []).contains { $0.contains("{metric}") || $0.contains("+") || $0.hasSuffix("#") }
        decoding = table.decoding(kind, hasManyMetrics: hasManyMetrics)
        decoder = kind ?? decoder
        topics = given ?? []
        if !table.has("topic") {
            let usual = table.isPattern ? kind?.defaultTopics(decoding) ?? [] : []
            if usual.allSatisfy({ (try? TopicFilter($0)) != nil }) { topics = usual }
            if topics.isEmpty { table.reportMissing("topic", example: "topic = \"tele/soil-3/SENSOR\"") }
            let written = topics.map(TOMLText.quoted)
            table.show("topic", written.count == 1 ? written[0] : TOMLText.array(written))
        }
        commands = MQTTOutput(table, readings: topics.first)
        if let given { checkNaming(given, table) }
        if let starred = given?.first(where: { TopicFilter.split($0).contains("*") }) {
            table.findings.note(
                at: table.valuePosition("topic"), "the * in \(quoted(starred)) is not a wildcard in MQTT",
                suggestion: "write + for one level, or # for the rest")
        }
        // The manuals of Tasmota and of other devices write their topics with such placeholders.
        for level in (given ?? []).flatMap({ $0.split(separator: "/") })
        where level.count > 2 && (level.first == "%" && level.last == "%" || level.first == "<" && level.last == ">") {
            table.note(
                "topic", "contains \(quoted(String(level))), which is taken literally",
                suggestion: "write the name that it stands for, or {device} here and in `id`")
        }
        return kind != nil && !topics.isEmpty
    }

    private static var filters: ValueType<[String]> {
        func filter(_ item: TOMLItem) throws -> String {
            let text = try Read.text(item)
            do throws(TopicFilterError) { _ = try TopicFilter(text) } catch {
                throw InvalidValue("is not a valid topic filter: \(error.message)")
            }
            if text.hasPrefix("$share/") {
                throw InvalidValue(
                    "must not be a shared subscription", suggestion: "write the filter without $share/GROUP/")
            }
            return text
        }
        return ValueType(
            ValueForm(
                "topic filter, or an array of up to \(topicLimit)", .anyOf([.text, .array(.text)]),
                disclosure: .harmless)
        ) { item in
            guard case .array(let items) = item.value else { return [try filter(item)] }
            guard (1...topicLimit).contains(items.count) else {
                throw InvalidValue("must contain 1 to \(topicLimit) topics")
            }
            return try items.map(filter)
        }
    }

    /// Checks that `{device}` is in both the id and the topic, or in neither.
    private func checkNaming(_ topics: [String], _ table: TableReader) {
        guard table.peek("id") != nil else { return }
        func addError(_ message: String, _ suggestion: String) {
            table.findings.addError(at: table.valuePosition("id"), message, suggestion: suggestion)
        }
        if table.has("device_path") {
            if !table.isPattern {
                addError(
                    "`device_path` names devices, but `id` does not contain {device}: all would be one device",
                    "id = \"{device}\"")
            }
            if let topic = topics.first(where: { $0.contains("{device}") }) {
                addError("both `device_path` and the topic \(quoted(topic)) name the device", "write + in the topic")
            }
        } else if table.isPattern {
            guard !decoder.namesDevices, let topic = topics.first(where: { !$0.contains("{device}") }) else { return }
            addError(
                "`id` contains {device}, but the topic \(quoted(topic)) does not",
                "write {device} for one level of the topic, or device_path for a field of the payload")
        } else if topics.contains(where: { $0.contains("{device}") }) {
            addError(
                "the topic contains {device}, but `id` does not: all would be one device",
                "id = \"{device}\", or + in the topic")
        }
    }

    package var input: DeviceInput { .provided }

    package var reach: DeviceReach { .anyGateway }

    /// The filters to subscribe to: those of the announcements, or those of the messages.
    package var subscriptions: [String] {
        (discovery?.filters ?? topics).compactMap { try? TopicFilter($0).subscription }
    }

    /// It is `true` if announcements add topics to those of the configuration.
    package var readsAnnouncedTopics: Bool { discovery != nil && !onlyDescribes }

    /// The announcements that describe values, if it has any. Only zigbee2mqtt's list of devices says whether a
    /// `voltage` is in V or in mV, so its decoder always uses that list.
    package var describingSource: AnnouncementSource? {
        discovery ?? (decoder == .zigbee2mqtt ? AnnouncementSource(.zigbee2mqtt, base: decoding.baseTopic) : nil)
    }

    package var claims: [ResourceClaim] {
        guard !onlyDescribes else { return [] }
        return subscriptions.map { ResourceClaim(conflict: "two devices use the topic \($0) of broker \(broker)") }
    }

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
            if decoder == .json, decoding.topicMetric == nil, devicePath.isEmpty {
                decoding.hasManyTopics = topic.contains("+") || topic.hasSuffix("#")

                if decoding.paths.isEmpty, decoding.units["value"] == nil {
                    decoding.topicMetric = TopicMetric(valuesBelow: filter)
                }
            }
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
