import Settings

/// The contents of the configuration reference, which the Markdown page and the manual page both render.
struct ConfigurationOutline {
    /// The description of one key, in Markdown.
    struct Row: Equatable {
        let name: String
        let values: String
        let presence: String
        let help: String
        /// The keys of each table in its value.
        let members: [Row]
    }

    /// The keys of one group that a section or a connector accepts.
    struct Reference {
        let use: KeyGroup.Use
        var names: [String]

        /// - Parameter title: The group's title, which may be a link.
        func sentence(title: String) -> String {
            let list = names.map { "`\($0)`" }.joined(separator: ", ")
            return "Accepted \(title)\(use.condition.map { " (only \($0))" } ?? ""): \(list)."
        }
    }

    /// A heading and the text below it.
    struct Part {
        /// Markdown.
        let title: String
        let isSubsection: Bool
        let summary: String
        var example: String?
        var rows: [Row] = []
        var references: [Reference] = []
    }

    private(set) var parts: [Part] = []
    /// The last of ``parts``: one for each group, in the order of their first use.
    private(set) var groups: [Part] = []

    init(_ sections: [SectionDeclaration]) {
        for section in sections {
            let summary =
                section.summary + (section.limit.map { " A file can have up to \($0) of these entries." } ?? "")
            add(
                Part(
                    title: "`\(section.header)`", isSubsection: false,
                    summary: summary + Self.siteRemark(section.isAllowedInSite)),
                keys: section.table.keys, marksLocal: section.isAllowedInSite)
            for variant in section.table.variants {
                add(
                    Part(
                        title: "`\(variant.title)`", isSubsection: true,
                        summary: variant.summary + Self.siteRemark(variant.isAllowedInSite), example: variant.example),
                    keys: variant.keys, marksLocal: variant.isAllowedInSite)
            }
        }
        let summary =
            "Several sections and connectors share the following keys. Each of them lists above which ones it accepts."
        parts += [Part(title: "Shared keys", isSubsection: false, summary: summary)] + groups
    }

    /// - Parameter marksLocal: `true` if a site file may have the table, so that the keys which it may not have need a
    ///   remark.
    private mutating func add(_ part: Part, keys: [KeyDeclaration], marksLocal: Bool) {
        var part = part
        for key in keys where key.isListed {
            guard let use = key.sharing, share(key, use) else {
                part.rows.append(Self.row(key, condition: key.condition, marksLocal: marksLocal))
                continue
            }
            if let index = part.references.firstIndex(where: { $0.use == use }) {
                part.references[index].names.append(key.name)
            } else {
                part.references.append(Reference(use: use, names: [key.name]))
            }
        }
        parts.append(part)
    }

    /// Adds a key to its group. Returns `false` if the group describes it differently, for example with another
    /// default, so that the connector needs its own row.
    private mutating func share(_ key: KeyDeclaration, _ use: KeyGroup.Use) -> Bool {
        let row = Self.row(key, condition: key.condition == use.condition ? nil : key.condition, marksLocal: true)
        guard let index = groups.firstIndex(where: { $0.title == use.group.title }) else {
            groups.append(Part(title: use.group.title, isSubsection: true, summary: use.group.summary, rows: [row]))
            return true
        }
        if let listed = groups[index].rows.first(where: { $0.name == key.name }) { return listed == row }
        groups[index].rows.append(row)
        return true
    }

    private static func row(_ key: KeyDeclaration, condition: String?, marksLocal: Bool) -> Row {
        Row(
            name: key.name, values: key.form.text, presence: ManualText.presence(of: key),
            help: ManualText.help(key.help, condition: condition) + siteRemark(!marksLocal || key.isAllowedInSite),
            members: key.members.map { row($0, condition: $0.condition, marksLocal: false) })
    }

    private static func siteRemark(_ isAllowed: Bool) -> String { isAllowed ? "" : " Not allowed in a site file." }
}

/// Texts that all forms of the reference share, in Markdown.
enum ManualText {
    static let introduction: [String] = [
        "A gateway reads its configuration from a TOML file, usually `/etc/covey/covey.toml`. A site file has the same keys, except "
            + "where noted. `covey check FILE` reports errors, and `covey check --show FILE` prints the file with all defaults. "
            + "`sudo covey edit` checks and applies changes, and so does `systemctl reload covey` after another editor. "
            + "If the file has errors, the gateway keeps its current configuration.",
        "Durations and sizes are strings with a unit: `\"500 ms\"`, `\"5 min\"`, `\"7 d\"`, `\"64 MiB\"`. A name consists of letters, digits, "
            + "`-`, `_` and `.`. Relative paths start at the folder of the configuration file. A secret file holds a password or a token "
            + "on its first line. Give secret files and private keys the mode 640 and the group `covey`.",
    ]

    static let required: String = "required"

    static func presence(of key: KeyDeclaration) -> String {
        switch key.presence {
        case .required: required
        case .defaulted(let value): "`\(value)`"
        case .optional(let meaning): meaning
        }
    }

    static func help(_ help: String, condition: String?) -> String { help + (condition.map { " Only \($0)." } ?? "") }
}
