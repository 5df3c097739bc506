package import Model

/// The words for the two states of a series, in lower case. They belong to the series, because the same word may be
/// `true` for one sensor and `false` for another: a Zigbee contact is `true` while its door is closed.
package struct StateNames: Hashable, Sendable {
    /// The names of a boolean about which nothing is known.
    package static let plain = StateNames(ofFalse: "false", ofTrue: "true")
    package static let nameLength: Int = 24

    /// The usual names, by the last word of a metric.
    private static let usual: [Substring: StateNames] = {
        let switches: [Substring] = ["state", "level", "power", "output", "switched", "relay", "running"]
        var names: [Substring: StateNames] = [
            "contact": StateNames(ofFalse: "open", ofTrue: "closed"),
            "open": StateNames(ofFalse: "closed", ofTrue: "open"),
            "water_leak": StateNames(ofFalse: "dry", ofTrue: "wet"),
            "occupancy": StateNames(ofFalse: "nobody", ofTrue: "detected"),
            "online": StateNames(ofFalse: "offline", ofTrue: "online"),
            "availability": StateNames(ofFalse: "offline", ofTrue: "online"),
        ]
        for metric in switches { names[metric] = StateNames(ofFalse: "off", ofTrue: "on") }
        return names
    }()

    /// These words mean the same for every series.
    private static let generalWords: [String: Bool] = [
        "on": true, "true": true, "yes": true, "off": false, "false": false, "no": false,
    ]

    /// The pairs that devices send as strings. See ``Value/state(ofLowercased:)``.
    private static let sentPairs: [[String]] = [
        ["closed", "open"], ["offline", "online"], ["clear", "detected"], ["inactive", "active"],
    ]

    /// The words that some series has without a declaration.
    package static let builtInWords: Set<String> =
        Set(generalWords.keys).union(usual.values.flatMap(\.words)).union(sentPairs.joined())

    package let ofFalse: String
    package let ofTrue: String

    private init(ofFalse: String, ofTrue: String) {
        self.ofFalse = ofFalse
        self.ofTrue = ofTrue
    }

    /// Returns `nil` unless these are two different names, neither of which turns a word such as `on` around.
    package init?(_ words: [String]) {
        let names = words.map { $0.lowercased() }
        guard names.count == 2, names[0] != names[1], names.allSatisfy(Self.isValid),
            Self.generalWords[names[0]] != true, Self.generalWords[names[1]] != false
        else { return nil }
        self.init(ofFalse: names[0], ofTrue: names[1])
    }

    /// The declared names, or else the usual ones of such a metric.
    package init(of metric: String, declared: StateNames?) {
        let last = metric.lowercased().split(separator: ".").last { Int($0) == nil } ?? ""
        self = declared ?? Self.usual[last.prefix { !$0.isNumber }] ?? .plain
    }

    /// `true` for one word, which begins with a letter.
    package static func isValid(name: String) -> Bool {
        name.count <= nameLength && name.first?.isLetter == true
            && name.allSatisfy { $0.isLetter || $0.isNumber || "-_".contains($0) }
    }

    package var words: [String] { [ofFalse, ofTrue] }

    /// The words for `false` and `true` as headings and labels.
    package var titles: [String] { self == .plain ? ["No", "Yes"] : words.map(PlainWords.spaced) }

    /// The state whose time people ask for. That is `true`, except for a contact that is `false` while it is open.
    package var notableLevel: Bool { ofFalse != "open" }

    package subscript(level: Bool) -> String { level ? ofTrue : ofFalse }

    /// Returns the boolean that has this name; `nil` if neither has.
    package func level(of word: String) -> Bool? {
        words.contains(word) ? word == ofTrue : Self.generalWords[word]
    }

    /// Returns the word for a value; `nil` if it is not one of two states. The numbers 0 and 1 count as booleans.
    package func word(for value: Value) -> String? {
        guard case .text(let text) = value else {
            return value.asNumber.flatMap { $0 == 0 || $0 == 1 ? self[$0 == 1] : nil }
        }
        let sent = text.lowercased()
        if let level = Self.generalWords[sent] { return self == .plain ? sent : self[level] }
        return Value.state(ofLowercased: sent) == nil ? nil : sent
    }

    /// Returns whether the value is in the state with this name; `nil` if it is in neither that nor its opposite.
    package func isInState(_ name: String, _ value: Value) -> Bool? {
        guard let word = word(for: value) else { return nil }
        if let present = level(of: word), let wanted = level(of: name) { return present == wanted }
        return Self.sentPairs.contains { $0.contains(word) && $0.contains(name) } ? word == name : nil
    }

    /// Returns a value for which ``isInState(_:_:)`` gives this answer.
    package func value(inState name: String, _ holds: Bool) -> Value? {
        let candidates = [.flag(false), .flag(true)] + Self.sentPairs.joined().map(Value.text)
        return candidates.first { isInState(name, $0) == holds }
    }
}
