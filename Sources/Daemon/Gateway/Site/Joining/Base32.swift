/// Crockford's base 32, which people can read out and type: it has no I, L, O and U, and ignores case and hyphens.
enum Base32 {
    private static let digits = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ")

    static func text(of bytes: [UInt8]) -> String {
        var text = ""
        var value = 0
        var bits = 0
        for byte in bytes {
            value = (value << 8 | Int(byte)) & 0xFFFF
            bits += 8
            while bits >= 5 {
                bits -= 5
                text.append(digits[value >> bits & 31])
            }
        }
        return bits == 0 ? text : text + [digits[value << (5 - bits) & 31]]
    }

    /// `nil` for other characters.
    static func bytes(of text: String) -> [UInt8]? {
        var bytes: [UInt8] = []
        var value = 0
        var bits = 0
        for character in text.uppercased() where character != "-" && !character.isWhitespace {
            let meant = character == "O" ? "0" : "IL".contains(character) ? "1" : character
            guard let digit = digits.firstIndex(of: meant) else { return nil }
            value = (value << 5 | digit) & 0xFFFF
            bits += 5
            guard bits >= 8 else { continue }
            bits -= 8
            bytes.append(UInt8(value >> bits & 0xFF))
        }
        return bytes
    }
}
