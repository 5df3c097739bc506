package import Settings

/// `covey.toml(5)`, in roff.
package func manualPage(_ sections: [SectionDeclaration], version: String, date: String) -> String {
    var lines = [
        #".TH COVEY.TOML 5 "\#(date)" "covey \#(version)" "File Formats""#, ".ad l", ".nh", ".SH NAME",
        #"covey.toml \- configuration of the Covey gateway"#, ".SH DESCRIPTION",
    ]
    lines += ManualText.introduction.flatMap { [".PP", roff($0)] }
    for section in sections {
        lines += [".SH \"\(section.header)\"", roff(ManualText.summary(of: section))] + entries(section.table.keys)
        for variant in section.table.variants {
            lines += [".SS \(roff(variant.title))", roff(variant.summary)] + entries(variant.keys)
        }
    }
    return (lines + [".SH SEE ALSO", ".BR covey (1),", #".BR covey\-check (1)"#]).joined(separator: "\n") + "\n"
}

private func entries(_ keys: [KeyDeclaration], prefix: String = "") -> [String] {
    keys.flatMap { key in
        let presence =
            if case .required = key.presence { "Required." } else { "Default: \(ManualText.presence(of: key))." }
        return [
            ".TP", ".B \(prefix)\(key.name)", roff("\(ManualText.help(of: key)) Values: \(key.form.text). \(presence)"),
        ]
            + entries(key.members, prefix: key.name + ".NAME.")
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
