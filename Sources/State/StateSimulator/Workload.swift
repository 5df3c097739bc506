import Environment
public import SharedState

/// The requests of one client: reads, writes and deletions of three keys, and the selected features. Simulations and
/// tests of real replicas use the same ones.
public struct Workload: Sendable {
    /// Operations that only some models have.
    public enum Feature: Hashable, Sendable {
        /// Conditions, and idempotency keys. Some of these are used again with another value.
        case compareAndSet
        case countersAndSets
        /// Further clients compete for a `Lock`. Only in simulations.
        case locks
        /// An operator adds and removes voters. Only in simulations.
        case voterChanges
    }

    static let keys: [BucketKey] = ["x", "y", "z"]

    /// The client's present session. A new one begins when a replica lacks the data of the old one.
    public private(set) var session: Int
    private let features: Set<Feature>
    private var random: SeededRandom
    private var token: String?
    private var count = 0
    private var revisions: [BucketKey: String] = [:]
    private var idempotencyKeys: [BucketKey: String] = [:]
    private var inserted: [String] = []

    /// Makes the client with this number.
    public init(client: Int, features: Set<Feature>, seed: UInt64) {
        session = client * 1_000_000
        self.features = features
        random = SeededRandom(seed: seed)
    }

    /// The next request. No text is written twice.
    public mutating func next() -> StateRequest {
        count += 1
        let text = "\(session)-\(count)"
        let key = Self.keys[[0, 0, 0, 1, 1, 2][Int(random.next() % 6)]]
        var request = StateRequest(.get, key, session: token)
        switch random.next() % 16 {
        case 0 where features.contains(.compareAndSet):
            if idempotencyKeys[key] == nil || random.next() % 2 == 0 { idempotencyKeys[key] = text }
            request.operation = .put(text)
            request.idempotencyKey = idempotencyKeys[key]
        case 0..<3: request.operation = .put(text)
        case 3: request.operation = .delete
        case 4..<8 where features.contains(.compareAndSet):
            (request.operation, request.condition) = (.put(text), revisions[key].map { .revision($0) } ?? .absent)
        case 4 where features.contains(.countersAndSets):
            (request.operation, request.key) = (.add(Int64(count % 9 - 2)), "counter")
        case 5 where features.contains(.countersAndSets):
            request.key = "set"
            if inserted.count > 3 {
                request.operation = .remove(inserted.removeLast())
            } else {
                request.operation = .insert(text)
                inserted.append(text)
            }
        default: break
        }
        return request
    }

    /// Remembers the token and the revision of a result.
    public mutating func receive(_ result: StateResult, of request: StateRequest) {
        switch result {
        case .success(let response): (token, revisions[request.key]) = (response.session, response.entry?.revision)
        case .failure(let error): if error.code == .unavailable, random.next() % 2 == 0 { beginSession() }
        }
    }

    mutating func beginSession() { (session, token) = (session + 1, nil) }
}
