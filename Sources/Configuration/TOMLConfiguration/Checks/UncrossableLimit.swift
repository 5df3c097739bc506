package import Model
package import Rules

/// A limit that a boolean never crosses. Its values count as 0 and 1, and a value that equals a limit is within it.
package struct UncrossableLimit: Sendable {
    /// The rule, such as `control drain`.
    package let subject: String
    package let text: String
    package let remedy: String

    fileprivate init(_ subject: String, never action: String, with series: Series, remedy: String) {
        self.subject = subject
        text = "\(subject) never \(action) by its limits, as \(series) is only 0 or 1"
        self.remedy = remedy
    }
}

extension ControlRule {
    /// Returns `nil` if a boolean switches the relay both on and off, or if a limit is in a bucket.
    package func uncrossableLimit(withBoolean series: Series) -> UncrossableLimit? {
        guard let limits, case .number(let on) = limits.on, case .number(let off) = limits.off else { return nil }
        let starts = limits.raisesValue ? on > 0 : on < 1
        let stops = limits.raisesValue ? off < 1 : off > 0
        guard !starts || !stops else { return nil }
        return UncrossableLimit(
            "control \(name)", never: starts ? "switches off" : "switches on", with: series,
            remedy: "write on_when = \"\(!limits.raisesValue)\" in place of the limits")
    }
}

extension AlarmRule {
    /// Returns `nil` if a boolean both begins and ends the alarm, or if the alarm compares no single value with a fixed
    /// limit.
    package func uncrossableLimit(withBoolean series: Series) -> UncrossableLimit? {
        guard hasThreshold, limitKeys.isEmpty, window == nil else { return nil }
        let begins = isViolated(by: 0, isActive: false) || isViolated(by: 1, isActive: false)
        let ends = !isViolated(by: 0, isActive: true) || !isViolated(by: 1, isActive: true)
        guard !begins || !ends else { return nil }
        return UncrossableLimit(
            "alarm \(name)", never: begins ? "ends" : "begins", with: series,
            remedy: #"write is = "true" or is = "false" in place of the limits"#)
    }
}
