import Decoders
package import Devices
package import Drivers
import Settings
import TOMLConfiguration

/// Derives the shortest list of `[[device]]` elements that reads the topics of one broker. Pure: the same messages give
/// the same elements.
///
/// | topics | element |
/// |---|---|
/// | `BASE/bridge/state` or similar | `BASE/{device}/#`, decoder `zigbee2mqtt` |
/// | `tele/NAME/SENSOR`, also with other levels or in another order | `tele/{device}/SENSOR`, decoder `tasmota` |
/// | `NODE/sensor/NAME/state`, as ESPHome publishes them | `{device}/sensor/{metric}/state`, decoder `number` |
/// | the default topics of Shelly, ChirpStack, TTN, rtl_433, Victron and Sparkplug | these, with their decoder |
/// | all others with a JSON object | decoder `json`; topics that differ in some levels share an element |
/// | all others with a number or a state | decoder `number`, in the same way |
package struct DeviceProposal {
    /// In the order of the configuration.
    package private(set) var devices: [ProposedDevice] = []

    /// Limit for the elements of one broker: a longer list is better written by a person who knows the devices.
    static let maxDevices = 12
    /// Topics that only differ in their first level share an element if there are at least so many. Two may be a
    /// coincidence.
    static let leastAlike = 3
    /// Limit for the elements that are tried: anybody may publish thousands of topics that cannot be read.
    private static let maxTrials = 200

    private var trials = 0
    private let messages: [Message]
    private let gateway: String?
    /// The filters of the configuration, and the topics that they match. No message may be stored twice.
    private let configured: [TopicFilter]
    private let readTopics: [String]
    /// `true` if announcements decide which topics the configuration reads. Then any element might read one of them
    /// again.
    package let hasDiscovery: Bool

    /// - Parameters:
    ///   - messages: The last message of each topic, sorted by topic.
    ///   - gateway: The gateway's name, because its own topics must not be read; `nil` for the host name.
    ///   - sources: The devices that the configuration has at this broker.
    package init(_ messages: [Message], gateway: String? = nil, sources: [MQTTSource] = []) {
        self.gateway = gateway
        let configured = sources.flatMap(\.topics).compactMap { try? TopicFilter($0) }
        let isRead = { (message: Message) in configured.contains { $0.match(message.topic) != nil } }
        self.configured = configured
        readTopics = messages.filter(isRead).map(\.topic)
        hasDiscovery = sources.contains(where: \.readsAnnouncedTopics)
        self.messages = messages.filter { Self.isPlain($0.topic) && !isRead($0) }
        let bridges = Self.bridges(self.messages)
        for base in bridges { addBridge(base) }
        addTasmota()
        let known = addKnownFormats()
        let others = self.messages.compactMap { message -> PlainTopic? in
            let levels = levels(of: message.topic)
            guard !bridges.contains(where: { message.topic.hasPrefix($0 + "/") }),
                !(levels.contains("tele") && levels.last == "SENSOR"),
                TopicPurpose(levels, bridges: bridges) == nil, known.allSatisfy({ $0.match(message.topic) == nil })
            else { return nil }
            return PlainTopic(message, levels)
        }
        addPlain(others)
        devices = devices.enumerated()
            .sorted { ($0.element.wildcards, $0.offset) < ($1.element.wildcards, $1.offset) }.map(\.element)
    }

    /// Adds the default topics of Tasmota, Shelly, ESPHome and zigbee2mqtt, so that sensors which come later are read.
    package mutating func addCommonFirmwares() {
        guard !hasDiscovery else { return }
        for kind in [DecoderKind.tasmota, .shelly, .esphome, .zigbee2mqtt] {
            let proposed = devices.flatMap(\.topics).compactMap { try? TopicFilter($0) }
            let topics = kind.defaultTopics().filter { isFree($0, beside: configured + proposed) }
            let device = ProposedDevice(id: "{device}", topics: topics, decoder: kind)
            if !topics.isEmpty, isUsable(device) { devices.append(device) }
        }
    }

    /// `false` if the filter contains one of the others, is contained in one, overlaps one below the same first level,
    /// or matches a topic that is read. That `zigbee2mqtt/+/#` and `+/sensor/+/state` have topics in common does not
    /// count, as nobody uses those.
    private func isFree(_ topic: String, beside others: [TopicFilter]) -> Bool {
        guard let filter = try? TopicFilter(topic) else { return false }
        func sample(_ filter: TopicFilter) -> String {
            filter.subscription.replacing("+", with: "(any)").replacing("#", with: "(any)")
        }
        func isOfSameTree(_ other: TopicFilter) -> Bool {
            let root = levels(of: filter.subscription)[0]
            return root != "+" && root == levels(of: other.subscription)[0]
        }
        return !others.contains {
            $0.match(sample(filter)) != nil || filter.match(sample($0)) != nil
                || isOfSameTree($0) && filter.overlaps($0)
        }
            && !readTopics.contains { filter.match($0) != nil }
    }

    /// `true` if no further element can be added.
    private var isFull: Bool { hasDiscovery || devices.count >= Self.maxDevices || trials >= Self.maxTrials }

    /// `false` for topics that a filter cannot name: anybody may publish braces, wildcards and control characters.
    private static func isPlain(_ topic: String) -> Bool {
        !topic.hasPrefix("$")
            && !topic.unicodeScalars.contains {
                "{}+#".unicodeScalars.contains($0) || $0.properties.generalCategory == .control
            }
    }

    /// The base topics of Zigbee2MQTT, at most ``maxDevices``. Each has retained topics below `BASE/bridge`.
    static func bridges(_ messages: [Message]) -> [String] {
        let names: Set<Substring> = ["state", "info", "devices"]
        let bases = messages.compactMap { message -> String? in
            let levels = levels(of: message.topic)
            guard levels.count > 2, levels[levels.count - 2] == "bridge", names.contains(levels[levels.count - 1])
            else {
                return nil
            }
            return levels.dropLast(2).joined(separator: "/")
        }
        return Array(Set(bases).sorted().prefix(maxDevices))
    }

    /// Returns the filters of the formats that were found.
    private mutating func addKnownFormats() -> [TopicFilter] {
        [DecoderKind.shelly, .chirpstack, .ttn, .rtl433, .victron, .sparkplug].flatMap { kind in
            let decoder = kind.makeDecoder(DecoderSettings())
            let filters = kind.defaultTopics().compactMap { try? TopicFilter($0) }.filter { filter in
                messages.contains { filter.match($0.topic) != nil && !decoder.decode($0).measurements.isEmpty }
                    || kind == .shelly && filter.text.hasSuffix("/rpc") && hasQuietShelly
            }
            if !filters.isEmpty { add(ProposedDevice(id: "{device}", topics: filters.map(\.text), decoder: kind)) }
            return filters
        }
    }

    /// A Shelly of Gen 2 or later retains only `ID/online`, and sends readings when they change.
    private var hasQuietShelly: Bool {
        messages.contains { message in
            let levels = levels(of: message.topic)
            return levels.count == 2 && levels[1] == "online" && levels[0].lowercased().hasPrefix("shelly")
        }
    }

    private mutating func addBridge(_ base: String) {
        let usual = DecoderSettings().baseTopic
        add(
            ProposedDevice(
                id: "{device}", topics: [base + "/{device}/#"], decoder: .zigbee2mqtt,
                baseTopic: base == usual ? nil : base))
    }

    /// Adds the `SENSOR` topics of all devices, also of those that have only published their state: Tasmota sends
    /// readings every five minutes.
    private mutating func addTasmota() {
        var topics: [String] = []
        for message in messages {
            var levels = levels(of: message.topic)
            let last = levels.count - 1
            guard last >= 2, levels[..<last].contains("tele"), ["SENSOR", "STATE", "LWT"].contains(levels[last]) else {
                continue
            }
            levels[levels[last - 1] == "tele" ? last - 2 : last - 1] = "{device}"
            levels[last] = "SENSOR"
            let topic = levels.joined(separator: "/")
            if !topics.contains(topic) { topics.append(topic) }
            if topics.count == Self.maxTopics { break }
        }
        if !topics.isEmpty { add(ProposedDevice(id: "{device}", topics: topics, decoder: .tasmota)) }
    }

    /// Limit of the configuration for the topics of one device.
    private static let maxTopics = 64

    // MARK: Plain topics

    private mutating func addPlain(_ topics: [PlainTopic]) {
        var rest = topics
        let components = rest.compactMap(\.component)
        let nodes = Set(components).sorted().map { "{device}/\($0)/{metric}/state" }
        if !nodes.isEmpty {
            add(ProposedDevice(id: "{device}", topics: nodes, decoder: .number))
            rest.removeAll { $0.component != nil }
        }
        for group in Self.groups(rest, by: \.tail) where group.count >= Self.leastAlike && group[0].levels.count > 1 {
            add(group)
            let done = Set(group.map(\.levels))
            rest.removeAll { done.contains($0.levels) }
        }
        for group in Self.groups(rest, by: \.head).sorted(by: { $0.count > $1.count }) { add(group) }
    }

    private static func groups(_ topics: [PlainTopic], by key: (PlainTopic) -> PlainTopic.Key) -> [[PlainTopic]] {
        let groups = Dictionary(grouping: topics, by: key)
        return groups.values.sorted { $0[0].levels.lexicographicallyPrecedes($1[0].levels) }
    }

    /// Adds one element for topics of the same length and decoder. Adds one for each last level if the common filter
    /// would also match messages that its decoder cannot read.
    private mutating func add(_ group: [PlainTopic]) {
        if isFull { return }
        let device = PlainTopic.device(for: group)
        let lasts = Set(group.map { $0.levels[$0.levels.count - 1] })
        let isSplittable = (2...4).contains(lasts.count)
        if isSplittable, matchesUnreadable(device, group) || !isUsable(device) {
            for last in lasts.sorted() { add(group.filter { $0.levels.last == last }) }
        } else {
            add(device)
        }
    }

    private func matchesUnreadable(_ device: ProposedDevice, _ group: [PlainTopic]) -> Bool {
        guard let filter = try? TopicFilter(device.topics[0]) else { return false }
        let own = Set(group.map(\.topic))
        let decoder = device.decoder.makeDecoder(DecoderSettings())
        return messages.contains { message in
            !own.contains(message.topic) && filter.match(message.topic) != nil
                && decoder.decode(message).measurements.isEmpty
        }
    }

    /// `true` if the configuration has no faults with this element. Two elements may not have the same subscription,
    /// for example.
    private mutating func isUsable(_ device: ProposedDevice) -> Bool {
        trials += 1
        var plan = SetupPlan()
        plan.gateway = gateway
        plan.brokers = [SetupPlan.Broker(name: "local", url: "mqtt://127.0.0.1", devices: devices + [device])]
        switch GatewayConfiguration.load(text: plan.text, path: "/covey.toml", files: .none) {
        case .success: return true
        case .failure: return false
        }
    }

    private mutating func add(_ device: ProposedDevice) {
        guard !isFull else { return }
        var device = device
        device.topics.removeAll { !isFree($0, beside: configured) }
        if !device.topics.isEmpty, isUsable(device) { devices.append(device) }
    }
}
