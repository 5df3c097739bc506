/// How much of a key's value a bug report may show. Free text is secret unless its type says otherwise, so a new key
/// cannot leak by omission.
package enum Disclosure: Hashable, Sendable {
    /// The whole value.
    case harmless
    /// The scheme, host and port of a URL.
    case server
    /// The first word of an array, such as a program without its arguments.
    case firstWord
    /// The name of a file, if that exists. People write the token itself in place of its file.
    case existingFile
    /// The names of the tables in the value. Each key of these tables has its own disclosure.
    case members
    /// Nothing.
    case secret
}

extension ValueForm.Shape {
    /// `false` if only numbers, booleans and fixed words are valid.
    var hasFreeText: Bool {
        switch self {
        case .text, .table, .anything: true
        case .quantity, .flag, .integer, .number, .words: false
        case .array(let element): element.hasFreeText
        case .anyOf(let shapes): shapes.contains(where: \.hasFreeText)
        }
    }
}
