/// Collects the results of reading one file: its faults, notes, and the files that it names.
package final class Findings {
    package private(set) var faults: [Fault] = []
    package private(set) var notes: [Fault] = []
    /// Passwords, tokens, certificates and keys.
    package var namedFiles: Set<String> = []
    /// The effect of a missing file.
    package let files: FileCheck
    /// Lines that the syntax check has reported and replaced. Their new content must not be reported again.
    let repairedLines: Set<Int>

    init(files: FileCheck, repairedLines: Set<Int> = [], faults: [Fault] = []) {
        self.files = files
        self.repairedLines = repairedLines
        self.faults = faults
    }

    package func fault(at position: TextPosition, _ message: String, suggestion: String? = nil) {
        faults.append(Fault(at: position, message, suggestion: suggestion))
    }

    package func note(at position: TextPosition, _ message: String, suggestion: String? = nil) {
        notes.append(Fault(at: position, message, suggestion: suggestion))
    }

    static func inOrder(_ faults: [Fault]) -> [Fault] {
        faults.enumerated().sorted { ($0.element.position, $0.offset) < ($1.element.position, $1.offset) }.map(
            \.element)
    }
}
