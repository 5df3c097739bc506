import APIDocuments
package import GatewayCore
package import MQTTLink
import Model
package import SharedFeeds

/// Whether the gateway knows the broker's messages by their stamps, or guesses.
package struct StampsSnapshot: Sendable {
    enum State: String, Sendable {
        /// No message has arrived yet.
        case unknown
        case used
        /// The broker lacks the plugin, or the connection uses MQTT 3.1.1.
        case absent
        /// The broker does not confirm them.
        case unverified
        /// Other gateways cannot use them.
        case waiting
    }

    let state: State
    /// The names of those gateways.
    private let others: [String]
    let missing: UInt64

    package init(_ support: StampSupport, _ status: StampStatus, core: GatewayCore) {
        state =
            switch support {
            case .unknown: .unknown
            case .absent, .oldProtocol: .absent
            case .unverified: .unverified
            case .verified: status.blockingPeers.isEmpty ? .used : .waiting
            }
        others = state == .waiting ? status.blockingPeers.map { core.name(of: $0) }.sorted() : []
        missing = status.missing
    }

    func conditions(broker: String) -> [Condition] {
        guard state == .unverified else { return [] }
        return [
            Condition(
                .stampsUnverified, broker,
                "broker \(broker): its stamps are not used, as $SYS/covey/stamps cannot be read")
        ]
    }

    var document: BrokerDocument.Stamps {
        BrokerDocument.Stamps {
            $0.state = state.rawValue
            $0.waitingFor = others
            $0.missing = Int(clamping: missing)
        }
    }
}
