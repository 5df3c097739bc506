import SharedState
import Synchronization

/// Lets the tasks of one replica work on a key one after the other, so that they do not spoil each other's
/// compare-and-sets.
final class KeyTurns: Sendable {
    /// A place in the line for a key. Call ``KeyTurns/leave(_:)`` for each.
    final class Ticket: Sendable {
        fileprivate let key: BucketKey
        fileprivate let call = AsyncStream.makeStream(of: Void.self)

        fileprivate init(_ key: BucketKey) { self.key = key }
    }

    private let lines = Mutex<[BucketKey: [Ticket]]>([:])

    func join(_ key: BucketKey) -> Ticket {
        let ticket = Ticket(key)
        lines.withLock { $0[key, default: []].append(ticket) }
        return ticket
    }

    /// Returns `false` if the deadline has passed or the task was cancelled first.
    func waitForTurn(of ticket: Ticket, until deadline: Duration? = nil) async -> Bool {
        if isFirst(ticket) { return true }
        let timer = deadline.map { deadline in
            Task {
                try await Task.sleep(for: deadline - TickTimer.now)
                ticket.call.continuation.finish()
            }
        }
        defer { timer?.cancel() }
        for await _ in ticket.call.stream {}
        return isFirst(ticket)
    }

    func leave(_ ticket: Ticket) {
        let next = lines.withLock { lines in
            let rest = (lines[ticket.key] ?? []).filter { $0 !== ticket }
            lines[ticket.key] = rest.isEmpty ? nil : rest
            return rest.first
        }
        next?.call.continuation.finish()
    }

    private func isFirst(_ ticket: Ticket) -> Bool { lines.withLock { $0[ticket.key]?.first === ticket } }
}
