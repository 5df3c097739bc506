/// A client's request to a bucket.
public struct StateRequest: Hashable, Sendable {
    /// The action of a request. A model refuses those that it does not have with ``StateError/Code/invalid``.
    public enum Operation: Hashable, Sendable {
        case get
        /// The entries of this replica whose keys begin with the request's key. It asks no other replica, but a
        /// linearizable replica first catches up after its start.
        case list
        case put(String)
        case delete
        /// Adds to a counter.
        case add(Int64)
        /// Adds an element to a set.
        case insert(String)
        /// Removes an element from a set.
        case remove(String)
        /// Makes the replica with this name a voter.
        case addVoter(String)
        case removeVoter(String)
    }

    /// The condition of a compare-and-set.
    public enum Condition: Hashable, Sendable {
        case absent
        /// The key has this ``StateEntry/revision``.
        case revision(String)
    }

    /// The action.
    public var operation: Operation
    /// The key; empty for changes of the voters.
    public var key: BucketKey
    /// Only ``Linearizable`` accepts a condition.
    public var condition: Condition?
    /// The ``StateResponse/session`` of the client's previous response.
    public var session: String?
    /// Lets a client repeat a linearizable write whose outcome is unknown: a write is not applied again while it is
    /// among the last eight of its key. Using it there for another value is ``StateError/Code/invalid``.
    public var idempotencyKey: String?
    /// For the renewal of a lock: the request overtakes those that wait for its key, and has a limit of its own.
    package var isUrgent = false

    /// Makes a request.
    public init(
        _ operation: Operation, _ key: BucketKey = "", if condition: Condition? = nil, session: String? = nil,
        idempotencyKey: String? = nil
    ) {
        self.operation = operation
        self.key = key
        self.condition = condition
        self.session = session
        self.idempotencyKey = idempotencyKey
    }

    /// `false` if the request only reads.
    public var isWrite: Bool { operation != .get && operation != .list }
}

/// Identifies a request among those of one ``Replica``. The caller chooses it.
public typealias RequestID = UInt64

/// The value of a key.
public enum StateValue: Hashable, Sendable {
    case text(String)
    case counter(Int64)
    /// Distinct elements, sorted; at least one.
    case set([String])
}

/// A key with its value.
public struct StateEntry: Hashable, Sendable {
    /// The key.
    public var key: BucketKey
    /// The value.
    public var value: StateValue
    /// Changes with every write of the key. ``Linearizable`` uses decimal numbers that only grow.
    public var revision: String
    /// Texts that were written concurrently with ``value``, and lost against it.
    public var conflicts: [String]

    /// Makes an entry.
    public init(key: BucketKey, value: StateValue, revision: String, conflicts: [String] = []) {
        self.key = key
        self.value = value
        self.revision = revision
        self.conflicts = conflicts
    }

    /// The value if it is a text.
    public var text: String? { if case .text(let text) = value { text } else { nil } }
}

/// The answer to a request that succeeded.
public struct StateResponse: Hashable, Sendable {
    /// The entries of a list. Otherwise the key's entry after the request, if it has one.
    public var entries: [StateEntry]
    /// The token for the client's next request; `nil` if the model has no sessions.
    public var session: String?

    /// Makes the answer to a list.
    public init(entries: [StateEntry], session: String? = nil) {
        self.entries = entries
        self.session = session
    }

    /// Makes the answer for one key; `nil` if the key has no value.
    public init(_ entry: StateEntry?, session: String? = nil) {
        self.init(entries: entry.map { [$0] } ?? [], session: session)
    }

    /// The entry of the request's key.
    public var entry: StateEntry? { entries.first }
}

/// The reason why a request did not succeed.
public struct StateError: Error, Hashable, Sendable, CustomStringConvertible {
    /// With every code but ``unknown``, the request has changed nothing and never will.
    public enum Code: String, Hashable, Sendable {
        case invalid
        /// Beyond ``StateLimits``.
        case limit
        /// The request's condition does not hold.
        case conflict
        /// Replicas that the request needs did not answer.
        case unavailable
        /// The write may have been applied, or may still be.
        case unknown
    }

    /// The kind of error.
    public let code: Code
    /// What happened, and what to do.
    public let description: String

    /// Makes an error.
    public init(_ code: Code, _ description: String) {
        self.code = code
        self.description = description
    }

    /// `true` if the request ended because its task was cancelled.
    public var isCancellation: Bool { description == Self.cancellation }

    package static let cancellation = "cancelled"
}

/// The outcome of a request.
public typealias StateResult = Result<StateResponse, StateError>
