import Model

/// Joins the lines of a JSON document that has several. Alone, its line `3.29` would pass for a value.
package struct DocumentJoiner: Sendable {
    private let joins: Bool
    private var document: [UInt8] = []
    /// The brackets that are open.
    private var open: [UInt8] = []
    /// The last byte of the last line.
    private var last: UInt8 = 0

    /// - Parameter joins: `false` passes all lines on.
    package init(joins: Bool) { self.joins = joins }

    /// Returns the messages that this line completes. A line that cannot continue the document ends it, so a line that
    /// was cut costs only itself.
    package mutating func append(_ line: [UInt8]) -> [[UInt8]] {
        let text = PlainValue.trimmed(line)
        guard joins, let first = text.first else { return [line] }
        let awaitsValue = last == UInt8(ascii: ":") || open.last == UInt8(ascii: "[") && "[,".utf8.contains(last)
        var messages = awaitsValue || "\"}],".utf8.contains(first) ? [] : finish()
        guard !document.isEmpty || "{[".utf8.contains(first) else { return messages + [line] }
        document += ((document.isEmpty ? [] : [0x0A]) + line).prefix(max(0, Limits.payloadBytes + 1 - document.count))
        let isInText = follow(text)
        if open.isEmpty || isInText || open.count > Limits.jsonDepth { messages += finish() }
        return messages
    }

    /// Returns `true` if the line ends within a text.
    private mutating func follow(_ line: [UInt8]) -> Bool {
        var isInText = false
        var isEscaped = false
        for byte in line where open.count <= Limits.jsonDepth {
            if isInText {
                isInText = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            } else if byte == UInt8(ascii: "\"") {
                isInText = true
            } else if "{[".utf8.contains(byte) {
                open.append(byte)
            } else if "}]".utf8.contains(byte) {
                _ = open.popLast()
            }
        }
        last = line.last ?? 0
        return isInText
    }

    /// Returns an unfinished document, for its decoder to reject.
    package mutating func finish() -> [[UInt8]] {
        open = []
        last = 0
        return document.isEmpty ? [] : [exchange(&document, with: [])]
    }
}
