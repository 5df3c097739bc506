package import GatewayCore
package import MQTTLink
import Model
package import SharedFeeds

/// The member `stamps` of ``BrokerDocument``: whether the gateway knows the broker's messages by their stamps, or guesses.
package struct StampsDocument: Sendable {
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

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("state", state.rawValue)
            json.list("waiting_for", others)
            json.member("missing", missing)
        }
    }
}
