/// Finds `NaN`, `nan`, `-nan`, `Infinity` and `-inf` in place of a number. They are not valid JSON, but Python and old
/// firmware write them.
package enum NotFinite {
    private static let words: [StaticString] = ["infinity", "inf", "nan"]

    /// The position after such a word at `position`; `nil` if there is none.
    package static func end(in bytes: [UInt8], at position: Int) -> Int? {
        var start = position
        if start < bytes.count, bytes[start] == UInt8(ascii: "-") { start += 1 }
        guard start < bytes.count, bytes[start] > UInt8(ascii: "9") else { return nil }
        for word in words {
            let end = start + word.utf8CodeUnitCount
            guard end <= bytes.count,
                (0..<word.utf8CodeUnitCount).allSatisfy({ bytes[start + $0] | 0x20 == word.utf8Start[$0] })
            else { continue }
            // A longer word such as `nano` is no match.
            if end < bytes.count, (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(bytes[end] | 0x20) { return nil }
            return end
        }
        return nil
    }
}
