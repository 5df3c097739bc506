// Pure.
import Model

/// The state of a replica that proposes the next epoch.
struct Reconfiguration: Sendable {
    /// Changes of the voters that operators wait for.
    var requests: [(id: RequestID, operation: StateRequest.Operation)] = []
    var change: EpochChange?
    /// When the change begins, or its message is repeated.
    var due: Duration?
    var counter: UInt64 = 0
    var refusals = 0
}

extension Linearizable {
    private static let defaultVoters = 3

    /// Begins or continues a change of the epoch, if there is a reason for one.
    mutating func reconfigure(in context: inout ReplicaContext) {
        let edit = nextEdit(in: &context)
        guard let delay = delayOfChange(hasEdit: edit != nil, in: context) else { return }
        let due = reconfiguration.due ?? context.now + context.jitter(delay)
        reconfiguration.due = due
        guard due <= context.now else { return context.wake(at: due) }
        let participants = epoch.exists ? epoch.names : founders(in: context)
        if reconfiguration.change?.participants != participants || reconfiguration.change?.hasFailed == true {
            reconfiguration.counter = max(reconfiguration.counter, acceptor.seal?.promised.counter ?? 0) &+ 1
            reconfiguration.change = EpochChange(
                epoch: epoch, ballot: Ballot(counter: reconfiguration.counter, run: context.run),
                participants: participants,
                founders: initialVoters.isEmpty ? Self.defaultVoters : initialVoters.count, edit: edit,
                recoveryAbove: identity.needsRecovery ? identity.highestFloor : nil)
        }
        reconfiguration.change?.send(in: &context)
        reconfiguration.due = context.now + .seconds(1)
        context.wake(at: context.now + .seconds(1))
    }

    /// How long to leave the change to others; `nil` if none is needed.
    private func delayOfChange(hasEdit: Bool, in context: ReplicaContext) -> Duration? {
        guard epoch.exists else {
            return founders(in: context).firstIndex(of: context.name).map { .milliseconds(500) * $0 }
        }
        let isNamed = epoch.voters[context.name] != nil
        if hasEdit || identity.needsRecovery { return .zero }
        guard isNamed, identity.isConfirmed else { return nil }
        if !isVoting { return .zero }
        // The proposer may have died, and keys have no votes until the change is complete.
        if acceptor.seal != nil { return .seconds(2) }
        guard acceptor.tombstones >= tombstoneLimit else { return nil }
        return .milliseconds(500) * (epoch.names.firstIndex(of: context.name) ?? 0)
    }

    /// The replicas that must all agree to create the bucket; none while some are missing.
    private func founders(in context: ReplicaContext) -> [String] {
        let met = (peers.keys + [context.name]).sorted()
        guard initialVoters.isEmpty else { return initialVoters.allSatisfy(met.contains) ? initialVoters : [] }
        return met.count >= Self.defaultVoters && 2 * met.count > context.members.count + 1 ? met : []
    }

    /// Answers the operators' requests that are fulfilled or impossible, and returns the first other one.
    private mutating func nextEdit(in context: inout ReplicaContext) -> EpochChange.Edit? {
        while epoch.exists, let (id, operation) = reconfiguration.requests.first {
            do {
                if let edit = try edit(for: operation, in: context) { return edit }
                context.respond(to: id, with: .success(StateResponse(nil)))
            } catch {
                context.respond(to: id, with: .failure(error))
            }
            reconfiguration.requests.removeFirst()
        }
        return nil
    }

    private func edit(for operation: StateRequest.Operation, in context: ReplicaContext) throws(StateError)
        -> EpochChange.Edit?
    {
        // A change that is under way may succeed, whatever has happened since.
        let underWay = reconfiguration.change?.edit
        switch operation {
        case .addVoter(let name) where epoch.voters[name] == nil:
            if let underWay { return underWay }
            guard epoch.voters.count < StateLimits.voters else {
                throw StateError(.limit, "a bucket has at most \(StateLimits.voters) voters")
            }
            guard let voter = name == context.name ? identity.id : peers[name]?.hello.voter else {
                let running = (peers.keys + [context.name]).sorted().joined(separator: ", ")
                throw StateError(.invalid, "\(name) does not run with this bucket; these do: \(running)")
            }
            return .add(name, voter: voter)
        case .removeVoter(let name) where epoch.voters[name] != nil:
            if let underWay { return underWay }
            guard epoch.voters.count > 1 else {
                throw StateError(.invalid, "\(name) is the last voter: add another first")
            }
            let missing = status(in: context).missingVoters.filter { $0 != name }
            guard 2 * missing.count < epoch.voters.count - 1 else {
                throw StateError(
                    .unavailable,
                    "without \(name) there would be no majority; missing: \(missing.joined(separator: ", "))")
            }
            return .remove(name)
        default: return nil
        }
    }

    mutating func countEpochVote(_ vote: PaxosMessage.Body, from peer: String, in context: inout ReplicaContext) {
        reconfiguration.change?.observe(revisionFloor: proposer.revisionFloor)
        if case .refused(_, let ballot, let promised) = vote, ballot == reconfiguration.change?.ballot {
            reconfiguration.counter = max(reconfiguration.counter, promised.counter)
            reconfiguration.change = nil
            let longest = Duration.seconds(1).doubled(reconfiguration.refusals, upTo: .seconds(8))
            reconfiguration.due = context.now + context.jitter(longest)
            reconfiguration.refusals += 1
        } else if let next = reconfiguration.change?.receive(vote, from: peer, in: &context) {
            context.send(.install(voter: identity.id, next), in: next.epoch, to: context.peers, immediately: true)
            install(next, in: &context)
        }
    }

    mutating func install(_ snapshot: Snapshot, in context: inout ReplicaContext) {
        let isLoss =
            epoch.exists && (snapshot.epoch.origin != epoch.origin || snapshot.epoch.recoveries != epoch.recoveries)
        if isLoss, !identity.needsRecovery {
            context.reportLoss(
                "a voter has voted with an old copy of its store, or a majority of the voters lost their stores")
        }
        identity.enterEpoch(afterLoss: isLoss, in: &context)
        acceptor.install(snapshot, in: &context)
        learner.enter(snapshot.slots, afterLoss: isLoss, in: &context)
        catchUp.enterEpoch()
        proposer.enter(epoch, in: &context)
        reconfiguration = Reconfiguration(requests: reconfiguration.requests, counter: reconfiguration.counter)
        for peer in context.peers { sendHello(to: peer, wantsReply: !identity.isConfirmed(by: peer), in: &context) }
    }
}
