package import Model

extension Bool: DocumentValue {
    package static var schema: Schema { .flag }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard case .flag(let value) = json else { throw DocumentError(expected: "true or false") }
        self = value
    }

    package func write(to json: inout JSONWriter) { json.flag(self) }
}

extension Int: DocumentValue {
    package static var schema: Schema { .integer }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard let value = json.integer.map(Int.init(clamping:)) else { throw DocumentError(expected: "a whole number") }
        self = value
    }

    package func write(to json: inout JSONWriter) { json.integer(self) }
}

extension Double: DocumentValue {
    package static var schema: Schema { .number }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard let value = json.double else { throw DocumentError(expected: "a number") }
        self = value
    }

    package func write(to json: inout JSONWriter) { json.number(self) }
}

extension String: DocumentValue {
    package static var schema: Schema { .text }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard let value = json.string else { throw DocumentError(expected: "a text") }
        self = value
    }

    package func write(to json: inout JSONWriter) { json.string(self) }
}

extension UnixTime: DocumentValue {
    package static var schema: Schema { .integer }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard let value = json.integer.map(UnixTime.init) else { throw DocumentError(expected: "a time") }
        self = value
    }

    package func write(to json: inout JSONWriter) { json.integer(rawValue) }
}

extension Value: DocumentValue {
    package static var schema: Schema { .anyOf([.number, .flag, .text]) }

    package init(reading json: JSONValue) throws(DocumentError) {
        switch json {
        case .flag(let flag): self = .flag(flag)
        case .text(let text): self = .text(text)
        default: self = .number(try Double(reading: json))
        }
    }

    package func write(to json: inout JSONWriter) { json.value(self) }
}

extension Optional: DocumentValue where Wrapped: DocumentValue {
    package static var schema: Schema { .anyOf([Wrapped.schema, .null]) }

    package init(reading json: JSONValue) throws(DocumentError) {
        self = json == .null ? .none : .some(try Wrapped(reading: json))
    }

    package func write(to json: inout JSONWriter) {
        if let self { self.write(to: &json) } else { json.null() }
    }
}

extension Array: DocumentValue where Element: DocumentValue {
    package static var schema: Schema { .array(Element.schema) }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard case .array(let elements) = json else { throw DocumentError(expected: "an array") }
        self = try elements.map(Element.init(reading:))
    }

    package func write(to json: inout JSONWriter) {
        json.array { json in for element in self { element.write(to: &json) } }
    }
}

extension Dictionary: DocumentValue where Key == String, Value: DocumentValue {
    package static var schema: Schema { .map(Value.schema) }

    package init(reading json: JSONValue) throws(DocumentError) {
        guard case .object(let members) = json else { throw DocumentError(expected: "an object") }
        self = [:]
        for member in members { self[member.name] = try Value(reading: member.value) }
    }

    /// Sorted by name.
    package func write(to json: inout JSONWriter) {
        json.object { json in
            for (name, value) in sorted(by: { $0.key < $1.key }) {
                json.key(name)
                value.write(to: &json)
            }
        }
    }
}
