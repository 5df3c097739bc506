package import Model

/// A type that a member of a ``Document`` may have.
package protocol DocumentValue: Sendable {
    static var schema: Schema { get }

    init(reading json: JSONValue) throws(DocumentError)

    func write(to json: inout JSONWriter)
}

extension DocumentValue {
    /// The JSON text.
    package var json: [UInt8] {
        var json = JSONWriter(reserving: 256)
        write(to: &json)
        return json.bytes
    }

    package init(parsing text: some Sequence<UInt8>) throws(DocumentError) {
        guard let json = JSONValue(text) else { throw DocumentError(expected: "JSON") }
        try self.init(reading: json)
    }
}

/// The JSON values that a ``DocumentValue`` writes.
package indirect enum Schema: Sendable {
    case flag, integer, number, text, null
    case words([String])
    case array(Schema)
    /// An object with any names.
    case map(Schema)
    case anyOf([Schema])
    case document(any Document.Type)
}

/// A JSON value does not have the type of its member.
package struct DocumentError: Error, CustomStringConvertible {
    private let expected: String
    /// The names of the members that lead to it.
    private var path: [String] = []

    init(expected: String) { self.expected = expected }

    func inside(_ member: String) -> DocumentError {
        var error = self
        error.path.insert(member, at: 0)
        return error
    }

    package var description: String {
        path.isEmpty
            ? "the answer is not \(expected)" : "`\(path.joined(separator: "."))` in the answer is not \(expected)"
    }
}

/// A state that readers act on. A word of a later version is an error, so a state that they only show is a `String`.
package protocol DocumentWord: DocumentValue, CaseIterable, RawRepresentable where RawValue == String {}

extension DocumentWord {
    package static var schema: Schema { .words(allCases.map(\.rawValue)) }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard let word = json.string.flatMap(Self.init(rawValue:)) else {
            throw DocumentError(expected: "one of " + Self.allCases.map(\.rawValue).joined(separator: ", "))
        }
        self = word
    }

    package func write(to json: inout JSONWriter) { json.string(rawValue) }
}

/// Counts by reason.
package typealias Counts = [String: Int]

extension Counts {
    package var total: Int { values.reduce(0, &+) }
}
