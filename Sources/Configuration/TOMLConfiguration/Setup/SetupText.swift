import Model
import Rules
import Settings

/// Why the set-up has changed nothing.
package struct SetupRefusal: Error, Equatable {
    package let message: String
    /// The key whose field shows the message; `nil` for the whole form.
    package let key: String?

    package init(_ message: String, at key: String? = nil) {
        self.message = message
        self.key = key
    }
}

/// The site file, as the set-up in the browser reads and edits it, one entry at a time.
///
/// Invariant: an edit changes exactly the requested keys of one entry, and keeps all comments. The result is parsed
/// again to prove that.
package struct SetupText: Sendable {
    package private(set) var text: String
    /// The names of the files that travel with it.
    private var fileNames: Set<String>
    /// The secrets that an edit has added, by their names.
    package private(set) var newFiles: [String: [UInt8]] = [:]

    private static let valueBytes: Int = 2048

    package init(_ text: String, fileNames: some Sequence<String>) {
        self.text = text
        self.fileNames = Set(fileNames)
    }

    /// Makes the first site file of a single board. The site takes the board's name, so that no topic, row or alarm is
    /// renamed.
    package init(namingSite name: String) { self.init("[site]\nname = \(TOMLText.quoted(name))\n", fileNames: []) }

    private var root: TOMLTable? { TOMLTable(Array(text.utf8)) }

    private static func tables(of entry: ElementName, in root: TOMLTable?) -> [TOMLTable] {
        root?[entry.section]?.item.tables.filter { $0.string("name") ?? $0.string("id") == entry.name } ?? []
    }

    // MARK: Reading

    /// The entries that have a form, with what may be shown of their values. A secret is an empty string.
    package var editableEntries: [ElementName: (form: SetupForm, values: [String: String])] {
        var entries: [ElementName: (form: SetupForm, values: [String: String])] = [:]
        for section in root?.entries ?? [] {
            let byName = Dictionary(grouping: section.item.tables) { $0.string("name") ?? $0.string("id") ?? "" }
            for (name, tables) in byName where tables.count == 1 {
                guard let form = SetupForm.fitting(tables[0], of: section.key) else { continue }
                entries[ElementName(section.key, name)] = (form, Self.shownValues(of: tables[0], in: form))
            }
        }
        return entries
    }

    private static func shownValues(of table: TOMLTable, in form: SetupForm) -> [String: String] {
        var values: [String: String] = [:]
        for (key, field, _) in form.fields where table[key.name] != nil {
            let text = table.text(of: key, in: field) ?? table.number(key.name).map(Self.text) ?? ""
            switch field.input {
            case .secret: values[key.name] = ""
            // A phone needs the topic to subscribe, but a query may have a login.
            case .url where form.id == "ntfy": values[key.name] = String(text.prefix { $0 != "?" })
            case .url: values[key.name] = Self.server(of: text)
            default: values[key.name] = text
            }
        }
        return values
    }

    private static func server(of url: String) -> String {
        Address.parts(url).map { "\($0.scheme)://\($0.authority.split(separator: "@").last ?? "")" } ?? ""
    }

    package static func text(of number: Double) -> String {
        String(decoding: Value.number(number).plainText, as: UTF8.self)
    }

    /// Returns the key of the entry that is on this line; `nil` if there is none.
    package func key(atLine line: Int, of entry: ElementName) -> String? {
        Self.tables(of: entry, in: root).first?.entries.first { $0.keyPosition.line == line }?.key
    }

    // MARK: Editing

    /// Adds an entry, or changes it.
    ///
    /// - Parameters:
    ///   - typed: The text of each field that is to change. An empty one removes its key.
    ///   - relay: The relay that a new device is made of.
    package mutating func save(_ name: String, in form: SetupForm, _ typed: [String: String], relay: HeardRelay? = nil)
        throws(SetupRefusal)
    {
        let entry = ElementName(form.section, name)
        let old = try editable(entry)
        if let old, SetupForm.fitting(old, of: form.section)?.id != form.id {
            throw SetupRefusal("\(entry) is of another kind: remove it, and add a new one")
        }
        var changes: [(key: String, value: String?)] = []
        if old == nil {
            guard form.section != "device" || relay?.id == name else {
                throw SetupRefusal("no such relay has been heard", at: form.nameKey)
            }
            let derived = HeardRelay.keys.compactMap { key in relay?.settings[key].map { (key, $0) }
            }
            let strings: [(String, String)] = [(form.nameKey, name)] + form.fixed.map { ($0.key, $0.value) } + derived
            changes = strings.map { ($0, TOMLText.quoted($1)) }
        }
        var edited = self
        changes += try edited.values(of: typed, for: entry, in: form, replacing: old)
        try edited.apply(changes, to: entry)
        if form.derived.contains("adjust_range") { try edited.includeLimitsInRange(of: entry, in: form) }
        self = edited
    }

    package mutating func remove(_ entry: ElementName) throws(SetupRefusal) {
        guard try editable(entry) != nil else { throw SetupRefusal("the site file has no \(entry)") }
        try apply(nil, to: entry)
    }

    /// Returns `nil` if the file has no such entry.
    private func editable(_ entry: ElementName) throws(SetupRefusal) -> TOMLTable? {
        let tables = Self.tables(of: entry, in: root)
        guard let table = tables.first else { return nil }
        guard tables.count == 1, SetupForm.fitting(table, of: entry.section) != nil else {
            throw SetupRefusal("\(entry) has settings that only sudo covey edit can change")
        }
        return table
    }

    /// Returns the typed values as TOML, and keeps the secrets among them.
    private mutating func values(
        of typed: [String: String], for entry: ElementName, in form: SetupForm, replacing old: TOMLTable?
    ) throws(SetupRefusal) -> [(key: String, value: String?)] {
        let fields = form.fields.filter { $0.key.name != form.nameKey }
        if let other = typed.keys.filter({ key in !fields.contains { $0.key.name == key } }).min() {
            throw SetupRefusal("this form has no field \(quoted(other))")
        }
        let hasNewDestination = typed["url"].map { $0 != old?.string("url") } ?? false
        var changes: [(key: String, value: String?)] = []
        for (declaration, field, need) in fields {
            let key = declaration.name
            guard let text = typed[key], !text.isEmpty else {
                let isKept = typed[key] == nil && old?[key] != nil
                if need == .required, !isKept { throw SetupRefusal("this is needed", at: key) }
                if isKept, field.input == .secret, hasNewDestination {
                    throw SetupRefusal("enter it again, as the address has changed", at: key)
                }
                if !isKept { changes.append((key, nil)) }
                continue
            }
            guard text.utf8.count <= Self.valueBytes else { throw SetupRefusal("this is too long", at: key) }
            switch field.input {
            case .number:
                guard let number = Threshold.number(in: text) else {
                    throw SetupRefusal("this must be a number without a unit, such as 16.5", at: key)
                }
                if number != old?.number(key) { changes.append((key, Self.text(of: number))) }
            case .secret: changes.append((key, TOMLText.quoted(try addSecret(text, of: entry, key: key))))
            default:
                let items = field.takesList(for: declaration) ? Self.items(in: text) : [text]
                let quoted = items.map(TOMLText.quoted)
                changes.append((key, quoted.count == 1 ? quoted[0] : TOMLText.array(quoted)))
            }
        }
        return changes
    }

    /// Splits a list at its commas and semicolons, except after bare words, as in `Sat,Sun 22:00-02:00`.
    private static func items(in text: String) -> [String] {
        var items: [String] = []
        for part in text.split(whereSeparator: ",;".contains) {
            let item = part.split(separator: " ").joined(separator: " ")
            if items.last?.allSatisfy({ $0.isLetter || ",-".contains($0) }) == true {
                items[items.count - 1] += "," + item
            } else if !item.isEmpty {
                items.append(item)
            }
        }
        return items
    }

    /// Returns the name of the new file. It is one that no entry has, so that no other secret is replaced.
    private mutating func addSecret(_ secret: String, of entry: ElementName, key: String) throws(SetupRefusal) -> String
    {
        guard !secret.utf8.contains(where: { $0 < 0x20 }) else { throw SetupRefusal("this must be one line", at: key) }
        let stem = Names.isPlain(entry.name) ? "\(entry.section)-\(entry.name)" : entry.section
        let ending = key.prefix { $0 != "_" }
        var name = "\(stem).\(ending)"
        for number in 2... {
            guard fileNames.contains(name) else { break }
            name = "\(stem)-\(number).\(ending)"
        }
        fileNames.insert(name)
        newFiles[name] = Array((secret + "\n").utf8)
        return name
    }

    /// Lets the everyday link move the limits of a control by twice their distance, in either direction.
    private mutating func includeLimitsInRange(of entry: ElementName, in form: SetupForm) throws(SetupRefusal) {
        guard let table = Self.tables(of: entry, in: root).first else { return }
        let limits = form.required.compactMap(table.number)
        guard let low = limits.min(), let high = limits.max() else { return }
        if case .array(let items) = table["adjust_range"]?.item.value, items.count == 2,
            items[0].number ?? high <= low, items[1].number ?? low >= high
        {
            return
        }
        let ends = [low - 2 * (high - low), high + 2 * (high - low)]
        let rounded: [Double] = [min((ends[0] * 1e6).rounded() / 1e6, low), max((ends[1] * 1e6).rounded() / 1e6, high)]
        try apply([("adjust_range", low == high ? nil : TOMLText.array(rounded.map(Self.text)))], to: entry)
    }

    /// - Parameter changes: The values as TOML. `nil` removes a key, or the whole entry.
    private mutating func apply(_ changes: [(key: String, value: String?)]?, to entry: ElementName) throws(SetupRefusal)
    {
        let unsafe = SetupRefusal("\(entry) is written in a way that only sudo covey edit can change")
        let before = root
        let old = Self.tables(of: entry, in: before).first
        var file = ConfigurationText(text)
        let position = old.flatMap { file.position(ofHeaderAt: $0.position.line) }
        guard old == nil || position != nil else { throw unsafe }
        var expected = old.map(Self.settings) ?? [:]
        if let changes {
            var table = position.map { file.tables[$0] } ?? ConfigurationText("[[\(entry.section)]]").tables[1]
            for (key, value) in changes {
                let parsed = value.flatMap { TOMLTable(Array("value = \($0)".utf8))?["value"]?.item }
                guard expected[key].map({ Array($0.utf8) }) != parsed.map({ Array(TOMLText.text(of: $0).utf8) }) else {
                    continue
                }
                expected[key] = parsed.map(TOMLText.text)
                if let value { table.set(key, to: value) } else { table.remove(key) }
            }
            if let position { file.tables[position] = table } else { file.insert([table], before: nil) }
        } else if let position {
            file.remove(at: position, keepsComments: true)
        }
        guard let after = TOMLTable(Array(file.text.utf8)),
            Self.tables(of: entry, in: after).map(Self.settings) == (changes == nil ? [] : [expected]),
            Self.settings(of: after, except: entry) == Self.settings(of: before, except: entry)
        else { throw unsafe }
        text = file.text
    }

    private static func settings(of table: TOMLTable) -> [String: String] {
        Dictionary(uniqueKeysWithValues: table.entries.map { ($0.key, TOMLText.text(of: $0.item)) })
    }

    /// Returns the tables of all other entries, by their sections.
    private static func settings(of root: TOMLTable?, except entry: ElementName) -> [String: [[String: String]]] {
        let own = tables(of: entry, in: root).map(\.position)
        let sections = (root?.entries ?? []).map { section in
            (section.key, section.item.tables.filter { !own.contains($0.position) }.map(settings))
        }
        return Dictionary(uniqueKeysWithValues: sections.filter { !$0.1.isEmpty })
    }
}
