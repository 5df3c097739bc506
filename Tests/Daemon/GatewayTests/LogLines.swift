import Logging
import Synchronization

/// Collects a gateway's log lines, so that a test can wait for them.
final class LogLines: Sendable {
    private struct State {
        var lines: [String] = []
        var waiters: [(text: String, wake: CheckedContinuation<Void, Never>)] = []
    }

    private struct Handler: LogHandler {
        let lines: LogLines
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { lines.append(event.message.description) }
    }

    private let state = Mutex(State())

    var logger: Logger { Logger(label: "gateway") { _ in Handler(lines: self) } }
    var all: [String] { state.withLock(\.lines) }

    /// Returns when a line contains `text`.
    func wait(for text: String) async {
        await withCheckedContinuation { wake in
            let isThere = state.withLock { state in
                if state.lines.contains(where: { $0.contains(text) }) { return true }
                state.waiters.append((text, wake))
                return false
            }
            if isThere { wake.resume() }
        }
    }

    private func append(_ line: String) {
        let woken = state.withLock { state in
            state.lines.append(line)
            defer { state.waiters.removeAll { line.contains($0.text) } }
            return state.waiters.filter { line.contains($0.text) }
        }
        for waiter in woken { waiter.wake.resume() }
    }
}
