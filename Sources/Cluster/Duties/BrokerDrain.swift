/// Decides when a board that leaves its site has read its broker to the end. Pure. No gateway reads that broker
/// afterwards.
package struct BrokerDrain: Sendable {
    package enum Outcome: Sendable {
        case drained
        /// keepalived or the broker does not work, or sensors send to the board's own address.
        case timedOut
    }

    package static let timeLimit = Duration.seconds(30)
    /// A broker with a backlog sends the next message within this time.
    private static let quietTime = Duration.seconds(2)

    private let startedAt: Duration
    private var activeAt: Duration
    private var messages: UInt64?

    package init(now: Duration) {
        startedAt = now
        activeAt = now
    }

    /// Returns `nil` while the board must go on reading.
    ///
    /// - Parameters:
    ///   - isHolder: `true` while the board has the site's address.
    ///   - isIdle: `true` if the broker is connected, and all messages that have arrived are stored.
    ///   - messages: How many have arrived so far.
    package mutating func step(isHolder: Bool, isIdle: Bool, messages: UInt64, now: Duration) -> Outcome? {
        if isHolder || !isIdle || messages != self.messages { activeAt = now }
        self.messages = messages
        if now - activeAt >= Self.quietTime { return .drained }
        return now - startedAt >= Self.timeLimit ? .timedOut : nil
    }
}
