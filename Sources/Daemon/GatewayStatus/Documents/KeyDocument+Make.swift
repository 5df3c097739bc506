package import APIDocuments
package import GatewayCore
import Membership
import Model

extension Cluster {
    /// `nil` if the cluster has no key of its own.
    package var keyDocument: KeyDocument? {
        guard let rotation = keyRotation else { return nil }
        var key = KeyDocument()
        key.id = rotation.state.keys.first.map { hex($0.id) } ?? ""
        key.known = rotation.state.keys.count
        key.error = rotation.failure
        guard let change = rotation.wanted.rotation else { return key }
        let stored = rotation.state.rotation
        let awaited = rotation.waitsFor.map { node, stage in
            let member = membership.member(node)
            return KeyDocument.AwaitedGateway {
                $0.name = member?.identity.name ?? ""
                $0.node = node.description
                $0.state = member?.state.word ?? "unknown"
                $0.stage = KeyDocument.Stage(stage)
            }
        }
        key.change = KeyDocument.Change {
            $0.number = Int(clamping: change.id.number)
            $0.target = hex(change.target)
            $0.stage = KeyDocument.Stage(stored?.id == change.id ? stored?.stage : nil)
            $0.waitsFor = awaited
        }
        return key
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

extension KeyDocument.Stage {
    fileprivate init(_ stage: KeyStage?) {
        self =
            switch stage {
            case nil: .unaware
            case .lacking: .lacking
            case .installed: .installed
            case .using: .using
            case .done: .done
            }
    }
}
