// Pure.
import Environment

/// Schedules the periodic messages by which replicas find out that they differ.
struct Heartbeat: Sendable {
    private var due = Duration.zero
    private var greeted: [String] = []

    /// Longer in large clusters, so that a replica sends at most two heartbeats a second.
    static func interval(in context: ReplicaContext) -> Duration {
        max(.seconds(2), .milliseconds(500) * context.peers.count)
    }

    /// Returns the peers that are to get a heartbeat now: all if a period has begun, otherwise new ones.
    mutating func tick(in context: inout ReplicaContext) -> (peers: [String], isNewPeriod: Bool) {
        let isDue = due <= context.now
        if isDue { due = context.now + Self.interval(in: context) }
        context.wake(at: due)
        defer { greeted = context.peers }
        return (context.peers.filter { isDue || !greeted.contains($0) }, isDue)
    }
}

/// Limits requests for a whole bucket to four a second and peer.
struct Throttle: Sendable {
    private var allowedAt: [String: Duration] = [:]

    mutating func allows(_ peer: String, now: Duration) -> Bool {
        allowedAt = allowedAt.filter { $0.value > now }
        guard allowedAt[peer] == nil else { return false }
        allowedAt[peer] = now + .milliseconds(250)
        return true
    }
}

/// A hash of two numbers that is the same in every process. Sums of them are digests that do not depend on order.
func digest(_ one: UInt64, _ other: UInt64) -> UInt64 {
    var first = SeededRandom(seed: one)
    var second = SeededRandom(seed: first.next() ^ other)
    return second.next()
}
