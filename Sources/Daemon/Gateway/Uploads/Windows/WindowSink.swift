import Model
import Uploads

/// Gives windows the form in which the sink of an upload needs them. Other readings pass as they are.
///
/// Batches arrive in any order, so the first version of a window may follow its correction. A receiver that replaces
/// windows therefore gets the newest value in place of any version.
struct WindowSink: Sink {
    /// How often a batch is sent at once if its windows are corrected while it is under way.
    private static let attempts = 4

    let sink: any Sink
    let history: HistoryStore
    let replaces: Bool

    func send(_ stored: NativeBatch) async -> SendOutcome {
        guard stored.items.contains(where: \.series.isUploadWindow) else { return await sink.send(stored) }
        do {
            var batch = try await history.resolveWindows(in: stored, replaces: replaces)
            for _ in 0..<Self.attempts {
                let outcome = await sink.send(batch)
                guard replaces, !outcome.needsRetry else { return outcome }
                let present = try await history.resolveWindows(in: stored, replaces: replaces)
                if present.items.map(\.revision) == batch.items.map(\.revision) { return outcome }
                batch = present
            }
            return .unavailable(reason: "windows are corrected faster than they are sent", retryAfter: nil)
        } catch {
            return .unavailable(reason: "the versions of windows cannot be read: \(error)", retryAfter: nil)
        }
    }
}
