// Pure.

/// The text of a notification, split as a person reads it.
struct MessageParts: Sendable {
    /// The part that tells of new faults and of alarms.
    let news: Substring
    /// The part that tells of repairs.
    let ends: Substring
    /// The part after the repairs, which tells of faults that last.
    let lasting: Substring

    init(_ text: String) {
        let parts = text.split(separator: "fault ended: ", maxSplits: 1, omittingEmptySubsequences: false)
        news = parts[0]
        let rest = parts.dropFirst().first?.split(separator: "Still wrong: ", maxSplits: 1) ?? []
        ends = rest.first ?? ""
        lasting = rest.dropFirst().first ?? ""
    }

    /// `true` if the news has more faults than it names.
    var countsFaults: Bool { news.contains("FAULT: ") && news.contains(" more") }

    /// `true` if the text has this name as a whole word.
    static func names(_ name: String, in text: Substring) -> Bool {
        text.split { !$0.isLetter && !$0.isNumber && $0 != "-" }.contains(name[...])
    }
}
