package import Settings

/// The files of a gateway, and the one text in which a person edits them.
package struct ConfigurationTexts: Equatable, Sendable {
    private static let divider: String = "#### SITE FILE"

    /// The text of `covey.toml`.
    package var board: String
    /// `nil` for a gateway without a site file.
    package var site: String?

    package init(board: String, site: String?) {
        self.board = ConfigurationText(board).text
        self.site = site.map { ConfigurationText($0).text }
    }

    /// The site file comes last, as people add at the end, and most entries belong there.
    package var joined: String {
        guard let site else { return board }
        let advice = "all boards share what follows. Keep this line. New entries may go anywhere."
        return "\(board)\n\(Self.divider): \(advice)\n\(site)"
    }

    /// Returns the parts of an edited ``joined``.
    ///
    /// - Parameter path: The name of the text in messages.
    package func splitting(_ text: String, path: String) throws(ConfigurationErrors) -> ConfigurationTexts {
        guard site != nil else { return ConfigurationTexts(board: text, site: nil) }
        let lines = ConfigurationText(text).lines
        let dividers = lines.indices.filter { lines[$0].drop(while: \.isWhitespace).hasPrefix(Self.divider) }
        guard dividers.count == 1 else {
            let fault = Diagnostic(
                line: (dividers.last ?? 0) + 1, column: 1,
                message: "the text needs one line that begins with `\(Self.divider)`",
                suggestion: "it stands after this board's own settings")
            throw ConfigurationErrors(path: path, errors: [fault])
        }
        var above = lines[..<dividers[0]]
        if above.last?.allSatisfy(\.isWhitespace) == true { above.removeLast() }
        return ConfigurationTexts(
            board: above.map { $0 + "\n" }.joined(), site: lines[(dividers[0] + 1)...].joined(separator: "\n"))
    }
}
