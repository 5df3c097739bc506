/// Lets values such as `-18` pass the parser, which takes them for options. They are marked with a zero byte, which no
/// real argument can contain.
enum NegativeNumbers {
    static func escaped(_ words: [String]) -> [String] {
        guard words.first == "state" || words.first == "command" else { return words }
        let end = words.firstIndex(of: "--") ?? words.count
        return words[..<end].map { $0.hasPrefix("-") && $0.dropFirst().first?.isNumber == true ? "\0" + $0 : $0 }
            + words[end...]
    }

    static func unescaped(_ word: String) -> String { String(word.drop { $0 == "\0" }) }
}
