import Model

/// The result of one check of `covey doctor`.
package struct Finding: Hashable, Sendable {
    /// Raw values are the words of the output, from best to worst.
    package enum Grade: String, Sendable, CaseIterable {
        case ok
        /// Works, but may lose readings or fail later.
        case warning
        /// Does not work.
        case problem
    }

    /// The checked part: `clock`, `broker local`.
    package let check: String
    package let grade: Grade
    /// One line: the state and, if it is not ``Grade/ok``, its effect.
    package let text: String
    /// The command or setting that changes it; `nil` if nothing is wrong, or if `text` has it.
    package let remedy: String?

    package init(_ check: String, _ grade: Grade, _ text: String, remedy: String? = nil) {
        self.check = check
        self.grade = grade
        // People share the output.
        self.text = text.maskingURLs(.query)
        self.remedy = remedy
    }
}
