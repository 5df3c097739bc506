// Pure.

/// Reads the keys for which a voter has a register that this replica has not learned.
///
/// After a power cut of all replicas, that is every key. Only a few are read at a time: a slow board would otherwise
/// fall so far behind that all proposals are repeated, and heartbeats come too late.
struct BackgroundReads: Sendable {
    private static let limit = 16

    private var queue: [(key: BucketKey, register: Register)] = []
    private var reading: Set<BucketKey> = []

    var isIdle: Bool { queue.isEmpty && reading.isEmpty }

    /// Replaces the waiting keys. Each replica takes them in another order, so that they share the work.
    mutating func begin(_ registers: [BucketKey: Register], in context: inout ReplicaContext) {
        queue = registers.sortedByKey.map { ($0.key, $0.value) }
        guard queue.count > Self.limit else { return }
        let first = Int(context.nextRandom() % UInt64(queue.count))
        queue = Array(queue[first...] + queue[..<first])
    }

    /// Notes that a round of this replica has found the key's chosen register.
    mutating func finish(_ key: BucketKey) { reading.remove(key) }

    /// Begins further reads, as far as there is room.
    mutating func proceed(with proposer: inout Proposer, _ learner: Learner, in context: inout ReplicaContext) {
        while reading.count < Self.limit, let (key, register) = queue.popLast() {
            guard learner.lacks(register, of: key), reading.insert(key).inserted else { continue }
            proposer.add(Proposer.Operation(id: nil, request: StateRequest(.get, key)), in: &context)
        }
    }
}
