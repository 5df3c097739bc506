import Environment
package import Model

/// Members of earlier runs. Without them, a restart would hide that a gateway is dead, and a gateway without seeds
/// would stay alone.
///
/// | saved as | restored as |
/// |---|---|
/// | alive | unconfirmed, and awaited for ``MembershipSettings/restoreTime`` |
/// | dead | unconfirmed |
/// | left, forgotten | the same record, so that a peer that missed it does not bring the member back |
///
/// An *unconfirmed* member is dead with incarnation 0, which no run has. Every other record overrules this one. So it
/// makes no peer suspect the member, and the member has nothing to refute.
///
/// An *awaited* member may be starting too, as after a power cut of the whole site. Peers do not get its record yet.
extension Membership {
    /// The same on all gateways, so that their digests agree. It is not 0, which addresses any run: a member that is
    /// pinged as another run answers with its own record.
    private static let unconfirmedStart = StartID(1)

    /// The record to store for the next run; `nil` if the node is unknown.
    package func saved(_ node: NodeID) -> SavedMember? {
        guard let member = member(node) else {
            return tombstones.first { $0.node == node }.map {
                SavedMember(record: self.record(of: $0, $0.since), since: $0.since)
            }
        }
        var record = member.record(accuser: nil, now: member.since, withProfile: true)
        if member.state != .left {
            record.start = Self.unconfirmedStart
            record.incarnation = Incarnation(0)
            record.state = member.state.isPresent || member.isAwaited ? .alive : .dead
        }
        return SavedMember(record: record, since: member.since)
    }

    mutating func restore(_ saved: [SavedMember], _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        for entry in saved where entry.node != identity.node && index(of: entry.node) == nil {
            let record = entry.record
            let since = record.state.isPresent ? now : min(entry.since, now)
            if record.state == .forgotten {
                guard since.duration(to: now) < settings.forgetAfter else { continue }
                addTombstone(
                    Tombstone(node: record.node, start: record.start, incarnation: record.incarnation, since: since),
                    now)
            } else if let profile = record.profile, members.count < MembershipLimits.members {
                let member = Member(
                    identity: MemberIdentity(
                        node: record.node, start: record.start, name: profile.name, version: profile.version,
                        features: profile.features),
                    address: profile.address, incarnation: record.incarnation, state: max(record.state, .dead),
                    since: since, isAwaited: record.state.isPresent, extra: profile.extra)
                insert(member, now: now, using: &rng)
            }
        }
    }

    /// Begins to ping the restored members.
    mutating func beginRestoreTime(_ now: MonotonicInstant) {
        guard deadCount > 0 else { return }
        restoreEndsAt = now.advanced(by: settings.restoreTime)
        nextDeadProbeAt = now
    }

    /// Reports the members that are still awaited as dead.
    mutating func endRestoreTime(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        restoreEndsAt = .never
        for index in members.indices where members[index].isAwaited {
            var member = members[index]
            member.isAwaited = false
            replace(at: index, with: member, now: now, using: &rng)
        }
    }
}
