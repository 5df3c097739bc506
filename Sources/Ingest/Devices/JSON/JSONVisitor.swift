/// A value without members. Slices are valid UTF-8 and only valid during the call: copy the bytes that must stay.
enum JSONLeaf {
    /// Always finite.
    case number(Double)
    /// The text of a well-formed number that is too large for a double, such as `1e400`.
    case unrepresentable(ArraySlice<UInt8>)
    /// The text of a whole number with more digits than a double can hold.
    case longInteger(ArraySlice<UInt8>)
    /// The text of `NaN`, `Infinity` and similar words, which are not valid JSON, but which Python and old firmware
    /// write.
    case notFinite(ArraySlice<UInt8>)
    case flag(Bool)
    case null
    /// The text with its escapes resolved.
    case text(ArraySlice<UInt8>)
}

/// Receives the values of a document in their order, while the document is still being read. If the scan fails later,
/// discard the collected values.
protocol JSONVisitor {
    /// Called for each value. `path` is dotted, with array elements by their index from 0 or by their own name. It is
    /// empty for a document that is a single value. It is cut to ``Limits/metricNameBytes`` + 1 bytes, so that a path
    /// over the limit is detected at no further cost. An error ends the scan.
    mutating func leaf(_ leaf: JSONLeaf, at path: [UInt8]) throws(Rejection)

    /// Called when an object or array begins at `path`, except for the document itself.
    mutating func container(isArray: Bool, at path: [UInt8])

    /// Called before an element whose path has its position although it has a name, unless all paths have positions.
    mutating func element(_ name: ElementName, position: Int, of list: [UInt8])
}

extension JSONVisitor {
    func element(_ name: ElementName, position: Int, of list: [UInt8]) {}
}

/// Quotes text for a message: one line, at most 40 bytes of the text.
package func excerpt(_ bytes: some Collection<UInt8>) -> String {
    let shown = Credentials.masked(Array(bytes.prefix(40)))
    var quoted = "\""
    for scalar in shown.unicodeScalars {
        quoted +=
            scalar.value < 0x20 || scalar.value == 0x7F ? "\\u{\(String(scalar.value, radix: 16))}" : String(scalar)
    }
    return quoted + (bytes.count > 40 ? "…\"" : "\"")
}

/// A place in a document, for a message: `$.meta.rssi`, or `$` for the document itself.
package func place(_ path: some Collection<UInt8>) -> String {
    path.isEmpty ? "$" : "$." + String(excerpt(path).dropFirst().dropLast())
}
