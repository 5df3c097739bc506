import GatewaySetup
import Environment
import MQTTLink
import GatewayLog
import Supervision
import Synchronization
import TOMLConfiguration

/// The connections that publish, by broker. A reload may add and remove some.
final class Publishers: Sendable {
    /// Identifies one connection. The broker may have lost retained messages before each.
    struct Connection: Hashable, Sendable {
        let broker: String
        let since: MonotonicInstant?
    }

    /// Sent when a connection begins or ends.
    let changes = ChangeSignal()
    private let links = Mutex<[String: PublishLink]>([:])

    var all: [String: PublishLink] { links.withLock(\.self) }

    /// Those that are open now.
    var connections: Set<Connection> {
        let open = all.mapValues(\.status).filter { $0.value.state == .connected }
        return Set(open.map { Connection(broker: $0.key, since: $0.value.since) })
    }

    /// Makes the connection to a broker. It does not run yet.
    func add(_ broker: BrokerConfiguration, in configuration: GatewayConfiguration, log: LimitedLog) {
        let logEvent = log.linkEvents(broker.name + "/publish")
        self[broker.name] = PublishLink(
            settings: configuration.settings(
                of: broker, commitWindow: configuration.storage.commitWindow, publishes: true),
            presence: broker.presence(of: configuration.gateway.name), seed: .random(in: .min ... .max)
        ) { [changes] event in
            logEvent(event)
            changes.send()
        }
    }

    static func child(_ broker: String, _ link: PublishLink) -> ChildSpec {
        .link("\(broker)/publish") { try await link.run(heartbeat: $0.heartbeat) }
    }

    subscript(broker: String) -> PublishLink? {
        get { links.withLock { $0[broker] } }
        set { links.withLock { $0[broker] = newValue } }
    }
}

extension BrokerConfiguration {
    func presence(of gateway: String) -> PublishLink.Presence? {
        guard publish else { return nil }
        var presence = LocalTopics.presence(gateway, root: topicRoot)
        presence.isLocalOnly = publishesOnlyIfLocal
        return presence
    }
}
