package import Environment
package import SupervisionCore

/// A snapshot of a supervisor or a worker, with its children in order.
package struct TreeNode: Hashable, Sendable {
    package var id: String
    package var kind: ChildPolicy.Kind
    /// Only set for a supervisor that runs.
    package var strategy: Strategy?
    package var state: ChildStatus.State
    /// Runs after the first one.
    package var restarts: Int
    /// Number of runs that were cancelled because they were silent.
    package var stuck: Int
    /// Number of runs that were abandoned because they did not end in time.
    package var abandoned: Int
    /// Reason of the last failure or quarantine, on one line.
    package var lastFailure: String?
    /// Time at which it entered this state.
    package var since: MonotonicInstant
    /// See ``ChildStatus/hasRelapsed``.
    package var hasRelapsed: Bool = false
    package var children: [TreeNode]

    package init(
        id: String, kind: ChildPolicy.Kind, strategy: Strategy? = nil, state: ChildStatus.State, restarts: Int = 0,
        stuck: Int = 0, abandoned: Int = 0, lastFailure: String? = nil, since: MonotonicInstant,
        children: [TreeNode] = []
    ) {
        self.id = id
        self.kind = kind
        self.strategy = strategy
        self.state = state
        self.restarts = restarts
        self.stuck = stuck
        self.abandoned = abandoned
        self.lastFailure = lastFailure
        self.since = since
        self.children = children
    }

    init(_ status: ChildStatus) {
        self.init(
            id: status.id, kind: status.kind, state: status.state, restarts: status.restarts, stuck: status.stuck,
            abandoned: status.abandoned, lastFailure: status.lastFailure, since: status.since)
        hasRelapsed = status.hasRelapsed
    }

    /// The child with this name.
    package subscript(id: String) -> TreeNode? { children.first { $0.id == id } }
}
