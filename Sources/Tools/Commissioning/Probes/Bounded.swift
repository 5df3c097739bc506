import Threads

/// Runs `work` on a thread of its own, because disks, name servers and drivers may block. Returns `nil` if it has not
/// ended after `limit`, and leaves it behind.
package func bounded<Value: Sendable>(_ limit: Duration, _ work: @escaping @Sendable () async -> Value) async -> Value?
{
    let (results, result) = AsyncStream.makeStream(of: Value?.self, bufferingPolicy: .bufferingOldest(1))
    // Without another thread the work shares the pool.
    let thread = try? ThreadExecutor(name: "probe")
    let working = Task(executorPreference: thread) {
        result.yield(await work())
        thread?.retire()
    }
    let waiting = Task {
        try await Task.sleep(for: limit)
        result.yield(nil)
    }
    defer {
        working.cancel()
        waiting.cancel()
    }
    for await value in results { return value }
    return nil
}
