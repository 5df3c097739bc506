// Pure.
import Model

/// A period with one list of voters. Voters ignore the proposals of other epochs.
struct Epoch: Hashable, Sendable {
    /// Random; 0 before the bucket is created.
    var id: UInt64 = 0
    /// The id of the bucket's first epoch. It changes only if all voters lose their stores.
    var origin: UInt64 = 0
    /// How often the bucket has gone on after a loss.
    var recoveries: UInt64 = 0
    var number: UInt64 = 0
    /// The ``VoterIdentity/id`` of each voter, by its name.
    var voters: [String: UInt64] = [:]
    /// New revisions are above this. It is at least that of every collected tombstone, so revisions only grow.
    var baseRevision: UInt64 = 0

    var exists: Bool { id != 0 }
    var names: [String] { voters.keys.sorted() }
    var majority: Int { voters.count / 2 + 1 }

    func hasVoter(_ voter: UInt64) -> Bool { voters.values.contains(voter) }

    /// `true` if the replica `own`, which is in the epoch `other`, must adopt this epoch of `sender`.
    func supersedes(_ other: Epoch, at own: UInt64, sender: UInt64) -> Bool {
        guard exists, other.exists else { return exists }
        if origin == other.origin { return (recoveries, number, id) > (other.recoveries, other.number, other.id) }
        // Only the bucket whose voters still exist can go on.
        return hasVoter(sender) && (!other.hasVoter(own) || hasVoter(own) && origin > other.origin)
    }
}

extension ReplicaContext {
    /// A revision above those that may have followed `highest` and were lost, which may be in use as fencing tokens.
    ///
    /// With a correct clock it is higher than all of them. With a wrong one, the random part still keeps two recoveries
    /// from the same backup apart.
    mutating func unusedRevision(above highest: UInt64) -> UInt64 {
        let gap: UInt64 = 1 << 20
        return max(highest &+ gap, UInt64(clamping: wallTime) &* 1000) &+ nextRandom() % gap
    }
}

/// An epoch with the slots of all keys.
struct Snapshot: Sendable {
    var epoch: Epoch
    var slots: [BucketKey: Slot]
}

/// A voter's state in the vote on the next epoch. With its first promise, it stops voting on keys.
struct Seal: Sendable {
    var promised: Ballot
    var accepted = Ballot.lowest
    var successor: Snapshot?
}

extension Epoch: WireCodable {
    init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(
            id: reader.read(), origin: reader.read(), recoveries: reader.read(), number: reader.read(),
            voters: reader.read(), baseRevision: reader.read())
    }

    func write(to bytes: inout [UInt8]) { bytes.append(fields: id, origin, recoveries, number, voters, baseRevision) }
}

extension Snapshot: WireCodable {
    init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(epoch: reader.read(), slots: reader.read())
    }
    func write(to bytes: inout [UInt8]) { bytes.append(fields: epoch, slots) }
}

extension Seal: WireCodable {
    init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(promised: reader.read(), accepted: reader.read(), successor: reader.read())
    }
    func write(to bytes: inout [UInt8]) { bytes.append(fields: promised, accepted, successor) }
}
