// Pure.
import Model

/// Runs the rounds of CASPaxos for the requests of one replica: one round at a time for each key.
///
/// Its messages and answers do not wait for the local store, as they rest on the durable votes of a majority.
struct Proposer: Sendable {
    struct Operation: Sendable {
        /// `nil` for a read that only completes an abandoned proposal.
        let id: RequestID?
        let request: StateRequest
        var write: UInt64 = 0
        /// The lowest revision with which the write has been sent to voters.
        var attempted: UInt64?
        /// The ``Epoch/number`` of its first attempt.
        var attemptedIn: UInt64?
        /// A read that was waiting when the round of an earlier read began, and so may have its answer.
        var sharesRead = false
    }

    private enum Phase: Sendable {
        case waiting
        /// A read needs no write if a majority agrees and has promised nothing newer.
        case reading
        case preparing
        case accepting(Register, StateResult)
    }

    private struct Round: Sendable {
        /// The first one is under way.
        var queue: [Operation]
        var phase = Phase.waiting
        var ballot = Ballot()
        var answered: [String] = []
        var slots: [Slot] = []
        var receipts: [UInt64: Start] = [:]
        var refusals = 0
        var began = Duration.zero
        /// When the round begins again, or its message is repeated.
        var due = Duration.zero
    }

    private static let repeatInterval = Duration.milliseconds(400)

    private var epoch = Epoch()
    private var counter: UInt64 = 0
    private var rounds: [BucketKey: Round] = [:]
    /// The keys that this proposer wrote last, as far as it knows. See ``Ballot/step``.
    private var prepared: [BucketKey: (ballot: Ballot, register: Register)] = [:]
    private var receipts = Receipts()
    /// The highest ``Trailer/revisionFloor`` of the messages in this epoch.
    private(set) var revisionFloor: UInt64 = 0

    func isActive(_ key: BucketKey) -> Bool { rounds[key] != nil }

    /// The size of the values that wait to be written.
    var pendingBytes: Int {
        rounds.values.lazy.flatMap(\.queue).reduce(0) { sum, operation in
            guard case .put(let text) = operation.request.operation else { return sum }
            return sum + StateLimits.size(operation.request.key, text)
        }
    }

    mutating func enter(_ epoch: Epoch, in context: inout ReplicaContext) {
        self.epoch = epoch
        prepared = [:]
        revisionFloor = 0
        for key in rounds.keys.sorted() { begin(key, in: &context) }
    }

    mutating func add(_ operation: Operation, in context: inout ReplicaContext) {
        let key = operation.request.key
        let waiting = rounds[key]?.queue.count ?? 0
        rounds[key, default: Round(queue: [])].queue.insert(
            operation, at: operation.request.isUrgent ? min(1, waiting) : waiting)
        if waiting == 0 { begin(key, in: &context) }
    }

    /// Takes note of a ballot, so that the next own one is higher.
    mutating func observe(_ ballot: Ballot, for key: BucketKey) {
        counter = max(counter, ballot.counter)
        if let own = prepared[key], own.ballot < ballot { prepared[key] = nil }
    }

    mutating func observe(revisionFloor floor: UInt64) { revisionFloor = max(revisionFloor, floor) }

    mutating func observe(chosen register: Register, for key: BucketKey) {
        if let own = prepared[key], own.register.revision < register.revision { prepared[key] = nil }
    }

    /// Counts a vote. Returns the key's register if it is now known to be chosen.
    mutating func receive(
        _ vote: PaxosMessage, for key: BucketKey, from voter: String, in context: inout ReplicaContext
    ) -> Register? {
        if case .accepted(_, let ballot) = vote.body { receipts.confirm(ballot, for: key, by: voter) }
        if case .slot(_, _, let slot) = vote.body { receipts.confirm(slot.accepted, for: key, by: voter) }
        guard var round = rounds[key], epoch.voters[voter] != nil, !round.answered.contains(voter) else { return nil }
        switch (vote.body, round.phase) {
        case (.refused(_, round.ballot, let promised), .preparing),
            (.refused(_, round.ballot, let promised), .accepting):
            observe(promised, for: key)
            backOff(key, in: &context)
            return nil
        case (.slot(_, round.ballot, let slot), .reading), (.slot(_, round.ballot, let slot), .preparing):
            observe(slot.promised, for: key)
            round.slots.append(slot)
        case (.accepted(_, round.ballot), .accepting): break
        default: return nil
        }
        round.answered.append(voter)
        round.receipts.merge(vote.trailer.receipts) { $1 }
        rounds[key] = round
        return round.answered.count >= epoch.majority ? advance(round, of: key, in: &context) : nil
    }

    mutating func tick(in context: inout ReplicaContext) {
        guard epoch.exists else { return }
        receipts.tick(in: epoch, &context)
        for (key, round) in rounds.sortedByKey {
            if round.due > context.now {
                context.wake(at: round.due)
            } else if case .waiting = round.phase {
                begin(key, in: &context)
            } else {
                send(key, in: &context)
            }
        }
    }

    /// Removes a request. `silent` are the voters that its key waits for in vain.
    mutating func cancel(_ id: RequestID, in context: inout ReplicaContext) -> (wasAttempted: Bool, silent: [String]) {
        for (key, round) in rounds.sortedByKey {
            guard let index = round.queue.firstIndex(where: { $0.id == id }) else { continue }
            if index == 0 { dequeue(key, in: &context) } else { rounds[key]?.queue.remove(at: index) }
            let isStuck = context.now - round.began > Self.repeatInterval
            return (
                round.queue[index].attempted != nil, isStuck ? epoch.names.filter { !round.answered.contains($0) } : []
            )
        }
        return (true, [])
    }

    // MARK: Phases

    private mutating func begin(_ key: BucketKey, in context: inout ReplicaContext) {
        guard epoch.exists, let operation = rounds[key]?.queue.first else { return }
        if !operation.request.isWrite {
            let reads = rounds[key]?.queue.prefix { !$0.request.isWrite }.indices ?? 0..<0
            for index in reads.dropFirst() { rounds[key]?.queue[index].sharesRead = true }
            start(.reading, of: key, in: &context)
        } else if var last = prepared.removeValue(forKey: key) {
            last.ballot.step += 1
            propose(key, over: last.register, ballot: last.ballot, in: &context)
        } else {
            start(.preparing, of: key, in: &context)
        }
    }

    /// A majority has answered.
    private mutating func advance(_ round: Round, of key: BucketKey, in context: inout ReplicaContext) -> Register? {
        switch (round.phase, round.slots.max { $0.accepted < $1.accepted }) {
        case (.reading, let latest?) where round.slots.allSatisfy({ $0 == latest && $0.promised == $0.accepted }):
            addReceipts(of: round, for: key, chosen: latest.accepted, in: &context)
            finish(key, with: .success(StateResponse(latest.register.entry(key))), in: &context)
            return latest.register
        case (.reading, _): start(.preparing, of: key, in: &context)
        case (.preparing, let latest?): propose(key, over: latest.register, ballot: round.ballot, in: &context)
        case (.accepting(let register, let result), _):
            prepared[key] = (round.ballot, register)
            addReceipts(of: round, for: key, chosen: round.ballot, in: &context)
            finish(key, with: result, in: &context)
            return register
        default: break
        }
        return nil
    }

    private mutating func addReceipts(
        of round: Round, for key: BucketKey, chosen ballot: Ballot, in context: inout ReplicaContext
    ) {
        receipts.add(
            round.receipts, for: key, ballot: ballot, missing: epoch.names.filter { !round.answered.contains($0) },
            roundTime: context.now - round.began, in: &context)
    }

    /// An unchanged register is proposed too: the answer rests on it, and it ends earlier attempts of the write.
    private mutating func propose(
        _ key: BucketKey, over register: Register, ballot: Ballot, in context: inout ReplicaContext
    ) {
        guard let operation = rounds[key]?.queue.first else { return }
        // Two epochs later, the tombstone that listed the write may be gone.
        let attempted = epoch.number > (operation.attemptedIn ?? epoch.number) &+ 1 ? 0 : operation.attempted
        // A register from an earlier epoch may be an old copy, and have had higher revisions.
        let (next, result) = register.applying(
            operation.request, write: operation.write, proposer: context.run, attempted: attempted,
            above: max(revisionFloor, epoch.baseRevision))
        if next != register {
            rounds[key]?.queue[0].attempted = min(attempted ?? .max, next.revision)
            rounds[key]?.queue[0].attemptedIn = operation.attemptedIn ?? epoch.number
        }
        start(.accepting(next, result), of: key, ballot: ballot, in: &context)
    }

    private mutating func start(
        _ phase: Phase, of key: BucketKey, ballot: Ballot? = nil, in context: inout ReplicaContext
    ) {
        guard let round = rounds[key] else { return }
        // A request that was refused before gets ahead of new ones.
        if ballot == nil { counter &+= 1 + UInt64(round.refusals) }
        rounds[key] = Round(
            queue: round.queue, phase: phase, ballot: ballot ?? Ballot(counter: counter, run: context.run),
            refusals: round.refusals, began: context.now)
        send(key, in: &context)
    }

    private mutating func send(_ key: BucketKey, in context: inout ReplicaContext) {
        guard let round = rounds[key] else { return }
        let body: PaxosMessage.Body
        var trailer = Trailer()
        switch round.phase {
        case .waiting: return
        case .reading: body = .read(key, round.ballot)
        case .preparing: body = .prepare(key, round.ballot)
        case .accepting(let register, _):
            body = .accept(key, round.ballot, register)
            trailer.revisionFloor = revisionFloor
            // The voters store these receipts with the same sync as their vote.
            if round.answered.isEmpty { trailer.receipts = receipts.removeAll() }
        }
        let voters = epoch.names.filter { !round.answered.contains($0) }
        context.send(body, with: trailer, in: epoch, to: voters, immediately: true)
        rounds[key]?.due = context.now + Self.repeatInterval
        context.wake(at: context.now + Self.repeatInterval)
    }

    /// Leaves the other proposer the time of a few round trips.
    private mutating func backOff(_ key: BucketKey, in context: inout ReplicaContext) {
        guard let round = rounds[key] else { return }
        let roundTrip = max(context.now - round.began, .milliseconds(1))
        let longest = (roundTrip * 2).doubled(round.refusals, upTo: min(roundTrip * 32, Self.repeatInterval))
        let due = context.now + context.jitter(longest)
        rounds[key] = Round(queue: round.queue, refusals: round.refusals + 1, began: context.now, due: due)
        context.wake(at: due)
    }

    private mutating func finish(_ key: BucketKey, with result: StateResult, in context: inout ReplicaContext) {
        guard let queue = rounds[key]?.queue, let first = queue.first else { return }
        let sharing = first.request.isWrite ? [] : queue.dropFirst().filter(\.sharesRead)
        for id in ([first] + sharing).compactMap(\.id) { context.respond(to: id, with: result, immediately: true) }
        if !sharing.isEmpty { rounds[key]?.queue = [first] + queue.dropFirst().filter { !$0.sharesRead } }
        dequeue(key, in: &context)
    }

    private mutating func dequeue(_ key: BucketKey, in context: inout ReplicaContext) {
        let rest = Array(rounds[key]?.queue.dropFirst() ?? [])
        rounds[key] = rest.isEmpty ? nil : Round(queue: rest)
        begin(key, in: &context)
    }
}
