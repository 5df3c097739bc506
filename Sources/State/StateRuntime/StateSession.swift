import Synchronization

/// Lets a client of a causal bucket change replicas without seeing older data.
///
/// Pass one session to all requests of the client, one request at a time. It then reads its own writes on every
/// replica. The other models need no session, and ignore it.
public final class StateSession: Sendable {
    private let latest: Mutex<String?>

    /// Begins a session, or continues one of another process from its ``token``.
    public init(token: String? = nil) { latest = Mutex(token) }

    /// Stands for all that the session has read and written; `nil` before its first answer.
    public internal(set) var token: String? {
        get { latest.withLock { $0 } }
        set { latest.withLock { $0 = newValue } }
    }
}
