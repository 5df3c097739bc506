import Testing

@Suite struct CommentTests {
    /// `swift format` breaks code at this column, but leaves comments alone.
    private static let columns = 120

    @Test func `no comment is wider than the code, except for tables`() throws {
        for path in try Checkout.paths(in: "Sources", withSuffix: ".swift") {
            for line in try Checkout.lines(of: path) where line.text.utf8.count > Self.columns {
                let isProse = line.text.drop { $0 == " " }.hasPrefix("//") && !line.text.contains("|")
                #expect(!isProse || line.text.count <= Self.columns, "\(path):\(line.number) is too wide")
            }
        }
    }
}
