import Synchronization
package import Uploads

/// What one notifier remembers between its attempts, until the gateway stops.
package final class NotifierMemory: Sendable {
    private struct Message {
        let id: String
        var delivered: Set<String> = []
        /// The reasons, by recipient.
        var refused: [String: String] = [:]
    }

    /// An older message would reach some people twice.
    private static let messagesKept = 64

    private let messages = Mutex<[Message]>([])
    private let address = Mutex<String?>(nil)

    package init() {}

    /// The new address of the recipient, if the service has named one.
    package var movedTo: String? {
        get { address.withLock(\.self) }
        set { address.withLock { $0 = newValue } }
    }

    package func hasReachedSome(with id: String?) -> Bool {
        messages.withLock { $0.contains { $0.id == id && !$0.delivered.isEmpty } }
    }

    /// `true` if the message has been sent to single recipients before.
    package func has(_ id: String?) -> Bool { messages.withLock { $0.contains { $0.id == id } } }

    /// Sends a message to each recipient that has not got it yet. One who cannot be reached costs the others nothing.
    ///
    /// | recipients | outcome |
    /// |---|---|
    /// | one is `unavailable` | unavailable |
    /// | all are `refused` | unavailable, as a setting is wrong |
    /// | some are `refused` | refused |
    package func send(_ id: String?, to recipients: [String], by attempt: (String) async -> SendOutcome) async
        -> SendOutcome
    {
        var message = messages.withLock { $0.first { $0.id == id } } ?? Message(id: id ?? "")
        if message.delivered.isEmpty { message.refused = [:] }
        var failure: SendOutcome?
        for recipient in recipients where !message.delivered.contains(recipient) && message.refused[recipient] == nil {
            let outcome = await attempt(recipient)
            if let reason = outcome.refusal {
                message.refused[recipient] = reason
            } else if outcome.failure == nil {
                message.delivered.insert(recipient)
            } else {
                failure = failure ?? outcome
            }
        }
        if id != nil {
            messages.withLock { [message] in $0 = ($0.filter { $0.id != id } + [message]).suffix(Self.messagesKept) }
        }
        if let failure { return failure }
        let reason = recipients.compactMap { message.refused[$0] }.joined(separator: "; ")
        if message.delivered.isEmpty { return .unavailable(reason: reason, retryAfter: nil) }
        return message.refused.isEmpty ? .accepted : .refused(reason: reason + "; the others have got the message")
    }
}
