package import Settings

/// `Documentation/Reference/Configuration.md`.
package func configurationPage(_ sections: [SectionDeclaration]) -> String {
    var parts = [
        "# Configuration",
        "<!-- Made by `covey reference configuration`. Change the declarations of the keys, not this file. -->",
    ]
    parts += ManualText.introduction
    parts.append(
        "[covey.toml](../../Config/covey.toml) has examples. For completion and checks in an editor, save the output of "
            + "`covey reference schema`, and name it in the first line of the configuration: `#:schema ./covey.schema.json`. "
            + "The package has it as `/usr/share/covey/covey.schema.json`.")
    parts.append(sections.map { "[`\($0.header)`](#\($0.name))" }.joined(separator: " · "))
    for section in sections {
        parts.append("## `\(section.header)`\n" + ManualText.summary(of: section))
        parts += tables(section.table.keys, marksLocal: section.isAllowedInSite)
        for variant in section.table.variants {
            let summary = variant.summary + (variant.isAllowedInSite ? "" : ManualText.notInSite)
            parts.append("### `\(variant.title)`\n\(summary)\n```toml\n\(variant.example)\n```")
            parts += tables(variant.keys, marksLocal: variant.isAllowedInSite)
        }
    }
    return parts.joined(separator: "\n\n") + "\n"
}

/// - Parameter marksLocal: `true` if a site file may have the table, so that the keys which it may not have need a
///   mark.
private func tables(_ keys: [KeyDeclaration], marksLocal: Bool = false) -> [String] {
    let rows = keys.map { key in
        let help = ManualText.help(of: key) + (marksLocal && !key.isAllowedInSite ? ManualText.notInSite : "")
        return "| `\(key.name)` | \(key.form.text) | \(ManualText.presence(of: key)) | \(help) |"
    }
    return [(["| key | values | default | meaning |", "|---|---|---|---|"] + rows).joined(separator: "\n")]
        + keys.filter { !$0.members.isEmpty }.flatMap {
            ["Each table of `\($0.name)` has these keys:"] + tables($0.members)
        }
}

/// Texts that all forms of the reference share, in Markdown.
enum ManualText {
    static let introduction = [
        "A gateway reads one TOML file, usually `/etc/covey/covey.toml`. `covey check FILE` finds its faults, and `covey check --show FILE` "
            + "prints it with all defaults. `systemctl reload covey` applies changes. A file with faults changes nothing.",
        "Durations and sizes are texts with a unit: `\"500 ms\"`, `\"5 min\"`, `\"7 d\"`, `\"64 MiB\"`. A name has letters, digits, "
            + "`-`, `_` and `.`. Relative paths begin at the folder of the file. Give files with secrets the mode 640 and the group `covey`.",
    ]

    static let notInSite = " Not in a site file."

    static func summary(of section: SectionDeclaration) -> String {
        section.summary + (section.limit.map { " There may be up to \($0)." } ?? "")
            + (section.isAllowedInSite ? "" : notInSite)
    }

    static func presence(of key: KeyDeclaration) -> String {
        switch key.presence {
        case .required: "required"
        case .defaulted(let value): "`\(value)`"
        case .optional(let meaning): meaning
        }
    }

    static func help(of key: KeyDeclaration) -> String { key.help + (key.condition.map { " Only \($0)." } ?? "") }
}
