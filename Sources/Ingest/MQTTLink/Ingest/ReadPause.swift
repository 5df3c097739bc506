// Pure.
import Environment

/// Decides for how long a link leaves messages in its socket. They would only wait for the commit window, and a wake-up
/// for each of them costs more than all the rest of its way.
///
/// Invariant: a pause changes no batch. It ends with the window, and long before the batch could be full.
struct ReadPause: Sendable {
    /// Also the longest delay of a last will, which has no stamp that could date it.
    static let longest: Duration = .milliseconds(200)

    private var readAt: MonotonicInstant?
    private var length: Duration = .zero

    /// Records a read of at least one message.
    ///
    /// - Parameter room: How many more fit into the batch; 0 if the socket has more.
    mutating func record(_ messages: Int, room: Int, now: MonotonicInstant) {
        length = .zero
        if let gap = readAt.map({ $0.duration(to: now) / messages }), gap < Self.longest / 2 {
            length = min(Self.longest, gap * room / 2)
        }
        readAt = now
    }

    /// Returns the end of the pause that follows the last read, once; `nil` if there is none.
    mutating func takeEnd() -> MonotonicInstant? {
        defer { length = .zero }
        return length >= .milliseconds(1) ? readAt?.advanced(by: length) : nil
    }
}
