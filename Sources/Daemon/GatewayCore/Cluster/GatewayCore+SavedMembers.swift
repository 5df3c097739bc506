import Environment
import LogFormat
import Membership
package import Model
package import RingLog

// The ring keeps the members for the next start. ``Membership`` decides what is saved of each, and how it is restored.
extension GatewayCore {
    /// The records share their room with those of streams and uploads. Peers know the further members of a larger
    /// cluster.
    private static let maxSavedMembers = 256
    /// Times that differ by fewer seconds are not worth a write: each gateway rounds the ages that it passes on.
    private static let sinceTolerance: UInt64 = 60
    /// A gateway without readings stores its running time after so many seconds while a member is dead.
    private static let runningTimeInterval: UInt64 = 3600

    /// The addresses of the saved members that may return.
    package static func savedAddresses(in ring: RingLog) -> [PeerAddress] {
        savedMembers(in: ring).filter { $0.state != .left }.compactMap(\.address)
    }

    /// The times of the members are valid only with the ring's running time at `now`.
    private static func savedMembers(
        in ring: RingLog, running: UInt64 = 0, now: MonotonicInstant = MonotonicInstant(nanoseconds: 0)
    ) -> [SavedMember] {
        ring.states.compactMap { key, record in
            key.kind == StateKind.savedMember ? SavedMemberRecord(record)?.saved(running: running, now: now) : nil
        }
    }

    private static func key(ofSaved node: NodeID) -> StateKey { StateKey(StateKind.savedMember, node.description) }

    mutating func restoreMembers(now: MonotonicInstant) {
        let saved = Self.savedMembers(in: ring, running: wear(now: now).seconds, now: now)
        for member in saved { cluster?.savedStates[member.node] = member.state }
        stepMembership(.restore(saved), now: now)
        for member in saved where cluster?.membership.saved(member.node) == nil { saveMember(member.node, now: now) }
    }

    /// Updates or removes the record of a member. Writes nothing if the record is the same.
    mutating func saveMember(_ node: NodeID, now: MonotonicInstant) {
        let key = Self.key(ofSaved: node)
        let stored = ring.state(key).flatMap { SavedMemberRecord($0) }
        guard let saved = cluster?.membership.saved(node) else {
            guard stored != nil else { return }
            removeSavedMember(node)
            return commits.scheduleState(now: now)
        }
        let record = SavedMemberRecord(saved, running: wear(now: now).seconds, now: now)
        if let stored, stored.member == record.member, (stored.since - record.since).magnitude < Self.sinceTolerance {
            return
        }
        guard stored != nil || makeRoomForMember(), putState(key, record.record) != nil else { return }
        cluster?.savedStates[node] = saved.state
        // A new member and a final state must survive a power cut in the next moment. A death can wait for another
        // block, as a member that was saved as alive is restored as dead too.
        if stored == nil || saved.state >= .left { commits.schedule(by: now) } else { commits.scheduleState(now: now) }
    }

    /// At the limit, removes a member that has left or is forgotten. Returns `false` if there is no room.
    private mutating func makeRoomForMember() -> Bool {
        guard let states = cluster?.savedStates, states.count >= Self.maxSavedMembers else { return true }
        guard let former = states.filter({ $0.value >= .left }).keys.min() else { return false }
        removeSavedMember(former)
        return true
    }

    private mutating func removeSavedMember(_ node: NodeID) {
        putState(Self.key(ofSaved: node), [])
        cluster?.savedStates[node] = nil
    }

    /// A gateway that has left must neither miss its former peers nor contact them at its next start.
    mutating func removeSavedMembers(now: MonotonicInstant) {
        for member in Self.savedMembers(in: ring) { removeSavedMember(member.node) }
        commits.schedule(by: now)
    }

    /// The running time is stored with the counts of streams. Without readings it would begin anew at each start, and a
    /// dead member might never be forgotten.
    mutating func saveRunningTimeIfDue(now: MonotonicInstant) {
        guard cluster?.membership.hasDeadMembers ?? false,
            wear(now: now).seconds >= keptWear.seconds &+ Self.runningTimeInterval
        else { return }
        commits.countStored(0, now: now)
    }
}
