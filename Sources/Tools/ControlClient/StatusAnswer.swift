package import Model

extension JSONValue {
    /// The conditions in an answer of `/v1/status`. For a daemon of an earlier version, they are made from its other members.
    package var conditions: [Condition] {
        if let list = self["conditions"] { return list.elements.compactMap(Condition.init) }
        func make(_ severity: Condition.Severity, _ text: String) -> Condition? {
            let members = ["code": "unknown", "severity": severity.rawValue, "text": text]
            return Condition(.object(members.map { Member(name: $0.key, value: .text($0.value)) }))
        }
        let reasons = (self["reasons"]?.elements ?? []).map(\.plain)
        var warnings = (self["alarms"]?.elements ?? []).map { "alarm \($0.text("name")), on \($0.text("gateway"))" }
        warnings += (self["brokers"]?.elements ?? []).flatMap { $0["shared"]?["warnings"]?.elements ?? [] }.map(\.plain)
        if let lost = self["ring"]?["lost"]?.integer, lost > 0 {
            warnings.append("\(lost) reading\(lost == 1 ? "" : "s") of the ring cannot be read any more")
        }
        return reasons.compactMap { make(text("health") == "failed" ? .failed : .degraded, $0) }
            + warnings.compactMap { make(.warning, $0) }
    }
}
