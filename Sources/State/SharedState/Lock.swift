// Pure.
import Model

/// A client's side of a lock in a linearizable bucket: a lease with a fencing token.
///
/// Send ``request(now:)`` at ``due``, and pass its result to ``receive(_:now:)``. Times are those of the client's own
/// monotonic clock: a contender takes over only after it has seen one revision for a whole lease. A holder may be
/// paused beyond its lease without noticing, so the protected resource must refuse tokens below the highest one that
/// it has seen.
public struct Lock: Sendable {
    /// The state of the client.
    public enum State: Hashable, Sendable {
        /// `holder` is the other client that has the lock, if one is known.
        case waiting(holder: String?)
        /// No other client gets the lock before `until`. Renewals keep the token.
        case held(token: UInt64, until: Duration)
        /// Another client has taken over. This is final.
        case lost
        /// The key has a value that is not a lock. This is final.
        case notALock
    }

    /// The present state.
    public private(set) var state = State.waiting(holder: nil)
    /// When the next request is to be sent.
    public private(set) var due = Duration.zero

    private let key: BucketKey
    private let lease: Duration
    private let value: String
    /// The condition of the next write; `nil` if the key must be read first.
    private var condition: StateRequest.Condition? = .absent
    /// The holder's revision, and when it was first seen.
    private var watched: (revision: String, since: Duration)?
    /// When the lease of the last holder that was seen runs out.
    private(set) var expiry = Duration.zero
    private var sentAt = Duration.zero

    /// Makes a contender. `owner` must be unique among all clients and their restarts.
    public init(_ key: BucketKey, owner: String, lease: Duration) {
        self.key = key
        self.lease = lease
        value = "lock \(lease.nanoseconds / 1_000_000) ms \(owner)"
    }

    /// The request that acquires, renews or watches the lock.
    public mutating func request(now: Duration) -> StateRequest {
        sentAt = now
        return condition.map { StateRequest(.put(value), key, if: $0) } ?? StateRequest(.get, key)
    }

    /// `true` if the next ``request(now:)`` is a write.
    var mayWrite: Bool { condition != nil }

    /// A request that only watches the lock.
    mutating func read() -> StateRequest {
        condition = nil
        return StateRequest(.get, key)
    }

    /// Counts the time for which a replica has had this entry as seen. It got the entry after the holder had sent it.
    mutating func backdate(_ entry: StateEntry, to time: Duration) {
        if watched?.revision != entry.revision { watched = (entry.revision, time) }
    }

    /// The request that frees the lock. With `nil`, or if it fails, the lease runs out instead.
    public var release: StateRequest? {
        guard case .held = state, let condition else { return nil }
        return StateRequest(.delete, key, if: condition)
    }

    /// The request that frees the lock if `entry`, which was just read, is this client's.
    package func release(of entry: StateEntry) -> StateRequest? {
        entry.text == value ? StateRequest(.delete, key, if: .revision(entry.revision)) : nil
    }

    /// Processes the result of the latest ``request(now:)``.
    public mutating func receive(_ result: StateResult, now: Duration) {
        let wasWrite = condition != nil
        (condition, due) = (nil, now + min(lease / 10, .milliseconds(250)))
        if case .failure(let error) = result, error.code == .conflict { due = now }
        guard case .success(let response) = result else { return }
        if let entry = response.entry, entry.text == value {
            condition = .revision(entry.revision)
            // A read does not tell when the write was applied, so the lease is renewed at once.
            due = wasWrite ? sentAt + lease / 3 : now
            guard wasWrite else { return }
            let token = if case .held(let token, _) = state { token } else { UInt64(entry.revision) ?? 0 }
            // A tenth is left for clocks that run at different rates, and to stop the work.
            state = .held(token: token, until: sentAt + lease * 9 / 10)
        } else if case .held = state {
            state = .lost
        } else if let entry = response.entry {
            watch(entry, now: now)
        } else {
            (condition, due) = (.absent, now)
        }
    }

    private mutating func watch(_ entry: StateEntry, now: Duration) {
        let words = (entry.text ?? "").split(separator: " ", maxSplits: 3)
        guard words.count == 4, words[0] == "lock", let milliseconds = UInt32(words[1]) else {
            state = .notALock
            return
        }
        state = .waiting(holder: String(words[3]))
        if watched?.revision != entry.revision { watched = (entry.revision, now) }
        expiry = (watched?.since ?? now) + .milliseconds(milliseconds)
        if now >= expiry { (condition, due) = (.revision(entry.revision), now) }
    }
}
