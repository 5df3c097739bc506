import Model

/// A name that an entry uses, and that neither of the gateway's files has so far.
package struct MissingName: Hashable, Sendable {
    package let section: String
    /// Empty if the key is omitted, and there is no single entry that it could mean.
    package let name: String
    /// The title of the entry.
    package let user: String
    package let fault: Diagnostic
}

extension TableReader {
    /// Reports a name that this file lacks, unless the gateway's other file has it. That is an error only if there can
    /// be no other file. Otherwise the reader of both decides, as each file must stay usable when the other changes.
    package func requireInOtherFile(_ name: String, of section: String, key: String, suggestion: String? = nil) {
        guard document.otherNames?[section]?.contains(name) != true else { return }
        let place = has(key) ? valuePosition(key) : position
        let message =
            has(key) ? "`\(key)` names no [[\(section)]] of this gateway: \(quoted(name))" : "\(title) needs `\(key)`"
        guard document.otherNames != nil else { return findings.addError(at: place, message, suggestion: suggestion) }
        let fault = Diagnostic(at: place, message, suggestion: suggestion)
        document.missingNames.append(MissingName(section: section, name: name, user: title, fault: fault))
    }
}
