import Threads

/// Runs blocking work on a thread of its own, as the code under test needs the threads of the pool.
package func onThread<Value: Sendable, Failure: Error>(
    _ body: @escaping @Sendable () throws(Failure) -> Value
) async throws(Failure) -> Value {
    let result = await withCheckedContinuation { (done: CheckedContinuation<Result<Value, Failure>, Never>) in
        startThread { done.resume(returning: Result(catching: body)) }
    }
    return try result.get()
}

/// Runs blocking work on a thread of its own. Traps if the system has no more threads, as a test cannot continue then.
package func startThread(_ body: @escaping @Sendable () -> Void) {
    do {
        try Thread.start("test", body)
    } catch {
        preconditionFailure("\(error)")
    }
}
