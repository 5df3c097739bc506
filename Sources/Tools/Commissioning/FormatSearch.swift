import Decoders
import Devices

/// Finds the products whose messages a broker has, under any prefix. Pure.
///
/// | topics | element |
/// |---|---|
/// | `BASE/bridge/state` or similar, or a level `zigbee2mqtt` | `BASE/{device}/#`, decoder `zigbee2mqtt` |
/// | `tele/NAME/SENSOR`, also with other levels or in another order | `tele/{device}/SENSOR`, decoder `tasmota` |
/// | a default topic of another decoder, which can read the message | its default topics, after the same prefix |
/// | a Shelly's `online` | the same, as a quiet Shelly retains nothing else |
/// | only a Shelly's `status/COMPONENT` | an element for that Shelly, whose notifications must be off |
struct FormatSearch {
    /// They also read the later devices of the same product and prefix.
    private(set) var devices: [ProposedDevice] = []

    /// The topics of ``devices``, and those that repeat the notifications of a Shelly or the events of rtl_433.
    private var filters: [TopicFilter] = []

    /// Anybody may publish under thousands of prefixes.
    private static let limit: Int = 64
    private static let shellyEvents: String = "{device}/events/rpc"

    /// - Parameter messages: The last message of each topic, sorted by topic.
    init(_ messages: [Message]) {
        let bridges = Self.bridges(messages)
        for base in bridges {
            let baseTopic = base == DecoderSettings().baseTopic ? nil : base
            add(
                ProposedDevice(
                    id: "{device}", topics: [base + "/{device}/#"], decoder: .zigbee2mqtt, baseTopic: baseTopic))
        }
        let others = messages.filter { message in
            !bridges.contains { message.topic.hasPrefix($0 + "/") } && Self.isOfDevice(message)
        }
        for message in others { addTasmota(message) }
        for kind in DecoderKind.all where kind != .tasmota && kind != .zigbee2mqtt {
            for topic in kind.defaultTopics() { addFormat(kind, defaultTopic: topic, among: others) }
        }
        addShellies(others)
        for message in others { addESPHomeComponent(message) }
        let shellyRoots = others.compactMap { message in
            let levels = levels(of: message.topic)
            let isOfShelly =
                levels.suffix(2) == ["events", "rpc"] || TopicPurpose(levels, bridges: []) == .shellyStatus
            return isOfShelly ? levels.dropLast(2).joined(separator: "/") + "/status/+" : nil
        }
        // rtl_433 publishes each event again, value by value.
        let radioTrees = others.filter { $0.topic.hasSuffix("/events") && Self.reads(.rtl433, $0) }.map {
            $0.topic.dropLast("events".count) + "devices/#"
        }
        filters = (devices.flatMap(\.topics) + Set(shellyRoots + radioTrees.map { String($0) })).compactMap {
            try? TopicFilter($0)
        }
    }

    /// `true` if the message belongs to a product that was found, so that no general decoder may read it too.
    func covers(_ message: Message) -> Bool { filters.contains { $0.match(message.topic) != nil } }

    /// Returns the base topics of Zigbee2MQTT. Each has retained topics below `BASE/bridge`.
    static func bridges(_ messages: [Message]) -> [String] {
        let names: Set<Substring> = ["state", "info", "devices"]
        let usual = DecoderSettings().baseTopic[...]
        let bases = messages.filter(isOfDevice).compactMap { message in
            let levels = levels(of: message.topic)
            if levels.count > 2, levels[levels.count - 2] == "bridge", names.contains(levels[levels.count - 1]) {
                return levels.dropLast(2).joined(separator: "/")
            }
            return levels.dropLast().firstIndex(of: usual).map { levels[...$0].joined(separator: "/") }
        }
        // `zigbee2mqtt/barn/bridge/state` makes `zigbee2mqtt/barn` the base of its topics.
        let distinct = Array(Set(bases).sorted().prefix(limit))
        return distinct.filter { base in
            !distinct.contains { $0.hasPrefix(base + "/") }
                || messages.contains { $0.topic.hasPrefix(base + "/bridge/") }
        }
    }

    /// Gateways and announcements repeat the topics of devices in their own.
    private static func isOfDevice(_ message: Message) -> Bool {
        ![.gateway, .description].contains(TopicPurpose(levels(of: message.topic), bridges: []))
    }

    private mutating func add(_ device: ProposedDevice) {
        let isKnown = devices.contains { $0.decoder == device.decoder && $0.topics.contains(device.topics[0]) }
        if !isKnown, devices.count < Self.limit { devices.append(device) }
    }

    /// Tasmota sends its readings every five minutes, so its state and its last will count too.
    private mutating func addTasmota(_ message: Message) {
        var levels = levels(of: message.topic)
        let last = levels.count - 1
        guard last >= 2, levels[..<last].contains("tele"), ["SENSOR", "STATE", "LWT"].contains(levels[last]) else {
            return
        }
        levels[levels[last - 1] == "tele" ? last - 2 : last - 1] = "{device}"
        levels[last] = "SENSOR"
        add(ProposedDevice(id: "{device}", topics: [levels.joined(separator: "/")], decoder: .tasmota))
    }

    private mutating func addFormat(_ kind: DecoderKind, defaultTopic: String, among messages: [Message]) {
        guard let filter = try? TopicFilter(defaultTopic) else { return }
        // Shelly's generations have trees of their own, whereas ESPHome's components share one.
        let tree = kind.defaultTopics().filter { levels(of: $0)[0] == levels(of: defaultTopic)[0] }
        for message in messages {
            guard let prefix = Self.prefix(of: message.topic, before: filter), Self.reads(kind, message),
                // Programs for Home Assistant have the same topics as ESPHome, but send documents there.
                kind != .esphome || message.payload.first != UInt8(ascii: "{")
            else { continue }
            add(ProposedDevice(id: "{device}", topics: tree.map { prefix + $0 }, decoder: kind))
        }
    }

    private mutating func addShellies(_ messages: [Message]) {
        let topics = Set(messages.map(\.topic))
        var statusRoots: Set<String> = []
        for message in messages where TopicPurpose(levels(of: message.topic), bridges: []) == .shellyStatus {
            let root = levels(of: message.topic).dropLast(2)
            let name = root.joined(separator: "/")
            guard let id = root.last, !topics.contains(name + "/events/rpc"), Self.reads(.shelly, message)
            else { continue }
            statusRoots.insert(name)
            add(ProposedDevice(id: String(id), topics: [name + "/status/+"], decoder: .shelly))
        }
        for message in messages where ["true", "false"].contains(String(decoding: message.payload, as: UTF8.self)) {
            let levels = levels(of: message.topic)
            guard levels.count > 1, levels.last == "online", !levels.contains("shellies"),
                !statusRoots.contains(levels.dropLast().joined(separator: "/"))
            else { continue }
            let prefix = levels.dropLast(2).map { $0 + "/" }.joined()
            add(ProposedDevice(id: "{device}", topics: [prefix + Self.shellyEvents], decoder: .shelly))
        }
    }

    /// Adds a component beyond the default ones, such as `light`, to the element of its prefix.
    private mutating func addESPHomeComponent(_ message: Message) {
        let levels = levels(of: message.topic)
        guard levels.count >= 4, levels.last == "state", Self.furtherComponents.contains(levels[levels.count - 3]),
            Self.reads(.esphome, message)
        else { return }
        let prefix = levels.dropLast(4).map { $0 + "/" }.joined()
        let defaults = DecoderKind.esphome.defaultTopics().map { prefix + $0 }
        add(ProposedDevice(id: "{device}", topics: defaults, decoder: .esphome))
        let topic = "\(prefix){device}/\(levels[levels.count - 3])/+/state"
        guard let index = devices.firstIndex(where: { $0.topics.starts(with: defaults) }) else { return }
        if !devices[index].topics.contains(topic) { devices[index].topics.append(topic) }
    }

    private static let furtherComponents: Set<Substring> = ["light", "fan", "cover", "valve", "lock"]

    private static func reads(_ kind: DecoderKind, _ message: Message) -> Bool {
        !kind.makeDecoder(DecoderSettings()).decode(message).measurements.isEmpty
    }

    /// Returns the first levels, with their final slash, after which the rest of the topic matches the filter.
    private static func prefix(of topic: String, before filter: TopicFilter) -> String? {
        let levels = levels(of: topic)
        // A topic may have thousands of levels.
        let count = levels.indices.prefix(16).first { filter.match(levels[$0...].joined(separator: "/")) != nil }
        return count.map { levels[..<$0].map { $0 + "/" }.joined() }
    }
}
