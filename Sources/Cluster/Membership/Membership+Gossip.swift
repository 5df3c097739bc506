import Environment
import Model

extension Membership {
    /// Queues a record as a rumour. Rumours are piggybacked on pings and acks, and also sent in datagrams of their own.
    mutating func gossip(_ record: MemberRecord, _ now: MonotonicInstant) {
        guard presentCount > 0 else { return }
        // Recipients may not know a member that is alive or gone, so its profile is added. A suspect is known, or not
        // missed.
        var record = record
        if record.state != .suspect, record.profile == nil, let member = member(record.node) {
            record.profile = member.record(accuser: nil, now: now, withProfile: true).profile
        }
        rumours.put(record.bytes, about: record.node)
        let free = lastGossipAt.map { $0.advanced(by: settings.gossipInterval) } ?? now
        nextGossipAt = min(nextGossipAt, max(now, free))
    }

    mutating func gossip(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        nextGossipAt = .never
        if presentCount == 0 { rumours.removeAll() }
        guard !rumours.isEmpty else { return }
        lastGossipAt = now
        for member in randomPresent(settings.gossipFanout, besides: nil, using: &rng) where !rumours.isEmpty {
            sendWithRumours(.rumours([]), to: member.identity.start, at: member.address)
        }
        if !rumours.isEmpty { nextGossipAt = now.advanced(by: settings.gossipInterval) }
    }
}
