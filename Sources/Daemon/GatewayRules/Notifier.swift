import ConnectorKit
import Environment
import GatewayRuntime
import GatewayStatus
import HTTPClient
import MQTTLink
import Model
import Sinks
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

    var problem: Condition? {
        lastFailure.withLock(\.self).map {
            Condition(.notifierFailing, configuration.name, "notifications to \(configuration.name) fail: \($0)")
        }
    }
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
        let outcome = await configuration.target.send(NotificationContent(members), context.sinkContext)
        switch outcome {
        case .accepted, .omitted: lastFailure.withLock { $0 = nil }
        case .refused(let reason), .unavailable(let reason, _): lastFailure.withLock { $0 = reason }
        }
        return outcome
    }
}
