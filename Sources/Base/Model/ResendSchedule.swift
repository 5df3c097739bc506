/// Decides which peers get a small state that is always sent whole.
///
/// A peer gets it when it appears, after each change, and in rounds. The rounds repair what a broken stream has lost.
package struct ResendSchedule<Peer: Hashable & Sendable>: Sendable {
    private let interval: Duration
    private var peers: [Peer] = []
    /// The peers that were sent the present state in this round.
    private var served: Set<Peer> = []
    private var nextRound = Duration.zero

    /// - Parameter interval: The time from one round to the next.
    package init(interval: Duration) { self.interval = interval }

    /// A peer that is left out and returns gets the state again.
    package mutating func setPeers(_ present: [Peer]) {
        guard present != peers else { return }
        peers = present
        served.formIntersection(present)
    }

    package mutating func markChanged() { served = [] }

    package mutating func markDue(_ peer: Peer) { served.remove(peer) }

    /// Makes all peers due if it is time for a round. Returns `true` then.
    @discardableResult
    package mutating func beginRoundIfDue(now: Duration) -> Bool {
        guard nextRound <= now else { return false }
        nextRound = now + interval
        markChanged()
        return true
    }

    /// The peers that must be sent the state now, in the order of ``setPeers(_:)``.
    package mutating func takeDue() -> [Peer] {
        served.count == peers.count ? [] : peers.filter { served.insert($0).inserted }
    }
}
