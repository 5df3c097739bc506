import Devices
import Model

/// The messages that a link has read and not yet delivered.
struct OpenBatch {
    private(set) var messages: [InboundMessage] = []
    /// The size of all topics and payloads.
    private(set) var bytes = 0
    /// The number of messages with QoS 1.
    private(set) var acknowledgeable = 0
    private(set) var redeliveries: UInt64 = 0
    private(set) var oversize: UInt64 = 0
    private(set) var hasStamps = false

    /// - Parameter expected: The number of messages to make room for.
    init(expected: Int = 0) { messages.reserveCapacity(expected) }

    mutating func append(_ inbound: InboundMessage, isResent: Bool = false) {
        messages.append(inbound)
        bytes += inbound.message.payload.count + inbound.message.topic.utf8.count
        if inbound.qos > 0 { acknowledgeable += 1 }
        if isResent { redeliveries += 1 }
        if inbound.oversize > 0 { oversize += 1 }
        if inbound.claimedStamp != nil { hasStamps = true }
    }

    mutating func append(contentsOf later: OpenBatch) {
        for inbound in later.messages { append(inbound) }
        redeliveries += later.redeliveries
    }

    /// Lets the caller change them without a copy.
    mutating func takeMessages() -> [InboundMessage] { exchange(&messages, with: []) }

    /// Leaves the messages with QoS 1 to the broker, which sends them again on the next connection.
    mutating func removeAcknowledgeable() {
        for inbound in exchange(&self, with: OpenBatch()).messages where inbound.qos == 0 { append(inbound) }
    }
}
