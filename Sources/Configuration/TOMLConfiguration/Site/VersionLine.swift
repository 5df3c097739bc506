/// The first comment of a site file as `covey site show` prints it. It says which entries its editor has seen.
package enum VersionLine {
    private static let prefix: String = "# Based on version "

    /// Returns the text with this version in place of any other.
    package static func marking(_ text: String, as version: String) -> String {
        "\(prefix)\(version) of the site file.\n" + removing(from: text)
    }

    package static func removing(from text: String) -> String {
        let lines = text.trimmingPrefix("\u{FEFF}").utf8.split(separator: 0x0A, omittingEmptySubsequences: false)
        return lines.map { String(decoding: $0, as: UTF8.self) }.filter { !$0.hasPrefix(prefix) }.joined(
            separator: "\n")
    }

    /// `nil` if the text names none.
    package static func version(in text: String) -> String? {
        let line = text.trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline).first { $0.hasPrefix(prefix) }
        return line.map { String($0.dropFirst(prefix.count).prefix { !$0.isWhitespace }) }
    }
}
