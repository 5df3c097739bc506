import FoundationEssentials
import PlantSimulator
import Testing

/// The files of `Tests/Cases`.
enum Cases {
    static let folder = "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/") + "/Cases/"

    static func names() throws -> [String] {
        try FileManager.default.subpathsOfDirectory(atPath: folder).filter { $0.hasSuffix(".toml") }
            .map { String($0.dropLast(".toml".count)) }.sorted()
    }

    static func named(_ name: String) throws -> Case { try Case(path: folder + name + ".toml") }

    /// The lines of `failing.txt`: a name, and for a case the ways in which it fails.
    static func failing() throws -> [String: [String]] {
        let lines = try String(contentsOfFile: folder + "failing.txt", encoding: .utf8).split(separator: "\n")
        let rows = lines.filter { !$0.hasPrefix("#") }.map { $0.split(separator: " ").map(String.init) }
        return Dictionary(uniqueKeysWithValues: rows.map { ($0[0], Array($0.dropFirst())) })
    }

    /// Returns the cases that have this variant. One that fails by itself is not disturbed.
    static func names(with variant: Variant) throws -> [String] {
        let failing = try failing()
        return try names().filter { name in
            let failsAnyway = variant.undisturbed.map { failing[name, default: []].contains($0.rawValue) } ?? false
            return try named(name).variants.contains(variant) && !failsAnyway
        }
    }

    /// Returns what the rules have got.
    @discardableResult
    static func check(_ name: String, _ variant: Variant) throws -> Set<InputKind> {
        let outcome = try named(name).run(variant)
        let findings = outcome.findings
        if try failing()[name, default: []].contains(variant.rawValue) {
            #expect(findings != [], "\(name) passes as \(variant.rawValue): remove that from failing.txt")
        } else {
            #expect(findings == [], "covey-sim case Tests/Cases/\(name).toml --run \(variant.rawValue) --trace")
        }
        return outcome.inputs
    }
}
