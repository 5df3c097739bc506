import Environment
import Model

/// The suspicion of a member, which can refute it until the timeout. Each independent accuser shortens the timeout,
/// from the longest to the shortest by log(c + 1) / log(k + 1).
struct Suspicion: Hashable, Sendable {
    let node: NodeID
    var since: MonotonicInstant
    /// The first accuser, and at most k more.
    var accusers: [NodeID]
}

extension Membership {
    /// Timeout of a suspicion with that many confirmations.
    func suspicionTime(confirmations: Int) -> Duration {
        scale.suspicionTimes[min(confirmations, scale.suspicionTimes.count - 1)]
    }

    func accuser(of node: NodeID) -> NodeID? {
        suspicionIndex(of: node).flatMap { suspicions[$0].accusers.first }
    }

    private func suspicionIndex(of node: NodeID) -> Int? {
        let position = suspicionPoint(of: node)
        return position < suspicions.count && suspicions[position].node == node ? position : nil
    }

    private func suspicionPoint(of node: NodeID) -> Int {
        suspicions.partitioningIndex { $0.node >= node }
    }

    private func deadline(_ suspicion: Suspicion) -> MonotonicInstant {
        suspicion.since.advanced(by: suspicionTime(confirmations: suspicion.accusers.count - 1))
    }

    /// After half of the shortest timeout, a refutation has usually arrived by gossip.
    private func firstPingAt(_ suspicion: Suspicion) -> MonotonicInstant {
        suspicion.since.advanced(by: suspicionTime(confirmations: scale.confirmations) / 2)
    }

    mutating func suspect(_ node: NodeID, by accuser: NodeID, _ now: MonotonicInstant) {
        guard suspicionIndex(of: node) == nil else { return }
        let suspicion = Suspicion(node: node, since: now, accusers: [accuser])
        suspicions.insert(suspicion, at: suspicionPoint(of: node))
        nextSuspicionAt = min(nextSuspicionAt, deadline(suspicion))
        nextSuspectPingAt = min(nextSuspectPingAt, firstPingAt(suspicion))
    }

    /// Adds an accuser. While accusers still shorten the timeout, they are gossiped.
    mutating func confirm(_ node: NodeID, by accuser: NodeID, _ now: MonotonicInstant) {
        guard let position = suspicionIndex(of: node), let index = index(of: node), accuser != node,
            suspicions[position].accusers.count <= scale.confirmations,
            !suspicions[position].accusers.contains(accuser)
        else { return }
        suspicions[position].accusers.append(accuser)
        nextSuspicionAt = min(nextSuspicionAt, deadline(suspicions[position]))
        gossip(members[index].record(accuser: accuser, now: now, withProfile: false), now)
    }

    mutating func endSuspicion(of node: NodeID) {
        if let position = suspicionIndex(of: node) { suspicions.remove(at: position) }
    }

    /// Asks suspects for their refutation, at the pace of gossip. On a lossy link this member may have missed the
    /// rumour of it, and its local health may then delay its next probe of the suspect beyond the timeout.
    mutating func pingSuspects(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        let overdue = suspicions.filter { firstPingAt($0) <= now }
        for suspicion in overdue.shuffled(using: &rng).prefix(settings.gossipFanout) {
            guard let suspect = member(suspicion.node) else { continue }
            // The few transmissions of a rumour are not spent on a member that is probably dead.
            pingWithoutRumours(suspect, sequence: nextSequence(), by: .datagram, now)
        }
        nextSuspectPingAt = max(suspicions.map(firstPingAt).min() ?? .never, now.advanced(by: settings.gossipInterval))
    }

    /// Declares members dead whose suspicion has timed out. They can still refute.
    mutating func endSuspicions(_ now: MonotonicInstant, using rng: inout some RandomNumberGenerator) {
        for node in suspicions.filter({ deadline($0) <= now }).map(\.node) {
            guard let index = index(of: node) else { continue }
            var record = members[index].record(accuser: nil, now: now, withProfile: false)
            record.state = .dead
            update(record, at: index, now, &rng)
        }
        nextSuspicionAt = .never
        for suspicion in suspicions { nextSuspicionAt = min(nextSuspicionAt, deadline(suspicion)) }
    }
}
