package import Model
import Replication

/// Decides which configurations a gateway keeps on its disk, and which it publishes: its own, and those of gateways
/// that are away. Pure.
package struct ConfigurationBook: Sendable {
    /// Gateways that keep each configuration.
    static let holders = 8

    /// Ascending by node id.
    package private(set) var kept: [ConfigurationCopy]

    package struct Update: Hashable, Sendable {
        /// New copies for the disk.
        package var stored: [ConfigurationCopy] = []
        /// Nodes whose copies are not needed any more.
        package var deleted: [NodeID] = []
        /// All copies to publish.
        package var published: [ConfigurationCopy] = []
    }

    /// - Parameter kept: The copies on the disk.
    package init(kept: [ConfigurationCopy] = []) {
        self.kept = kept.sorted { $0.node < $1.node }
    }

    /// - Parameters:
    ///   - text: The configuration of this gateway; `nil` if it is not known or too long.
    ///   - wall: The present time. It may be wrong.
    package mutating func update(
        _ view: ConfigurationView, text: [UInt8]?, name: String, wall: UnixTime
    ) -> Update {
        var update = Update()
        if let text {
            // Others may know a copy from before the card of this gateway was lost.
            let known = [copy(of: view.own), view.copies.first { $0.node == view.own }].compactMap(\.self)
                .max { $0.changed < $1.changed }
            if let known, known.text == text, known.name == name {
                keep(known, &update)
            } else {
                let changed = max(wall, known.map { UnixTime($0.changed.rawValue + 1) } ?? wall)
                keep(ConfigurationCopy(node: view.own, name: name, changed: changed, text: text), &update)
            }
        }
        for copy in view.copies where copy.node != view.own && isHolder(of: copy.node, view) { keep(copy, &update) }
        update.deleted = kept.map(\.node).filter(view.left.contains)
        kept.removeAll { view.left.contains($0.node) }
        update.published = kept.filter { copy in
            if copy.node == view.own { return text != nil }
            return !view.present.contains(copy.node) && isHolder(of: copy.node, view)
        }
        return update
    }

    private func copy(of node: NodeID) -> ConfigurationCopy? { kept.first { $0.node == node } }

    private mutating func keep(_ copy: ConfigurationCopy, _ update: inout Update) {
        let index = kept.firstIndex { $0.node >= copy.node } ?? kept.count
        if index < kept.count, kept[index].node == copy.node {
            guard kept[index].changed < copy.changed else { return }
            kept[index] = copy
        } else {
            kept.insert(copy, at: index)
        }
        update.stored.append(copy)
    }

    private func isHolder(of node: NodeID, _ view: ConfigurationView) -> Bool {
        let others = (view.present + [view.own]).filter { $0 != node }
        return Placement.rank(others, node.high, node.low).prefix(Self.holders).contains(view.own)
    }
}
