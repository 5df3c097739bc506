/// Reads decimal numbers from bytes. Short numbers, which most sensors send, are converted exactly without the C
/// library. The others use the C library.
enum JSONNumber {
    enum Result {
        case value(Double)
        /// Well formed, but larger than the largest double.
        case unrepresentable
        /// A whole number with more digits than a double can hold, such as a 64-bit id.
        case inexact
        /// Not a number; `at` is the first byte that does not fit.
        case malformed(at: Int)
    }

    /// Longer text is not a measurement, and the C library's cost grows with the length.
    static let lengthLimit = 400

    /// Reads the longest number at `position` and moves `position` behind it. `strict` accepts only JSON's grammar.
    /// Otherwise a leading `+`, leading zeros and a bare point (`.5`, `21.`) are accepted too.
    static func scan(_ bytes: [UInt8], at position: inout Int, end: Int, strict: Bool) -> Result {
        let start = position
        var index = start
        let isNegative = index < end && bytes[index] == UInt8(ascii: "-")
        if isNegative || (!strict && index < end && bytes[index] == UInt8(ascii: "+")) { index += 1 }

        var mantissa = Mantissa()
        let wholeStart = index
        index = mantissa.readDigits(bytes, from: index, end: end, isFraction: false)
        let wholeCount = index - wholeStart
        if strict, wholeCount == 0 { return .malformed(at: index) }
        if strict, wholeCount > 1, bytes[wholeStart] == UInt8(ascii: "0") { return .malformed(at: wholeStart + 1) }

        var fractionCount = 0
        if index < end, bytes[index] == UInt8(ascii: ".") {
            let fractionStart = index + 1
            index = mantissa.readDigits(bytes, from: fractionStart, end: end, isFraction: true)
            fractionCount = index - fractionStart
            if strict, fractionCount == 0 { return .malformed(at: index) }
        }
        if wholeCount + fractionCount == 0 { return .malformed(at: index) }

        var exponent = 0
        if index < end, bytes[index] | 0x20 == UInt8(ascii: "e") {
            guard let read = Self.exponent(bytes, from: index + 1, end: end) else { return .malformed(at: index + 1) }
            exponent = read.value
            index = read.end
        }
        position = index
        if let exact = mantissa.exactValue(exponent: exponent) { return .value(isNegative ? -exact : exact) }
        let isWhole = index - wholeStart == wholeCount
        return slow(bytes[start..<index], whole: isWhole ? bytes[wholeStart..<index] : nil)
    }

    private static func exponent(_ bytes: [UInt8], from start: Int, end: Int) -> (value: Int, end: Int)? {
        var index = start
        var isNegative = false
        if index < end, bytes[index] == UInt8(ascii: "-") || bytes[index] == UInt8(ascii: "+") {
            isNegative = bytes[index] == UInt8(ascii: "-")
            index += 1
        }
        let digitsStart = index
        var value = 0
        while index < end, case let digit = bytes[index] &- UInt8(ascii: "0"), digit < 10 {
            if value < 100_000 { value = value * 10 + Int(digit) }
            index += 1
        }
        return index == digitsStart ? nil : (isNegative ? -value : value, index)
    }

    /// `whole`: the digits, if the number has no fraction and no exponent.
    private static func slow(_ text: ArraySlice<UInt8>, whole: ArraySlice<UInt8>?) -> Result {
        guard text.count <= lengthLimit, let value = Double(String(decoding: text, as: UTF8.self)), value.isFinite
        else {
            return .unrepresentable
        }
        guard let whole else { return .value(value) }
        let number = UInt64(String(decoding: whole, as: UTF8.self))
        return number != nil && UInt64(exactly: value.magnitude) == number ? .value(value) : .inexact
    }
}

/// The digits of a number, as far as they fit into 64 bits.
private struct Mantissa {
    private var digits: UInt64 = 0
    private var count = 0
    private var fractionCount = 0

    /// Reads digits and returns the position after them.
    mutating func readDigits(_ bytes: [UInt8], from start: Int, end: Int, isFraction: Bool) -> Int {
        var index = start
        while index < end, case let digit = bytes[index] &- UInt8(ascii: "0"), digit < 10 {
            if count < 18 { digits = digits &* 10 &+ UInt64(digit) }
            if digits != 0 { count += 1 }
            index += 1
        }
        if isFraction { fractionCount = index - start }
        return index
    }

    /// The value, if the digits and the power of ten are both exact doubles: then a single rounding gives the nearest
    /// double.
    func exactValue(exponent: Int) -> Double? {
        if digits == 0 { return 0 }
        let power = exponent - fractionCount
        guard count <= 18, digits <= 1 << 53, abs(power) < Self.powers.count else { return nil }
        return power < 0 ? Double(digits) / Self.powers[-power] : Double(digits) * Self.powers[power]
    }

    private static let powers: [Double] = [
        1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19,
        1e20, 1e21, 1e22,
    ]
}
