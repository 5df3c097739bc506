/// Fits a text into one SMS. Pure.
///
/// One character outside the GSM alphabet, such as `°`, would halve the room, and MikroTik's routers send only ASCII.
package enum SMSText {
    private static let limit = 160
    /// The remark with the times stands last, and is kept up to this length.
    private static let remarkLimit = 70
    /// The value and the limit stand before it. The names before them are cut.
    private static let endLength = 30

    /// Some of ASCII take two places in an SMS, or are missing there.
    private static let replacements: [Character: String] = {
        let rows: KeyValuePairs<String, String> = [
            "[{": "(", "]}": ")", "\\|": "/", "~^–—−": "-", "`‘’": "'", "“”„": "\"", "°": "", "…": "...", "µμ": "u",
            "²₂": "2", "³": "3",
            "Ω": "Ohm", "€": "EUR", "×": "x", "ß": "ss", "äæ": "ae", "öøœ": "oe", "ü": "ue", "ÄÆ": "Ae", "ÖØŒ": "Oe",
            "Ü": "Ue",
            "àáâãåāăą": "a", "çćč": "c", "ďđð": "d", "èéêëēėęě": "e", "ğģ": "g", "ìíîïīįı": "i", "ĺľļł": "l",
            "ñńňņ": "n",
            "òóôõő": "o", "ř": "r", "śšşș": "s", "ťţț": "t", "ùúûūůűų": "u", "ýÿ": "y", "źżž": "z",
        ]
        var table: [Character: String] = [:]
        for (characters, replacement) in rows {
            for character in characters {
                table[character] = replacement
                let capital = character.uppercased()
                if capital.count == 1, let key = capital.first, !key.isASCII, table[key] == nil {
                    table[key] = replacement.uppercased()
                }
            }
        }
        return table
    }()

    /// - Parameter keepsOtherScripts: `true` keeps letters without a replacement, such as Greek ones. The modem then
    ///   sends up to three parts.
    package static func fit(_ text: String, keepsOtherScripts: Bool) -> String {
        let plain = text.map { character -> String in
            if let replacement = replacements[character] { return replacement }
            if character.isWhitespace || character.asciiValue.map({ $0 < 0x20 || $0 == 0x7F }) == true { return " " }
            let isKept = character.isASCII || keepsOtherScripts && character.isLetter && character.utf16.count <= 2
            return isKept ? String(character) : "?"
        }.joined()
        guard plain.count > limit else { return plain }
        let remark = plain.hasSuffix(")") ? plain.lastIndex(of: "(").map { " " + plain[$0...] } ?? "" : ""
        let kept = endLength + (remark.count <= remarkLimit ? remark.count : 0)
        return plain.prefix(limit - 3 - kept) + "..." + plain.suffix(kept)
    }
}
