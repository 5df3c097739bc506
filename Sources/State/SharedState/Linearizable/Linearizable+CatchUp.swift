// Pure.

/// The progress of a replica that has just started.
///
/// Its learner begins almost empty, as a store does not tell which votes were chosen. So the replica fetches the slots
/// of a majority, which contain every chosen register, and reads the keys that it has not learned by then. Lists wait
/// for that, or they would show keys as absent that have long had a value.
struct CatchUp: Sendable {
    var isComplete = false
    /// The lists that wait, with their prefixes.
    var lists: [(id: RequestID, prefix: BucketKey)] = []
    /// The voters whose slots have arrived in this epoch.
    fileprivate var sources: Set<String> = []
    fileprivate var nextFetch: [String: Duration] = [:]
    /// The highest register of each key in those slots, until the reads begin.
    fileprivate var unread: [BucketKey: Register] = [:]

    /// Begins anew with the voters of another epoch.
    mutating func enterEpoch() { self = CatchUp(isComplete: isComplete, lists: lists) }

    fileprivate mutating func add(_ slots: [BucketKey: Slot], of voter: String) {
        guard sources.insert(voter).inserted else { return }
        unread.merge(slots.mapValues(\.register)) { $0.revision < $1.revision ? $1 : $0 }
    }
}

extension Linearizable {
    /// A whole bucket may take this long on a slow link.
    private static let fetchInterval = Duration.seconds(2)

    /// Answers a list, or keeps it until this replica has caught up.
    mutating func list(_ prefix: BucketKey, id: RequestID, in context: inout ReplicaContext) {
        guard catchUp.isComplete else { return catchUp.lists.append((id, prefix)) }
        context.respond(to: id, with: .success(StateResponse(entries: entries.filter { $0.key.hasPrefix(prefix) })))
    }

    /// Uses the answer to a fetch.
    mutating func catchUp(with snapshot: Snapshot, of peer: String, voter: UInt64) {
        guard !catchUp.isComplete, catchUp.sources.count < epoch.majority, snapshot.epoch.id == epoch.id,
            epoch.voters[peer] == voter, isVoting(peer)
        else { return }
        catchUp.add(snapshot.slots, of: peer)
    }

    /// Takes the next steps, if this replica has not caught up yet.
    mutating func continueCatchUp(in context: inout ReplicaContext) {
        guard !catchUp.isComplete, epoch.exists else { return }
        if isVoting, catchUp.sources.count < epoch.majority { catchUp.add(acceptor.slots, of: context.name) }
        guard catchUp.sources.count >= epoch.majority else { return fetchSlots(in: &context) }
        if !catchUp.unread.isEmpty {
            backgroundReads.begin(catchUp.unread, in: &context)
            catchUp.unread = [:]
            backgroundReads.proceed(with: &proposer, learner, in: &context)
        }
        guard backgroundReads.isIdle else { return }
        let lists = catchUp.lists
        catchUp = CatchUp(isComplete: true)
        for (id, prefix) in lists { list(prefix, id: id, in: &context) }
    }

    private mutating func fetchSlots(in context: inout ReplicaContext) {
        for peer in epoch.names where isVoting(peer) && !catchUp.sources.contains(peer) {
            guard catchUp.nextFetch[peer, default: .zero] <= context.now else { continue }
            catchUp.nextFetch[peer] = context.now + Self.fetchInterval
            context.send(.fetch, in: epoch, to: [peer])
        }
    }

    private func isVoting(_ peer: String) -> Bool {
        peers[peer].map { $0.hello.isVoting && $0.hello.epoch.id == epoch.id } ?? false
    }
}
