import Synchronization

/// Incoming streams that are not authenticated yet. When all places are taken, the oldest stream of the host with the
/// most is closed. So strangers with thousands of streams displace each other, and never a peer that authenticates
/// itself.
final class PendingConnections: Sendable {
    /// Streams of one host: more than any gateway opens at once.
    static let maxPerHost = 32
    /// Streams of all hosts. Each takes about 30 KiB, which a small board can spare only for some.
    static let maxConnections = 128

    private struct PendingConnection {
        let id: UInt64
        let host: String
        let close: @Sendable () -> Void
    }

    private struct State {
        /// Oldest first.
        var connections: [PendingConnection] = []
        var last: UInt64 = 0
    }

    enum Answer {
        /// The stream may stay. ``leave(_:)`` must be called when it is authenticated or closed. `displaced`: another
        /// stream was closed.
        case accepted(id: UInt64, displaced: Bool)
        /// The host has ``maxPerHost`` such streams already.
        case hostLimitReached
    }

    private let state = Mutex(State())

    /// - Parameter close: Closes the stream; called from any thread.
    func enter(_ host: String, close: @escaping @Sendable () -> Void) -> Answer {
        let (answer, displaced) = state.withLock { state -> (Answer, PendingConnection?) in
            guard state.connections.count(where: { $0.host == host }) < Self.maxPerHost else {
                return (.hostLimitReached, nil)
            }
            var displaced: PendingConnection?
            if state.connections.count >= Self.maxConnections, let index = Self.oldestOfMost(state.connections) {
                displaced = state.connections.remove(at: index)
            }
            state.last += 1
            state.connections.append(PendingConnection(id: state.last, host: host, close: close))
            return (.accepted(id: state.last, displaced: displaced != nil), displaced)
        }
        displaced?.close()
        return answer
    }

    func leave(_ id: UInt64) {
        state.withLock { state in
            if let index = state.connections.firstIndex(where: { $0.id == id }) { state.connections.remove(at: index) }
        }
    }

    private static func oldestOfMost(_ connections: [PendingConnection]) -> Int? {
        var counts: [String: Int] = [:]
        for connection in connections { counts[connection.host, default: 0] += 1 }
        let most = counts.values.max()
        return connections.firstIndex { counts[$0.host] == most }
    }
}
