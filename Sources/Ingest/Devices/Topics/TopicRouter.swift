package import Model

/// Finds the devices for each message of one broker. New topics create devices until the roster is full.
///
/// A device gets each message at most once, on the first route that leads to it. If several routes read a message,
/// ``MessageOverlap`` decides which of them stores each value.
package struct TopicRouter: Sendable {
    /// One device that gets the message.
    package struct Target: Hashable, Sendable {
        package let device: DeviceID
        /// Index in the `routes` of the initializer.
        package let route: Int
    }

    /// The devices for one message.
    package struct Routing: Hashable, Sendable {
        /// In the order of the routes.
        package var targets: [Target] = []
        /// `bad-name`, `too-many-devices`, or `unknown-topic` if no filter matches. Each counts as one received
        /// message.
        package var rejections: [Rejection] = []
        /// The routes whose filters match, but which lead to no device of their own with this message.
        package var idleRoutes: [Int] = []
        /// The further routes to the devices of ``targets``.
        package var furtherTargets: [Target] = []
        /// The devices to which only implied routes lead, and that do not exist yet.
        package var strangers: [DeviceID] = []
    }

    private let routes: [TopicRoute]
    private let roster: DeviceRegistry
    private var exact: [String: [Int]] = [:]
    private var open = TopicTrie()
    private var cache = RoutingCache()
    /// The ``DeviceRegistry/generation`` in which the cached devices were admitted.
    private var generation: UInt64 = 0

    package init(routes: [TopicRoute], roster: DeviceRegistry) {
        self.routes = routes
        self.roster = roster
        for (index, route) in routes.enumerated() {
            if route.filter.hasWildcard {
                open.insert(route.filter, route: index)
            } else {
                exact[route.filter.text, default: []].append(index)
            }
        }
    }

    /// The filters to subscribe to, without duplicates, sorted.
    package var subscriptions: [String] { Set(routes.map(\.filter.subscription)).sorted() }

    /// Number of cached topics, which is bounded for any input.
    package var rememberedTopics: Int { cache.count }

    /// Finds the devices that get a message.
    package mutating func route(_ message: Message) -> Routing {
        let topic = message.topic
        if case let present = roster.generation, exchange(&generation, with: present) != present {
            cache = RoutingCache()
        }
        var found = Found()
        if let known = cache[topic] {
            found = known
        } else {
            found = find(topic)
            // Rejected topics are not cached: a flood of them would push out the valid ones.
            if found.routing.rejections.isEmpty, found.routing.strangers.isEmpty { cache[topic] = found }
        }
        for route in found.undecided { resolve(route, message, &found.routing) }
        if found.matching.count > found.routing.targets.count {
            found.routing.idleRoutes = found.matching.filter { route in
                !found.routing.targets.contains { $0.route == route }
            }
        }
        return found.routing
    }

    /// The indexes of the routes whose filters match, ascending. Not each of them takes each message of the topic.
    package mutating func routes(matching topic: String) -> [Int] { (cache[topic] ?? find(topic)).matching }

    /// The result of matching a topic, without the payload.
    fileprivate struct Found {
        var routing = Routing()
        /// Routes that need the payload to name the device.
        var undecided: [Int] = []
        var matching: [Int] = []
    }

    private func resolve(_ route: Int, _ message: Message, _ routing: inout Routing) {
        do throws(Rejection) {
            guard let sender = try routes[route].naming.sender(of: message) else { return }
            add(route, name: sender.name[...], identity: sender.identity, message.topic, &routing)
        } catch {
            routing.rejections.append(error)
        }
    }

    private func find(_ topic: String) -> Found {
        let levels = TopicFilter.split(topic)
        var entries = exact[topic, default: []].map { TopicTrie.Entry(route: $0, captureLevel: nil) }
        entries += open.entries(for: levels)
        var found = Found()
        for entry in entries.sorted(by: { $0.route < $1.route }) {
            found.matching.append(entry.route)
            if routes[entry.route].needsPayload {
                found.undecided.append(entry.route)
            } else {
                add(entry.route, name: entry.captureLevel.map { levels[$0] }, topic, &found.routing)
            }
        }
        if entries.isEmpty {
            found.routing.rejections.append(
                Rejection(.unknownTopic, "no device is configured for topic \(excerpt(topic.utf8))"))
        }
        return found
    }

    private func add(_ route: Int, name: Substring?, identity: String? = nil, _ topic: String, _ routing: inout Routing)
    {
        guard !routes[route].isImplied else { return addImplied(route, name: name, &routing) }
        guard let named = routes[route].device(name: name) else {
            let defect = "\(excerpt((name ?? "").utf8)) in \(excerpt(topic.utf8)) does not give a valid device name"
            return routing.rejections.append(Rejection(.badName, defect))
        }
        let device = roster.senders.device(for: named, identity: identity)
        if routing.targets.contains(where: { $0.device == device }) {
            return routing.furtherTargets.append(Target(device: device, route: route))
        }
        guard roster.admit(device) else {
            return routing.rejections.append(roster.rejection(of: device))
        }
        routing.targets.append(Target(device: device, route: route))
    }

    private func addImplied(_ route: Int, name: Substring?, _ routing: inout Routing) {
        guard let device = routes[route].device(name: name),
            !routing.targets.contains(where: { $0.device == device })
        else { return }
        guard roster.contains(device) else { return routing.strangers.append(device) }
        routing.targets.append(Target(device: device, route: route))
    }
}

/// Recent topics and their targets, in two generations. When the younger one is full, it replaces the older one, and
/// topics that are used again move to the younger. This bounds the memory without bookkeeping per look-up.
private struct RoutingCache: Sendable {
    /// Topics per generation: twice the limit of devices.
    private static let generationLimit = 2 * Limits.devices
    /// Longer topics are not cached, so that the cache stays within a few MiB.
    private static let topicBytes = 256

    private var young: [String: TopicRouter.Found] = [:]
    private var old: [String: TopicRouter.Found] = [:]

    var count: Int { young.count + old.count }

    subscript(topic: String) -> TopicRouter.Found? {
        mutating get {
            if let known = young[topic] { return known }
            guard let known = old[topic] else { return nil }
            self[topic] = known
            return known
        }
        set {
            guard topic.utf8.count <= Self.topicBytes else { return }
            if young.count >= Self.generationLimit {
                old = young
                young = [:]
            }
            young[topic] = newValue
        }
    }
}
