// Pure.
package import GatewayCore
import Devices
package import MQTTLink
package import MQTTSession

extension LinkBatch {
    package var hasStamps: Bool { messages.contains { $0.stamp != nil } }

    /// Returns the messages that may be stored already. Stamps need no such guess.
    package func suspects(usesStamps: Bool) -> StoredMessages {
        var suspects = StoredMessages()
        for place in messages.indices where !usesStamps || messages[place].stamp == nil {
            let inbound = messages[place]
            suspects.add(
                at: place, messageID: inbound.messageID, qos: inbound.qos, isRedelivery: inbound.isRedelivery,
                isQueued: inbound.isQueued, hasRestartedID: inbound.hasRestartedID,
                hash: { inbound.message.deliveryHash })
        }
        return suspects
    }
}

extension StoredMessages {
    /// Compares the suspects with the marks that the core has of their session.
    package func find(in core: GatewayCore, session: String) -> Answer {
        find(
            redeliveries: { core.redeliveries(broker: session, $0, areLast: $1) },
            replays: { core.replays(broker: session, $0, evidence: $1) })
    }
}
