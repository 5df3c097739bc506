// Pure.

/// Waits for a ``Lock`` in the order of its ``LockQueue``.
///
/// Send ``request(now:)`` at ``due``, or as soon as the lock or its queue changes. A waiter that has died cannot leave
/// the queue, so the others pass it when a free lock stays free.
package struct LockWaiter: Sendable {
    private enum Step {
        case readQueue, joinQueue, readLock, takeLock
    }

    /// The time that each waiter ahead gets to take a free lock.
    private static let grace = Duration.seconds(2)
    /// More waiters ahead do not prolong the wait for a free lock.
    private static let mostGraces = 5
    private static let retryPause = Duration.milliseconds(250)

    package private(set) var lock: Lock
    package private(set) var queue: LockQueue
    package private(set) var due = Duration.zero
    /// `true` while another client has the lock, or the bucket does not answer.
    package private(set) var isBlocked = false

    private let id: String
    private var joinsQueue: Bool
    private var mayBeInQueue = false
    private var step = Step.readQueue
    private var hasReadLock = false
    /// When the lock was first seen free, and who was the first in the queue then.
    private var free: (since: Duration, first: String?)?

    /// - Parameters:
    ///   - id: One word that is unique among all waiters.
    ///   - joinsQueue: `false` for a client that gives up at once.
    package init(_ key: BucketKey, owner: String, id: String, lease: Duration, joinsQueue: Bool = true) {
        lock = Lock(key, owner: "\(owner) (\(id))", lease: lease)
        queue = LockQueue(of: key)
        self.id = id
        self.joinsQueue = joinsQueue
    }

    /// The ids to remove from the queue when the wait is over: its own, and those that it has passed.
    package var formerWaiters: [String] {
        let own = mayBeInQueue ? [id] : []
        return if case .held = lock.state { queue.ids(before: id) + own } else { own }
    }

    package mutating func request(now: Duration) -> StateRequest {
        switch step {
        case .readQueue: return StateRequest(.get, queue.key)
        case .joinQueue:
            mayBeInQueue = true
            return queue.request(adding: id)
        case .readLock: return lock.read()
        case .takeLock: return lock.request(now: now)
        }
    }

    /// Processes the result of the latest ``request(now:)``.
    ///
    /// - Parameter age: For how long the replica has had the entry of the answer.
    /// - Throws: The error if the bucket cannot hold this lock.
    package mutating func receive(_ result: StateResult, age: Duration = .zero, now: Duration) throws(StateError) {
        due = now
        isBlocked = false
        switch (step, result) {
        case (.readLock, .success(let response)), (.takeLock, .success(let response)):
            if let entry = response.entry { lock.backdate(entry, to: now - age) }
            lock.receive(result, now: now)
            hasReadLock = true
            proceed(afterReading: response.entry)
        case (.readQueue, .success(let response)):
            queue.update(to: response.entry)
            proceedInQueue(now: now)
        case (.joinQueue, .success(let response)):
            queue.update(to: response.entry)
            step = .readLock
        case (_, .failure(let error)): try proceed(after: error, now: now)
        }
    }

    private var mustJoin: Bool { joinsQueue && !queue.ids.contains(id) }

    private mutating func proceed(afterReading entry: StateEntry?) {
        if entry.flatMap(lock.release(of:)) != nil {
            // A write with an unknown outcome has taken the lock.
            step = .takeLock
        } else if lock.mayWrite || mustJoin {
            if !lock.mayWrite { free = nil }
            step = .readQueue
        } else {
            waitForHolder()
        }
    }

    private mutating func waitForHolder() {
        free = nil
        step = .readLock
        due = lock.expiry
        isBlocked = true
    }

    private mutating func proceedInQueue(now: Duration) {
        let ahead = queue.ids(before: id)
        if lock.mayWrite, ahead.isEmpty { return step = .takeLock }
        if mustJoin { return step = .joinQueue }
        guard lock.mayWrite else { return waitForHolder() }
        guard hasReadLock else { return step = .readLock }
        if free == nil || free?.first != ahead.first { free = (now, ahead.first) }
        let turn = (free?.since ?? now) + Self.grace * min(ahead.count, Self.mostGraces)
        step = now >= turn ? .takeLock : .readLock
        due = max(turn, now)
    }

    private mutating func proceed(after error: StateError, now: Duration) throws(StateError) {
        let isAboutQueue = step == .readQueue || step == .joinQueue
        switch error.code {
        case .invalid where isAboutQueue, .limit where isAboutQueue:
            // Its key is too long, or it is full.
            joinsQueue = false
            step = step == .readQueue && lock.mayWrite ? .takeLock : .readLock
            if step == .readLock, hasReadLock, !lock.mayWrite { waitForHolder() }
            return
        case .invalid, .limit: throw error
        case .conflict: break
        case .unavailable, .unknown:
            due = now + Self.retryPause
            isBlocked = true
        }
        step = step == .joinQueue && error.code == .conflict ? .readQueue : .readLock
    }
}
