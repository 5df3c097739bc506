public import SharedState
import Synchronization

/// The error of ``Bucket/withLock(_:lease:_:)`` if the lock could not be renewed while its work ran.
public struct LockLostError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The key of the lock.
    public let key: BucketKey

    /// Makes the error.
    public init(key: BucketKey) { self.key = key }

    /// What happened.
    public var description: String { "the lock \(key) could not be renewed, and another client may hold it" }
}

/// What the contenders of one replica have seen of the holders, so that attempts shorter than a lease add up to one.
final class LockHolders: Sendable {
    private static let limit = 1024

    private let seen = Mutex<[BucketKey: (revision: String, since: Duration)]>([:])

    subscript(key: BucketKey) -> (revision: String, since: Duration)? { seen.withLock { $0[key] } }

    func record(_ lock: Lock, at key: BucketKey) {
        seen.withLock { seen in
            if seen.count >= Self.limit, seen[key] == nil { seen = [:] }
            if seen[key]?.revision != lock.watched?.revision, lock.watched != nil { seen[key] = lock.watched }
        }
    }
}

extension Bucket {
    /// The release is given up after this time, and the lease runs out instead.
    private static let releaseTime = Duration.seconds(1)

    /// Runs `body` while this task holds a lock in a linearizable bucket, and releases the lock afterwards.
    ///
    /// It waits for the lock as long as it takes, also while there is no majority. It renews the lock while `body`
    /// runs. If that fails for nine tenths of the lease, it cancels `body`, waits for its end, and throws
    /// ``LockLostError``. The lock is not reentrant. It is not fair either: a client that locks again at once may keep the
    /// others waiting.
    ///
    /// A paused process may go on after its lease. So `body` gets a fencing token, which is higher for each new holder.
    /// The protected resource should refuse a token below the highest one that it has seen.
    ///
    /// - Parameters:
    ///   - key: The key of the lock. It must be used for nothing else.
    ///   - lease: How long other clients wait after the holder has died, from 100 ms to a day. It should be at least
    ///     ten times as long as a write.
    ///   - body: The work, which gets the fencing token. It must end soon when it is cancelled.
    /// - Returns: The result of `body`.
    /// - Throws: The error of `body`, or ``LockLostError``. Before `body` has begun: `CancellationError`, or a
    ///   `StateError` if the bucket does not run or cannot hold this lock.
    public func withLock<Output: Sendable>(
        _ key: BucketKey, lease: Duration = .seconds(10),
        @_inheritActorContext _ body: @escaping @Sendable (_ token: UInt64) async throws -> Output
    ) async throws -> Output {
        guard (.milliseconds(100) ... .seconds(86_400)).contains(lease) else {
            throw StateError(.invalid, "a lease must be from 100 ms to a day, not \(lease)")
        }
        let (lock, token) = try await acquire(key, lease: lease)
        let work = Task { try await body(token) }
        // Not a child task: the lock must be renewed until a cancelled `body` has ended.
        let renewal = Task {
            defer { work.cancel() }
            return await renew(lock)
        }
        let result = await work.resultForwardingCancellation
        renewal.cancel()
        let wasHeld = await renewal.value
        await release(lock, at: key)
        guard wasHeld else { throw LockLostError(key: key) }
        return try result.get()
    }

    private func acquire(_ key: BucketKey, lease: Duration) async throws -> (Lock, token: UInt64) {
        func contender() -> Lock {
            Lock(key, owner: "\(replica) (\(String(UInt64.random(in: .min ... .max), radix: 36)))", lease: lease)
        }
        var lock = contender()
        while !Task.isCancelled {
            let result = await perform(lock.request(now: Alarm.now))
            if case .failure(let error) = result, error.code == .invalid || error.code == .limit || !isRunning {
                throw error
            }
            lock.watched = lockHolders[key] ?? lock.watched
            lock.receive(result, now: Alarm.now)
            lockHolders.record(lock, at: key)
            switch lock.state {
            case .held(let token, let until): if Alarm.now < until { return (lock, token) }
            case .lost: lock = contender()
            case .notALock: throw StateError(.invalid, "\(key) has a value that is not a lock: choose another key")
            case .waiting: break
            }
            try? await Task.sleep(for: lock.due - Alarm.now)
        }
        // The last request may have taken the lock.
        await release(lock, at: key)
        throw CancellationError()
    }

    /// Renews until the task is cancelled, and returns `true`; or until the lock is lost.
    private func renew(_ lock: Lock) async -> Bool {
        var lock = lock
        while case .held(_, let until) = lock.state, Alarm.now < until {
            try? await Task.sleep(for: min(lock.due, until) - Alarm.now)
            if Task.isCancelled || Alarm.now >= until { return Alarm.now < until }
            lock.receive(await perform(lock.request(now: Alarm.now), until: until), now: Alarm.now)
        }
        return false
    }

    /// Reads the key first, as the outcome of the last write may be unknown. It also works in a cancelled task.
    private func release(_ lock: Lock, at key: BucketKey) async {
        guard isRunning else { return }
        let deadline = Alarm.now + Self.releaseTime
        await Task {
            let entry = try? await perform(StateRequest(.get, key), until: deadline).get().entry
            if let request = entry.flatMap(lock.release(of:)) { _ = await perform(request, until: deadline) }
        }.value
    }

    /// Performs a request of the holder, which must not wait behind those of the application.
    private func perform(_ request: StateRequest, until deadline: Duration) async -> StateResult {
        var urgent = request
        urgent.isUrgent = true
        let attempt = Task { [urgent] in await perform(urgent) }
        let timer = Task {
            try await Task.sleep(for: deadline - Alarm.now)
            attempt.cancel()
        }
        defer { timer.cancel() }
        return await attempt.resultForwardingCancellation.get()
    }
}
