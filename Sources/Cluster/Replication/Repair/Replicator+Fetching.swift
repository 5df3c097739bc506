import Environment
import Model

/// Requests missing readings from peers.
extension Replicator {
    var canFetch: Bool {
        fetches.count < ReplicatorLimits.inFlight && fetches.count + storing.count < ReplicatorLimits.storing
    }

    /// One request, and half of the chunks that wait for the disk, are reserved for fresh readings.
    private var canBackfill: Bool {
        canFetch && backfillPause.until == nil && bucket.isOpen
            && fetches.count { $0.lane == .backfill } < ReplicatorLimits.inFlight - 1
            && storing.count { $0.lane == .backfill } < ReplicatorLimits.storing / 2
    }

    mutating func fetch(
        _ now: MonotonicInstant, _ directives: inout [ReplicationDirective],
        _ generator: inout some RandomNumberGenerator
    ) {
        guard !(freshQueue.isEmpty && backfillQueue.isEmpty) else { return }
        while canFetch, freshPause.until == nil, sendRequest(.fresh, now, &directives, &generator) {}
        bucket.refill(now)
        while canBackfill, sendRequest(.backfill, now, &directives, &generator) {}
    }

    /// Sends the most urgent request of the lane that can be sent now. Returns `false` if there is none.
    private mutating func sendRequest(
        _ lane: Lane, _ now: MonotonicInstant, _ directives: inout [ReplicationDirective],
        _ generator: inout some RandomNumberGenerator
    ) -> Bool {
        while let want = (lane == .fresh ? freshQueue : backfillQueue).wants.first {
            let log = want.log
            // If it wants more, planning puts it behind the other logs of its rank.
            dequeue(log, lane)
            guard let (range, peer) = choose(log, lane, &generator) else {
                block(log)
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

    private mutating func dequeue(_ log: LogName, _ lane: Lane) {
        switch lane {
        case .fresh: freshQueue.move(log, from: &logs[log]!.freshPlace, to: nil)
        case .backfill: backfillQueue.move(log, from: &logs[log]!.backfillPlace, to: nil)
        }
    }

    /// Remembers a log while requests to all holders of its missing readings are paused.
    private mutating func block(_ log: LogName) {
        guard logs[log]?.isBlocked == false else { return }
        logs[log]?.isBlocked = true
        blocked.append(log)
    }

    private mutating func resume() {
        for log in blocked {
            logs[log]?.isBlocked = false
            markDirty(log)
        }
        blocked.removeAll(keepingCapacity: true)
    }

    /// Chooses the next range to request of a log, in the order of `Replicator+Planning.swift`. Of its holders, chooses
    /// the one with the fewest requests from this gateway.
    private func choose(
        _ log: LogName, _ lane: Lane, _ generator: inout some RandomNumberGenerator
    ) -> (range: Range<Offset>, peer: NodeID)? {
        guard let state = logs[log] else { return nil }
        let want = lane == .fresh ? state.freshWant : state.backfillWant
        let claims = state.claims.filter { isAlive($0.node) && peers[$0.node]?.pausedUntil == nil }
        let pieces = coverage(of: want, by: claims.map(\.ranges)).filter { $0.holders > 0 }
        let length = UInt64(settings.pieceReadings)
        let start =
            if lane == .fresh {
                pieces.first?.range.lowerBound
            } else if state.isNewestFirst {
                pieces.last.map { Offset($0.range.upperBound.rawValue - min($0.range.length, length)) }
            } else {
                pieces.min { $0.holders < $1.holders }?.range.lowerBound
            }
        guard let start else { return nil }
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
        let piece = Offset(start.rawValue + length)
        return (start..<min(piece, holder.ranges.end(of: start), want.end(of: start)), holder.node)
    }

    /// Removes a request, so that its range can be requested again.
    mutating func drop(_ fetch: Fetch) {
        fetches.removeAll { $0.id == fetch.id }
        update(fetch.log) { $0.underway.remove(fetch.range) }
    }

    /// Handles pauses and timeouts that have ended.
    mutating func expire(_ now: MonotonicInstant, _ generator: inout some RandomNumberGenerator) {
        freshPause.expire(now)
        backfillPause.expire(now)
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

    /// The peer has announced new readings, so it can be reached. They must not wait for the end of a long pause.
    mutating func shortenPause(of peer: NodeID, _ now: MonotonicInstant) {
        guard let until = peers[peer]?.pausedUntil else { return }
        peers[peer]?.pausedUntil = min(until, now.advanced(by: ReplicatorLimits.freshPause))
    }

    mutating func pause(_ peer: NodeID, until moment: MonotonicInstant) {
        var backoff = peers[peer] ?? PeerBackoff()
        if backoff.pausedUntil == nil { pausedPeers.append(peer) }
        backoff.pausedUntil = max(backoff.pausedUntil ?? moment, moment)
        peers[peer] = backoff
    }
}
