// Pure.
import Environment

/// All that a ``ConsistencyModel`` can see and do.
public struct ReplicaContext: Sendable {
    /// The name of this replica, unique in its cluster.
    public let name: String
    /// Random, and different for each start of the replica.
    public let run: UInt64
    /// Monotonic time. Its origin differs between replicas and runs.
    public internal(set) var now = Duration.zero
    /// Unix time in milliseconds. It may be wrong by decades, and may step.
    public internal(set) var wallTime: Int64 = 0
    /// The other replicas that seem to be alive, sorted.
    public internal(set) var peers: [String] = []
    /// All known other replicas, dead ones included; sorted.
    public internal(set) var members: [String] = []

    private var generator: SeededRandom
    var writes: [BucketKey: [UInt8]?] = [:]
    var afterCommit: [Replica.Directive] = []
    var immediate: [Replica.Directive] = []
    /// The earliest time that was passed to ``wake(at:)`` since the last tick.
    public internal(set) var nextTick: Duration?

    /// Makes a context for a test that calls a model directly. `members` are the `peers` by default.
    public init(
        name: String, seed: UInt64, now: Duration = .zero, wallTime: Int64 = 0, peers: [String] = [],
        members: [String]? = nil
    ) {
        self.name = name
        self.now = now
        self.wallTime = wallTime
        self.peers = peers.sorted()
        self.members = (members ?? peers).sorted()
        generator = SeededRandom(seed: seed)
        run = generator.next()
    }

    /// A number from the replica's seeded generator.
    public mutating func nextRandom() -> UInt64 { generator.next() }

    /// Stores a record, or deletes it with `nil`. All records of one call are stored, or none.
    public mutating func write(_ record: [UInt8]?, for key: BucketKey) { writes.updateValue(record, forKey: key) }

    /// Sends a message, possibly to this replica itself.
    ///
    /// Set `immediately` only if the message stays true when this replica loses its latest records.
    public mutating func send(_ message: [UInt8], to peer: String, immediately: Bool = false) {
        add(.send(message, to: peer), immediately)
    }

    /// Sends a message to all ``peers``.
    public mutating func broadcast(_ message: [UInt8], immediately: Bool = false) {
        for peer in peers { send(message, to: peer, immediately: immediately) }
    }

    /// Answers a request. `immediately` is as for ``send(_:to:immediately:)``.
    public mutating func respond(to id: RequestID, with result: StateResult, immediately: Bool = false) {
        add(.respond(id, result), immediately)
    }

    /// Informs watchers of a key's new entry; `nil` if it was deleted.
    public mutating func changed(_ key: BucketKey, to entry: StateEntry?) { add(.changed(key, entry), false) }

    /// Reports that acknowledged writes may be lost, because there were more faults than the model tolerates.
    public mutating func reportLoss(_ reason: String) { add(.loss(reason), true) }

    /// Asks for a tick at this time of ``now``, or earlier. Every tick clears the request.
    public mutating func wake(at time: Duration) { nextTick = min(nextTick ?? time, time) }

    /// For tests: lets time pass on both clocks.
    public mutating func advance(by time: Duration) {
        now += time
        wallTime += Int64(time / .milliseconds(1))
    }

    /// For tests: removes and returns what the model has done, in the order in which a replica would perform it. The
    /// directives after a ``Replica/Directive/commit(_:)`` are those that wait for it.
    public mutating func removeDirectives() -> [Replica.Directive] {
        let directives = immediate + (writes.isEmpty ? [] : [.commit(sortedWrites)]) + afterCommit
        immediate = []
        writes = [:]
        afterCommit = []
        return directives
    }

    var sortedWrites: [StoreWrite] { writes.sortedByKey.map { StoreWrite(key: $0.key, record: $0.value) } }

    private mutating func add(_ directive: Replica.Directive, _ isImmediate: Bool) {
        if isImmediate { immediate.append(directive) } else { afterCommit.append(directive) }
    }

    /// A random time between half of `limit` and all of it.
    mutating func jitter(_ limit: Duration) -> Duration { limit * (512 + Int(nextRandom() % 512)) / 1024 }
}
