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
    private let differingPeers: [String]
    let losses: BrokerLosses

    var missing: UInt64 { losses.missing }

    package init(_ support: StampSupport, _ status: StampStatus, core: GatewayCore) {
        state =
            switch support {
            case .unknown: .unknown
            case .absent, .oldProtocol: .absent
            case .unverified: .unverified
            case .verified: status.blockingPeers.isEmpty ? .used : .waiting
            }
        others = state == .waiting ? status.blockingPeers.map { core.name(of: $0) }.sorted() : []
        differingPeers = status.differingPeers.map { core.name(of: $0) }.sorted()
        losses = status.losses
    }

    func conditions(broker: String) -> [Condition] {
        var conditions: [Condition] = []
        if state == .unverified {
            let text = "broker \(broker): its stamps are not used, as $SYS/covey/stamps cannot be read"
            conditions.append(Condition(.stampsUnverified, broker, text))
        }
        if !differingPeers.isEmpty {
            let names = differingPeers.joined(separator: ", ")
            conditions.append(
                Condition(
                    .configurationDiffers, broker,
                    "broker \(broker): an edited device has another id or topic on \(names); each message is stored once, with either version",
                    remedy: "make the edit on all gateways; to store both versions, configure both devices on each"))
        }
        return conditions
    }

    var document: BrokerDocument.Stamps {
        BrokerDocument.Stamps {
            $0.state = state.rawValue
            $0.waitingFor = others
            $0.missing = Int(clamping: missing)
        }
    }
}
