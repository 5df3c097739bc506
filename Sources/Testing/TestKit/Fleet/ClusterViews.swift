/// An element of `covey peers --json`.
package struct PeerView: Decodable, Sendable {
    package let name: String
    package let node: String
    package let state: String
    package let incarnation: Int
    /// Identifies one run of its process.
    package let start: String
}

/// An element of `/v1/gateways`.
struct GatewayView: Decodable, Sendable {
    /// `true` if it has answered a call of the gateway that was asked.
    let answered: Bool
}

/// An element of `covey uploads --json`.
package struct UploadView: Decodable, Sendable {
    /// A log that is uploaded by another gateway than the one that wrote it.
    package struct Relay: Decodable, Sendable {
        /// In `relayed`, the gateway that wrote the log; in `relayedBy`, the one that uploads it.
        package let gateway: String
        package let log: String
        package let pending: Int
    }

    private enum CodingKeys: String, CodingKey {
        case state, pending, reason, relayed
        case relayedBy = "relayed_by"
    }

    package let state: String
    package let pending: Int
    /// The reason why pending readings are not sent, if any.
    package let reason: String?
    package let relayed: [Relay]
    package let relayedBy: [Relay]
}
