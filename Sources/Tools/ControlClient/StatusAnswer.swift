import Model

extension JSONValue {
    /// The warnings about shared brokers in a status document, a sentence each.
    package var brokerWarnings: [String] {
        (self["brokers"]?.elements ?? []).flatMap { $0["shared"]?["warnings"]?.elements ?? [] }.map(\.plain)
    }
}
