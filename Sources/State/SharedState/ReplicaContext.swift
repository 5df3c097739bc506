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
    var nextTick: Duration?

    init(name: String, seed: UInt64) {
        self.name = name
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

    private mutating func add(_ directive: Replica.Directive, _ isImmediate: Bool) {
        if isImmediate { immediate.append(directive) } else { afterCommit.append(directive) }
    }

    /// A random time between half of `limit` and all of it.
    mutating func jitter(_ limit: Duration) -> Duration { limit * (512 + Int(nextRandom() % 512)) / 1024 }
}
