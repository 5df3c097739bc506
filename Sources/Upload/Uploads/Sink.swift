package import Model

/// A destination for readings outside the gateway.
package protocol Sink: Sendable {
    /// Delivers one batch. It never throws: each kind of failure is an outcome that the upload machine handles.
    func send(_ batch: NativeBatch) async -> SendOutcome
}

/// The result of sending one batch.
package enum SendOutcome: Hashable, Sendable {
    /// The sink has accepted the batch, and reports it as durable.
    case accepted
    /// No reading of the batch is meant for this sink, so nothing was sent. They count as uploaded, but this is no
    /// sign that the sink works.
    case omitted
    /// The sink refuses this content (HTTP 400, 413, 422). The upload machine splits the batch to find the refused
    /// reading.
    case refused(reason: String)
    /// Any other answer, or none: a fault of the sink or of the connection. Keep all readings and try again, not before
    /// `retryAfter` if the sink gave a time.
    case unavailable(reason: String, retryAfter: Duration?)
}
