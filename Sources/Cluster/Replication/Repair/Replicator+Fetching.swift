import Environment
import Model

/// Requests missing readings from peers.
extension Replicator {
    var canFetch: Bool {
        !isPaused && fetches.count < ReplicatorLimits.inFlight
            && fetches.count + storing.count < ReplicatorLimits.storing
    }

    mutating func fetch(
        _ now: MonotonicInstant, _ directives: inout [ReplicationDirective],
        _ generator: inout some RandomNumberGenerator
    ) {
        guard noRoomUntil == nil, !(freshQueue.isEmpty && backfillQueue.isEmpty) else { return }
        while canFetch, sendRequest(.fresh, now, &directives, &generator) {}
        bucket.refill(now)
        // One request is reserved for fresh readings.
        while canFetch, bucket.isOpen,
            fetches.reduce(0, { $0 + ($1.lane == .backfill ? 1 : 0) }) < ReplicatorLimits.inFlight - 1,
            sendRequest(.backfill, now, &directives, &generator)
        {}
    }

    /// Sends the most urgent request of the lane that can be sent now. Returns `false` if there is none.
    private mutating func sendRequest(
        _ lane: Lane, _ now: MonotonicInstant, _ directives: inout [ReplicationDirective],
        _ generator: inout some RandomNumberGenerator
    ) -> Bool {
        while let want = (lane == .fresh ? freshQueue : backfillQueue).wants.first {
            let log = want.log
            guard let (range, peer) = choose(log, lane, &generator) else {
                stall(want, lane)
                continue
            }
            let id = FetchID(generator.next())
            let patience = lane == .fresh ? settings.freshTimeout : settings.timeout
            let deadline = now.advanced(by: patience * (peers[peer]?.timeoutFactor ?? 1))
            fetches.append(
                Fetch(id: id, log: log, range: range, peer: peer, lane: lane, sent: now, deadline: deadline))
            update(log) { $0.underway.insert(range) }
            plan(&directives)
            directives.append(.frame(ReplicationFrame.request(id, log, range).encoded, to: peer))
            return true
        }
        return false
    }

    /// Removes the log from the queue while requests to all holders of its missing readings are paused.
    private mutating func stall(_ want: FetchQueue.Want, _ lane: Lane) {
        switch lane {
        case .fresh:
            freshQueue.remove(want)
            logs[want.log]?.freshRank = nil
        case .backfill:
            backfillQueue.remove(want)
            logs[want.log]?.backfillRank = nil
        }
        guard logs[want.log]?.isStalled == false else { return }
        logs[want.log]?.isStalled = true
        stalled.append(want.log)
    }

    private mutating func resume() {
        for log in stalled {
            logs[log]?.isStalled = false
            markDirty(log)
        }
        stalled.removeAll(keepingCapacity: true)
    }

    /// Chooses the next range to request of a log, and the peer. Back-fill: the range with the fewest holders; fresh
    /// readings: the oldest range. Of its holders, the one with the fewest requests from this gateway.
    private func choose(
        _ log: LogName, _ lane: Lane, _ generator: inout some RandomNumberGenerator
    ) -> (range: Range<Offset>, peer: NodeID)? {
        guard let state = logs[log] else { return nil }
        let want = lane == .fresh ? state.freshWant : state.backfillWant
        let claims = state.claims.filter { isAlive($0.node) && peers[$0.node]?.pausedUntil == nil }
        var best: CoveredRange?
        for piece in coverage(of: want, by: claims.map(\.ranges)) where piece.holders > 0 {
            if best.map({ piece.holders < $0.holders }) ?? true { best = piece }
            if lane == .fresh { break }
        }
        guard let start = best?.range.lowerBound else { return nil }
        var least = Int.max
        var holders: [PeerClaim] = []
        for claim in claims where claim.ranges.contains(start) {
            let load = fetches.reduce(0) { $0 + ($1.peer == claim.node ? 1 : 0) }
            if load < least { (least, holders) = (load, []) }
            if load == least { holders.append(claim) }
        }
        guard let holder = holders.count == 1 ? holders[0] : holders.randomElement(using: &generator) else {
            return nil
        }
        let piece = Offset(start.rawValue + UInt64(settings.pieceReadings))
        return (start..<min(piece, holder.ranges.end(of: start), want.end(of: start)), holder.node)
    }

    /// Removes a request, so that its range can be requested again.
    mutating func drop(_ fetch: Fetch) {
        fetches.removeAll { $0.id == fetch.id }
        update(fetch.log) { $0.underway.remove(fetch.range) }
    }

    /// Handles pauses and timeouts that have ended.
    mutating func expire(_ now: MonotonicInstant, _ generator: inout some RandomNumberGenerator) {
        if let until = noRoomUntil, until <= now { noRoomUntil = nil }
        if !pausedPeers.isEmpty {
            for peer in pausedPeers {
                if let until = peers[peer]?.pausedUntil, until <= now { peers[peer]?.pausedUntil = nil }
            }
            let before = pausedPeers.count
            pausedPeers.removeAll { peers[$0]?.pausedUntil == nil }
            if pausedPeers.count < before { resume() }
        }
        for fetch in fetches where fetch.deadline <= now {
            counts.unanswered += 1
            drop(fetch)
            backOff(fetch.peer, now, &generator)
            let patience = peers[fetch.peer]?.timeoutFactor ?? 1
            peers[fetch.peer]?.timeoutFactor = min(patience + 1, ReplicatorLimits.maxTimeoutFactor)
        }
        while let oldest = storing.first, oldest.deadline <= now {
            storing.removeFirst()
            update(oldest.log) { $0.underway.subtract(oldest.ranges) }
        }
    }

    /// Pauses requests to the peer: for 0.5 s after the first failure and twice as long after each further one, ±25 %.
    mutating func backOff(
        _ peer: NodeID, _ now: MonotonicInstant, _ generator: inout some RandomNumberGenerator
    ) {
        var backoff = peers[peer] ?? PeerBackoff()
        backoff.failures = min(backoff.failures + 1, 16)
        let longest = Duration.seconds(ReplicatorLimits.maxPauseSeconds)
        let milliseconds =
            Duration.milliseconds(250).doubled(Int(backoff.failures), upTo: longest).nanoseconds / 1_000_000
        let jittered = Int64.random(in: milliseconds * 3 / 4...milliseconds * 5 / 4, using: &generator)
        peers[peer] = backoff
        pause(peer, until: now.advanced(by: .milliseconds(jittered)))
    }

    mutating func pause(_ peer: NodeID, until moment: MonotonicInstant) {
        var backoff = peers[peer] ?? PeerBackoff()
        if backoff.pausedUntil == nil { pausedPeers.append(peer) }
        backoff.pausedUntil = max(backoff.pausedUntil ?? moment, moment)
        peers[peer] = backoff
    }
}
