import Environment
import GatewaySetup
import KeyValue
import MQTTLink
import Model
import SavedFiles
import Settings
import Supervision
import TOMLConfiguration

/// Deletes the gateway's retained topics at the brokers that do not get them by default. They may be left from
/// an earlier configuration or version, and would look current for ever. It costs a connection only once.
struct WithheldTopics: Sendable {
    private static let prefix: String = "withheld/"
    /// A broker may refuse the further connection for ever, and may be behind a SIM card.
    private static let pauses: ClosedRange<Duration> = .seconds(10) ... .seconds(86_400)

    let context: GatewayContext
    let store: SavedStore
    /// Gets a message if such a broker turns out to be on this board, whose address has come after the start.
    let ownBrokers: Mailbox<Void> = Mailbox(capacity: 1, overflow: .dropNewest)

    func run() async {
        var failures = 0
        var retry: MonotonicInstant?
        var edition: Int?
        let changes = Changes(of: [context.live.changes, context.publishers.changes], clock: context.clock)
        while await changes.next(until: retry) {
            // The connections of other brokers must not shorten the pause.
            let isReloaded = exchange(&edition, with: context.live.edition) != context.live.edition
            if let retry, context.clock.now < retry, !isReloaded { continue }
            failures = await clearAll() ? 0 : failures + 1
            let pause = Self.pauses.lowerBound.doubled(max(failures - 1, 0), upTo: Self.pauses.upperBound)
            retry = failures == 0 ? nil : context.clock.now.advanced(by: pause)
        }
    }

    /// Returns `false` if a broker must be tried again.
    private func clearAll() async -> Bool {
        let links = context.publishers.all
        let brokers = context.configuration.brokers.filter { $0.isOnlyOutlet || links[$0.name]?.isWithholding == true }
        let cleared = Set(store.scan(.identity, prefix: Self.prefix).map(\.key))
        store.apply(cleared.subtracting(brokers.map(Self.key)).map { .delete(.identity, key: $0) })
        var isDone = true
        for broker in brokers where !cleared.contains(Self.key(of: broker)) {
            guard broker.isOnlyOutlet || links[broker.name]?.isOutside == true else { continue }
            if broker.isOnThisBoard {
                ownBrokers.offer(())
            } else if await clear(broker) {
                store.apply([.put(.identity, key: Self.key(of: broker), value: [1])])
            } else {
                isDone = false
            }
        }
        return isDone
    }

    private static func key(of broker: BrokerConfiguration) -> String {
        prefix + String(broker.address.description.stableHash, radix: 36)
    }

    /// The broker is asked first, as even an empty message would tell it the names of the series.
    private func clear(_ broker: BrokerConfiguration) async -> Bool {
        let configuration = context.configuration
        let owners: Set<String> = [context.names.gateway, context.names.name ?? context.names.gateway]
        let prefixes =
            owners.map(LocalTopics.prefix) + configuration.buckets.map { "covey-state/\($0.name)/" }
        let settings = broker.settings(clientSuffix: "clearing")
        let wanted = BrokerTopics(configuration, at: broker.name).publishedFilters
        var topics: [String] = []
        for prefix in prefixes {
            guard let found = await settings.retainedMessagesIfReached(broker.topicRoot + prefix + "#") else {
                return false
            }
            topics += found.keys.filter { topic in !wanted.contains { BrokerTopics.filter($0, covers: topic) } }
        }
        return await settings.deleteRetained(topics, clock: context.clock)
    }
}

extension BrokerSettings {
    private static let connectingTime: Duration = .seconds(10)

    /// Deletes retained topics on a connection of its own. Returns `false` if the broker has not answered.
    ///
    /// - Parameter mayContinue: Is asked before each topic.
    func deleteRetained(_ topics: [String], clock: any Environment.Clock, while mayContinue: () -> Bool = { true })
        async -> Bool
    {
        guard !topics.isEmpty else { return true }
        let link = PublishLink(settings: self, presence: nil, seed: .random(in: .min ... .max), events: { _ in })
        async let _ = try? link.run(heartbeat: {})
        let end = clock.uptime + Self.connectingTime
        while link.connectionAge == nil, clock.uptime < end, !Task.isCancelled {
            try? await clock.sleep(for: .milliseconds(20))
        }
        for topic in topics {
            guard mayContinue() else { return false }
            switch await link.publish(topic: topic, payload: [], retain: true) {
            case .disconnected, .timedOut, .cancelled: return false
            default: continue
            }
        }
        return true
    }
}
