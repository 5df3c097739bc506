import Testing

/// Searches the sources for code with which a simulated history would not be the same twice.
@Suite("Pure modules use no real time and no real randomness")
struct TripwireTests {
    private static let words: [(word: String, reason: String)] = [
        ("Date(", "real time"), ("ContinuousClock", "real time"), ("SuspendingClock", "real time"),
        ("clock_gettime", "real time"), ("Task.sleep", "real time"), ("Task.detached", "unordered work"),
        ("UUID(", "real randomness"), ("SystemRandomNumberGenerator", "real randomness"),
        ("arc4random", "real randomness"), (".shuffled()", "real randomness"), (".randomElement()", "real randomness"),
    ]

    /// The lines of each file.
    private let files: [[Checkout.Line]]

    init() throws {
        files = try Checkout.pureFolders().flatMap { try Checkout.code(in: $0) }
        try #require(!files.isEmpty)
    }

    @Test("No real time, and no real randomness")
    func words() {
        for lines in files {
            for (index, line) in lines.enumerated() {
                for (word, reason) in Self.words where line.text.contains(word) {
                    Issue.record("\(line.path):\(line.number): \(word): \(reason)")
                }
                guard line.text.contains(".random(") else { continue }
                let call = lines[index..<min(index + 3, lines.count)].map(\.text).joined()
                if !call.contains("using:") { Issue.record("\(line.path):\(line.number): real randomness") }
            }
        }
    }

    @Test("No iteration over a set or a dictionary in hash order")
    func hashOrder() {
        for lines in files {
            let names = lines.compactMap { Self.unorderedName($0.text) }
            for line in lines {
                guard let walked = Self.walkedName(line.text), names.contains(walked) else { continue }
                Issue.record("\(line.path):\(line.number): iterates over \(walked) in hash order")
            }
        }
    }

    /// Returns the name that a line declares as a set or a dictionary.
    static func unorderedName(_ line: String) -> String? {
        for keyword in ["var ", "let "] {
            guard let rest = text(of: line, behind: keyword) else { continue }
            let name = rest.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
            let type = rest.dropFirst(name.count)
            let isSet = type.hasPrefix(": Set<") || type.hasPrefix(" = Set(") || type.hasPrefix(" = Set<")
            // `: [Key: Value]`, but neither an array `: [Value]` nor a tuple's label `: [(a: A)]`.
            var isDictionary = false
            if type.hasPrefix(": [") || type.hasPrefix(" = [") {
                let inside = type.drop { $0 != "[" }.dropFirst()
                if let colon = inside.firstIndex(of: ":") {
                    isDictionary = !inside[..<colon].contains { "(]\"".contains($0) }
                }
            }
            if isSet || isDictionary { return String(name) }
        }
        return nil
    }

    /// Returns the text after the first `word`.
    private static func text(of line: String, behind word: String) -> Substring? {
        line.firstRange(of: word).map { line[$0.upperBound...] }
    }

    /// Returns the name that a `for` iterates over directly; `nil` if it is sorted first.
    static func walkedName(_ line: String) -> String? {
        guard line.contains("for "), let rest = text(of: line, behind: " in "), !line.contains(".sorted") else {
            return nil
        }
        let walked = rest.prefix { !" {".contains($0) }
        let parts = walked.split(separator: ".")
        guard !walked.contains("("), let last = parts.last else { return nil }
        if ["keys", "values"].contains(last) { return parts.dropLast().last.map(String.init) }
        return String(last)
    }

    @Test("The search distinguishes dictionaries from arrays, and sorted iterations from others")
    func itself() {
        #expect(Self.unorderedName("    var logs: [LogID: Int] = [:]") == "logs")
        #expect(Self.unorderedName("    let known = Set(ring.logs)") == "known")
        #expect(Self.unorderedName("    var seen: Set<LogID> = []") == "seen")
        #expect(Self.unorderedName("    var waiting: [(log: LogID, end: Offset)] = []") == nil)
        #expect(Self.unorderedName("    var lines: [String] = []") == nil)
        #expect(Self.walkedName("        for (key, value) in self.logs {") == "logs")
        #expect(Self.walkedName("        for key in logs.keys where key > 3 {") == "logs")
        #expect(Self.walkedName("        for key in logs.keys.sorted() {") == nil)
        #expect(Self.walkedName("        for index in logs.indices {") == "indices")
    }
}
