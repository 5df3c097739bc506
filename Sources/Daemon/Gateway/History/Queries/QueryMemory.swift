import HTTPAPI
import Environment
import Model
import Posix

/// One query's share of the ``QueryBudget``.
struct QueryMemory: Sendable {
    /// A board needs minutes for a queue of large exports. Afterwards a client is told to ask again.
    static let longestWait = Duration.seconds(900)
    private static let interval = Duration.milliseconds(25)

    let id: UInt64
    let history: HistoryStore

    /// Returns `false` after a short wait if the memory is not free yet. See
    /// ``RunningQueries/request(_:for:now:evict:)``.
    func acquire(_ bytes: Int, until deadline: MonotonicInstant?, evict: @escaping @Sendable () async -> Void)
        async throws -> Bool
    {
        if await history.queries.request(bytes, for: id, now: history.clock.now, evict: evict) { return true }
        if let deadline, history.clock.now > deadline {
            throw APIError(.unavailable, "other large queries use all memory for queries", hint: "ask again later")
        }
        try await history.clock.sleep(for: Self.interval)
        return false
    }

    /// The same for a query that can do without, and so does not keep its place in the queue.
    func acquireIfFree(_ bytes: Int, evict: @escaping @Sendable () async -> Void) async -> Bool {
        if await history.queries.request(bytes, for: id, now: history.clock.now, evict: evict) { return true }
        release()
        return false
    }

    func pause(patience: Duration) {
        history.queries.changeBudget { $0.pause(id, patience: patience, now: history.clock.now) }
    }
    func resume() { history.queries.changeBudget { $0.resume(id, now: history.clock.now) } }
    func release() { history.queries.changeBudget { $0.release(id) } }
}
