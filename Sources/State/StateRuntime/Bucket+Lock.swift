public import SharedState

/// The error of ``Bucket/withLock(_:lease:_:)`` if the lock could not be renewed while its work ran.
public struct LockLostError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The key of the lock.
    public let key: BucketKey

    /// Makes the error.
    public init(key: BucketKey) { self.key = key }

    /// What happened.
    public var description: String { "the lock \(key) could not be renewed, and another client may hold it" }
}

/// The error of ``Bucket/withLock(_:lease:timeout:_:)`` if the lock was not to be had in time. The work has not begun.
public struct LockTimeoutError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The key of the lock.
    public let key: BucketKey

    /// Makes the error.
    public init(key: BucketKey) { self.key = key }

    /// What happened.
    public var description: String { "another client has the lock \(key), or the bucket has no majority" }
}

extension Bucket {
    /// Runs `body` while this task holds a lock in a linearizable bucket, and releases the lock afterwards.
    ///
    /// It waits for the lock as long as it takes, also while there is no majority. It renews the lock while `body`
    /// runs. If that fails for nine tenths of the lease, it cancels `body`, waits for its end, and throws
    /// ``LockLostError``. The lock is not reentrant. Replicas that wait get it in the order of their arrival, and so do
    /// the tasks of one replica.
    ///
    /// A paused process may go on after its lease. So `body` gets a fencing token, which is higher for each new holder.
    /// The protected resource should refuse a token below the highest one that it has seen.
    ///
    /// - Parameters:
    ///   - key: The key of the lock. It must be used for nothing else, and neither must `KEY (waiting)`.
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
        try await withLock(key, lease: lease, until: nil, body)
    }

    /// As ``withLock(_:lease:_:)``, but throws ``LockTimeoutError`` if another client still has the lock after
    /// `timeout`.
    ///
    /// With a timeout of zero it does not wait for a holder. A request that is under way is completed, so the error may
    /// come a few seconds late.
    public func withLock<Output: Sendable>(
        _ key: BucketKey, lease: Duration = .seconds(10), timeout: Duration,
        @_inheritActorContext _ body: @escaping @Sendable (_ token: UInt64) async throws -> Output
    ) async throws -> Output {
        try await withLock(key, lease: lease, until: TickTimer.now + min(max(timeout, .zero), Self.longestWait), body)
    }

    private func withLock<Output: Sendable>(
        _ key: BucketKey, lease: Duration, until deadline: Duration?,
        _ body: @escaping @Sendable (_ token: UInt64) async throws -> Output
    ) async throws -> Output {
        guard (.milliseconds(100) ... .seconds(86_400)).contains(lease) else {
            throw StateError(.invalid, "a lease must be from 100 ms to a day, not \(lease)")
        }
        let ticket = lockTurns.join(key)
        defer { lockTurns.leave(ticket) }
        guard await lockTurns.waitForTurn(of: ticket, until: deadline) else {
            try Task.checkCancellation()
            throw LockTimeoutError(key: key)
        }
        return try await LockClient(key, in: LocalLockStore(bucket: self), owner: replica, lease: lease).run(
            until: deadline, body)
    }

    /// For how long this replica has had the entry; zero if its copy has another revision.
    package func age(of entry: StateEntry) -> Duration { watchers.age(of: entry) }
}

private struct LocalLockStore: LockStore {
    let bucket: Bucket

    var isRunning: Bool { bucket.isRunning }

    func perform(_ request: StateRequest, until deadline: Duration?) async -> (result: StateResult, age: Duration) {
        guard let deadline else {
            let result = await bucket.perform(request)
            return (result, (try? result.get().entry).map(bucket.age) ?? .zero)
        }
        var urgent = request
        urgent.isUrgent = true
        let attempt = Task { [urgent] in await bucket.perform(urgent) }
        let timer = Task {
            try await Task.sleep(for: deadline - TickTimer.now)
            attempt.cancel()
        }
        defer { timer.cancel() }
        return (await attempt.resultForwardingCancellation.get(), .zero)
    }

    func notifyOfChanges(withPrefix prefix: BucketKey, _ wake: @escaping @Sendable () -> Void) async {
        let changes = bucket.watch(prefix: prefix)
        // A lock that was released since the last request has no entry to begin with.
        wake()
        for await _ in changes { wake() }
        wake()
    }
}
