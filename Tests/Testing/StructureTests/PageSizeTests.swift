import Testing

/// Each fix tends to add a sentence to the manual. Rewrite what it outdates, and raise a limit only for a new subject.
@Suite struct PageSizeTests {
    /// The most words of each part, without its generated pages. The manual's index belongs to Start.
    private static let limits = [
        "Start": 3700, "Guides": 13_500, "Operation": 8400, "Reference": 33_000, "Internals": 12_500,
    ]

    @Test func `no part of the manual has more words than its limit`() throws {
        var words: [String: Int] = [:]
        for path in try Checkout.paths(in: "Documentation", withSuffix: ".md") {
            let lines = try Checkout.lines(of: path).map(\.text)
            if lines.contains(where: { $0.hasPrefix("<!-- Made by") }) { continue }
            let part = path.split(separator: "/").dropFirst().dropLast().first.map(String.init) ?? "Start"
            words[part, default: 0] += lines.reduce(0) { $0 + $1.split(separator: " ").count }
        }
        #expect(Set(words.keys) == Set(Self.limits.keys))
        for (part, count) in words { #expect(count <= Self.limits[part, default: 0], "\(part) has grown") }
    }
}
