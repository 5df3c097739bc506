package import SharedState

/// A linearizable bucket as a ``LockClient`` needs it: in this process, or behind the socket of a gateway.
package protocol LockStore: Sendable {
    /// `false` if no request will succeed any more.
    var isRunning: Bool { get }

    /// - Parameter deadline: For a request that must not wait behind others, and is given up then.
    /// - Returns: The result, and for how long the replica has had its entry.
    func perform(_ request: StateRequest, until deadline: Duration?) async -> (result: StateResult, age: Duration)

    /// Calls `wake` when its watch has begun, and whenever a key with this prefix may have changed, until the task is
    /// cancelled.
    func notifyOfChanges(withPrefix prefix: BucketKey, _ wake: @escaping @Sendable () -> Void) async
}

/// Acquires, renews and releases a lock, for ``Bucket/withLock(_:lease:_:)`` and for `covey state lock`.
package struct LockClient: Sendable {
    /// The release is given up after this time, and the lease runs out instead. The same holds for leaving the queue.
    private static let releaseTime = Duration.seconds(1)

    private let store: any LockStore
    private let key: BucketKey
    private let owner: String
    private let lease: Duration

    package init(_ key: BucketKey, in store: any LockStore, owner: String, lease: Duration) {
        self.key = key
        self.store = store
        self.owner = owner
        self.lease = lease
    }

    /// - Parameters:
    ///   - deadline: When to give up waiting for another holder; `nil` for never.
    ///   - onHolder: Gets the name of each other holder that is seen.
    package func run<Output: Sendable>(
        until deadline: Duration?, onHolder: (String) -> Void = { _ in },
        _ body: @escaping @Sendable (_ token: UInt64) async throws -> Output
    ) async throws -> Output {
        var waiter = makeWaiter(until: deadline)
        let token: UInt64
        do { token = try await acquire(&waiter, until: deadline, onHolder: onHolder) } catch {
            await Task { [waiter] in await leaveQueue(of: waiter) }.value
            // The last request may have taken the lock.
            await release(waiter.lock)
            throw error
        }
        let leaving = Task { [waiter] in await leaveQueue(of: waiter) }
        let work = Task { try await body(token) }
        // Not a child task: the lock must be renewed until a cancelled `body` has ended.
        let renewal = Task { [lock = waiter.lock] in
            defer { work.cancel() }
            return await renew(lock)
        }
        let result = await work.resultForwardingCancellation
        renewal.cancel()
        let wasHeld = await renewal.value
        await leaving.value
        await release(waiter.lock)
        guard wasHeld else { throw LockLostError(key: key) }
        return try result.get()
    }

    private func makeWaiter(until deadline: Duration?) -> LockWaiter {
        LockWaiter(
            key, owner: owner, id: String(UInt64.random(in: .min ... .max), radix: 36), lease: lease,
            joinsQueue: deadline.map { $0 > TickTimer.now } ?? true)
    }

    private func acquire(_ waiter: inout LockWaiter, until deadline: Duration?, onHolder: (String) -> Void) async throws
        -> UInt64
    {
        let (wakes, alarm) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        var changes: Task<Void, Never>?
        defer { changes?.cancel() }
        var reported: String?
        while !Task.isCancelled {
            let (result, age) = await store.perform(waiter.request(now: TickTimer.now), until: nil)
            if case .failure(let error) = result, !store.isRunning { throw error }
            try waiter.receive(result, age: age, now: TickTimer.now)
            switch waiter.lock.state {
            case .held(let token, let until): if TickTimer.now < until { return token }
            case .lost: waiter = makeWaiter(until: deadline)
            case .notALock: throw StateError(.invalid, "\(key) has a value that is not a lock: choose another key")
            case .waiting(let holder):
                if let holder, holder != reported, waiter.isBlocked {
                    reported = holder
                    onHolder(holder)
                }
            }
            if let deadline, waiter.isBlocked, TickTimer.now >= deadline, !Task.isCancelled {
                throw LockTimeoutError(key: key)
            }
            guard waiter.due > TickTimer.now else { continue }
            changes = changes ?? Task { await store.notifyOfChanges(withPrefix: key) { alarm.yield() } }
            let due = waiter.isBlocked ? min(waiter.due, deadline ?? waiter.due) : waiter.due
            let timer = Task {
                try await Task.sleep(for: due - TickTimer.now)
                alarm.yield()
            }
            for await _ in wakes { break }
            timer.cancel()
        }
        throw CancellationError()
    }

    private func leaveQueue(of waiter: LockWaiter) async {
        var queue = waiter.queue
        let deadline = TickTimer.now + Self.releaseTime
        while !waiter.formerWaiters.isEmpty, TickTimer.now < deadline {
            guard
                case .success(let response) = await store.perform(StateRequest(.get, queue.key), until: deadline).result
            else { return }
            queue.update(to: response.entry)
            guard let request = queue.request(removing: waiter.formerWaiters),
                case .failure(let error) = await store.perform(request, until: deadline).result, error.code == .conflict
            else { return }
        }
    }

    /// Renews until the task is cancelled, and returns `true`; or until the lock is lost.
    private func renew(_ lock: Lock) async -> Bool {
        var lock = lock
        while case .held(_, let until) = lock.state, TickTimer.now < until {
            try? await Task.sleep(for: min(lock.due, until) - TickTimer.now)
            if Task.isCancelled || TickTimer.now >= until { return TickTimer.now < until }
            lock.receive(await store.perform(lock.request(now: TickTimer.now), until: until).result, now: TickTimer.now)
        }
        return false
    }

    /// Reads the key first, as the outcome of the last write may be unknown. It also works in a cancelled task.
    private func release(_ lock: Lock) async {
        guard store.isRunning else { return }
        let deadline = TickTimer.now + Self.releaseTime
        await Task {
            let entry = try? await store.perform(StateRequest(.get, key), until: deadline).result.get().entry
            if let request = entry.flatMap(lock.release(of:)) { _ = await store.perform(request, until: deadline) }
        }.value
    }
}
