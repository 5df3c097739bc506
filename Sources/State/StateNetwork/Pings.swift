/// Finds the peers of one bucket that do not get its messages, or do not answer them. A connection does not show that.
struct Pings: Sendable {
    static let interval = Duration.seconds(2)
    /// Pings are counted instead of seconds, so that a pause of this process is not blamed on the peers.
    private static let unansweredLimit = 2

    private var unanswered: [String: Int] = [:]

    func isSilent(_ peer: String) -> Bool { unanswered[peer, default: 0] > Self.unansweredLimit }

    mutating func sent(to peer: String) { unanswered[peer, default: 0] += 1 }

    /// Call it when the peer has answered, or the cause of its silence is known.
    mutating func reset(_ peer: String) { unanswered[peer] = nil }
}
