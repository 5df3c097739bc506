import FoundationEssentials

/// The files of this repository, by their paths below its root.
enum Checkout {
    struct Line {
        let path: String
        let number: Int
        let text: String
    }

    /// A row of the table of layers in Architecture.md.
    struct Layer {
        let folder: String
        let pureModules: [String]
        let otherModules: [String]

        var modules: [String] { pureModules + otherModules }
    }

    private static let root = "/" + #filePath.split(separator: "/").dropLast(4).joined(separator: "/") + "/"

    static func entries(of folder: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: root + folder).filter { !$0.hasPrefix(".") }.sorted()
    }

    static func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: root + path) }

    static func paths(in folder: String, withSuffix suffix: String) throws -> [String] {
        try FileManager.default.subpathsOfDirectory(atPath: root + folder).filter { $0.hasSuffix(suffix) }.sorted()
            .map { folder + "/" + $0 }
    }

    /// The lines of all Swift files below a folder, without those that are comments.
    static func code(in folder: String) throws -> [[Line]] {
        try paths(in: folder, withSuffix: ".swift").map { path in
            try lines(of: path).filter { !$0.text.drop { $0 == " " }.hasPrefix("//") }
        }
    }

    static func lines(of path: String) throws -> [Line] {
        try String(contentsOfFile: root + path, encoding: .utf8).split(
            separator: "\n", omittingEmptySubsequences: false
        )
        .enumerated().map { Line(path: path, number: $0 + 1, text: String($1)) }
    }

    /// The highest layer comes first.
    static func layers() throws -> [Layer] {
        func names(_ cell: Substring) -> [String] {
            cell.split(separator: "`").filter { !$0.contains(" ") }.map(String.init)
        }
        let section = try lines(of: "Documentation/Internals/Architecture.md").drop { $0.text != "## Layers" }
            .dropFirst()
            .prefix { !$0.text.hasPrefix("#") }
        return section.filter { $0.text.hasPrefix("| `") }.map { line in
            let cells = line.text.split(separator: "|")
            return Layer(folder: names(cells[0])[0], pureModules: names(cells[2]), otherModules: names(cells[3]))
        }
    }

    /// The folders of the pure modules.
    static func pureFolders() throws -> [String] {
        try layers().flatMap { layer in layer.pureModules.map { "Sources/\(layer.folder)/\($0)" } }
    }
}
