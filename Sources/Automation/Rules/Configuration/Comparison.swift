import Catalogue

/// A condition of a relay or an alarm, such as `well/level > 20`, `door/contact == open` or `well/level > limits/low`.
package struct Comparison: Hashable, Sendable, CustomStringConvertible {
    package struct SyntaxError: Error {
        /// The number of characters before the fault.
        package let offset: Int
        package let message: String
    }

    /// Raw values are the signs of the configuration.
    private enum Operator: String, Sendable {
        case less = "<"
        case atMost = "<="
        case greater = ">"
        case atLeast = ">="
        case equal = "=="
        case unequal = "!="
    }

    private static let flags: [Substring: Double] = ["on": 1, "true": 1, "off": 0, "false": 0]

    /// `DEVICE/METRIC`.
    package let series: String
    package let threshold: Threshold
    /// The name of the state that the series is compared with; `nil` for a number.
    package let state: String?
    package let description: String
    private let sign: Operator

    package init(_ text: String) throws(SyntaxError) {
        func fault(at index: String.Index, _ message: String) -> SyntaxError {
            SyntaxError(offset: text.distance(from: text.startIndex, to: index), message: message)
        }
        let isSign = { "<>=!≤≥≠".contains($0) }
        let signs = text.drop { !isSign($0) }.prefix(while: isSign)
        guard !signs.isEmpty else { throw fault(at: text.startIndex, "it lacks one of <, <=, >, >=, == and !=") }
        guard let sign = Operator(rawValue: String(signs)) else {
            throw fault(at: signs.startIndex, "\(signs) is not one of <, <=, >, >=, == and !=")
        }
        let left = Self.trimmed(text[..<signs.startIndex])
        let right = Self.trimmed(text[signs.endIndex...])
        if let second = right.firstIndex(where: isSign) {
            throw fault(at: second, "it has a second comparison, which needs its own text in a list")
        }
        guard left.contains("/"), left.first != "/", left.last != "/", !left.contains("*") else {
            throw fault(at: left.startIndex, "it must begin with a series as DEVICE/METRIC, without patterns")
        }
        let word = right.lowercased()
        let isWord = StateNames.isValid(name: word) && Double(word) == nil
        state = isWord && Self.flags[word[...]] == nil ? word : nil
        guard let threshold = state == nil ? Self.threshold(right) : .number(1) else {
            throw fault(at: right.startIndex, "it must end with a number without a unit, a state, or BUCKET/KEY")
        }
        if isWord, sign != .equal, sign != .unequal {
            throw fault(at: signs.startIndex, "\(right) needs == or !=")
        }
        self.sign = sign
        self.threshold = threshold
        series = String(left)
        description = "\(left) \(signs) \(right)"
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }

    private static func threshold(_ text: Substring) -> Threshold? {
        if let number = flags[text.lowercased()[...]] ?? Double(text) { return number.isFinite ? .number(number) : nil }
        return Threshold(key: String(text))
    }

    /// Flags are 0 and 1.
    func holds(_ value: Double, against limit: Double) -> Bool {
        switch sign {
        case .less: value < limit
        case .atMost: value <= limit
        case .greater: value > limit
        case .atLeast: value >= limit
        case .equal: value == limit
        case .unequal: value != limit
        }
    }
}
