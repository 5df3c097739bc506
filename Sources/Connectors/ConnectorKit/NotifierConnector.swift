import Model
package import Settings
package import Uploads

/// The settings of one `[[notify]]` that belong to its kind.
package protocol NotifierConnector: Connector {
    /// `true` if the keys of the table ask for this kind. The first in the list that says so reads it.
    static func isMeant(by table: TableReader) -> Bool

    /// The `[[broker]]` at which it publishes, if any.
    var broker: String? { get }

    /// The URL of its server, if it has one. A loopback address makes it the notifier of one board.
    var url: String? { get }
    /// Its topic at that broker.
    var topic: String? { get }
    var audience: Audience { get }
    /// For people: `SMS`, `ntfy`.
    var kind: String { get }
    /// The address at which a phone can subscribe to its messages, if there is one. It may be a secret.
    var subscription: String? { get }
    /// Why this board cannot send at all, such as a missing modem. It is asked each minute, and must cost nothing.
    func obstacle() async -> String?
    /// Makes one attempt. The gateway repeats it while the outcome is `unavailable`.
    func send(_ notification: NotificationContent, _ context: SinkContext) async -> NotifierAnswer
    /// Finds out who answers at the receiver's address, without notifying anybody. Returns a number that differs
    /// between servers; `nil` without an answer. It is asked only after a web page.
    func serverSignature(_ context: SinkContext) async -> UInt64?

    /// Its check in `covey doctor`, which must reach no person; `nil` if the check of its broker is enough.
    func probe(_ check: String, _ context: SinkContext) async -> Finding?
}

/// The result of one attempt of a notifier.
package struct NotifierAnswer: Sendable {
    /// Why a failure is only a guess. It then gives a warning.
    package enum Doubt: Sendable {
        /// A web page, from the receiver or from a captive portal. It holds no later message back.
        case page(signature: UInt64)
        /// The broker itself may process the message.
        case noSubscriber
    }

    package let outcome: SendOutcome
    package let doubt: Doubt?

    package init(_ outcome: SendOutcome, doubt: Doubt? = nil) {
        self.outcome = outcome
        self.doubt = doubt
    }
}

/// Who gets the messages of a notifier.
package enum Audience: Sendable {
    /// Needs each event as it is.
    case program
    /// Get flapping and late events as one message with times.
    case people
    /// Shows people whether the site has an alarm or a fault.
    case monitor
}

extension NotifierConnector {
    package var audience: Audience { .people }
    package var kind: String { Self.name }
    package var subscription: String? { nil }
    package func obstacle() async -> String? { nil }
    package func serverSignature(_ context: SinkContext) async -> UInt64? { nil }
    package var broker: String? { nil }
    package var topic: String? { nil }
    package var url: String? { nil }
    package func probe(_ check: String, _ context: SinkContext) async -> Finding? { nil }
}

/// The change of an alarm or of a fault, or a heartbeat.
package struct NotificationContent: Sendable {
    /// Sorted by name.
    package let members: [(key: String, value: String)]

    /// `true` while an alarm or a fault of which this notifier was told lasts, for monitors that show one state.
    package let hasTrouble: Bool

    /// The address of the web UI, with a final slash and without a token; `nil` while that is closed.
    package let pageURL: String?

    package init(_ members: [String: String], hasTrouble: Bool = false, pageURL: String? = nil) {
        self.pageURL = pageURL
        self.members = members.sorted(by: <)
        self.hasTrouble = hasTrouble
    }

    package subscript(name: String) -> String? { members.first { $0.key == name }?.value }

    /// One line for people.
    package var text: String { self["text"] ?? "" }

    /// An object with all members.
    package var json: [UInt8] {
        var json = JSONWriter()
        json.object { json in
            for (key, text) in members {
                json.key(key)
                json.string(text)
            }
        }
        return json.bytes
    }
}

extension Finding {
    /// The result of a notifier's probe.
    ///
    /// - Parameter success: What was verified.
    package init(_ check: String, _ outcome: SendOutcome, success: String) {
        switch outcome {
        case .accepted, .omitted, .partial: self.init(check, .ok, success)
        case .refused(let reason), .tooLarge(let reason), .unavailable(let reason, _), .deferred(let reason):
            self.init(check, .problem, reason)
        }
    }
}
