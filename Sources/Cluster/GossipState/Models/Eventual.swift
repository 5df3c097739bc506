// Pure.
import Model

/// Eventual consistency: members with the same writes read the same, and all writes reach all members in the end.
package enum Eventual {
    /// Each node's own register: holdings, uploads, health, devices, latest values.
    package static let own: any SpaceModel = OwnRegister()
}

extension SpaceModel {
    package func supersedes(_ cell: StateCell, _ other: StateCell) -> Bool { false }
    package func time(of body: [UInt8]) -> HybridTime? { nil }
    package func awaited(by cell: StateCell) -> [Dot] { [] }
}

struct OwnRegister: SpaceModel {
    let name = "eventual own register"
    let isSingleWriter = true

    func write(_ change: StateChange, over cells: [StateCell], by writer: WriterID, at time: () -> HybridTime)
        throws(GossipError) -> StateWrite?
    {
        let mine = cells.first { $0.writer == writer }
        switch change {
        case .put(let value):
            guard value.count <= GossipLimits.valueBytes else { throw .valueLength(value.count) }
            if let mine, !mine.isRemoval, mine.body == value { return nil }
            return StateWrite(value)
        case .remove:
            guard let mine, !mine.isRemoval else { return nil }
            return StateWrite([], isRemoval: true)
        case .insert, .discard, .add: throw .unsupportedChange
        }
    }

    /// The first live entry. With several nodes, use ``GossipState/own(_:_:)``.
    func read(_ rows: ArraySlice<StateRow>) -> StateValue? {
        guard let row = rows.first, let cell = row.cells.first(where: { !$0.isDead }) else { return nil }
        return .bytes(cell.body)
    }
}
