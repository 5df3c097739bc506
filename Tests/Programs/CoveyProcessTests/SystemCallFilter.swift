import FoundationEssentials
import TestKit

/// The `SystemCallFilter` of a unit, as systemd reads it.
struct SystemCallFilter {
    private(set) var allowed: Set<String> = []

    /// - Parameter path: Path of the unit in this repository.
    init(ofUnit path: String) async throws {
        let systemd = try ChildProcess("/usr/bin/systemd-analyze", ["syscall-filter", "--no-pager"])
        guard await systemd.waitForExit() == .exited(0) else {
            throw ChildFailure(description: systemd.log.joined(separator: "\n"))
        }
        var sets: [String: [String]] = [:]
        var current = ""
        for line in systemd.log where !line.isEmpty && !line.contains("#") {
            if line.hasPrefix("@") {
                current = line
            } else {
                sets[current, default: []].append(String(line.drop { $0 == " " }))
            }
        }
        func calls(_ name: String) -> Set<String> {
            guard let members = sets[name] else { return [name] }
            return members.reduce(into: []) { $0.formUnion(calls($1)) }
        }
        allowed = calls("@default")
        let folder = "/" + #filePath.split(separator: "/").dropLast(4).joined(separator: "/")
        for line in try String(contentsOfFile: "\(folder)/\(path)", encoding: .utf8).split(separator: "\n") {
            guard line.hasPrefix("SystemCallFilter=") else { continue }
            let words = line.dropFirst("SystemCallFilter=".count)
            // A call that returns a number of its own is meant, and handled by the program.
            if let call = words.drop(while: { $0 == "~" }).split(separator: ":").first, words.contains(":") {
                allowed.insert(String(call))
                continue
            }
            let names = words.drop { $0 == "~" }.split(separator: " ").map { calls(String($0)) }
            if words.hasPrefix("~") {
                names.forEach { allowed.subtract($0) }
            } else {
                names.forEach { allowed.formUnion($0) }
            }
        }
    }
}
