package import Model
package import Uploads

/// The body that a receiver expects, and what its refusals mean.
package protocol HTTPFormat: Sendable {
    var headers: KeyValuePairs<String, String> { get }
    /// The word before a token in the header `Authorization`.
    var tokenScheme: String { get }

    /// `nil` if the format has no place for any of the readings.
    func body(of batch: NativeBatch) -> [UInt8]?

    /// A more precise outcome for a refusal whose body begins with this text; `nil` if there is none.
    func outcome(ofRefusal text: String, _ batch: NativeBatch) -> SendOutcome?
}

extension HTTPFormat {
    package var tokenScheme: String { "Bearer" }

    package func outcome(ofRefusal text: String, _ batch: NativeBatch) -> SendOutcome? { nil }

    /// A refusal that names the series; `nil` unless the batch has exactly one reading.
    package func refusalOfOneReading(_ text: String, _ batch: NativeBatch) -> SendOutcome? {
        batch.count == 1 ? .refused(reason: "\(batch.items[0].series): \(excerpt(Array(text.utf8)))") : nil
    }
}

/// Covey's own batches, and other JSON documents.
package struct JSONFormat: HTTPFormat {
    package init() {}

    package var headers: KeyValuePairs<String, String> { ["Content-Type": "application/json"] }

    package func body(of batch: NativeBatch) -> [UInt8]? { batch.json }
}
