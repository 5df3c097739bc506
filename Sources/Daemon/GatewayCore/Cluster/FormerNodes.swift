import Model

/// The former node ids of a gateway whose card was cloned, by the logs that it wrote under them. These logs keep their
/// names.
struct FormerNodes: Sendable {
    private var nodes: [LogID: NodeID] = [:]

    subscript(log: LogID) -> NodeID? { nodes[log] }

    func contains(_ node: NodeID) -> Bool { nodes.values.contains(node) }

    /// - Parameter stored: The records of the ring. They replace existing entries.
    mutating func merge(_ stored: [LogID: NodeID]) { nodes.merge(stored) { $1 } }

    /// The gateway gets another node id. Returns those of its logs that keep `node`, to be recorded in the ring.
    mutating func leave(_ node: NodeID, logs: [LogID]) -> [LogID] {
        let new = logs.filter { nodes[$0] == nil }
        for log in new { nodes[log] = node }
        return new
    }
}
