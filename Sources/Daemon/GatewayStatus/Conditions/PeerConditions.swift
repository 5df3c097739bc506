// Pure.
import Model

/// Decides which conditions gateways tell each other, and how those of others are shown.
enum PeerConditions {
    private static let limit = 32
    /// Each gateway finds these by itself.
    private static let unpublished = Set(
        [ConditionKind.alarmActive, .peerMissing, .peerNotDurable, .copiesMissing, .nameAmbiguous, .messagesDoubled]
            .map(\.code))

    /// Their texts and remedies name the gateways.
    private static let naming = Set([ConditionKind.configurationDiffers, .polledTwice].map(\.code))

    static func published(_ conditions: [Condition]) -> [Condition] {
        conditions.filter { $0.peer == nil && !unpublished.contains($0.code) }
    }

    /// Adds those of other gateways as warnings, since the health describes this gateway alone. A fault of another
    /// gateway comes before the warnings of this one. Gateways with one configuration have the same warnings, which are
    /// shown once.
    static func merge(_ reported: [Condition], into own: [Condition]) -> [Condition] {
        var known = Set(own.map { [$0.code, $0.text] })
        let sorted = Condition.Severity.allCases.reversed().flatMap { severity in
            reported.filter { $0.severity == severity }
        }
        let news = sorted.filter { condition in
            // While a list changes, one of its entries may be in two places.
            let scope = condition.severity == .warning ? [] : [condition.peer ?? ""]
            return known.insert([condition.code, condition.text] + scope).inserted
        }
        var shown = news.prefix(limit).map(asWarning)
        if let next = news.dropFirst(limit).first {
            var rest = Condition(
                code: next.code, severity: .warning, subject: "(others)",
                text: "other gateways have \(news.count - limit) more conditions", remedy: "run covey doctor on them",
                since: next.since)
            rest.peer = "(others)"
            shown.append(rest)
        }
        let faults = min(limit, news.count { $0.severity > .warning })
        var all = own.filter { $0.severity > .warning }
        all += shown.prefix(faults)
        all += own.filter { $0.severity == .warning }
        return all + shown.dropFirst(faults)
    }

    private static func asWarning(_ condition: Condition) -> Condition {
        if naming.contains(condition.code), condition.severity == .warning { return condition }
        let peer = condition.peer ?? ""
        let state =
            switch condition.severity {
            case .warning: ""
            case .degraded: " is degraded"
            case .failed: " has failed"
            }
        var warning = Condition(
            code: condition.code, severity: .warning, subject: condition.subject,
            text: "gateway \(peer)\(state): \(condition.text)", remedy: "on \(peer): \(condition.remedy)",
            since: condition.since)
        warning.peer = peer
        return warning
    }
}
