package import Model
package import Uploads

/// The body that a receiver expects, and what its refusals mean.
package protocol HTTPFormat: Sendable {
    var headers: KeyValuePairs<String, String> { get }
    /// The word before a token in the header `Authorization`.
    var tokenScheme: String { get }
    /// `true` if the receiver may be VictoriaMetrics.
    var suitsVictoriaMetrics: Bool { get }

    /// The readings for which the format has a place.
    func select(from batch: NativeBatch) -> NativeBatch

    func body(of batch: NativeBatch) -> [UInt8]

    /// What an answer with a status from 400 on says of the batch; `nil` if the status alone decides.
    func explain(status: Int, text: String, _ batch: NativeBatch) -> ReceiverAnswer?

    /// `true` if the body depends on the kind of server, and no answer has shown it yet. A request without readings is
    /// then sent first.
    func needsServer(for batch: NativeBatch) -> Bool

    /// Gets the headers of each answer that comes from the receiver itself.
    func recognize(_ header: (String) -> String?)
}

extension HTTPFormat {
    package var tokenScheme: String { "Bearer" }
    package var suitsVictoriaMetrics: Bool { false }

    package func explain(status: Int, text: String, _ batch: NativeBatch) -> ReceiverAnswer? { nil }
    package func select(from batch: NativeBatch) -> NativeBatch { batch }
    package func needsServer(for batch: NativeBatch) -> Bool { false }
    package func recognize(_ header: (String) -> String?) {}
}

/// Covey's own batches, and other JSON documents.
package struct JSONFormat: HTTPFormat {
    private let layout: BatchLayout

    package init(_ layout: BatchLayout = .json) { self.layout = layout }

    package var headers: KeyValuePairs<String, String> { ["Content-Type": "application/json"] }

    package func body(of batch: NativeBatch) -> [UInt8] { layout.encode(batch) }
}

extension String {
    /// The beginning of a receiver's text as one printable line.
    package var answerExcerpt: String { excerpt(Array(utf8.dropLast(hasSuffix("\n") ? 1 : 0))) }
}
