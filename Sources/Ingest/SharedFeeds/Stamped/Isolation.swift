// Pure.
import Environment

/// Whether a gateway that has lost all of its peers was cut off itself.
///
/// When its cable returns, it may reach the broker seconds before it finds its peers again. They have stored its
/// backlog by then.
enum Isolation: Sendable {
    case none
    /// The last peer has gone, and no message has arrived since.
    case possible
    /// The next message was late. It waits for the peers until this time.
    case awaitingPeers(until: MonotonicInstant)

    /// Two pings to dead members.
    private static let searchTime = Duration.seconds(10)

    var end: MonotonicInstant? {
        if case .awaitingPeers(let end) = self { end } else { nil }
    }

    mutating func received(isQueued: Bool, now: MonotonicInstant) {
        guard case .possible = self else { return }
        self = isQueued ? .awaitingPeers(until: now.advanced(by: Self.searchTime)) : .none
    }

    mutating func expire(now: MonotonicInstant) {
        if let end, end <= now { self = .none }
    }
}
