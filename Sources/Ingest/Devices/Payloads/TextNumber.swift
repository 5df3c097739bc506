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

/// Names of members whose digits are an identifier: `"firmware": "1.10"` is not the number 1.1.
package enum IdentifyingName {
    private static let ends = [
        "id", "serial", "version", "firmware", "ver", "fw", "sw", "hw", "mac", "address", "addr", "name", "model",
        "code",
        "serial_no", "serialno", "sn", "imei", "iccid", "key", "ssid", "ip", "phone", "tag", "text", "action", "build",
        "release", "number",
    ]

    /// `path`: a dotted path. Only the end of it is compared.
    package static func matches(_ path: [UInt8]) -> Bool {
        let lower = path.suffix(16).map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
        return ends.contains { end in
            guard lower.count >= end.utf8.count, lower.suffix(end.utf8.count).elementsEqual(end.utf8) else {
                return false
            }
            // `humid` and `grid` end in `id` but are quantities, so a short ending must be a word of its own.
            let start = path.count - end.utf8.count
            return end.utf8.count > 4 || start == 0 || !(0x61...0x7A).contains(path[start - 1])
                || !(0x61...0x7A).contains(path[start])
        }
    }
}

/// The words of a name such as `waterTemp_2`.
func lowercasedWords(of name: some StringProtocol) -> [Substring] {
    var spaced = ""
    var last: Character = " "
    for letter in name {
        spaced += letter.isUppercase && last.isLowercase ? " \(letter)" : "\(letter)"
        last = letter
    }
    return spaced.lowercased().split { !$0.isLetter }
}
