package import Settings

/// `covey.toml(5)`, in roff.
package func manualPage(_ sections: [SectionDeclaration], version: String, date: String) -> String {
    var lines = [
        #".TH COVEY.TOML 5 "\#(date)" "covey \#(version)" "File Formats""#, ".ad l", ".nh", ".SH NAME",
        #"covey.toml \- configuration of the Covey gateway"#, ".SH DESCRIPTION",
    ]
    lines += ManualText.introduction.flatMap { [".PP", roff($0)] }
    for part in ConfigurationOutline(sections).parts {
        lines += ["\(part.isSubsection ? ".SS" : ".SH") \(roff(part.title.filter { $0 != "`" }))", roff(part.summary)]
        lines += entries(part.rows)
        lines += part.references.flatMap { [".PP", roff($0.sentence(title: $0.use.group.title))] }
    }
    return (lines + [".SH SEE ALSO", ".BR covey (1),", #".BR covey\-check (1)"#]).joined(separator: "\n") + "\n"
}

private func entries(_ rows: [ConfigurationOutline.Row], prefix: String = "") -> [String] {
    rows.flatMap { row -> [String] in
        let presence = row.presence == ManualText.required ? "Required." : "Default: \(row.presence)."
        return [".TP", ".B \(prefix)\(row.name)", roff("\(row.help) Values: \(row.values). \(presence)")]
            + entries(row.members, prefix: row.name + ".NAME.")
    }
}

/// Escapes a line, and sets its code spans in bold.
private func roff(_ markdown: String) -> String {
    var text = #"\&"#
    var isCode = false
    for scalar in markdown.unicodeScalars {
        switch scalar {
        case "`":
            isCode.toggle()
            text += isCode ? #"\fB"# : #"\fR"#
        case "\\": text += #"\e"#
        case "-": text += #"\-"#
        case "\"": text += #"\(dq"#
        case _ where !scalar.isASCII:
            let digits = String(scalar.value, radix: 16, uppercase: true)
            text += #"\[u"# + String(repeating: "0", count: max(0, 4 - digits.count)) + digits + "]"
        default: text.unicodeScalars.append(scalar)
        }
    }
    return text
}
