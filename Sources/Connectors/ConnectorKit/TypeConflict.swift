import Model

extension NativeBatch.Item {
    /// The reason for a refusal by a database that has this series with another type.
    package func typeConflict(with stored: some StringProtocol, remedy: String) -> String {
        let kind =
            switch value {
            case .number: "a float"
            case .flag: "a boolean"
            case .text: "a string"
            }
        return "type conflict: \(series) is \(kind) here and \(stored) in the database; \(remedy)"
    }
}
