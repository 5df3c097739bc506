// Pure.

/// One attempt to choose the next epoch, by a round of Paxos among the voters of the present one.
///
/// A voter that promises stops voting on keys and returns its slots. The proposal is the new list of voters with the
/// latest register of every key, which is the identity transition of CASPaxos for all keys at once. It leaves out
/// old tombstones: no slot and no message of the old epoch counts in the new one, so their keys cannot return.
///
/// | answers | quorum |
/// |---|---|
/// | a majority still has its stores | that majority |
/// | the bucket is new, or a majority has lost its stores | all; a voter that is away might have the data |
struct EpochChange: Sendable {
    /// An operator's change of the voters.
    enum Edit: Sendable {
        case add(String, voter: UInt64)
        case remove(String)
    }

    let epoch: Epoch
    let ballot: Ballot
    /// The replicas that are asked.
    let participants: [String]
    /// For a new bucket, how many of the participants become voters.
    let founders: Int
    let edit: Edit?
    /// Set for a recovery, see ``VoterIdentity/needsRecovery``: revisions just above it may have been used and lost.
    let recoveryAbove: UInt64?

    private var proposal: Snapshot?
    /// The voter id of each participant that has answered in this phase.
    private var answers: [String: UInt64] = [:]
    private var slots: [BucketKey: Slot] = [:]
    /// Of all answers, also of slots that lose against others.
    private var highestRevision: UInt64 = 0
    private var latest: Seal?

    init(epoch: Epoch, ballot: Ballot, participants: [String], founders: Int, edit: Edit?, recoveryAbove: UInt64?) {
        self.epoch = epoch
        self.ballot = ballot
        self.participants = participants
        self.founders = founders
        self.edit = edit
        self.recoveryAbove = recoveryAbove
    }

    /// Sends the message of the present phase to those who have not answered it.
    func send(in context: inout ReplicaContext) {
        let body: PaxosMessage.Body = proposal.map { .acceptEpoch(ballot, $0) } ?? .prepareEpoch(ballot)
        context.send(body, in: epoch, to: participants.filter { answers[$0] == nil }, immediately: true)
    }

    /// Makes the ``Epoch/baseRevision`` of the proposal at least `floor`.
    mutating func observe(revisionFloor floor: UInt64) { highestRevision = max(highestRevision, floor) }

    /// Counts a vote. Returns the next epoch once it is chosen.
    mutating func receive(_ vote: PaxosMessage.Body, from peer: String, in context: inout ReplicaContext) -> Snapshot? {
        guard participants.contains(peer) else { return nil }
        switch vote {
        case .sealed(let voter, let seal, let theirs) where seal.promised == ballot && proposal == nil:
            answers[peer] = voter
            highestRevision = theirs.values.reduce(highestRevision) { max($0, $1.register.revision) }
            slots.merge(theirs) { $0.accepted < $1.accepted ? $1 : $0 }
            if seal.accepted > latest?.accepted ?? Ballot.lowest { latest = seal }
            // A proposer that rejoins needs its own answer, which has its new id.
            guard hasMajority || isUnanimous, answers[context.name] != nil || !participants.contains(context.name)
            else { return nil }
            proposal = latest?.successor.flatMap { mayChoose($0) ? $0 : nil } ?? successor(in: &context)
            answers = [:]
            send(in: &context)
        case .acceptedEpoch(let voter, ballot):
            answers[peer] = voter
            if let proposal, mayChoose(proposal) { return proposal }
        default: break
        }
        return nil
    }

    /// `true` if all have answered without a result, as stores were lost meanwhile.
    var hasFailed: Bool { isUnanimous }

    private var hasMajority: Bool { answers.values.count(where: epoch.hasVoter) >= epoch.majority }
    private var isUnanimous: Bool { answers.count == participants.count }

    private func mayChoose(_ next: Snapshot) -> Bool {
        hasMajority || isUnanimous && (!epoch.exists || next.epoch.recoveries > epoch.recoveries)
    }

    private func successor(in context: inout ReplicaContext) -> Snapshot {
        var next = epoch
        next.id = context.nextRandom() | 1
        next.number &+= 1
        next.baseRevision = max(epoch.baseRevision, highestRevision)
        for name in epoch.exists ? participants : Array(participants.prefix(founders)) {
            next.voters[name] = answers[name] ?? epoch.voters[name]
        }
        switch edit {
        case .add(let name, let voter): next.voters[name] = voter
        case .remove(let name): next.voters[name] = nil
        case nil: break
        }
        // A tombstone stays for one more epoch, as proposers may still look for their writes in it.
        let kept = slots.filter {
            $0.value.register.value != nil || $0.value.accepted != .lowest && !$0.value.register.writes.isEmpty
        }
        var registers = kept.mapValues(\.register)
        if recoveryAbove != nil || !hasMajority {
            if epoch.exists { next.recoveries &+= 1 } else { next.origin = next.id }
            next.baseRevision = context.unusedRevision(above: max(next.baseRevision, recoveryAbove ?? 0))
        }
        // With a majority, the registers keep their revisions: the old copy may have done no harm, and locks go on.
        if !hasMajority {
            registers = registers.mapValues { Register(value: $0.value, revision: next.baseRevision) }
        }
        return Snapshot(epoch: next, slots: registers.mapValues { Slot(register: $0) })
    }
}
