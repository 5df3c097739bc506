import LogFormat
import Membership
package import Model
package import RingLog

// The names of this gateway and its logs in the cluster. The ring stores them in case the key-value store is lost.
extension GatewayCore {
    /// The node id and incarnation of this gateway; `nil` if it is in no cluster.
    package var identity: (node: NodeID, incarnation: Incarnation)? {
        cluster.map { ($0.node, $0.membership.incarnation) }
    }

    /// The node id in the ring.
    package static func storedNode(in ring: RingLog) -> NodeID? {
        ring.state(StateKey(StateKind.node, "")).flatMap { NodeID(hex: String(decoding: $0, as: UTF8.self)) }
    }

    /// The node ids of the ring's own logs that differ from ``storedNode(in:)``.
    package static func formerNodes(in ring: RingLog) -> [LogID: NodeID] {
        var nodes: [LogID: NodeID] = [:]
        for (key, value) in ring.states where key.kind == StateKind.formerNode {
            if let log = LogID(hex: key.name), let node = NodeID(record: value) { nodes[log] = node }
        }
        return nodes
    }

    /// The gateway's name when it last ran on this ring.
    package static func storedName(in ring: RingLog) -> String? {
        ring.state(StateKey(StateKind.name, "")).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Stores the gateway's identity in the ring.
    package mutating func storeIdentity(_ node: NodeID, name: String) {
        let records = [(StateKind.node, Array(node.description.utf8)), (StateKind.name, Array(name.utf8))]
        for (kind, value) in records where ring.state(StateKey(kind, "")) != value {
            putState(StateKey(kind, ""), value)
        }
    }

    /// The name of a log in the cluster; `nil` for a copy that damage left without a name.
    func name(of log: LogID) -> LogName? {
        guard let node = cluster?.node else { return nil }
        if ring.isCopy(log) { return ring.owner(ofCopy: log).map { LogName(node: $0, log: log) } }
        return LogName(node: cluster?.formerNodes[log] ?? node, log: log)
    }
}
