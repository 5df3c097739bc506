// Pure.
import Model

/// One value at a time for each key, with compare-and-set. It is available with a majority of the bucket's voters.
///
/// The protocol is CASPaxos (Rystsov, 2018): each key is a register, any replica proposes, and there is no leader.
/// Failure detection never changes the voters. A voter that has lost its store is voted in again under a new id.
public struct Linearizable: ConsistencyModel {
    /// The latest hello of a peer.
    struct Peer: Sendable {
        let hello: Hello
        let receivedAt: Duration
        let verdict: Verdict?
        /// Hellos in a row whose digest differed from this replica's.
        let differences: Int
    }

    let initialVoters: [String]
    /// With this many tombstones the voters change the epoch, which rewrites the bucket twice.
    package var tombstoneLimit = 256

    var acceptor = Acceptor()
    var proposer = Proposer()
    var learner = Learner()
    var catchUp = CatchUp()
    var backgroundReads = BackgroundReads()
    var identity = VoterIdentity()
    var reconfiguration = Reconfiguration()
    var peerStarts = PeerStarts()
    var peers: [String: Peer] = [:]
    var heartbeat = Heartbeat()
    var hellos = Throttle()
    var fetches = Throttle()

    /// Makes the model of one replica.
    ///
    /// - Parameter voters: The names of the first voters, the same on all replicas. The bucket is created when all of
    ///   them have met. Without names, it is created when at least three replicas, and most members, have met; the
    ///   first three by name become its voters.
    public init(voters: [String] = []) { initialVoters = Set(voters).sorted() }

    var epoch: Epoch { acceptor.epoch }

    /// `linearizable`.
    public var name: String { "linearizable" }
    /// The latest entries that this replica has learned. They may lag behind the voters, and are incomplete after a
    /// start.
    public var entries: [StateEntry] { learner.registers.sortedByKey.compactMap { $0.value.entry($0.key) } }

    /// Restores the votes. They count once peers have confirmed that the store is not an old copy.
    public mutating func start(from records: [BucketKey: [UInt8]], in context: inout ReplicaContext) throws {
        guard !initialVoters.contains("") else { throw StateError(.invalid, "the name of a voter must not be empty") }
        try acceptor.load(records)
        try peerStarts.load(records)
        try identity.start(from: records, writeCount: acceptor.writeCount, in: &context)
        proposer.enter(epoch, in: &context)
        // Other replicas have only the registers with which the epoch began, which may be long outdated.
        if epoch.hasVoter(identity.id) { learner.enter(acceptor.slots, afterLoss: false, in: &context) }
    }

    /// Proposes the request to the voters.
    public mutating func handle(_ request: StateRequest, id: RequestID, in context: inout ReplicaContext) {
        let key = request.key
        switch request.operation {
        case .list: list(key, id: id, in: &context)
        case .add, .insert, .remove:
            let error = StateError(
                .invalid, "counters and sets need an eventual or causal bucket; use compare-and-set here")
            context.respond(to: id, with: .failure(error))
        case .put(let text) where !hasRoom(for: text, at: key):
            context.respond(to: id, with: .failure(StateLimits.full))
        case .get, .put, .delete:
            let write = request.idempotencyKey?.stableHash ?? context.nextRandom()
            proposer.observe(acceptor.promise(for: key), for: key)
            proposer.add(Proposer.Operation(id: id, request: request, write: write), in: &context)
        case .removeVoter(let name) where epoch.exists && epoch.voters[name] == nil:
            let error = StateError(
                .invalid, "\(name) is not a voter; the voters are " + epoch.names.joined(separator: ", "))
            context.respond(to: id, with: .failure(error))
        case .addVoter, .removeVoter:
            reconfiguration.requests.append((id, request.operation))
            reconfigure(in: &context)
        }
    }

    /// Votes, counts votes, and follows the epochs of peers.
    public mutating func receive(_ message: [UInt8], from peer: String, in context: inout ReplicaContext) throws {
        let message = try PaxosMessage(encoded: message)
        if message.epoch == epoch.id { proposer.observe(revisionFloor: message.trailer.revisionFloor) }
        // In a vote, the receipt is for the proposer, which may not need to pass it on.
        switch message.body {
        case .accept, .chosen: peerStarts.add(message.trailer.receipts, own: identity.id, in: epoch, &context)
        default: break
        }
        switch message.body {
        case .hello(let hello): receive(hello, from: peer, in: &context)
        case .fetch:
            context.send(
                .install(voter: identity.id, Snapshot(epoch: epoch, slots: acceptor.slots)), in: epoch, to: [peer])
        case .install(let voter, let snapshot):
            if snapshot.epoch.supersedes(epoch, at: identity.id, sender: voter) { install(snapshot, in: &context) }
            catchUp(with: snapshot, of: peer, voter: voter)
        case _ where message.epoch != epoch.id:
            if peer != context.name, hellos.allows(peer, now: context.now) {
                sendHello(to: peer, wantsReply: true, in: &context)
            }
        case .prepare(let key, let ballot), .accept(let key, let ballot, _):
            proposer.observe(ballot, for: key)
            vote(on: message.body, of: peer, in: &context)
        case .read, .prepareEpoch, .acceptEpoch: vote(on: message.body, of: peer, in: &context)
        case .slot(let key, _, _), .accepted(let key, _), .refused(let key?, _, _):
            guard let register = proposer.receive(message, for: key, from: peer, in: &context) else { break }
            backgroundReads.finish(key)
            guard learner.lacks(register, of: key) else { break }
            learner.learn(register, of: key, in: &context)
            learner.announce(key, in: epoch, &context)
        case .chosen(let registers):
            for (key, register) in registers.sortedByKey {
                learner.learn(register, of: key, in: &context)
                proposer.observe(chosen: register, for: key)
            }
        case .sealed, .acceptedEpoch, .refused(nil, _, _): countEpochVote(message.body, from: peer, in: &context)
        }
        reconfigure(in: &context)
        backgroundReads.proceed(with: &proposer, learner, in: &context)
        continueCatchUp(in: &context)
    }

    /// Sends heartbeats, and repeats unanswered proposals.
    public mutating func tick(in context: inout ReplicaContext) {
        let wasVoting = isVoting
        identity.confirm(in: epoch, &context)
        let (due, isNewPeriod) = heartbeat.tick(in: &context)
        for peer in isVoting == wasVoting ? due : context.peers {
            sendHello(to: peer, wantsReply: !identity.isConfirmed(by: peer), in: &context)
        }
        if isNewPeriod {
            peers = peers.filter { context.now - $0.value.receivedAt < Heartbeat.interval(in: context) * 2 }
            completeProposals(in: &context)
            // Receipts may get lost, and older proposers send none. The counts of the hellos replace them.
            if isVoting, !status(in: context).missingVoters.isEmpty { peerStarts.store(in: &context) }
        }
        proposer.tick(in: &context)
        learner.announce(in: epoch, &context)
        reconfigure(in: &context)
        backgroundReads.proceed(with: &proposer, learner, in: &context)
        continueCatchUp(in: &context)
    }

    /// Names the voters that did not answer. The outcome is unknown if the write has been sent to any voter.
    public mutating func expire(_ id: RequestID, in context: inout ReplicaContext) -> StateError {
        if let index = catchUp.lists.firstIndex(where: { $0.id == id }) {
            catchUp.lists.remove(at: index)
            let cause = status(in: context).unavailable ?? "try again"
            return StateError(.unavailable, "\(context.name) has not caught up since its start: \(cause)")
        }
        reconfiguration.requests.removeAll { $0.id == id }
        let (wasAttempted, silent) = proposer.cancel(id, in: &context)
        let reason =
            silent.isEmpty || acceptor.seal != nil || !identity.isConfirmed
            ? status(in: context).unavailable ?? "the voters are busy or slow: try again" : noMajority(missing: silent)
        return wasAttempted
            ? StateError(.unknown, reason + "; the change may or may not be applied") : StateError(.unavailable, reason)
    }

    private func hasRoom(for text: String, at key: BucketKey) -> Bool {
        let growth = StateLimits.size(key, text) - StateLimits.size(key, learner.registers[key]?.value)
        return growth <= 0 || learner.bytes + proposer.pendingBytes + growth <= StateLimits.bucketBytes
    }

    private mutating func vote(on proposal: PaxosMessage.Body, of peer: String, in context: inout ReplicaContext) {
        guard identity.isConfirmed || !epoch.exists,
            let answer = acceptor.vote(on: proposal, as: identity.id, in: &context)
        else { return }
        proposer.observe(revisionFloor: identity.revisionFloor(above: acceptor.highestRevision, in: &context))
        let trailer = Trailer(
            receipts: identity.receipt(writeCount: acceptor.writeCount), revisionFloor: proposer.revisionFloor)
        context.send(answer, with: trailer, in: epoch, to: [peer])
    }

    /// Reads keys whose accepted register is not known to be chosen, as its proposer may have died.
    private mutating func completeProposals(in context: inout ReplicaContext) {
        guard isVoting, catchUp.isComplete, backgroundReads.isIdle, status(in: context).unavailable == nil else {
            return
        }
        let open = acceptor.slots.filter { learner.lacks($0.value.register, of: $0.key) && !proposer.isActive($0.key) }
        backgroundReads.begin(open.mapValues(\.register), in: &context)
    }
}

extension ConsistencyModel where Self == Linearizable {
    /// See ``Linearizable/init(voters:)``.
    public static func linearizable(voters: [String] = []) -> Linearizable { Linearizable(voters: voters) }
}
