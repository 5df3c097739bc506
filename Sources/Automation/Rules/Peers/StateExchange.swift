import Model

/// Decides when a gateway sends the state of its rules, and whether it must wait for that of a peer.
struct StateExchange: Sendable {
    struct Recipient {
        let name: String
        /// `true` if it is asked for its own state.
        let wantsAnswer: Bool
        let needsValues: Bool
    }

    private struct Peer: Sendable {
        let name: String
        /// Set from the moment at which it became present until its state has arrived.
        var awaitedUntil: Duration?
        /// `true` if it gets the current values with the next state.
        var needsValues = true
        /// The digest in its last state.
        var adjustmentDigest: UInt64?
    }

    /// Relates the clock of a peer's process to this gateway's.
    private struct PeerClock: Sendable {
        let run: UInt64
        let offset: Duration
        let measuredAt: Duration
    }

    /// A peer without rules sends no state.
    private static let patience = Duration.seconds(2)
    /// A large state is sent less often.
    private static let bytesPerSecond = 128 << 10

    private var peers: [Peer] = []
    private var clocks: [String: PeerClock] = [:]
    private var lastStep = Duration.zero
    private var schedule = ResendSchedule<String>(interval: .seconds(10))
    /// The time until which the bytes that were sent use up the rate.
    private var busyUntil = Duration.zero
    /// The digest of this gateway's adjustments, and the time until which it waits for those of its peers.
    private var adjustments: (digest: UInt64, dueAt: Duration) = (0, .zero)

    /// `true` while a peer that has just become present may know better. After a start it is also `true` while a peer
    /// has other adjustments, as somebody may have changed a limit while this gateway was off.
    var isWaiting: Bool {
        peers.contains { peer in
            let differs = peer.adjustmentDigest.map { $0 != adjustments.digest } ?? false
            return peer.awaitedUntil != nil || differs && lastStep < adjustments.dueAt
        }
    }

    /// `true` if the state of a present peer has arrived, or is no longer awaited.
    var hasInformedPeer: Bool { peers.contains { $0.awaitedUntil == nil } }

    mutating func setPeers(_ present: [String], now: Duration) {
        // After a pause of this process, peers may have taken its duties.
        if now - exchange(&lastStep, with: now) > Self.patience {
            peers = []
            schedule.markChanged()
        }
        schedule.setPeers(present)
        if present != peers.map(\.name) {
            peers = present.map { name in
                peers.first { $0.name == name } ?? Peer(name: name, awaitedUntil: now + Self.patience)
            }
        }
        for index in peers.indices where peers[index].awaitedUntil.map({ $0 <= now }) ?? false {
            peers[index].awaitedUntil = nil
        }
    }

    mutating func setOwnDigest(_ digest: UInt64, waitingUntil dueAt: Duration) { adjustments = (digest, dueAt) }

    mutating func receivedDigest(_ digest: UInt64, from name: String) {
        if let index = peers.firstIndex(where: { $0.name == name }) { peers[index].adjustmentDigest = digest }
    }

    mutating func markChanged() { schedule.markChanged() }

    /// - Parameter sentAt: On this gateway's clock. A state that has waited in the socket of a paused process is no
    ///   news.
    mutating func receivedState(from name: String, wantsAnswer: Bool, sentAt: Duration) {
        guard let index = peers.firstIndex(where: { $0.name == name }) else { return }
        if let end = peers[index].awaitedUntil, end - sentAt <= Self.patience * 2 { peers[index].awaitedUntil = nil }
        guard wantsAnswer else { return }
        schedule.markDue(name)
        peers[index].needsValues = true
    }

    /// Returns `true` while the state must wait, as the last one has used up the rate.
    func isThrottled(now: Duration) -> Bool { busyUntil - now >= .milliseconds(250) }

    /// The peers that get the state now.
    mutating func takeDue(now: Duration) -> [Recipient] {
        if schedule.beginRoundIfDue(now: now) {
            for index in peers.indices { peers[index].needsValues = true }
        }
        guard !isThrottled(now: now) else { return [] }
        let names = schedule.takeDue()
        var due: [Recipient] = []
        for index in peers.indices where names.contains(peers[index].name) {
            let peer = peers[index]
            due.append(Recipient(name: peer.name, wantsAnswer: peer.awaitedUntil != nil, needsValues: peer.needsValues))
            peers[index].needsValues = false
        }
        return due
    }

    mutating func recordSent(bytes: Int, now: Duration) {
        busyUntil = max(busyUntil, now) + .seconds(1) * bytes / Self.bytesPerSecond
    }

    /// Returns this gateway's clock minus the peer's. The fastest message gives the best estimate, so a message that
    /// has waited in a stream does not make old readings look new.
    mutating func offset(of peer: String, run: UInt64, sentAt: Duration, now: Duration) -> Duration {
        var offset = now - sentAt
        if let known = clocks[peer], known.run == run {
            // Crystals differ by up to 100 parts in a million.
            offset = min(offset, known.offset + (now - known.measuredAt) / 5000)
        }
        clocks[peer] = PeerClock(run: run, offset: offset, measuredAt: now)
        return offset
    }
}
