package import Model

/// The values that the senders of a format send only when they change. They stay current while their device is heard.
package struct SentOnChange: Hashable, Sendable {
    /// For formats that report by exception.
    package static let all = SentOnChange(["*"])
    /// For formats that repeat measurements, but not states.
    package static let flags = SentOnChange([], includesFlags: true)

    private let metrics: [Glob]
    private let includesFlags: Bool

    package init(_ metrics: [String], includesFlags: Bool = false) {
        self.metrics = metrics.map { Glob($0) }
        self.includesFlags = includesFlags
    }

    package func includes(_ metric: String, _ value: Value) -> Bool {
        if case .flag = value, includesFlags { return true }
        return metrics.contains { $0.matches(metric) }
    }
}

/// What the decoders and the `rules` of one device have declared to be sent on change. A rule outranks a decoder.
package struct ChangeDeclarations: Hashable, Sendable {
    /// A device has few elements and decoders.
    private static let limit = 64

    private var decoders: [SentOnChange] = []
    private var rules: [ValueRule] = []

    var isEmpty: Bool { decoders.isEmpty && !rules.contains { $0.isSentOnChange == true } }

    mutating func add(_ declared: SentOnChange?, rules new: [ValueRule]) {
        if let declared, !decoders.contains(declared), decoders.count < Self.limit { decoders.append(declared) }
        for rule in new where rule.isSentOnChange != nil || rule.rename != nil {
            guard !rules.contains(where: { $0.pattern == rule.pattern }), rules.count < Self.limit else { continue }
            rules.append(rule)
        }
    }

    /// - Parameter metric: Its stored name.
    package func includes(_ metric: String, _ value: Value) -> Bool {
        let renaming = rules.first { $0.rename == metric }
        if let declared = (renaming ?? rules.rule(for: metric))?.isSentOnChange { return declared }
        return decoders.contains { $0.includes(renaming?.pattern.pattern ?? metric, value) }
    }

    /// The name that the decoder has given to a stored metric.
    func decodedName(of metric: String) -> String { rules.first { $0.rename == metric }?.pattern.pattern ?? metric }
}
