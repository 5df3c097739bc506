import Model
package import Settings

/// A JSON Schema (draft 7) of the configuration, for editors. It has the keys and their types. The checks that concern
/// several keys are only in `covey check`.
package func configurationSchema(_ sections: [SectionDeclaration]) -> [UInt8] {
    var json = JSONWriter()
    json.object { json in
        json.text("$schema", "http://json-schema.org/draft-07/schema#")
        json.text("title", "covey.toml")
        json.text("type", "object")
        json.key("additionalProperties")
        json.flag(false)
        json.key("properties")
        json.object { json in
            for section in sections {
                json.key(section.name)
                json.object { json in
                    json.text("description", section.summary)
                    guard section.limit != nil else { return json.table(section.table, section.aliases) }
                    json.text("type", "array")
                    json.key("items")
                    json.object { $0.table(section.table, section.aliases) }
                }
            }
        }
    }
    return json.bytes
}

extension JSONWriter {
    fileprivate mutating func text(_ name: String, _ text: String) {
        key(name)
        string(text)
    }

    private mutating func texts(_ name: String, _ texts: [String]) {
        key(name)
        array { json in for text in texts { json.string(text) } }
    }

    fileprivate mutating func table(_ table: TableDeclaration, _ aliases: [Alias]) {
        guard let first = table.variants.first else { return keys(table.keys, aliases) }
        guard let selector = first.selector else {
            key("anyOf")
            return array { json in
                for variant in table.variants { json.object { $0.keys(table.keys + variant.keys, aliases) } }
            }
        }
        keys(table.keys, aliases, isClosed: false)
        key("allOf")
        array { json in
            for variant in table.variants {
                for name in aliases.spellings(ofValue: variant.name, key: selector) {
                    json.object { json in
                        json.condition(selector, equals: name)
                        json.key("then")
                        json.object { $0.keys(table.keys + variant.keys, aliases) }
                    }
                }
            }
        }
    }

    private mutating func condition(_ selector: String, equals value: String) {
        key("if")
        object { json in
            json.texts("required", [selector])
            json.key("properties")
            json.object { json in
                json.key(selector)
                json.object { $0.text("const", value) }
            }
        }
    }

    /// - Parameter isClosed: `false` if the schema of a variant follows, which checks all keys again.
    private mutating func keys(_ keys: [KeyDeclaration], _ aliases: [Alias], isClosed: Bool = true) {
        text("type", "object")
        key("additionalProperties")
        flag(!isClosed)
        let required = keys.filter {
            if case .required = $0.presence { $0.condition == nil } else { false }
        }
        .map { aliases.spellings(ofKey: $0.name) }
        texts("required", required.filter { $0.count == 1 }.map { $0[0] })
        if isClosed { requireOneSpelling(ofEach: required.filter { $0.count > 1 }) }
        key("properties")
        object { json in
            // A key may be declared for several cases.
            var names: Set<String> = []
            for key in keys where names.insert(key.name).inserted {
                for name in aliases.spellings(ofKey: key.name) {
                    json.key(name)
                    json.object { $0.property(key, spelled: name, aliases) }
                }
            }
        }
    }

    private mutating func requireOneSpelling(ofEach keys: [[String]]) {
        guard !keys.isEmpty else { return }
        key("allOf")
        array { json in
            for spellings in keys {
                json.object { json in
                    json.key("oneOf")
                    json.array { json in for name in spellings { json.object { $0.texts("required", [name]) } } }
                }
            }
        }
    }

    private mutating func property(_ declared: KeyDeclaration, spelled name: String, _ aliases: [Alias]) {
        let help = ManualText.help(declared.help, condition: declared.condition)
        text(
            "description",
            name == declared.name
                ? "\(help) Values: \(declared.form.text). Default: \(ManualText.presence(of: declared))."
                : "An alias of `\(declared.name)`.")
        if case .words(let words) = declared.form.shape {
            return shape(.words(words.flatMap { aliases.spellings(ofValue: $0, key: declared.name) }))
        }
        guard !declared.members.isEmpty else { return shape(declared.form.shape) }
        text("type", "object")
        key("additionalProperties")
        object { $0.keys(declared.members, []) }
    }

    private mutating func shape(_ shape: ValueForm.Shape) {
        switch shape {
        case .text: text("type", "string")
        case .quantity:
            text("type", "string")
            text("pattern", "[0-9].*[A-Za-zµ]")
        case .flag: text("type", "boolean")
        case .integer(let range):
            text("type", "integer")
            limits(Double(range.lowerBound)...Double(range.upperBound))
        case .number(let range):
            text("type", "number")
            if let range { limits(range) }
        case .words(let words): texts("enum", words)
        case .array(let element):
            text("type", "array")
            key("items")
            object { $0.shape(element) }
        case .table(let member):
            text("type", "object")
            key("additionalProperties")
            object { $0.shape(member) }
        case .anyOf(let shapes):
            key("anyOf")
            array { json in for shape in shapes { json.object { $0.shape(shape) } } }
        case .anything: break
        }
    }

    private mutating func limits(_ range: ClosedRange<Double>) {
        key("minimum")
        number(range.lowerBound)
        key("maximum")
        number(range.upperBound)
    }
}
