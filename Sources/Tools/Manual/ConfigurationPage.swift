package import Settings

/// `Documentation/Reference/Configuration.md`.
package func configurationPage(_ sections: [SectionDeclaration]) -> String {
    let outline = ConfigurationOutline(sections)
    var blocks: [String] = [
        "# Configuration",
        "<!-- Made by `covey reference configuration`. Change the declarations of the keys, not this file. -->",
    ]
    let paragraphs: [String] = [
        "[covey.toml](../../Config/covey.toml) is a starting file. For completion and validation in an editor, save the output of "
            + "`covey reference schema`, and refer to it on the first line of the configuration: `#:schema ./covey.schema.json`. "
            + "The package installs this JSON schema as `/usr/share/covey/covey.schema.json`.",
        "Sections: " + sections.map { "[`\($0.header)`](#\($0.name))" }.joined(separator: ", "),
        "Shared keys: " + outline.groups.map { link(to: $0.title) }.joined(separator: ", "),
    ]
    blocks += (ManualText.introduction + paragraphs).map(wrapped)
    for part in outline.parts {
        let example = part.example.map { "\n```toml\n\($0)\n```" } ?? ""
        blocks.append("\(part.isSubsection ? "###" : "##") \(part.title)\n\(wrapped(part.summary))\(example)")
        if !part.rows.isEmpty { blocks.append(table(part.rows)) }
        blocks += part.references.map { wrapped($0.sentence(title: link(to: $0.use.group.title))) }
        for row in part.rows where !row.members.isEmpty {
            blocks += ["Each table in `\(row.name)` has these keys:", table(row.members)]
        }
    }
    return blocks.joined(separator: "\n\n") + "\n"
}

private func table(_ rows: [ConfigurationOutline.Row]) -> String {
    let lines = rows.map { "| `\($0.name)` | \($0.values) | \($0.presence) | \($0.help) |" }
    return (["| key | values | default | meaning |", "|---|---|---|---|"] + lines).joined(separator: "\n")
}

private func link(to heading: String) -> String {
    "[\(heading)](#\(heading.lowercased().split(separator: " ").joined(separator: "-")))"
}

/// Breaks a paragraph into lines of at most 150 columns, but never inside a code span or a link.
private func wrapped(_ paragraph: String) -> String {
    var lines: [String] = []
    var pending = ""
    for word in paragraph.split(separator: " ") {
        pending += " \(word)"
        let isInCode = !pending.count(where: { $0 == "`" }).isMultiple(of: 2)
        if isInCode || pending.contains("[") && !pending.contains("]") { continue }
        if let last = lines.last, last.count + pending.count <= 150 {
            lines[lines.count - 1] += pending
        } else {
            lines.append(String(pending.dropFirst()))
        }
        pending = ""
    }
    return lines.joined(separator: "\n") + pending
}
