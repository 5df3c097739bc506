/// Splits the name of a device or a metric into words: `DHWTemp_2` gives `dhw` and `temp`.
///
/// - Parameter keepingDigits: With `true`, digits are part of their word, as in `co2`.
package func lowercasedWords(of name: some StringProtocol, keepingDigits: Bool = false) -> [String] {
    let letters = Array(name)
    var words: [String] = []
    var word = ""
    for (index, letter) in letters.enumerated() {
        let isInWord = letter.isLetter || keepingDigits && letter.isNumber
        if !word.isEmpty {
            let endsAcronym = index + 1 < letters.count && letters[index + 1].isLowercase
            let beginsWord = letter.isUppercase && (letters[index - 1].isLowercase || endsAcronym)
            if beginsWord || !isInWord { words.append(exchange(&word, with: "").lowercased()) }
        }
        if isInWord { word.append(letter) }
    }
    return word.isEmpty ? words : words + [word.lowercased()]
}
