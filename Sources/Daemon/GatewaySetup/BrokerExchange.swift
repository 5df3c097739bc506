// Pure.
package import GatewayCore
import Model
package import SharedFeeds

// Connects shared brokers to the core, which carries their state and messages without interpreting them.

extension SharedBrokerEvent {
    package init(_ news: BrokerNews) {
        switch news {
        case .view(let view):
            let pages = view.entries.map { BrokerPage(key: $0.broker, node: $0.node, bytes: $0.page) }
            self = .cluster(
                own: view.own, present: view.present, pages: pages, twins: view.twins,
                wasChallenged: view.wasChallenged, canStore: view.canStore)
        case .message(let bytes, let node): self = .message(bytes, from: node)
        case .lost(let node): self = .lost(node)
        }
    }
}

extension SharedBrokerDirective {
    /// `nil` for a directive that is not for the core.
    ///
    /// - Parameter broker: Its key; see ``BrokerKeys``.
    package func coreEvent(broker: String) -> GatewayEvent? {
        switch self {
        case .publish(let key, let pages): .served(broker: key, pages: pages)
        case .send(let bytes, let node): .brokerMessage(bytes, to: node)
        case .save(let update): .stamps(update, broker: broker)
        case .process, .sessionLost: nil
        }
    }
}
