package import Devices
package import Environment
import Model
import Synchronization

// Orders and their confirmations use the publishing link, because its session is clean: the broker keeps no orders for
// a gateway that is away.
extension PublishLink {
    /// Receives messages on the link's thread. Its functions must not block.
    package struct Listener: Sendable {
        let filters: [String]
        let orderFilters: [String]
        /// Further filters like `filters`, for the gateways' own topics. They and the orders may be withheld.
        package var ownFilters: [String] = []
        /// Longer payloads are cut after one more byte.
        package var payloadBytes = Limits.payloadBytes
        /// With 0, no message comes twice.
        package var qos: Int32 = 0
        let message: @Sendable (Message) -> Void

        let notReadyReason: @Sendable (String?) -> Void

        /// - Parameters:
        ///   - filters: Their messages count as retained only if the broker sends them for the new subscription.
        ///   - orderFilters: With MQTT 5, their messages count as retained whenever they were published so.
        ///   - notReadyReason: Gets `nil` once the broker has answered all subscriptions, and the reason for a
        ///     disconnection.
        package init(
            filters: [String], orderFilters: [String], message: @escaping @Sendable (Message) -> Void,
            notReadyReason: @escaping @Sendable (String?) -> Void
        ) {
            self.filters = filters
            self.orderFilters = orderFilters
            self.message = message
            self.notReadyReason = notReadyReason
        }
    }

    /// Messages of ``sendOnce(topic:payload:before:)`` that may wait for the link's thread.
    private static let unsentLimit = 1024

    /// Takes effect with the next run of the link.
    package func listen(_ listener: Listener) { shared.withLock { $0.listener = listener } }

    /// Publishes with QoS 0, not retained, on the present connection or not at all. Returns `false` if it is certain
    /// that nothing is sent. With MQTT 5, the time until `deadline` also limits how long the broker keeps it.
    @discardableResult
    package func sendOnce(topic: String, payload: [UInt8], before deadline: MonotonicInstant? = nil) -> Bool {
        defer { wake() }
        return shared.withLock { shared in
            guard shared.unavailableReason == nil, shared.unsent.count < Self.unsentLimit else { return false }
            shared.unsent.append((topic, payload, deadline))
            return true
        }
    }
}
