package import Model

/// An element of `/v1/state`.
package struct BucketDocument: Document {
    package var name = ""
    package var model = ""
    package var store = ""
    package var keys = 0
    package var isAvailable = false
    package var reasons: [String] = []
    package var voters: [String] = []
    package var missingVoters: [String] = []
    package var losses = 0

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name)
        member("model", &model)
        member("store", &store)
        member("keys", &keys)
        member("available", &isAvailable)
        member("reasons", &reasons)
        member("voters", &voters)
        member("missing_voters", &missingVoters)
        member("losses", &losses, "Faults after which acknowledged writes may be lost")
    }
}

/// A key of a bucket.
package struct EntryDocument: Document {
    package enum Content: DocumentValue {
        case text(String)
        case counter(Int)
        case set([String])

        package static var schema: Schema { .anyOf([.text, .integer, .array(.text)]) }

        package init(reading json: JSONValue) throws(DocumentError) {
            switch json {
            case .text(let text): self = .text(text)
            case .array: self = .set(try [String](reading: json))
            default: self = .counter(try Int(reading: json))
            }
        }

        package func write(to json: inout JSONWriter) {
            switch self {
            case .text(let text): text.write(to: &json)
            case .counter(let count): count.write(to: &json)
            case .set(let elements): elements.write(to: &json)
            }
        }
    }

    package var key = ""
    package var value: Content?
    package var revision: String?
    package var conflicts: [String] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("key", &key)
        member("value", &value, "Null if the key has none")
        member("revision", &revision)
        member("conflicts", &conflicts, "Values that were written at the same time")
    }
}

/// The answer to a request for one key.
package struct KeyAnswerDocument: Document {
    package var entry = EntryDocument()
    package var session: String?
    package var age: Int?
    package var error: String?
    package var code: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        entry.declare(&member)
        member("session", &session)
        member.ifPresent("age_ms", &age, "In the answer to GET: for how long this gateway has had the value")
        member.ifPresent("error", &error, "Set if the key has no value")
        member.ifPresent("code", &code)
    }
}
