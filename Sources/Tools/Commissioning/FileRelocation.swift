import Settings
import TOMLConfiguration

/// Rewrites the paths in a configuration whose files a restore puts in other places. Comments and layout stay.
package struct FileRelocation {
    private let original: String
    private let folder: String
    private let named: [NamedFile]
    /// The new paths by the old ones.
    private var moves: [String: String] = [:]

    /// - Parameter path: The new place of the configuration.
    package init(text: String, path: String) {
        original = text
        folder = Paths.folder(of: path)
        named = GatewayConfiguration.namedFiles(in: SettingsFile(bytes: Array(text.utf8), path: path))
            .filter { $0.role != .external }
    }

    package mutating func move(_ old: String, to new: String) { moves[old] = new }

    /// Follows a file that was in the folder of the configuration. Commands have absolute paths, which are wrong if the
    /// configuration is restored to another folder.
    ///
    /// - Parameters:
    ///   - name: The path below that folder.
    ///   - saved: The names of all saved files, which are absolute for those outside.
    package mutating func moveWithConfiguration(_ name: String, saved: [String]) {
        // The backup does not record the old folder, so the path is rewritten only if no other can be meant.
        let others = saved.filter { $0 != name }
        let candidates = Set(named.map(\.path)).filter { path in
            path.hasSuffix("/" + name) && !others.contains(path)
                && !others.contains { $0.count > name.count && path.hasSuffix("/" + $0) }
        }
        if candidates.count == 1, let old = candidates.first { moves[old] = Paths.absolute(name, in: folder) }
    }

    /// The configuration with the new paths.
    package var text: String {
        var text = withOptions
        for (old, new) in moves where old != new {
            // A path is a whole string, or the value in `--option=PATH` or in `?parameter=PATH&…`.
            for start in ["\"", "'", "="] {
                for end in ["\"", "'", "&"] { text.replace(start + old + end, with: start + new + end) }
            }
        }
        return text
    }

    /// The original with an option for each moved file that a program has found by default.
    private var withOptions: String {
        var insertions: [TextPosition: String] = [:]
        for file in named {
            guard let option = file.option, let new = moves[file.path], new != file.path else { continue }
            insertions[option.position, default: ""] += "\(TOMLText.quoted(option.name)), \(TOMLText.quoted(new)), "
        }
        var text = ""
        var line = 1
        var column = 1
        // The parser counts columns in Unicode scalars.
        for scalar in original.unicodeScalars {
            text += insertions[TextPosition(line: line, column: column)] ?? ""
            text.unicodeScalars.append(scalar)
            if scalar == "\n" { line += 1 }
            column = scalar == "\n" ? 1 : column + 1
        }
        return text
    }
}
