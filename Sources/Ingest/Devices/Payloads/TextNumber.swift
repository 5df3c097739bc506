import Catalogue

/// The grammar of numbers in texts, for all drivers and formats.
///
/// A number may have a sign, leading zeros, a decimal point or comma, an exponent, and a unit of ``UnitTable`` after
/// it.
package enum TextNumber: Equatable {
    /// `unit` is the unit in the text, in its usual spelling.
    case number(Double, unit: String?)
    /// Digits that may be an identifier: `007`, `04E12`, `+4917612345`, or more than 15 of them.
    case code(Double)
    /// `1,234` is 1.234 in one country and 1234 in another.
    case ambiguous
    /// It is beyond the range of a double.
    case unrepresentable
    /// A whole number with more digits than a double can hold.
    case inexact
    case none

    private static let mostDigits = 15
    /// With a plus, so many digits are a phone number.
    private static let phoneDigits = 7
    private static let minusSign: [UInt8] = [0xE2, 0x88, 0x92]

    package init(_ text: ArraySlice<UInt8>) {
        var bytes = PlainValue.trimmed(text)
        if bytes.first == Self.minusSign[0], bytes.starts(with: Self.minusSign) {
            bytes.replaceSubrange(..<Self.minusSign.count, with: [UInt8(ascii: "-")])
        }
        let hasSign = bytes.first == UInt8(ascii: "-") || bytes.first == UInt8(ascii: "+")
        let whole = bytes.dropFirst(hasSign ? 1 : 0).prefix(while: Self.isDigit).indices
        var isAmbiguous = false
        if !whole.isEmpty, whole.upperBound < bytes.count, bytes[whole.upperBound] == UInt8(ascii: ",") {
            let decimals = bytes[(whole.upperBound + 1)...].prefix(while: Self.isDigit).count
            if decimals > 0 { bytes[whole.upperBound] = UInt8(ascii: ".") }
            isAmbiguous = decimals == 3 && bytes[whole.lowerBound] != UInt8(ascii: "0")
        }
        var end = 0
        let scanned = JSONNumber.scan(bytes, at: &end, end: bytes.count, strict: false)
        let unit = end == 0 ? nil : Self.unit(in: bytes[end...])
        guard end == bytes.count || unit != nil else {
            self = .none
            return
        }
        switch scanned {
        case .malformed: self = .none
        case .unrepresentable: self = .unrepresentable
        case .inexact: self = .inexact
        case .value where isAmbiguous: self = .ambiguous
        case .value(let number) where !Self.isCode(bytes[..<end], whole: whole): self = .number(number, unit: unit)
        case .value(let number) where unit == nil: self = .code(number)
        // `04F` is hexadecimal, and no temperature.
        case .value where end + 1 == bytes.count && "ACF".utf8.contains(bytes[end]): self = .none
        case .value(let number): self = .number(number, unit: unit)
        }
    }

    package init(_ text: String) { self.init(ArraySlice(text.utf8)) }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }

    /// - Parameter whole: The place of the digits before a point or an exponent.
    private static func isCode(_ number: ArraySlice<UInt8>, whole: Range<Int>) -> Bool {
        guard whole.upperBound == number.endIndex else {
            return whole.lowerBound == 0 && number.allSatisfy { isDigit($0) || $0 | 0x20 == UInt8(ascii: "e") }
        }
        if whole.count > mostDigits { return true }
        if number.first == UInt8(ascii: "+") { return whole.count >= phoneDigits }
        return whole.count > 1 && number.first == UInt8(ascii: "0")
    }

    /// The unit after a number and optional spaces; `nil` if it is unknown.
    private static func unit(in text: ArraySlice<UInt8>) -> String? {
        guard !text.isEmpty, text.count <= 24 else { return nil }
        let rest = String(decoding: text, as: UTF8.self)
        // `10d` is the name of an icon of the weather.
        return ["d", "J"].contains(rest) ? nil : UnitTable.symbol(of: String(rest.drop(while: \.isWhitespace)))
    }
}
