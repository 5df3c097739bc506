import Environment
import Model

/// Records about this member. Its incarnation is raised only here.
///
/// | start | incarnation | state | effect |
/// |---|---|---|---|
/// | this one | lower | alive | none |
/// | this one | lower | other | the sender is corrected |
/// | this one | equal | alive | none |
/// | this one | equal | other | refuted: the incarnation becomes one higher than that, is stored and gossiped |
/// | this one | higher | any | refuted: the stored incarnation was lost, or the record is false |
/// | another | lower | any | the sender is corrected |
/// | another | equal or higher | any | refuted: this run must overrule the earlier one |
/// | another | any | present at another address | also challenged: it may be a clone |
extension Membership {
    /// Returns `true` if the sender should be corrected.
    mutating func refuteIfNeeded(
        _ record: MemberRecord, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) -> Bool {
        // A member that leaves does not refute anything.
        guard phase == .running else { return false }
        let isOurs = record.start == identity.start
        if !isOurs, record.state.isPresent, let profile = record.profile, profile.address != address {
            challenge(record, now)
        }
        if record.incarnation < incarnation { return !isOurs || record.state != .alive }
        if isOurs, record.incarnation == incarnation, record.state == .alive { return false }
        if isOurs {
            counts.refutations += 1
            worsenHealth(by: 1)
        }
        digest &-= Self.mix(identity.node, identity.start, incarnation, .alive)
        incarnation = record.incarnation.next
        digest &+= Self.mix(identity.node, identity.start, incarnation, .alive)
        directives.append(.storeIncarnation(incarnation))
        gossip(ownRecord(now), now)
        return true
    }

    mutating func worsenHealth(by count: Int) {
        localHealth = min(localHealth + count, settings.maxLocalHealth)
    }

    mutating func improveHealth() {
        localHealth = max(localHealth - 1, 0)
    }
}
