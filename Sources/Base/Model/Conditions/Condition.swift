/// Something that needs attention. `covey status`, `covey doctor`, the page and the metrics all show one list of these.
package struct Condition: Hashable, Sendable {
    /// Raw values are the words of the API. The worst severity of a gateway's conditions decides its health.
    package enum Severity: String, Comparable, CaseIterable, Sendable {
        /// The gateway stays `ok`.
        case warning
        case degraded
        case failed

        package static func < (left: Severity, right: Severity) -> Bool {
            allCases.firstIndex(of: left) ?? 0 < allCases.firstIndex(of: right) ?? 0
        }
    }

    package let code: String
    package var severity: Severity
    /// The name of the broker, device, upload or gateway that it concerns; empty for the gateway as a whole.
    package let subject: String
    /// What has happened, as one line.
    package var text: String
    /// Replaces ``text`` on the Unix socket only, as it may quote a secret. Peers and notifiers never get it.
    package var ownerText: String?
    /// What to do, as one line.
    package var remedy: String
    /// When it began; `nil` until that is known.
    package var since: UnixTime?
    /// The name of the other gateway that has reported it; `nil` for a condition of this one.
    package var peer: String?
    /// What has failed, as one line. All conditions with one cause have the same line, which may be the text of one of
    /// them. `nil` for a condition that stands alone.
    package var cause: String?

    package init(
        _ kind: ConditionKind, _ subject: String = "", _ text: String, remedy: String? = nil, since: UnixTime? = nil
    ) {
        code = kind.code
        severity = kind.severity
        self.subject = subject
        self.text = text
        self.remedy = remedy ?? kind.remedy
        self.since = since
    }

    /// A condition whose kind may be of a later version.
    package init(code: String, severity: Severity, subject: String, text: String, remedy: String, since: UnixTime?) {
        self.code = code
        self.severity = severity
        self.subject = subject
        self.text = text
        self.remedy = remedy
        self.since = since
    }
}

extension Collection {
    /// A condition for each of the first few elements, and one that counts the others. Thousands of devices may have
    /// the same fault.
    package func conditions(
        _ kind: ConditionKind, limit: Int = 5, others: (Int) -> String, each: (Element) -> Condition
    ) -> [Condition] {
        // A single further one takes the same room as its count would.
        guard count > limit + 1 else { return map(each) }
        return prefix(limit).map(each) + [Condition(kind, Condition.others, others(count - limit))]
    }
}

/// A cause and what follows from it, as people read them.
package struct ConditionGroup: Sendable {
    /// Its severity is the worst of the group.
    package let cause: Condition
    package let consequences: [Condition]
}

extension [Condition] {
    /// Each group has the place of its first condition.
    package var groups: [ConditionGroup] {
        var seen: Set<String> = []
        return compactMap { first in
            guard let text = first.cause else { return ConditionGroup(cause: first, consequences: []) }
            guard seen.insert(text).inserted else { return nil }
            let members = filter { $0.cause == text }
            let lead = members.first { $0.text == text } ?? first
            let cause = Condition(
                code: lead.code, severity: members.map(\.severity).max() ?? lead.severity, subject: lead.subject,
                text: text, remedy: lead.remedy, since: members.compactMap(\.since).min())
            return ConditionGroup(cause: cause, consequences: members.filter { $0.text != text })
        }
    }

    /// What follows the health in the first line of a status: ` (2 warnings)`. Empty without warnings.
    package var warningCount: String {
        let count = count { $0.severity == .warning }
        return count == 0 ? "" : " (\(count) warning\(count == 1 ? "" : "s"))"
    }
}

extension Condition {
    /// The subject of the condition that counts those which are not listed.
    package static let others = "(others)"
}
