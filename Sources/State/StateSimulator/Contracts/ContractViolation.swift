/// A rule of ``ModelContract`` or ``StoreContract`` that is not kept.
public struct ContractViolation: Hashable, Sendable, CustomStringConvertible {
    /// The rule, as a sentence.
    public let rule: String
    /// What happened instead.
    public let detail: String

    /// Makes a violation.
    public init(rule: String, detail: String) {
        self.rule = rule
        self.detail = detail
    }

    /// Rule and detail in one line.
    public var description: String { "\(rule): \(detail)" }
}

/// Ends the check of one rule.
struct Mismatch: Error, CustomStringConvertible {
    let description: String
}

func require<Value: Equatable>(_ found: Value, is expected: Value, _ subject: String) throws {
    guard found != expected else { return }
    func text(_ value: Value) -> Substring { "\(value)".prefix(300) }
    throw Mismatch(description: "\(subject) is \(text(found)), not \(text(expected))")
}
