/// A value and the position of its table, for later checks.
package struct Located<Value> {
    package var value: Value
    package let position: TextPosition

    package init(_ value: Value, at position: TextPosition) {
        self.value = value
        self.position = position
    }
}

/// Reads the sections of one file. As with keys, the call that reads a section also declares it.
package final class DocumentReader {
    package let findings: Findings
    /// The folder of the file.
    package let folder: String
    /// Names that count as those of a repeated section although the file has no such table, by section.
    package var impliedNames: [String: [String]] = [:]
    /// The names in the gateway's other file by section, as far as they are known; `nil` if it can have no other file.
    package var otherNames: [String: [String]]?
    package internal(set) var missingNames: [MissingName] = []
    let purpose: TableReader.Purpose
    package private(set) var root: TOMLTable
    private var aliases: [String: [Alias]] = [:]
    /// `false` if parts of the text could not be parsed, so that sections may be missing.
    private let isWhole: Bool
    private(set) var declarations: [SectionDeclaration] = []
    /// The sections with all values in effect, as TOML.
    private(set) var descriptions: [String] = []

    init(
        _ root: TOMLTable, purpose: TableReader.Purpose, findings: Findings = Findings(files: .none),
        folder: String = "/", isWhole: Bool = true
    ) {
        self.root = root
        self.purpose = purpose
        self.findings = findings
        self.folder = folder
        self.isWhole = isWhole
    }

    /// Declares the aliases of each section, and replaces them. Call it once, before any of these sections is read, as
    /// sections refer to each other.
    package func resolve(_ aliases: [String: [Alias]]) {
        self.aliases = aliases
        let sections = root.entries.map { section in
            let item = aliases[section.key]?.resolved(in: section.item, findings) ?? section.item
            return TOMLTable.Entry(key: section.key, keyPosition: section.keyPosition, item: item)
        }
        root = TOMLTable(position: root.position, entries: sections)
    }

    package func has(_ section: String) -> Bool { root[section] != nil }

    /// A section that occurs once at most. If it is missing, an empty one is read.
    package func section<Part>(_ name: String, inSite: Bool = false, _ summary: String, _ body: (TableReader) -> Part)
        -> Part
    {
        declare(name, limit: nil, inSite: inSite, summary, body)
        var table = TOMLTable.empty
        if let entry = root[name] {
            if case .table(let found) = entry.item.value {
                table = found
            } else if !findings.repairedLines.contains(entry.keyPosition.line) {
                findings.addError(
                    at: entry.keyPosition, "`\(name)` is a section of its own, not \(entry.item.description)",
                    suggestion: "write [\(name)]")
            }
        }
        return read(table, header: "[\(name)]", title: "[\(name)]", body)
    }

    /// A section that occurs once at most. Returns `nil` if it is missing.
    package func optionalSection<Part>(
        _ name: String, inSite: Bool = false, _ summary: String, _ body: (TableReader) -> Part?
    ) -> Part? {
        if has(name) { return section(name, inSite: inSite, summary, body) }
        declare(name, limit: nil, inSite: inSite, summary, body)
        return nil
    }

    /// A section that may repeat. Returns those that could be read.
    ///
    /// - Parameters:
    ///   - key: The key that names each of them.
    ///   - mayRepeat: Returns `true` if two tables may have the same name.
    package func sections<Part>(
        _ name: String, by key: String = "name", limit: Int, inSite: Bool = false, _ summary: String,
        mayRepeat: (TOMLTable, TOMLTable) -> Bool = { _, _ in false }, _ body: (TableReader) -> Part?
    ) -> [Located<Part>] {
        declare(name, limit: limit, inSite: inSite, summary, body)
        let tables = tables(of: name)
        if tables.count > limit {
            findings.addError(
                at: tables[limit].position, "there may be at most \(limit) [[\(name)]], not \(tables.count)")
        }
        reportDuplicates(of: key, in: tables, section: name, except: mayRepeat)
        return tables.prefix(limit).compactMap { table in
            var title = "[[\(name)]]"
            if case .string(let text) = table[key]?.item.value, !text.isEmpty { title += " " + quoted(text) }
            return read(table, header: "[[\(name)]]", title: title, body).map {
                Located($0, at: table.position)
            }
        }
    }

    /// The names of a repeated section, also of those with faults.
    ///
    /// - Returns: `isComplete` is `false` if a name could not be read. Then an unknown name proves nothing.
    package func names(of section: String) -> (names: [String], isComplete: Bool) {
        let tables = root[section]?.item.tables ?? []
        let names = tables.compactMap { if case .string(let name) = $0["name"]?.item.value { name } else { nil } }
        return (names + (impliedNames[section] ?? []), isWhole && names.count == tables.count)
    }

    private func declare<Part>(
        _ name: String, limit: Int?, inSite: Bool, _ summary: String, _ body: (TableReader) -> Part
    ) {
        let table = purpose == .declaring ? TableReader.declaration(body) : TableDeclaration()
        declarations.append(
            SectionDeclaration(
                name: name, limit: limit, summary: summary, isAllowedInSite: inSite, table: table,
                aliases: aliases[name] ?? []))
    }

    private func read<Part>(_ table: TOMLTable, header: String, title: String, _ body: (TableReader) -> Part) -> Part {
        let reader = TableReader(table, title: title, in: self)
        let part = reader.run(body)
        if reader.isForSite { reader.rejectLocalKeys() }
        if purpose == .describing { descriptions.append(([header] + reader.lines).map { $0 + "\n" }.joined()) }
        return part
    }

    private func tables(of name: String) -> [TOMLTable] {
        guard let entry = root[name] else { return [] }
        switch entry.item.value {
        case .array(let items):
            return items.compactMap { item in
                if case .table(let table) = item.value { return table }
                findings.addError(
                    at: item.position, "`\(name)` contains \(item.description)", suggestion: "write [[\(name)]]")
                return nil
            }
        case .table(let table):
            findings.addError(
                at: entry.keyPosition, "[\(name)] needs two brackets",
                suggestion: "write [[\(name)]]: there may be several")
            return [table]
        default:
            guard !findings.repairedLines.contains(entry.keyPosition.line) else { return [] }
            findings.addError(
                at: entry.keyPosition, "`\(name)` is a section, not \(entry.item.description)",
                suggestion: "write [[\(name)]]")
            return []
        }
    }

    private func reportDuplicates(
        of key: String, in tables: [TOMLTable], section: String, except mayRepeat: (TOMLTable, TOMLTable) -> Bool
    ) {
        var first: [String: TOMLTable] = [:]
        for table in tables {
            guard let item = table[key]?.item, case .string(let name) = item.value else { continue }
            guard let other = first[name] else {
                first[name] = table
                continue
            }
            if mayRepeat(other, table) { continue }
            findings.addError(
                at: item.position, "two [[\(section)]] have the \(key) \(quoted(name))",
                suggestion: "the first is on line \(other[key]?.item.position.line ?? other.position.line)")
        }
    }

    /// Reports those of the sections that this site file has.
    package func rejectSections(_ sections: [SectionDeclaration]) {
        for entry in root.entries where sections.contains(where: { $0.name == entry.key }) {
            findings.rejectInSite("[\(entry.key)]", at: entry.keyPosition)
        }
    }

    /// Call it after all sections are read.
    func reportUnknownSections() {
        let sections = declarations.filter { $0.limit == nil } + declarations.filter { $0.limit != nil }
        let names = sections.map(\.name)
        for entry in root.entries where !names.contains(entry.key) {
            if findings.repairedLines.contains(entry.keyPosition.line) || findings.hasError(at: entry.keyPosition) {
                continue
            }
            let isSection =
                switch entry.item.value {
                case .table: true
                case .array(let items): items.contains { if case .table = $0.value { true } else { false } }
                default: false
                }
            guard isSection else {
                findings.addError(
                    at: entry.keyPosition, "key `\(entry.key)` is before the first section",
                    suggestion: "every key belongs to a section such as \(sections[0].header)")
                continue
            }
            let near = Suggestion.nearest(to: entry.key, among: names)
            findings.addError(
                at: entry.keyPosition, "unknown section `\(entry.key)`",
                suggestion: sections.first { $0.name == near }.map { "did you mean \($0.header)?" }
                    ?? "known: " + sections.map(\.header).joined(separator: ", "))
        }
    }
}
