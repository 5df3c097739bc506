extension TableReader {
    /// Reads each table in the table `key`, in the order of the file.
    func tables<Part>(_ key: String, example: String, _ read: (_ name: String, TableReader) -> Part?) -> [Part] {
        let entries = value(key) { (item) throws(InvalidValue) in
            guard case .table(let table) = item.value, (1...Bounds.paths).contains(table.entries.count) else {
                throw InvalidValue("must contain 1 to \(Bounds.paths) tables", suggestion: "for example \(example)")
            }
            return table.entries
        }
        return (entries?.value ?? []).compactMap { entry in
            let title = "\(quoted(entry.key)) of `\(key)`"
            guard case .table(let table) = entry.item.value else {
                findings.fault(
                    at: entry.item.position, "\(title) must be a table, not \(entry.item.description)",
                    suggestion: "for example \(example)")
                return nil
            }
            let reader = TableReader(table, title: title, findings: findings, folder: folder)
            var hints: [String: String] = [:]
            for inner in table.entries {
                guard case .table = inner.item.value else { continue }
                hints[inner.key] = "quote names with dots: \(key).\(quoted(entry.key + "." + inner.key))"
            }
            defer { reader.finish(hints: hints) }
            return read(entry.key, reader)
        }
    }
}
