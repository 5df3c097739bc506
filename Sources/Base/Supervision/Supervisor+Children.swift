package import SupervisionCore

/// Changes at run time. `under` is the path of nested supervisors from this one to the child's parent; empty for a
/// child of this one.
extension Supervisor {
    /// Adds a child after its siblings and starts it.
    package func add(_ spec: ChildSpec, under: [String] = []) async throws(ChildRefusal) {
        if let first = under.first {
            return try await nested(first).add(spec, under: Array(under.dropFirst()))
        }
        try accept(spec)
    }

    /// Stops and removes a child. Returns when it has ended or was abandoned at its deadline.
    package func remove(_ id: String, under: [String] = []) async throws(ChildRefusal) {
        if let first = under.first {
            return try await nested(first).remove(id, under: Array(under.dropFirst()))
        }
        guard passive.removeValue(forKey: id) == nil else { return }
        if let refusal = step(.remove(id)) { throw refusal }
        await waitUntilRemoved(id)
    }

    /// Starts a quarantined child again, and resets its counts of failures.
    package func release(_ id: String, under: [String] = []) async throws(ChildRefusal) {
        if let first = under.first {
            return try await nested(first).release(id, under: Array(under.dropFirst()))
        }
        if let refusal = step(.release(id)) { throw refusal }
    }

    /// Stops a child and quarantines it until it is released by hand.
    package func quarantine(_ id: String, reason: String, under: [String] = []) async throws(ChildRefusal) {
        if let first = under.first {
            return try await nested(first).quarantine(id, reason: reason, under: Array(under.dropFirst()))
        }
        if let refusal = step(.quarantine(id, reason: reason)) { throw refusal }
    }

    /// The current tree from this supervisor down. Passive children come last.
    package func tree() async -> TreeNode {
        var node = TreeNode(
            id: path[path.count - 1], kind: .supervisor, strategy: core.policy.strategy, state: ownState, since: since)
        let statuses = core.status().map { ($0, $0.instance.flatMap { children[$0]?.supervisor }) }
        node.children.reserveCapacity(statuses.count)
        for (status, supervisor) in statuses {
            var child = TreeNode(status)
            if let supervisor {
                let below = await supervisor.tree()
                child.strategy = below.strategy
                child.children = below.children
            }
            node.children.append(child)
        }
        node.children += passive.sorted { $0.key < $1.key }.map {
            TreeNode(id: $0.key, kind: .worker, state: ownState, since: $0.value)
        }
        return node
    }

    private var ownState: ChildStatus.State {
        switch core.state {
        case .idle, .ended: .stopped
        case .running: .running
        case .stopping: .stopping
        }
    }

    private func nested(_ id: String) throws(ChildRefusal) -> Supervisor {
        let status = core.status().first { $0.id == id }
        guard let instance = status?.instance, let supervisor = children[instance]?.supervisor else {
            throw .unknown(id)
        }
        return supervisor
    }
}
