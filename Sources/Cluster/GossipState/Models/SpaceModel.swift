// Pure.

/// The consistency rules of a key space: how a write is made, which of two entries for a key wins, and how the key
/// is read. Gossip forwards entries without interpreting them, so a new model is a new conforming
/// type.
package protocol SpaceModel: Sendable {
    /// For example `eventual register`.
    var name: String { get }
    /// `true` if each node has its own entry for a key, which ends with the run of the node.
    var isSingleWriter: Bool { get }
    /// The write for `change`, given the existing entries for that key and element. `nil` if there is nothing to
    /// change.
    func write(_ change: StateChange, over cells: [StateCell], by writer: WriterID, at time: () -> HybridTime)
        throws(GossipError) -> StateWrite?
    /// `true` if `cell` supersedes `other`, an entry of another writer for the same key and element. The result must
    /// not depend on the order of arrival.
    func supersedes(_ cell: StateCell, _ other: StateCell) -> Bool
    /// The value of a key from its rows (one, or one for each element, ascending) with live and dead entries. `nil` if
    /// there is none.
    func read(_ rows: ArraySlice<StateRow>) -> StateValue?
    /// The timestamp in a body, for the clock.
    func time(of body: [UInt8]) -> HybridTime?
    /// Writes of others to which a dead entry refers. The entry is not collected before they have arrived, as it must
    /// end them.
    func awaited(by cell: StateCell) -> [Dot]
}

package enum StateChange: Hashable, Sendable {
    case put([UInt8])
    case remove
    /// The element is part of the row.
    case insert
    case discard
    case add(Int64)
}

package struct StateWrite: Hashable, Sendable {
    package let body: [UInt8]
    package let isRemoval: Bool

    package init(_ body: [UInt8], isRemoval: Bool = false) {
        self.body = body
        self.isRemoval = isRemoval
    }
}

/// Identifies a write by the tag of its writer, and its version.
package struct Dot: Hashable, Sendable {
    package let writer: UInt64
    package let version: UInt64

    package init(writer: UInt64, version: UInt64) {
        self.writer = writer
        self.version = version
    }
}

/// The latest write of one stream for one key and element.
package struct StateCell: Hashable, Sendable {
    package let writer: WriterID
    package let version: UInt64
    package let isRemoval: Bool
    package let body: [UInt8]
    /// A removal, or superseded: the entry is not read, and is collected after a while.
    package internal(set) var isDead: Bool

    package init(writer: WriterID, version: UInt64, isRemoval: Bool, body: [UInt8]) {
        self.writer = writer
        self.version = version
        self.isRemoval = isRemoval
        self.body = body
        isDead = isRemoval
    }
}

/// All entries for one key and element, ascending by writer. The element is empty except in sets.
package struct StateRow: Hashable, Sendable {
    package let key: [UInt8]
    package let element: [UInt8]
    package internal(set) var cells: [StateCell]
}
