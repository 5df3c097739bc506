import Glibc
import TestKit

/// A table of results. It is printed, and can be inserted into `Documentation/Reference/Benchmarks.md`.
package struct Report {
    /// The name of its section in the page: the lines between `<!-- NAME -->` and `<!-- /NAME -->`.
    package let name: String
    package let columns: [String]
    /// The columns that are printed, but left out of the page.
    private let details: Set<String>
    private var rows: [(cells: [String], isDetail: Bool)] = []
    private var notes: [String] = []

    /// The longest line of prose in the manual.
    private static let pageWidth = 150

    package init(_ name: String, columns: [String], details: Set<String> = []) {
        precondition(details.isSubset(of: columns), "a detail of \(name) is not one of its columns")
        self.details = details
        self.name = name
        self.columns = columns
    }

    package mutating func add(_ row: String..., isDetail: Bool = false) { add(row, isDetail: isDetail) }

    /// - Parameter isDetail: `true` for a row that is printed, but left out of the page.
    package mutating func add(_ row: [String], isDetail: Bool = false) {
        precondition(row.count == columns.count, "a row of \(row.count) in a table of \(columns.count) columns")
        rows.append((row, isDetail))
    }

    /// Adds a paragraph below the table, for the parameters and results of this run. The page describes the method.
    package mutating func note(_ text: String) { notes.append(text) }

    /// Prints the table with all its details.
    package func show() {
        print("\n" + lines(withDetails: true).joined(separator: "\n") + "\n\(Machine.circumstances)\n")
    }

    /// Prints the table. If `COVEY_BENCH_PAGE` names a page, its section there is replaced too.
    package func publish() throws {
        show()
        guard let page = getenv("COVEY_BENCH_PAGE") else { return }
        try replace(in: String(cString: page), with: lines(withDetails: false))
    }

    private func lines(withDetails: Bool) -> [String] {
        let shown: [Int] = columns.indices.filter { withDetails || !details.contains(columns[$0]) }
        func line(_ cells: [String]) -> String { "| " + shown.map { cells[$0] }.joined(separator: " | ") + " |" }
        var lines: [String] = [line(columns), "|---|" + String(repeating: "---:|", count: shown.count - 1)]
        lines += rows.filter { withDetails || !$0.isDetail }.map { line($0.cells) }
        for note in notes { lines += [""] + Self.wrapped(note) }
        let words = CommandLine.arguments
        let program = words[0].split(separator: "/").last.map(String.init) ?? words[0]
        let command = ([program] + words.dropFirst()).joined(separator: " ")
        return lines + ["", "Command: `\(command)`, on \(Machine.hardware)."]
    }

    private static func wrapped(_ text: String) -> [String] {
        var lines: [String] = []
        for word in text.split(separator: " ") {
            if let last = lines.last, last.count + word.count < pageWidth {
                lines[lines.count - 1] = "\(last) \(word)"
            } else {
                lines.append(String(word))
            }
        }
        return lines
    }

    private func replace(in page: String, with lines: [String]) throws {
        let text = try Files.read(page)
        let (begin, end) = ("<!-- \(name) -->", "<!-- /\(name) -->")
        var kept: [Substring] = []
        var isInside = false
        var isFound = false
        for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
            if line == end { isInside = false }
            if !isInside { kept.append(line) }
            guard line == begin else { continue }
            isInside = true
            isFound = true
            kept += [""] + lines.map { Substring($0) } + [""]
        }
        guard isFound, !isInside else { throw ChildFailure(description: "\(page) has no place \(begin) … \(end)") }
        try Files.write(kept.joined(separator: "\n"), to: page)
    }
}

/// Describes the machine that runs the benchmark.
package enum Machine {
    package static var hardware: String {
        let processors = (try? Usage.read("/proc/cpuinfo"))?.split(separator: "\n") ?? []
        let model =
            processors.first { $0.hasPrefix("model name") || $0.hasPrefix("Model") }?
            .split(separator: ":").last.map { $0.drop { $0 == " " } } ?? "unknown processor"
        return "\(sysconf(Int32(_SC_NPROCESSORS_ONLN))) cores (\(model))"
    }

    /// Kernel, date and load. They help to judge a run, so they are printed, but the manual does not keep them.
    package static var circumstances: String {
        let kernel = ((try? Usage.read("/proc/sys/kernel/osrelease")) ?? "").prefix { $0 != "\n" }
        var now = time(nil)
        var calendar = tm()
        gmtime_r(&now, &calendar)
        var text = [CChar](repeating: 0, count: 32)
        let length = strftime(&text, text.count, "%Y-%m-%d %H:%M UTC", &calendar)
        let date = String(decoding: text[..<length].map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let load = ((try? Usage.read("/proc/loadavg")) ?? "").split(separator: " ").first ?? "?"
        return "Linux \(kernel), \(date), load \(load)"
    }
}

/// Files and folders of a benchmark.
package enum Files {
    /// A new folder on a real disk: `/tmp` is often in memory.
    package static func makeFolder() throws -> String {
        var template = Array("/var/tmp/covey-bench-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw ChildFailure(description: "no folder in /var/tmp can be made") }
        return String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Removes a benchmark's folder with everything in it.
    package static func remove(_ folder: String) { _ = system("rm -rf '\(folder)'") }

    package static func read(_ path: String) throws -> String {
        guard let file = fopen(path, "r") else { throw ChildFailure(description: "\(path) cannot be read") }
        defer { _ = fclose(file) }
        var text: [UInt8] = []
        var bytes = [UInt8](repeating: 0, count: 65_536)
        while case let count = fread(&bytes, 1, bytes.count, file), count > 0 { text += bytes[..<count] }
        return String(decoding: text, as: UTF8.self)
    }

    package static func write(_ text: String, to path: String) throws {
        guard let file = fopen(path, "w") else { throw ChildFailure(description: "\(path) cannot be written") }
        let bytes = Array(text.utf8)
        let count = fwrite(bytes, 1, bytes.count, file)
        guard fclose(file) == 0, count == bytes.count else {
            throw ChildFailure(description: "\(path) cannot be written")
        }
    }

    /// Path of a program that was built with this one.
    package static func sibling(_ name: String) -> String {
        let path = CommandLine.arguments[0]
        return String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]) + "/" + name
    }

    package static func size(_ path: String) throws -> Int {
        var status = stat()
        guard stat(path, &status) == 0 else { throw ChildFailure(description: "\(path) is not there") }
        return Int(status.st_size)
    }
}

/// Writes a line without buffering, so that a long run can be followed through a pipe.
package func say(_ line: String, to descriptor: Int32 = STDOUT_FILENO) {
    var rest = Array((line + "\n").utf8)[...]
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress!, $0.count) }
        guard count > 0 else { return }
        rest = rest.dropFirst(count)
    }
}
