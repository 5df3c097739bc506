package import MQTTLink
package import Model
package import Uploads

/// A sink with a connection and a last will of its own. It describes this gateway to its receiver, and does so again
/// on each new connection.
package protocol SessionSink: Sink {
    /// Keeps the connection until the task is cancelled.
    func run(heartbeat: @escaping @Sendable () -> Void) async throws
}

/// What a ``SessionSink`` needs of its gateway.
package struct SessionContext: Sendable {
    let gateway: String
    let broker: BrokerSettings
    let events: @Sendable (LinkEvent) -> Void
    let now: @Sendable () -> Milliseconds
    let latest: @Sendable (Set<Series>?) async -> [NativeBatch.Item]

    /// `latest`: the current reading of these series, or of all that the sink gets.
    package init(
        gateway: String, broker: BrokerSettings, events: @escaping @Sendable (LinkEvent) -> Void,
        now: @escaping @Sendable () -> Milliseconds,
        latest: @escaping @Sendable (Set<Series>?) async -> [NativeBatch.Item]
    ) {
        self.gateway = gateway
        self.broker = broker
        self.events = events
        self.now = now
        self.latest = latest
    }
}

extension PublishOutcome {
    /// A batch counts as uploaded only if somebody received it, unless the broker itself processes the messages.
    package func outcome(of topic: String, needsSubscriber: Bool) -> SendOutcome {
        let reason: String
        switch self {
        case .acknowledged: return .accepted
        case .noSubscriber:
            guard needsSubscriber else { return .accepted }
            reason =
                "no subscriber for \(topic), the broker discards the batch: start the receiver, or set "
                + "require_subscriber = false if the broker itself processes the messages"
        case .tooLarge(let text): return .refused(reason: text)
        case .refused(let text): reason = "the broker refused it: \(text)"
        case .queueFull: reason = "too many messages wait for the broker already"
        case .timedOut: reason = "no acknowledgement came in time"
        case .disconnected(let text): reason = "not connected: \(text)"
        case .cancelled: reason = "stopped"
        }
        return .unavailable(reason: reason, retryAfter: nil)
    }
}

extension String {
    /// Characters that a topic level must not contain become `_`.
    package var asTopicLevel: String {
        String(String.UnicodeScalarView(unicodeScalars.map { "+#/\0".unicodeScalars.contains($0) ? "_" : $0 }))
    }
}
