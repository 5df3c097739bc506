// Members of an object: a name with its value, or with `null`.
extension JSONWriter {
    package mutating func member(_ name: String, _ text: String?) {
        key(name)
        if let text { string(text) } else { null() }
    }

    package mutating func member(_ name: String, _ value: (some BinaryInteger)?) {
        key(name)
        if let value { integer(value) } else { null() }
    }

    package mutating func member(_ name: String, number: Double?) {
        key(name)
        if let number { self.number(number) } else { null() }
    }

    package mutating func member(_ name: String, _ value: Bool) {
        key(name)
        flag(value)
    }

    package mutating func list(_ name: String, _ texts: [String]) {
        key(name)
        array { json in
            for text in texts { json.string(text) }
        }
    }
}
