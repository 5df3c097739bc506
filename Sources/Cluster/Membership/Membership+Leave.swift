import Environment
import Model

extension Membership {
    /// Announces the leave by rumour to all, and at once by stream to a few, so that it spreads despite lost datagrams
    /// and the end of this process.
    mutating func leave(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        guard phase == .running else { return }
        phase = .leaving
        leaveBy = presentCount == 0 ? now : now.advanced(by: settings.leaveTime)
        probe = nil
        nextProbeAt = .never
        rumours.removeAll()
        gossip(ownRecord(now), now)
        for member in randomPresent(MembershipLimits.leaveNotices, besides: nil, using: &rng) {
            send(.rumours([ownRecord(now)]), to: member.identity.start, at: member.address, by: .frame)
        }
        nextChallengeAt = .never
        challenges = []
    }

    mutating func endLeaving() {
        phase = .ended
        directives.append(.left)
    }
}
