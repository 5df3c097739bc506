/// Another spelling of a key, or of one of its values. It is replaced before the section is read, so all other code
/// sees only the documented spelling. The JSON schema accepts it, and the manual does not list it.
package enum Alias: Sendable {
    case key(String, for: String)
    case value(String, for: String, ofKey: String)
}

extension [Alias] {
    /// The documented spelling of a key, and then its aliases.
    package func spellings(ofKey key: String) -> [String] {
        [key] + compactMap { if case .key(let alias, key) = $0 { alias } else { nil } }
    }

    /// The documented spelling of a value, and then its aliases.
    package func spellings(ofValue value: String, key: String) -> [String] {
        [value] + compactMap { if case .value(let alias, value, key) = $0 { alias } else { nil } }
    }

    /// A section's table, or array of tables, with the documented spellings.
    func resolved(in item: TOMLItem, _ findings: Findings) -> TOMLItem {
        switch item.value {
        case .array(let items):
            return TOMLItem(value: .array(items.map { resolved(in: $0, findings) }), position: item.position)
        case .table(let table):
            let entries = table.entries.compactMap { resolved($0, of: table, findings) }
            return TOMLItem(
                value: .table(TOMLTable(position: table.position, entries: entries)), position: item.position)
        default:
            return item
        }
    }

    /// `nil` for an alias of a key that the table also has.
    private func resolved(_ entry: TOMLTable.Entry, of table: TOMLTable, _ findings: Findings) -> TOMLTable.Entry? {
        for alias in self {
            switch (alias, entry.item.value) {
            case (.key(entry.key, let key), _):
                guard table[key] == nil else {
                    findings.addError(
                        at: entry.keyPosition, "`\(entry.key)` is another spelling of `\(key)`, which is already set",
                        suggestion: "keep only `\(key)`")
                    return nil
                }
                return TOMLTable.Entry(key: key, keyPosition: entry.keyPosition, item: entry.item)
            case (.value(let spelling, let value, entry.key), .string(let given)) where given == spelling:
                let item = TOMLItem(value: .string(value), position: entry.item.position)
                return TOMLTable.Entry(key: entry.key, keyPosition: entry.keyPosition, item: item)
            default:
                continue
            }
        }
        return entry
    }
}
