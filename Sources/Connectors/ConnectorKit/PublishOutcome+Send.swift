import MQTTLink
package import Uploads

extension PublishOutcome {
    /// A batch counts as uploaded only if somebody received it, unless the broker itself processes the messages.
    package func outcome(of topic: String, needsSubscriber: Bool) -> SendOutcome {
        let reason: String
        switch self {
        case .acknowledged, .onlyQueued: return .accepted
        case .noSubscriber:
            guard needsSubscriber else { return .accepted }
            reason =
                "no subscriber for \(topic), the broker discards the message: start a subscriber whose login may read it, or set "
                + "require_subscriber = false if the broker itself processes the messages"
        case .tooLarge(let text): return .tooLarge(reason: text)
        case .invalid(let text): return .refused(reason: text)
        case .overQuota(let text):
            return .unavailable(reason: "the broker refused it: \(text)", retryAfter: .seconds(10))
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
