import APIDocuments
import Model

/// The end of `Documentation/Reference/openapi.yaml`: a schema for each document.
package func apiSchemas() -> String {
    var schemas = APISchemas()
    for document in allDocuments { schemas.add(document) }
    let lines = schemas.lines.sorted { $0.key < $1.key }.flatMap(\.value)
    return
        (["# The rest is made by `covey reference api`. Change the declarations of the documents, not these lines."]
        + lines)
        .map { "    " + $0 + "\n" }.joined()
}

private struct APISchemas {
    /// YAML by the name of the schema.
    var lines: [String: [String]] = [:]

    /// Adds a document and those that it contains, and returns its name: `StatusRing` for `StatusDocument.Ring`.
    @discardableResult
    mutating func add(_ document: any Document.Type) -> String {
        let name = String(reflecting: document).split(separator: ".").dropFirst().joined().replacing(
            "Document", with: "")
        guard lines[name] == nil else { return name }
        // A tree contains itself.
        lines[name] = []
        let members = document.members
        let required = members.filter(\.isAlwaysWritten).map(\.name).joined(separator: ", ")
        let properties = members.map { member in
            let note = member.note.isEmpty ? "" : ", description: " + Escaped.yaml(member.note)
            return "    \(member.name): { \(keywords(of: member.schema))\(note) }"
        }
        lines[name] = ["\(name):", "  type: object", "  required: [\(required)]", "  properties:"] + properties
        return name
    }

    private mutating func keywords(of schema: Schema) -> String {
        switch schema {
        case .flag, .integer, .number, .text, .null: return "type: \(Self.plainType(of: schema) ?? "")"
        case .words(let words): return "enum: [\(words.map(Escaped.yaml).joined(separator: ", "))]"
        case .array(let element): return "type: array, items: { \(keywords(of: element)) }"
        case .map(let value): return "type: object, additionalProperties: { \(keywords(of: value)) }"
        case .document(let document): return "$ref: '#/components/schemas/\(add(document))'"
        case .anyOf(let nested):
            let choices = nested.flatMap { if case .anyOf(let inner) = $0 { inner } else { [$0] } }
            let types = choices.compactMap(Self.plainType)
            if types.count == choices.count { return "type: [\(types.joined(separator: ", "))]" }
            return "anyOf: [\(choices.map { "{ \(keywords(of: $0)) }" }.joined(separator: ", "))]"
        }
    }

    private static func plainType(of schema: Schema) -> String? {
        switch schema {
        case .flag: "boolean"
        case .integer: "integer"
        case .number: "number"
        case .text: "string"
        case .null: "'null'"
        default: nil
        }
    }
}
