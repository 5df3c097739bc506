/// A supervisor or a worker.
package struct TreeDocument: Document {
    package var id = ""
    package var kind = ""
    package var strategy: String?
    package var state = ""
    package var timeInState = 0
    package var restarts = 0
    package var stuck = 0
    package var abandoned = 0
    package var lastFailure: String?
    package var children: [TreeDocument]?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("id", &id)
        member("kind", &kind)
        member.ifPresent("strategy", &strategy, "Of a supervisor that runs")
        member("state", &state)
        member("state_ms", &timeInState)
        member("restarts", &restarts)
        member("stuck", &stuck, "Runs that were cancelled as they were silent")
        member("abandoned", &abandoned, "Runs that did not end in time")
        member("last_failure", &lastFailure)
        member.ifPresent("children", &children, "Of a supervisor")
    }

    /// The descendant at the end of this path.
    package subscript(path: String...) -> TreeDocument? {
        path.reduce(self as TreeDocument?) { node, id in node?.children?.first { $0.id == id } }
    }
}
