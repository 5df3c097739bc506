import BrokerSinks
import Environment
import GatewayRuntime
import GatewayStatus
import HTTPClient
import MQTTLink
import Model
import Supervision
import Synchronization
package import TOMLConfiguration
import Uploads

/// Delivers the notifications of one `[[notify]]` in their order, and its heartbeats.
package final class Notifier: Sendable {
    /// The pause doubles up to five minutes, so these take about a day.
    private static let attempts = 300

    package let configuration: NotifierConfiguration
    /// Each has the member `text`.
    let queue = Mailbox<[String: String]>(capacity: 256, overflow: .dropOldest)
    private let context: GatewayContext
    private let lastFailure = Mutex<String?>(nil)
    private let givenUp = Atomic<UInt64>(0)

    init(_ configuration: NotifierConfiguration, _ context: GatewayContext) {
        self.configuration = configuration
        self.context = context
    }

    var problem: String? { lastFailure.withLock(\.self).map { "notifications to \(configuration.name) fail: \($0)" } }
    var lost: UInt64 { queue.counts.dropped + givenUp.load(ordering: .relaxed) }

    /// `heartbeat` returns the content of one. They are never queued: a late one would hide an outage.
    package func run(heartbeat: @escaping @Sendable () async -> [String: String]) async throws {
        async let _ = sendHeartbeats(heartbeat)
        while let notification = try await queue.next(upTo: 1)?.first {
            var outcome = await send(notification)
            for attempt in 1..<Self.attempts {
                guard case .unavailable = outcome else { break }
                try await context.clock.sleep(for: .seconds(min(300, 1 << min(attempt - 1, 9))))
                outcome = await send(notification)
            }
            if outcome != .accepted { givenUp.add(1, ordering: .relaxed) }
        }
    }

    private func sendHeartbeats(_ content: () async -> [String: String]) async throws {
        while let interval = configuration.heartbeat {
            let isSent = await send(content()) == .accepted
            try await context.clock.sleep(for: isSent ? interval : min(interval, .seconds(5)))
        }
    }

    private func send(_ members: [String: String]) async -> SendOutcome {
        let sorted = members.sorted(by: <)
        var json = JSONWriter()
        json.object { for (key, text) in sorted { $0.member(key, text) } }
        let outcome: SendOutcome
        switch configuration.target {
        case .webhook(let target): outcome = await HTTPSink.post(json.bytes, to: target.settings, by: context.transport)
        case .mqtt(let broker, let topic):
            let published = await context.publishers[broker]?.publish(topic: topic, payload: json.bytes) ?? .cancelled
            outcome = published.outcome(of: topic, needsSubscriber: false)
        case .mail(let mail):
            let account = MailAccount(
                url: mail.url, from: mail.from, to: mail.to, username: mail.username, passwordFile: mail.passwordFile,
                caFile: mail.caFile)
            outcome = await account.send(
                subject: members["text"] ?? "", text: sorted.map { "\($0): \($1)\r\n" }.joined(), by: context.transport)
        }
        switch outcome {
        case .accepted, .omitted: lastFailure.withLock { $0 = nil }
        case .refused(let reason), .unavailable(let reason, _): lastFailure.withLock { $0 = reason }
        }
        return outcome
    }
}
