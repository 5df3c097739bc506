import Model

/// Reads one JSON document (RFC 8259) without a tree and without recursion, and looks at each byte once or twice. Any
/// input gives either a whole document or one ``Rejection`` with the byte offset (from 0) of the fault.
///
/// A duplicate key in an object is malformed: RFC 8259 leaves its meaning open, and using one of the two values would
/// be a silent guess.
struct JSONScanner {
    private let bytes: [UInt8]
    private let elementNames: ElementNames
    private var position: Int
    private var path: [UInt8] = []
    private var frames: [Frame] = []
    private var keys = JSONKeys()
    /// Resolved text of strings with escapes; at most as long as the document.
    private var unescaped: [UInt8] = []

    /// An object or array that is open.
    private struct Frame {
        let isArray: Bool
        let pathLength: Int
        let firstKey: Int
        var count = 0
        /// Names that elements of this array already use.
        var names: Set<String> = []
    }

    /// The bytes of a string, either in the document or in `unescaped`.
    private struct Text {
        let range: Range<Int>
        let isUnescaped: Bool
    }

    /// The part of a path that identifies an array element.
    enum ElementNames {
        /// The index from 0.
        case indexes
        /// The name of the element if it is an object with one, else the index. An element's position may change from
        /// message to message.
        case own
    }

    /// Reads the document in `payload`, at most ``Limits/payloadBytes`` long. Throws `empty`, `too-large`,
    /// `invalid-utf8`, `malformed`, `too-deep`, and the errors of the visitor.
    static func scan(
        _ payload: [UInt8], elements: ElementNames = .indexes, into visitor: inout some JSONVisitor
    ) throws(Rejection) {
        try checkText(payload)
        var scanner = JSONScanner(bytes: payload, elements)
        try scanner.document(&visitor)
    }

    private init(bytes: [UInt8], _ elementNames: ElementNames) {
        self.bytes = bytes
        self.elementNames = elementNames
        position = byteOrderMark(of: bytes)
        path.reserveCapacity(64)
        frames.reserveCapacity(4)
    }

    // MARK: Structure

    private mutating func document(_ visitor: inout some JSONVisitor) throws(Rejection) {
        skipSpace()
        if position == bytes.count { throw Rejection(.empty, "payload of \(bytes.count) bytes of white space") }
        try value(&visitor)
        while let frame = frames.last {
            path.removeLast(path.count - frame.pathLength)
            skipSpace()
            if try !close(frame) { try member(of: frame, &visitor) }
        }
        skipSpace()
        // Some libraries send the NUL that ends a string of C.
        if position < bytes.count, bytes[position...] != [0] { throw malformed("expected the end of the document") }
    }

    /// Reads the bracket that ends `frame` and returns `true`, or reads the comma before the next member.
    private mutating func close(_ frame: Frame) throws(Rejection) -> Bool {
        let bracket = frame.isArray ? UInt8(ascii: "]") : UInt8(ascii: "}")
        guard position < bytes.count else { throw malformed("expected \(frame.isArray ? "',' or ']'" : "',' or '}'")") }
        if bytes[position] == bracket {
            position += 1
            if !frame.isArray { try checkKeys(from: frame.firstKey) }
            frames.removeLast()
            return true
        }
        guard frame.count > 0 else { return false }
        guard bytes[position] == UInt8(ascii: ",") else {
            throw malformed("expected \(frame.isArray ? "',' or ']'" : "',' or '}'")")
        }
        position += 1
        skipSpace()
        return false
    }

    private mutating func member(of frame: Frame, _ visitor: inout some JSONVisitor) throws(Rejection) {
        frames[frames.count - 1].count += 1
        if frame.isArray {
            let isObject = position < bytes.count && bytes[position] == UInt8(ascii: "{")
            let name = isObject && elementNames == .own ? ElementName.find(in: bytes, at: position) : nil
            if let name, name.isInSeriesNames, frames[frames.count - 1].names.insert(name.value).inserted {
                extendPath(with: name.value.utf8)
            } else {
                if let name, !name.isInSeriesNames { visitor.element(name, position: frame.count, of: path) }
                extendPath(with: String(frame.count).utf8)
            }
        } else {
            guard position < bytes.count, bytes[position] == UInt8(ascii: "\"") else {
                throw malformed(frame.count == 0 ? "expected '\"' or '}'" : "expected '\"'")
            }
            let key = try string()
            if key.isUnescaped {
                keys.append(unescaped[key.range])
                extendPath(with: unescaped[key.range])
            } else {
                keys.append(bytes[key.range])
                extendPath(with: bytes[key.range])
            }
            skipSpace()
            guard position < bytes.count, bytes[position] == UInt8(ascii: ":") else { throw malformed("expected ':'") }
            position += 1
            skipSpace()
        }
        try value(&visitor)
    }

    private mutating func value(_ visitor: inout some JSONVisitor) throws(Rejection) {
        guard position < bytes.count else { throw malformed("expected a value") }
        switch bytes[position] {
        case UInt8(ascii: "{"): try open(isArray: false, &visitor)
        case UInt8(ascii: "["): try open(isArray: true, &visitor)
        case UInt8(ascii: "\""):
            let text = try string()
            try visitor.leaf(.text(text.isUnescaped ? unescaped[text.range] : bytes[text.range]), at: path)
        case UInt8(ascii: "t"):
            try word("true")
            try visitor.leaf(.flag(true), at: path)
        case UInt8(ascii: "f"):
            try word("false")
            try visitor.leaf(.flag(false), at: path)
        case UInt8(ascii: "n") where position + 1 < bytes.count && bytes[position + 1] == UInt8(ascii: "u"):
            try word("null")
            try visitor.leaf(.null, at: path)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "n"), UInt8(ascii: "N"),
            UInt8(ascii: "i"), UInt8(ascii: "I"):
            let start = position
            if let end = NotFinite.end(in: bytes, at: position) {
                position = end
                return try visitor.leaf(.notFinite(bytes[start..<end]), at: path)
            }
            switch JSONNumber.scan(bytes, at: &position, end: bytes.count, strict: true) {
            case .value(let number): try visitor.leaf(.number(number), at: path)
            case .unrepresentable: try visitor.leaf(.unrepresentable(bytes[start..<position]), at: path)
            case .inexact: try visitor.leaf(.longInteger(bytes[start..<position]), at: path)
            case .malformed(let place):
                let isNumber = bytes[start] <= UInt8(ascii: "9")
                position = place
                throw malformed(isNumber ? "expected a digit" : "expected a value")
            }
        default: throw malformed("expected a value")
        }
    }

    private mutating func open(isArray: Bool, _ visitor: inout some JSONVisitor) throws(Rejection) {
        if frames.count == Limits.jsonDepth {
            throw Rejection(.tooDeep, "byte \(position): nested deeper than \(Limits.jsonDepth) levels")
        }
        if !frames.isEmpty { visitor.container(isArray: isArray, at: path) }
        position += 1
        frames.append(Frame(isArray: isArray, pathLength: path.count, firstKey: keys.count))
    }

    // MARK: Parts

    private mutating func extendPath(with name: some Collection<UInt8>) {
        if frames.count > 1 { path.append(UInt8(ascii: ".")) }
        path.append(contentsOf: name.prefix(max(0, Limits.metricNameBytes + 1 - path.count)))
    }

    private mutating func checkKeys(from first: Int) throws(Rejection) {
        if let name = keys.closeObject(from: first) {
            throw Rejection(
                .malformed, "byte \(position - 1): the object that ends here has the key \(excerpt(name)) twice")
        }
    }

    private mutating func word(_ word: StaticString) throws(Rejection) {
        let count = word.utf8CodeUnitCount
        for index in 0..<count {
            guard position + index < bytes.count, bytes[position + index] == word.utf8Start[index] else {
                position += index
                throw malformed("expected '\(word)'")
            }
        }
        position += count
    }

    /// Reads a string from its opening quote on. The document is already known to be valid UTF-8, so only quotes,
    /// escapes and control characters matter.
    private mutating func string() throws(Rejection) -> Text {
        position += 1
        let start = position
        while position < bytes.count {
            let byte = bytes[position]
            if byte == UInt8(ascii: "\"") {
                position += 1
                return Text(range: start..<position - 1, isUnescaped: false)
            }
            if byte == UInt8(ascii: "\\") { return try escapedString(from: start) }
            if byte < 0x20 { throw malformed("a control character in a string") }
            position += 1
        }
        throw malformed("expected '\"'")
    }

    private mutating func escapedString(from start: Int) throws(Rejection) -> Text {
        let first = unescaped.count
        unescaped.append(contentsOf: bytes[start..<position])
        while position < bytes.count {
            let byte = bytes[position]
            position += 1
            switch byte {
            case UInt8(ascii: "\""): return Text(range: first..<unescaped.count, isUnescaped: true)
            case UInt8(ascii: "\\"): try escape()
            case 0..<0x20:
                position -= 1
                throw malformed("a control character in a string")
            default: unescaped.append(byte)
            }
        }
        throw malformed("expected '\"'")
    }

    private mutating func escape() throws(Rejection) {
        do {
            try JSONEscape.read(bytes, at: &position, into: &unescaped)
        } catch {
            switch error {
            case .unfinished: throw malformed("expected an escape")
            case .unknown: throw malformed("unknown escape")
            case .expectedDigits: throw malformed("expected four hexadecimal digits")
            case .loneSurrogate: throw malformed("half of a surrogate pair")
            }
        }
    }

    private mutating func skipSpace() {
        while position < bytes.count {
            switch bytes[position] {
            case 0x20, 0x0A, 0x0D, 0x09: position += 1
            default: return
            }
        }
    }

    private func malformed(_ what: String) -> Rejection {
        Rejection(.malformed, "byte \(position): \(what)" + (position == bytes.count ? ", the document ends" : ""))
    }
}

/// Length of the byte order mark at the beginning of a payload, or 0. Editors and programs on Windows write one.
package func byteOrderMark(of payload: [UInt8]) -> Int {
    payload.count >= 3 && payload[0] == 0xEF && payload[1] == 0xBB && payload[2] == 0xBF ? 3 : 0
}

/// Checks that a payload is not empty, not over the limit, and valid UTF-8. Every decoder does this first.
func checkText(_ payload: [UInt8]) throws(Rejection) {
    if payload.isEmpty { throw Rejection(.empty, "empty payload") }
    if payload.count > Limits.payloadBytes {
        throw Rejection(.tooLarge, "payload of \(payload.count) bytes; the limit is \(Limits.payloadBytes)")
    }
    do {
        _ = try UTF8Span(validating: payload.span)
    } catch {
        throw Rejection(.invalidUTF8, "byte \(error.byteOffsets.lowerBound): not UTF-8")
    }
}
