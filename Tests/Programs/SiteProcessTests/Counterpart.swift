import Foundation
import Testing

/// The files of `Tests/Counterparts`.
enum Counterpart {
    static func path(_ file: String) -> String {
        URL(fileURLWithPath: #filePath + "/../../../Counterparts/\(file)").standardized.path
    }

    /// The words that run a script.
    static func command(_ name: String) throws -> [String] {
        let python = try #require(ProcessInfo.processInfo.environment["COVEY_LAB_PYTHON"], "make test-system sets it")
        return [python, "-u", path(name + ".py")]
    }
}
