import Model

/// Decides whether digits such as `05` are a padded number or an identifier. A decoder cannot, as it knows neither the
/// configuration nor the earlier values.
enum Codes {
    /// A longer code is an identifier even among numbers, as some cards' ids have no leading zero.
    private static let longestAmongNumbers = 6
    /// The beginnings of words for quantities.
    private static let quantities = """
        temp hum moist press level depth dist weight power energy volt current flow speed dir rain wind lux co
        """.split(separator: " ")

    /// - Parameter hasNumbers: Says whether the series of a metric has had numbers, or whether a rule computes with it.
    static func resolve(in measurements: inout [Measurement], hasNumbers: (String) -> Bool) {
        for index in measurements.indices {
            // A value without a spelling has a declared type.
            guard let spelling = measurements[index].spelling, spelling.utf8.count > 1,
                spelling.utf8.allSatisfy(mayBeInCode), case .code(let number) = TextNumber(spelling)
            else { continue }
            let found = measurements[index]
            if IdentifyingName.matches(Array(found.metric.utf8)) {
                measurements[index].value = .text(spelling)
            } else if found.unit != nil || isQuantity(found.metric)
                || spelling.utf8.count <= longestAmongNumbers && hasNumbers(found.metric)
            {
                measurements[index].value = .number(number)
            }
        }
    }

    private static func mayBeInCode(_ byte: UInt8) -> Bool {
        byte &- UInt8(ascii: "0") < 10 || byte | 0x20 == UInt8(ascii: "e") || byte == UInt8(ascii: "+")
    }

    private static func isQuantity(_ metric: String) -> Bool {
        guard let word = lowercasedWords(of: metric).last(where: { $0.count > 1 && $0 != "value" }) else {
            return false
        }
        return !word.hasPrefix("templ") && quantities.contains { $0.count > 2 ? word.hasPrefix($0) : word == $0 }
    }
}
