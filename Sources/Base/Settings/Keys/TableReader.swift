/// Reads one table. The call that reads a key is also its only declaration:
///
///     timeout = table.value("timeout", .duration(Bounds.timeout), default: .seconds(30), "Limit for one request.")
///
/// The same code serves three purposes, see ``Purpose``. For the manual it runs on an empty table. So it must read all
/// its keys before it returns, and use ``when(_:_:_:)`` for those that depend on other keys.
///
/// A site file may have only the keys that are read with `inSite: true`. See ``KeyDeclaration/isAllowedInSite``.
///
/// A fault does not end the reading: the default takes the value's place, so that one run reports all faults.
package final class TableReader {
    enum Purpose {
        case reading
        /// Also collects the value in effect of each key, for `covey check --show`, and its disclosure.
        case describing
        /// Collects the declarations of all keys.
        case declaring
    }

    package let table: TOMLTable
    /// The name of the table in messages: `[gateway]`, `[[device]] "door"`.
    package let title: String
    package let findings: Findings
    /// The folder of the configuration file. Relative paths are relative to it.
    package let folder: String
    /// The whole file, for keys that name other sections.
    package let document: DocumentReader
    let purpose: Purpose
    var known: [String] = []
    /// The keys that were read, and that a site file may have.
    var siteKeys: [String] = []
    var hints: [String: String] = [:]
    /// `nil` if the table has no variants, or if its variant is missing or invalid.
    var variant: String?
    var declaration = TableDeclaration()
    /// One for each key, as TOML or as a comment.
    var lines: [String] = []
    private var condition: String?
    private var sharing: KeyGroup.Use?

    init(_ table: TOMLTable, title: String, in document: DocumentReader) {
        self.table = table
        self.title = title
        self.document = document
        findings = document.findings
        folder = document.folder
        purpose = document.purpose
    }

    // MARK: Keys

    /// A key with a default.
    ///
    /// - Parameter shown: The default in words, if it depends on other keys or on the machine.
    package func value<Value>(
        _ key: String, _ type: ValueType<Value>, default fallback: Value, shown: String? = nil, inSite: Bool = false,
        field: FormField? = nil, _ help: String
    ) -> Value {
        declare(
            key, type, shown.map { .optional($0) } ?? .defaulted(type.write?(fallback) ?? ""), inSite: inSite,
            field: field, help)
        let value = read(key, type) ?? fallback
        describe(key, type, value, else: "not set")
        return value
    }

    /// A key without a default. Returns `nil` if it is missing or invalid.
    ///
    /// - Parameter unset: What holds without the key.
    package func optional<Value>(
        _ key: String, _ type: ValueType<Value>, unset: String = "none", inSite: Bool = false, field: FormField? = nil,
        _ help: String
    )
        -> Value?
    {
        declare(key, type, .optional(unset), inSite: inSite, field: field, help)
        let value = read(key, type)
        describe(key, type, value, else: unset == "none" ? "not set" : unset)
        return value
    }

    /// A key that must be there. Returns `nil` if it is missing or invalid.
    ///
    /// - Parameter example: A value as TOML, for the message about the missing key.
    package func required<Value>(
        _ key: String, _ type: ValueType<Value>, example: String, inSite: Bool = false, field: FormField? = nil,
        _ help: String
    ) -> Value? {
        declare(key, type, .required, inSite: inSite, field: field, help)
        if !has(key) { reportMissing(key, example: "\(key) = \(example)") }
        let value = read(key, type)
        describe(key, type, value, else: "not set")
        return value
    }

    /// Gives `covey check --show` the value in effect of a key that was read, if that follows from other keys.
    package func show(_ key: String, _ toml: @autoclosure () -> String?) {
        guard purpose == .describing, let text = toml(),
            let line = lines.lastIndex(where: { $0.hasPrefix("\(key) = ") || $0.hasPrefix("# \(key): ") })
        else { return }
        lines[line] = "\(key) = \(text)"
    }

    /// Reads keys that apply only in some cases. Returns `nil` if they do not apply.
    ///
    /// - Parameter description: The case in words, such as `with mode = "output"`.
    @discardableResult
    package func when<Result>(_ applies: Bool, _ description: String, _ body: () -> Result?) -> Result? {
        guard purpose == .declaring else { return applies ? body() : nil }
        let outer = exchange(&condition, with: description)
        defer { condition = outer }
        _ = body()
        return nil
    }

    /// Reads keys that several connectors share, so that the manual describes them only once.
    package func shared<Result>(_ group: KeyGroup, _ body: () -> Result) -> Result {
        let outer = exchange(&sharing, with: KeyGroup.Use(group: group, condition: condition))
        defer { sharing = outer }
        return body()
    }

    /// Leaves a key out of the manual, because shared code has declared it but this connector cannot use it. This does
    /// not change which files the program and the schema accept.
    package func unlist(_ key: String) {
        for index in declaration.keys.indices where declaration.keys[index].name == key {
            declaration.keys[index].isListed = false
        }
    }

    /// Reads each table in the table `key`, in the order of the file.
    package func tables<Part>(
        _ key: String, example: String, isRequired: Bool = false, inSite: Bool = false, _ help: String,
        _ body: (_ name: String, TableReader) -> Part?
    ) -> [Part] {
        let form = ValueForm("table of tables", .table(.anything), disclosure: .members)
        let type = ValueType<[TOMLTable.Entry]>(form) { item in
            guard case .table(let table) = item.value, (1...Bounds.metrics).contains(table.entries.count) else {
                throw InvalidValue("must contain 1 to \(Bounds.metrics) tables", suggestion: "for example \(example)")
            }
            return table.entries
        }
        declare(key, type, isRequired ? .required : .optional("none"), inSite: inSite, help)
        if purpose == .declaring {
            declaration.keys[declaration.keys.count - 1].members = Self.declaration { body("name", $0) }.keys
        }
        if isRequired, !has(key) { reportMissing(key, example: example) }
        var described: [(key: String, value: String)] = []
        let parts = (read(key, type) ?? []).compactMap { entry -> Part? in
            let title = "\(quoted(entry.key)) of `\(key)`"
            guard case .table(let table) = entry.item.value else {
                findings.addError(
                    at: entry.item.position, "\(title) must be a table, not \(entry.item.description)",
                    suggestion: "for example \(example)")
                return nil
            }
            let inner = TableReader(table, title: title, in: document)
            for member in table.entries {
                guard case .table = member.item.value else { continue }
                inner.hints[member.key] = "quote names with dots: \(key).\(quoted(entry.key + "." + member.key))"
            }
            let part = inner.run { body(entry.key, $0) }
            described.append(
                (entry.key, "{ " + inner.lines.filter { !$0.hasPrefix("#") }.joined(separator: ", ") + " }"))
            return part
        }
        if purpose == .describing, !described.isEmpty { lines.append("\(key) = \(TOMLText.table(described))") }
        return parts
    }

    private func read<Value>(_ key: String, _ type: ValueType<Value>) -> Value? {
        known.append(key)
        guard let entry = table[key], !findings.repairedLines.contains(entry.keyPosition.line) else { return nil }
        do {
            let value = try type.read(entry.item, key, self)
            if purpose == .describing { findings.disclosures[entry.keyPosition] = type.form().disclosure }
            return value
        } catch {
            let fault = error as? InvalidValue ?? InvalidValue("is invalid: \(error)")
            findings.addError(
                at: fault.position ?? entry.item.position, "`\(key)` \(fault.message)", suggestion: fault.suggestion)
            return nil
        }
    }

    private func declare<Value>(
        _ key: String, _ type: ValueType<Value>, _ presence: @autoclosure () -> KeyDeclaration.Presence, inSite: Bool,
        field: FormField? = nil, _ help: String
    ) {
        if inSite { siteKeys.append(key) }
        guard purpose == .declaring else { return }
        declaration.keys.append(
            KeyDeclaration(
                name: key, form: type.form(), presence: presence(), help: help, condition: condition,
                isAllowedInSite: inSite, field: field, sharing: sharing))
    }

    private func describe<Value>(_ key: String, _ type: ValueType<Value>, _ value: Value?, else unset: String) {
        guard purpose == .describing else { return }
        let text = value.flatMap { type.write?($0) ?? table[key].map { TOMLText.text(of: $0.item) } }
        lines.append(text.map { "\(key) = \($0)" } ?? "# \(key): \(unset)")
    }
}
