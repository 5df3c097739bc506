package import GatewayCore
import Membership
package import Model

extension Cluster {
    /// The member `key` of ``ClusterDocument``: the cluster's key and the progress of its change; `null` if the cluster has no key of its own.
    package func writeKey(to json: inout JSONWriter) {
        guard let rotation = keyRotation else { return json.null() }
        json.object { json in
            json.member("id", rotation.state.keys.first.map { hex($0.id) } ?? "")
            json.member("known", rotation.state.keys.count)
            json.member("error", rotation.failure)
            json.key("change")
            guard let change = rotation.wanted.rotation else { return json.null() }
            json.object { json in
                let stored = rotation.state.rotation
                json.member("number", Int64(clamping: change.id.number))
                json.member("target", hex(change.target))
                json.member("stage", (stored?.id == change.id ? stored?.stage : nil).word)
                json.key("waits_for")
                json.array { json in
                    for (node, stage) in rotation.waitsFor {
                        let member = membership.member(node)
                        json.object { json in
                            json.member("name", member?.identity.name ?? "")
                            json.member("node", node.description)
                            json.member("state", member?.state.word ?? "unknown")
                            json.member("stage", stage.word)
                        }
                    }
                }
            }
        }
    }

    /// 8 digits.
    private func hex(_ id: UInt32) -> String {
        let digits = String(id, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }

    /// The reasons why a change of the key does not progress, a sentence each.
    var keyReasons: [String] {
        guard let rotation = keyRotation else { return [] }
        if let failure = rotation.failure { return ["the cluster's keys cannot be written: \(failure)"] }
        guard let stage = rotation.state.rotation?.stage else { return [] }
        let away = rotation.waitsFor.filter { !(membership.member($0.node)?.state.isPresent ?? false) }
        guard let first = away.first else { return [] }
        let known = membership.member(first.node)?.identity.name ?? ""
        let name = known.isEmpty ? "\(first.node)" : known
        let more = away.count > 1 ? " and \(away.count - 1) more" : ""
        return [
            stage >= .using
                ? "the cluster's old key stays known until \(name)\(more) has the new one, or is forgotten"
                : "the cluster's new key waits for \(name)\(more): covey key rotate --without \(name) uses it before"
        ]
    }
}

extension KeyStage? {
    fileprivate var word: String {
        switch self {
        case nil: "unaware"
        case .lacking: "lacking"
        case .installed: "installed"
        case .using: "using"
        case .done: "done"
        }
    }
}
