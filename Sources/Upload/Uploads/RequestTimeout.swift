/// When a request is given up.
package enum RequestTimeout: Hashable, Sendable {
    /// After this time from its start.
    case total(Duration)
    /// After this time in which its connection has carried no byte.
    case withoutProgress(Duration)

    /// For those that the user has not set.
    package static let standard = RequestTimeout.withoutProgress(.seconds(30))

    /// The longest wait for a receiver that is silent.
    package var patience: Duration {
        switch self {
        case .total(let time), .withoutProgress(let time): time
        }
    }

    /// The longest time of a request. A receiver may also trickle for ever.
    package var longest: Duration {
        switch self {
        case .total(let time): time
        case .withoutProgress(let time): time * 20
        }
    }
}

/// Applies a ``RequestTimeout`` to one request.
package struct ProgressWatch: Sendable {
    private let timeout: RequestTimeout
    private var bytes: UInt64?
    private var progressAt = Duration.zero

    package init(_ timeout: RequestTimeout) { self.timeout = timeout }

    /// Call it about once a second.
    ///
    /// - Parameters:
    ///   - elapsed: Since the start of the request.
    ///   - count: Of the bytes that the connection has carried; `nil` if they say nothing about this request.
    package mutating func isOver(after elapsed: Duration, bytes count: UInt64?) -> Bool {
        if let count, let before = bytes, count != before { progressAt = elapsed }
        bytes = count ?? bytes
        return elapsed >= timeout.longest || elapsed - progressAt >= timeout.patience
    }
}
