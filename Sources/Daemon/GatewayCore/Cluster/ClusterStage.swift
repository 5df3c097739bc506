// Pure.
import Environment

/// How far a gateway has joined its cluster.
///
/// | stage | sends messages | releases uploaded readings | ends |
/// |---|---|---|---|
/// | starting | no | no | when the incarnation of this start is durable; without a writable disk after ``silence`` |
/// | listening | yes | no | after ``listening``: by then this gateway has received which sinks its peers require |
/// | joined | yes | yes | when the gateway joins again, under another node id or address |
enum ClusterStage: Hashable, Sendable {
    case starting(until: MonotonicInstant)
    case listening(until: MonotonicInstant)
    case joined

    /// Without a writable disk the incarnation may be that of an earlier start. The start id tells both apart.
    static let silence = Duration.seconds(10)
    static let listening = Duration.seconds(10)

    var hasStarted: Bool {
        if case .starting = self { false } else { true }
    }

    var holdsReleases: Bool { self != .joined }

    /// The end of the stage if no event ends it earlier.
    var end: MonotonicInstant? {
        switch self {
        case .starting(let end), .listening(let end): end
        case .joined: nil
        }
    }

    /// Returns `true` if the next stage has begun.
    mutating func advance(isIncarnationDurable: Bool, now: MonotonicInstant) -> Bool {
        switch self {
        case .starting(let end):
            guard isIncarnationDurable || end <= now else { return false }
            self = .listening(until: now.advanced(by: Self.listening))
        case .listening(let end):
            guard end <= now else { return false }
            self = .joined
        case .joined: return false
        }
        return true
    }
}
