import Decoders
package import Devices
import Drivers
import Model
import Settings
package import TOMLConfiguration

/// Derives the shortest list of `[[device]]` elements that reads the topics of one broker. Pure: the same messages give
/// the same elements.
///
/// | topics | element |
/// |---|---|
/// | those of a product with a decoder | see ``FormatSearch`` |
/// | one whose documents come from several senders | decoder `json` with a `device_path`; see ``TopicSenders`` |
/// | all others with a JSON object | decoder `json`; topics that differ in some levels share an element |
/// | all others with a number or a state | decoder `number`, in the same way |
package struct DeviceProposal {
    /// In the order of the configuration.
    package private(set) var devices: [ProposedDevice] = []

    /// Limit for the elements with general decoders: a longer list is better written by a person who knows the devices.
    static let maxDevices = 12
    /// Topics that only differ in their first level share an element if there are at least so many. Two may be a
    /// coincidence.
    static let leastAlike = 3
    /// Limit for the elements that are tried: anybody may publish thousands of topics that cannot be read.
    private static let maxTrials = 200

    private var trials = 0
    /// The number of elements that ``FormatSearch`` has given.
    private var productCount: Int = 0
    private let messages: [Message]
    /// The `device_path` of each topic that has several senders.
    private let devicePaths: [String: [String]]
    private let gateway: String?
    /// The filters of the configuration, and the topics that they match. No message may be stored twice.
    private let configured: [TopicFilter]
    private let readTopics: [String]
    /// `true` if announcements decide which topics the configuration reads. Then any element might read one of them
    /// again.
    package let hasDiscovery: Bool

    /// - Parameters:
    ///   - messages: The last message of each topic, sorted by topic.
    ///   - senders: What the earlier messages of each topic have shown.
    ///   - gateway: The gateway's name, because its own topics must not be read; `nil` for the host name.
    ///   - elements: The devices that the configuration has at this broker.
    package init(
        _ messages: [Message], senders: [String: TopicSenders] = [:], gateway: String? = nil,
        beside elements: [DeviceConfiguration] = []
    ) {
        self.gateway = gateway
        devicePaths = senders.compactMapValues(\.devicePath)
        let sources = elements.compactMap(\.mqtt)
        let configured = sources.flatMap(\.topics).compactMap { try? TopicFilter($0) }
        let isRead = { (message: Message) in configured.contains { $0.match(message.topic) != nil } }
        self.configured = configured
        readTopics = messages.filter(isRead).map(\.topic)
        hasDiscovery = sources.contains(where: \.readsAnnouncedTopics)
        let all = messages.filter { Self.isPlain($0.topic) }
        self.messages = all.filter { !isRead($0) }
        guard !hasDiscovery else { return }
        let search = FormatSearch(all)
        for device in search.devices { addUnread(device) }
        productCount = devices.count
        let bridges = FormatSearch.bridges(all)
        addPlain(
            self.messages.compactMap { message -> PlainTopic? in
                let levels = levels(of: message.topic)
                guard !search.covers(message), !(levels.contains("tele") && levels.last == "SENSOR"),
                    TopicPurpose(levels, bridges: bridges) == nil
                else { return nil }
                return PlainTopic(message, levels)
            })
        separateSenders(beside: elements, in: all)
        devices = devices.enumerated()
            .sorted { ($0.element.wildcards, $0.offset) < ($1.element.wildcards, $1.offset) }.map(\.element)
    }

    private mutating func separateSenders(beside elements: [DeviceConfiguration], in messages: [Message]) {
        let sources = load(devices)?.devices.compactMap(\.mqtt) ?? []
        let proposed = zip(exchange(&devices, with: []), sources).map { (device: $0, source: $1) }
        // A longer id may be invalid.
        for device in SenderSeparation(proposed, beside: elements, messages: messages).devices where isUsable(device) {
            devices.append(device)
        }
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
        for sensors in devices where sensors.decoder == .tasmota { addRelays(beside: sensors) }
    }

    /// A Tasmota without a sensor never sends `SENSOR`. It reports its relays when it starts, and when they switch.
    private mutating func addRelays(beside sensors: ProposedDevice) {
        let root = levels(of: sensors.topics[0]).dropLast().map { $0 == "tele" ? "stat" : $0 }.joined(separator: "/")
        let proposed = devices.flatMap(\.topics).compactMap { try? TopicFilter($0) }
        let topics = ["", "1", "2", "3", "4"].map { "\(root)/POWER\($0)" }.filter {
            isFree($0, beside: configured + proposed)
        }
        let relays = ProposedDevice(id: sensors.id, topics: topics, decoder: .tasmota)
        guard !topics.isEmpty, isUsable(relays), let index = devices.firstIndex(of: sensors) else { return }
        devices.insert(relays, at: index + 1)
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

    /// `true` if no further element with a general decoder can be added.
    private var isFull: Bool { devices.count - productCount >= Self.maxDevices || trials >= Self.maxTrials }

    /// `false` for topics that a filter cannot name: anybody may publish braces, wildcards and control characters.
    private static func isPlain(_ topic: String) -> Bool {
        !topic.hasPrefix("$")
            && !topic.unicodeScalars.contains {
                "{}+#".unicodeScalars.contains($0) || $0.properties.generalCategory == .control
            }
    }

    // MARK: Plain topics

    private mutating func addPlain(_ topics: [PlainTopic]) {
        for topic in topics {
            // Domoticz repeats on `out` what it gets on `in`.
            let isRepeated = topic.levels.last == "in" && devicePaths[topic.topic.dropLast(2) + "out"] != nil
            if let path = devicePaths[topic.topic], !isRepeated { add(topic.device(path: path)) }
        }
        var rest = topics.filter { devicePaths[$0.topic] == nil }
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
        let filter = try? TopicFilter(device.topics[0])
        if group.count > 1, devicePaths.keys.contains(where: { filter?.match($0) != nil }) {
            // The common filter would mix those senders after all.
            for topic in group { add([topic]) }
        } else if isSplittable, matchesUnreadable(device, group) || !isUsable(device) {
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
        return load(devices + [device]) != nil
    }

    private func load(_ devices: [ProposedDevice]) -> GatewayConfiguration? {
        var plan = SetupPlan()
        plan.gateway = gateway
        plan.brokers = [SetupPlan.Broker(name: "local", url: "mqtt://127.0.0.1", devices: devices)]
        return try? GatewayConfiguration.load(text: plan.text, path: "/covey.toml", files: .none).get()
    }

    private mutating func add(_ device: ProposedDevice) {
        if !isFull { addUnread(device) }
    }

    /// Adds the element without the topics that the configuration reads already.
    private mutating func addUnread(_ device: ProposedDevice) {
        var device = device
        device.topics.removeAll { !isFree($0, beside: configured) }
        if !device.topics.isEmpty, isUsable(device) { devices.append(device) }
    }
}
