/// The replication protocol of one replica: a value type without clock, randomness or I/O of its own.
///
/// A model acts through its ``ReplicaContext``. Messages and answers leave only when the records that the model wrote
/// up to the end of the same call are durable, so a model never waits for its store. Messages may be lost, delayed,
/// repeated and reordered.
public protocol ConsistencyModel: Sendable {
    /// Replicas of one bucket must have the same name here.
    var name: String { get }
    /// The entries that this replica has, sorted by key.
    var entries: [StateEntry] { get }

    /// The first call. `records` are those that earlier runs wrote and the store has kept.
    mutating func start(from records: [BucketKey: [UInt8]], in context: inout ReplicaContext) throws
    /// Begins a request, which is within ``StateLimits``. The model answers it in this call or a later one.
    mutating func handle(_ request: StateRequest, id: RequestID, in context: inout ReplicaContext)
    /// Processes a message of another replica. Throws if it cannot be read; it is then counted.
    mutating func receive(_ message: [UInt8], from peer: String, in context: inout ReplicaContext) throws
    /// Called after the start, when the peers change, and as asked by ``ReplicaContext/wake(at:)``.
    mutating func tick(in context: inout ReplicaContext)
    /// Gives up a request that has no answer after ``StateLimits/requestTime``, or was cancelled, and returns the error
    /// for its client.
    mutating func expire(_ id: RequestID, in context: inout ReplicaContext) -> StateError
    /// The state of the protocol, for people.
    func status(in context: ReplicaContext) -> ModelStatus
}

extension ConsistencyModel {
    /// Reports an unknown outcome.
    public mutating func expire(_ id: RequestID, in context: inout ReplicaContext) -> StateError {
        StateError(.unknown, "no answer in time")
    }

    /// Reports no problem.
    public func status(in context: ReplicaContext) -> ModelStatus { ModelStatus() }
}

/// The state of a model at one replica.
public struct ModelStatus: Hashable, Sendable {
    /// Why requests fail at present; `nil` if the bucket is available.
    public var unavailable: String?
    /// The replicas whose majority decides; empty if the model needs none.
    public var voters: [String] = []
    /// Voters that do not answer, or have not rejoined yet.
    public var missingVoters: [String] = []
    /// Faults that need an operator, although requests may succeed.
    public var warnings: [String] = []

    /// Makes the status of an available bucket.
    public init() {}
}
