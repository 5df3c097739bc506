package import Model

/// What a receiver says of a request that it refuses, in whole or in part.
package struct Refusal: Hashable, Sendable {
    package enum Cause: Hashable, Sendable {
        /// All readings of some series, such as for their type or a limit of series.
        case series
        /// All readings before some time.
        case age
        /// All readings after some time.
        case future
        /// Readings that are not newer than all that the receiver has of their series.
        case order
    }

    package let cause: Cause
    package let reason: String
    /// The readings that the answer identifies. There may be others.
    package var culprits: Set<Offset> = []
    /// The number of refused readings, at least.
    package var count: Int?
    /// `true` if the receiver has stored the readings that it does not refuse.
    package var isRestStored = false
    /// `true` if no reading besides the ``culprits`` can be found to be refused.
    package var isComplete = false
    /// For ``Cause/age``, the time at which the receiver's limit probably is.
    package var horizon: UnixTime?

    package init(_ cause: Cause, _ reason: String, isRestStored: Bool = false) {
        self.cause = cause
        self.reason = reason
        self.isRestStored = isRestStored
    }
}

/// The answer to one request of a ``RefusalSearch``.
package enum ReceiverAnswer: Hashable, Sendable {
    case outcome(SendOutcome)
    case refusal(Refusal)
    /// The request may have arrived, but no answer has.
    case lost(reason: String)
}
