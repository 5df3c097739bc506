/// A test waited too long.
package struct WaitTimeout: Error, CustomStringConvertible {
    package let description: String

    package init(description: String) { self.description = description }
}

/// Limit after which a test counts as hung, far above any duration on the slowest machine. It does not judge speed.
package let hangLimit: Duration = .seconds(300)

/// Returns when `condition`, called every `pause`, returns `true`. Throws ``WaitTimeout`` after `limit`.
///
/// Without a `pause`, it grows from 20 to 200 ms with the time waited: most conditions ask a gateway for its status,
/// and take the processor from the work that the test waits for.
package func until(
    _ what: @autoclosure () -> String, within limit: Duration = hangLimit, every pause: Duration? = nil,
    _ condition: () async throws -> Bool
) async throws {
    let start = ContinuousClock.now
    while try await !condition() {
        let waited = start.duration(to: .now)
        guard waited < limit else { throw WaitTimeout(description: "waited too long until \(what())") }
        try await Task.sleep(for: pause ?? min(max(waited / 10, .milliseconds(20)), .milliseconds(200)))
    }
}

/// Returns when `body` has returned. Throws ``WaitTimeout`` after `limit`; `body` then continues.
package func within(
    _ limit: Duration, _ what: String, _ body: @escaping @Sendable () async -> Void
) async throws {
    let (ends, end) = AsyncStream.makeStream(of: Bool.self, bufferingPolicy: .bufferingOldest(1))
    Task {
        await body()
        end.yield(true)
    }
    let deadline = Task {
        try await Task.sleep(for: limit)
        end.yield(false)
    }
    defer { deadline.cancel() }
    for await isDone in ends.prefix(1) where !isDone { throw WaitTimeout(description: "waited too long until \(what)") }
}
