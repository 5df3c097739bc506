import Catalogue

/// What the name of a metric suggests about its values. Every declaration outranks it.
package struct MetricName {
    private static let temperatures: Set = ["temp", "temps", "tempc", "tempf", "tempin", "tempout"]
    /// The beginnings of words for other quantities.
    private static let quantities = """
        hum moist press level depth dist weight power energy volt current flow speed dir rain wind lux
        """.split(separator: " ")
    /// These may end a longer word, as in `swversion`.
    private static let longIdentifiers = [
        "serial", "version", "firmware", "address", "model", "serial_no", "serialno", "iccid", "phone", "action",
        "build", "release", "number",
    ]
    /// Quantities that only happen to end like one of those.
    private static let lookalikes: [String] = [
        "traction", "fraction", "reaction", "faction", "compaction", "conversion", "inversion",
    ]
    /// These must be a whole word, as `humid` and `grid` are quantities.
    private static let shortIdentifiers = [
        "id", "ver", "fw", "sw", "hw", "mac", "addr", "name", "code", "sn", "imei", "key", "ssid", "ip", "tag", "text",
    ]

    /// Those of the last two levels of the dotted path.
    private let words: [String]

    init(_ metric: some StringProtocol) {
        words = metric.split(separator: ".").suffix(2).flatMap { lowercasedWords(of: $0) }
    }

    /// `true` for `tank_temperature` and `Temp_Channel2`, but not for `color_temp`.
    var isTemperature: Bool { words.contains(where: Self.isTemperature) && !words.contains { $0.hasPrefix("colo") } }

    var isHumidity: Bool { words.contains(where: Self.isHumidity) }

    /// `true` for `tank_temp`. A later word may make it something else, as in `temp_hours`.
    var endsWithTemperature: Bool { Self.isTemperature(lastWord) }

    var endsWithQuantity: Bool { Self.isQuantity(lastWord) }

    private var lastWord: String { words.last { $0.count > 1 && $0 != "value" } ?? "" }

    /// `true` if digits under this dotted path are an identifier: `"firmware": "1.10"` is not the number 1.1.
    package static func isIdentifier(_ path: [UInt8]) -> Bool {
        // It is asked for each number in a text, so only names with such an ending are split.
        let lower = path.suffix(16).map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
        func isEnding(_ word: String) -> Bool { lower.suffix(word.utf8.count).elementsEqual(word.utf8) }
        if longIdentifiers.contains(where: isEnding), !isLookalike(path) { return true }
        guard shortIdentifiers.contains(where: isEnding) else { return false }
        let words = lowercasedWords(of: String(decoding: path, as: UTF8.self).split(separator: ".").last ?? "")
        guard let last = words.last, shortIdentifiers.contains(last) else { return false }
        // Beside a quantity, these are hot water, south-west and the like.
        return !(["fw", "sw", "hw"].contains(last) && words.contains(where: isQuantity))
    }

    /// `true` for `extraction`, but not for `doorAction`.
    private static func isLookalike(_ path: [UInt8]) -> Bool {
        let word = lowercasedWords(of: String(decoding: path, as: UTF8.self)).last ?? ""
        return lookalikes.contains(where: word.hasSuffix)
    }

    private static func isTemperature(_ word: String) -> Bool {
        temperatures.contains(word) || word.hasPrefix("temperatur")
    }

    private static func isHumidity(_ word: String) -> Bool { word == "hum" || word == "rh" || word.hasPrefix("humid") }

    private static func isQuantity(_ word: String) -> Bool {
        isTemperature(word) || isHumidity(word) || word == "co" || quantities.contains { word.hasPrefix($0) }
    }
}
