import Testing

@Suite("The manual")
struct ManualTests {
    private let pages: [String]

    init() throws { pages = try Checkout.paths(in: "Documentation", withSuffix: ".md") }

    /// The lines of a page that are not in a block of code.
    private func prose(of page: String) throws -> [Checkout.Line] {
        var isCode = false
        return try Checkout.lines(of: page).filter { line in
            if line.text.drop(while: { $0 == " " }).hasPrefix("```") { isCode.toggle() }
            return !isCode
        }
    }

    /// The links of a page to files of the repository.
    private func links(of page: String) throws -> [(path: String, anchor: String?, line: Checkout.Line)] {
        try prose(of: page).filter { $0.text.utf8.contains(UInt8(ascii: "]")) }.flatMap { line in
            line.text.matches(of: #/\]\(([^)#:\s]*)(?:#([^)\s]+))?\)/#).map { match in
                var parts = Array(page.split(separator: "/").dropLast())
                for part in match.1.split(separator: "/") {
                    if part == "..", !parts.isEmpty { parts.removeLast() } else { parts.append(part) }
                }
                return (match.1.isEmpty ? page : parts.joined(separator: "/"), match.2.map(String.init), line)
            }
        }
    }

    private func anchors(of page: String) throws -> [String] {
        try prose(of: page).filter { $0.text.hasPrefix("#") }.map { heading in
            let words = heading.text.lowercased().filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
            return words.split(separator: " ").joined(separator: "-")
        }
    }

    @Test("Every link leads to a file, and to a heading of it")
    func linksResolve() throws {
        let others = [
            "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "Deploy/README.md", "Deploy/proxy/README.md",
            "Tests/Board/README.md",
        ]
        for page in pages + others {
            // GitHub has the releases two levels above a file of the repository.
            for (path, anchor, line) in try links(of: page) where path != "releases" || page != "README.md" {
                if !Checkout.exists(path) {
                    Issue.record("\(page):\(line.number): \(path) does not exist")
                } else if let anchor, try !anchors(of: path).contains(anchor) {
                    Issue.record("\(page):\(line.number): \(path) has no heading #\(anchor)")
                }
            }
        }
    }

    @Test("The table of contents has every page")
    func contents() throws {
        let contents = "Documentation/README.md"
        #expect(try Set(pages).subtracting(links(of: contents).map(\.path)) == [contents])
    }
}
