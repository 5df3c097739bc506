import Environment
import Model

/// The effect of a record. `order` is (incarnation, start, state), compared in this order.
///
/// | about | record | effect |
/// |---|---|---|
/// | this member | see Membership+Self | |
/// | an unknown one | with a profile | added, unless gone for nearly `forgetAfter`, or forgotten since |
/// | an unknown one | without a profile | ignored: a later state has it |
/// | a known one | lower order | ignored |
/// | a known one | equal order, suspect | one more accuser |
/// | a known one | another start, sent by itself, while present here at another address | challenged first |
/// | a known one | dead, in a page of state, while present here | only suspected, so that it can refute |
/// | a known one | higher order | applied and gossiped |
extension Membership {
    /// Returns `true` if the record is wrong about this member, so that its sender should be corrected.
    mutating func merge(
        _ record: MemberRecord, _ source: Source, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) -> Bool {
        guard record.node != identity.node else { return refuteIfNeeded(record, now, &rng) }
        guard let index = index(of: record.node) else {
            addMember(record, source, now, &rng)
            return false
        }
        var record = record
        let known = members[index]
        if source.isState, record.state == .dead, known.state.isPresent {
            record.state = .suspect
            record.accuser = source.sender
        }
        guard record.order > known.order else {
            if record.order == known.order, record.state == .suspect, let accuser = record.accuser {
                confirm(record.node, by: accuser, now)
            }
            return false
        }
        // A tombstone has no profile, and needs none.
        if record.start != known.identity.start, record.state != .forgotten {
            guard let profile = record.profile, !isResolved(record.start, now) else { return false }
            let isItself = source.sender == record.node && source.start == record.start
            if isItself, record.state == .alive, known.state.isPresent, profile.address != known.address {
                challenge(record, now)
                return false
            }
        }
        // A gateway that has restarted learns what all others know already.
        let isNews = !known.isUnconfirmed || source.bringsNews || source.sender == record.node
        update(record, at: index, isNews: isNews, now, &rng)
        // A dead member has returned and contacts this one: both sides of a partition may differ in many members. Those
        // that only get gossip about the return do not sync.
        if source.sender == record.node, !known.state.isPresent, record.state == .alive {
            startSync(to: source.address, start: record.start, now)
        }
        return false
    }

    private mutating func addMember(
        _ record: MemberRecord, _ source: Source, _ now: MonotonicInstant,
        _ rng: inout some RandomNumberGenerator
    ) {
        guard let profile = record.profile, record.state != .forgotten, !isResolved(record.start, now) else { return }
        if let tombstone = tombstones.first(where: { $0.node == record.node }) {
            let isNewer = (record.incarnation, record.start) > (tombstone.incarnation, tombstone.start)
            if isNewer, !record.state.isPresent, tombstone.incarnation.rawValue == 0 {
                // The member was forgotten while it was unconfirmed. Only a tombstone of this run overrules the sender.
                let raised = Tombstone(
                    node: record.node, start: record.start, incarnation: record.incarnation, since: tombstone.since)
                addTombstone(raised, now)
                gossip(self.record(of: raised, now), now)
            }
            guard isNewer, record.state.isPresent else { return }
            tombstones.removeAll { $0.node == record.node }
        }
        let since = now.advanced(by: .seconds(-Int64(record.age)))
        if !record.state.isPresent {
            // Others may have forgotten it a little earlier: it must not return in its last hour.
            let margin = min(settings.forgetAfter / 2, .seconds(3600))
            guard Duration.seconds(Int64(record.age)) < settings.forgetAfter - margin else { return }
        }
        guard members.count < MembershipLimits.members else {
            if !hasWarnedOfSize {
                directives.append(
                    .alarm("more than \(MembershipLimits.members) members: \(profile.name) is not taken in"))
            }
            hasWarnedOfSize = true
            return
        }
        let member = Member(
            identity: MemberIdentity(
                node: record.node, start: record.start, name: profile.name, version: profile.version,
                features: profile.features),
            address: profile.address, incarnation: record.incarnation, state: record.state, since: since,
            extra: profile.extra)
        insert(member, now: now, using: &rng)
        if record.state == .suspect { suspect(record.node, by: record.accuser ?? record.node, now) }
        if source.bringsNews || source.sender == record.node { gossip(record, now) }
    }

    /// Applies a newer record, and gossips it if it is news to others.
    mutating func update(
        _ record: MemberRecord, at index: Int, isNews: Bool = true, _ now: MonotonicInstant,
        _ rng: inout some RandomNumberGenerator
    ) {
        guard record.state != .forgotten else {
            // A present member cannot be forgotten.
            guard !members[index].state.isPresent else { return }
            let tombstone = Tombstone(
                node: record.node, start: record.start, incarnation: record.incarnation,
                since: now.advanced(by: .seconds(-Int64(record.age))))
            forgetMember(at: index, tombstone, now)
            return
        }
        var member = members[index]
        let before = member.state
        if let profile = record.profile, record.start != member.identity.start {
            member.identity = MemberIdentity(
                node: record.node, start: record.start, name: profile.name, version: profile.version,
                features: profile.features)
            member.address = profile.address
            member.extra = profile.extra
        }
        let isAnotherRun = record.start != members[index].identity.start
        member.incarnation = record.incarnation
        if before != record.state || isAnotherRun { member.since = now.advanced(by: .seconds(-Int64(record.age))) }
        member.state = record.state
        member.isAwaited = false
        endSuspicion(of: record.node)
        challenges.removeAll { $0.record.node == record.node }
        replace(at: index, with: member, now: now, using: &rng)
        if record.state == .suspect { suspect(record.node, by: record.accuser ?? record.node, now) }
        if isAnotherRun, probe?.node == record.node { probe = nil }
        if isNews { gossip(record, now) }
    }
}
