extension Bucket {
    /// Runs the bucket for as long as `body` runs, and returns its result.
    ///
    /// `body` begins when the store is open and the transport is ready. If one of them fails, `body` is cancelled, and
    /// that error is thrown. If the calling task is cancelled, the bucket goes on until `body` has ended, so that
    /// `body` can release its locks.
    public func run<Output: Sendable>(
        @_inheritActorContext _ body: @escaping @Sendable () async throws -> Output
    ) async throws -> Output {
        try await Self.run([self], body)
    }

    /// Runs several buckets, or several replicas in a test, for as long as `body` runs. All stop if one fails.
    public static func run<Output: Sendable>(
        _ buckets: [Bucket], @_inheritActorContext _ body: @escaping @Sendable () async throws -> Output
    ) async throws -> Output {
        try claim(buckets)
        let work = Task {
            for bucket in buckets { await bucket.waitUntilStarted() }
            try Task.checkCancellation()
            return try await body()
        }
        let runs = buckets.map { bucket in
            Task {
                defer { work.cancel() }
                try await bucket.runClaimed()
            }
        }
        let result = await work.resultForwardingCancellation
        for run in runs { run.cancel() }
        var ends: [Result<Void, any Error>] = []
        for run in runs { ends.append(await run.result) }
        for end in ends { try end.get() }
        return try result.get()
    }
}

extension Task {
    /// Waits for the task, and cancels it if the waiting task is cancelled.
    var resultForwardingCancellation: Result<Success, Failure> {
        get async { await withTaskCancellationHandler(operation: { await result }, onCancel: { cancel() }) }
    }
}
