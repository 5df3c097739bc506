/// One kind of a section, with keys of its own.
package struct Variant<Value> {
    let name: String
    let summary: String
    let example: String
    let isAllowedInSite: Bool
    let read: (TableReader) -> Value?

    package init(name: String, summary: String, example: String, inSite: Bool, read: @escaping (TableReader) -> Value?)
    {
        self.name = name
        self.summary = summary
        self.example = example
        isAllowedInSite = inSite
        self.read = read
    }
}

extension TableReader {
    /// Reads the variant that the value of `key` names. Returns `nil` if that is missing, or cannot be used.
    ///
    /// - Parameter corrections: See ``ValueType/correcting(_:)``.
    package func select<Value>(
        _ key: String, among variants: [Variant<Value>], corrections: [String: String] = [:], _ help: String
    ) -> Value? {
        let type = ValueType.choice(variants, name: \.name).correcting(corrections)
        let chosen = required(key, type, example: TOMLText.quoted(variants[0].name), inSite: true, help)
        return read(chosen, among: variants, selector: key)
    }

    /// Reads the variant with this name, which other keys imply.
    package func select<Value>(named name: String, among variants: [Variant<Value>]) -> Value? {
        read(variants.first { $0.name == name }, among: variants, selector: nil)
    }

    private func read<Value>(_ chosen: Variant<Value>?, among variants: [Variant<Value>], selector: String?) -> Value? {
        guard purpose == .declaring else {
            if let chosen, isForSite, !chosen.isAllowedInSite {
                let setting = selector.map { "\($0) = \(quoted(chosen.name))" } ?? chosen.name
                findings.rejectInSite(setting, at: selector.map(valuePosition) ?? position)
                return nil
            }
            variant = chosen?.name
            return chosen?.read(self)
        }
        declaration.variants = variants.map {
            VariantDeclaration(
                name: $0.name, selector: selector, summary: $0.summary, example: $0.example,
                isAllowedInSite: $0.isAllowedInSite, keys: Self.declaration($0.read).keys)
        }
        return nil
    }
}
