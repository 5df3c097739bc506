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
        parts += tables(section.table.keys)
        for variant in section.table.variants {
            parts.append("### `\(variant.title)`\n\(variant.summary)\n```toml\n\(variant.example)\n```")
            parts += tables(variant.keys)
        }
    }
    return parts.joined(separator: "\n\n") + "\n"
}

private func tables(_ keys: [KeyDeclaration]) -> [String] {
    let rows = keys.map {
        "| `\($0.name)` | \($0.form.text) | \(ManualText.presence(of: $0)) | \(ManualText.help(of: $0)) |"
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

    static func summary(of section: SectionDeclaration) -> String {
        section.summary + (section.limit.map { " There may be up to \($0)." } ?? "")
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
