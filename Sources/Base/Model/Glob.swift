/// A shell-like pattern for `device/metric`: `*` matches any run of characters, `?` exactly one. A pattern that does
/// not match the whole name is also tried against the device alone, so that `covey latest soil-3` finds all metrics of
/// `soil-3`. Characters are equal if they are canonically equivalent in Unicode.
package struct Glob: Hashable, Sendable {
    package let pattern: String
    private let characters: [Character]
    /// The pattern's bytes if it is ASCII: a fast path, because most names are ASCII.
    private let bytes: [UInt8]?

    package init(_ pattern: String) {
        self.pattern = pattern
        characters = Array(pattern)
        bytes = pattern.utf8.allSatisfy { $0 < 0x80 } ? Array(pattern.utf8) : nil
    }

    package func matches(_ series: Series) -> Bool {
        matches(series.description) || matches(series.device.rawValue)
    }

    package func matches(_ text: String) -> Bool {
        if let bytes, text.utf8.allSatisfy({ $0 < 0x80 }) {
            return Self.matches(bytes[...], Array(text.utf8)[...], any: UInt8(ascii: "*"), one: UInt8(ascii: "?"))
        }
        return Self.matches(characters[...], Array(text)[...], any: "*", one: "?")
    }

    /// Iterative with one backtrack point: linear for typical patterns, at worst the product of the lengths.
    private static func matches<Letter: Equatable>(
        _ pattern: ArraySlice<Letter>, _ text: ArraySlice<Letter>, any: Letter, one: Letter
    ) -> Bool {
        var p = pattern.startIndex
        var t = text.startIndex
        var star: Int?
        var resume = t
        while t < text.endIndex {
            if p < pattern.endIndex, pattern[p] == any {
                star = p
                resume = t
                p += 1
            } else if p < pattern.endIndex, pattern[p] == one || pattern[p] == text[t] {
                p += 1
                t += 1
            } else if let star {
                p = star + 1
                resume += 1
                t = resume
            } else {
                return false
            }
        }
        return pattern[p...].allSatisfy { $0 == any }
    }
}
