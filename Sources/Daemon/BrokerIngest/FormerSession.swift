import Environment
import MQTTLink
package import Supervision
import TOMLConfiguration

/// Reads the messages that a broker has kept under an earlier client id. A new `name` or `client_id` begins a new session, and the messages in the old
/// one would stay there. Messages that are published in between may be stored twice.
package struct FormerSession: Sendable {
    package let broker: String
    let link: IngestLink
    let clock: any Environment.Clock
    let isInCluster: Bool
    /// Returns `true` if the session turns out to be that of another gateway.
    let isForeign: @Sendable () async -> Bool
    /// Called when the session is empty or foreign.
    let finished: @Sendable () async -> Void

    /// The session counts as empty after this time without a message.
    private static let silence = Duration.seconds(5)
    /// The time in which a gateway finds its peers, and learns that its card is a clone.
    private static let cloneDetectionTime = Duration.seconds(10)

    package func run(_ context: ChildContext) async throws {
        // A connection would take the session from the original of a cloned card, with its messages and subscriptions.
        if isInCluster { try await clock.sleep(for: Self.cloneDetectionTime) }
        if await !isForeign() { try await drain(context) }
        try Task.checkCancellation()
        await finished()
    }

    private func drain(_ context: ChildContext) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await link.run(heartbeat: context.heartbeat) }
            group.addTask {
                while true {
                    try await clock.sleep(for: .seconds(1))
                    if await isForeign() { return }
                    let status = link.status
                    guard status.state == .connected, let since = status.since else { continue }
                    let last = max(since, status.lastMessageAt ?? since)
                    if !status.isSessionPresent || last.duration(to: clock.now) > Self.silence { return }
                }
            }
            try await group.next()
            group.cancelAll()
        }
    }
}
