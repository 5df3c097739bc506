package import GatewayLog
package import KeyValue
import Logging
import Synchronization

/// Writes to the key-value store in the background, in order and one batch at a time. A disk may hang for minutes, and
/// records for the next start must not delay the running gateway.
package final class DeferredWriter: Sendable {
    /// Enough for one write of each series and each device of a gateway.
    private static let maxWaiting = KeyValueLimits.batchWrites

    private struct State {
        var waiting: [KeyValueWrite] = []
        var running: Task<Void, Never>?
    }

    private let state = Mutex(State())
    private let store: any KeyValueStore
    private let log: LimitedLog

    package init(store: any KeyValueStore, log: LimitedLog) {
        self.store = store
        self.log = log
    }

    package func write(_ writes: [KeyValueWrite]) {
        guard !writes.isEmpty else { return }
        let isFull = state.withLock { state in
            guard state.waiting.count + writes.count <= Self.maxWaiting else { return true }
            state.waiting += writes
            if state.running == nil { state.running = Task { await self.run() } }
            return false
        }
        if isFull { logDropped("the write queue is full", writes.count) }
    }

    /// Returns when all writes are done or have failed.
    package func finish() async { await state.withLock(\.running)?.value }

    private func run() async {
        while true {
            let batch = state.withLock { state in
                defer { state.waiting = [] }
                if state.waiting.isEmpty { state.running = nil }
                return state.waiting
            }
            if batch.isEmpty { return }
            do { try await store.apply(batch) } catch { logDropped(error.message, batch.count) }
        }
    }

    private func logDropped(_ reason: String, _ count: Int) {
        log.line(
            .warning, source: "deferred writes", count: count,
            "devices could not be saved for the next start: \(reason)")
    }
}
