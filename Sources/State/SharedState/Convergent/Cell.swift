// Pure.
package import Model

/// Identifies a write: its writer, and a number that grows with the writer's writes.
package struct Dot: Hashable, Comparable, Sendable {
    let writer: UInt64
    let sequence: UInt64

    package static func < (left: Dot, right: Dot) -> Bool {
        (left.writer, left.sequence) < (right.writer, right.sequence)
    }
}

/// The latest sequence number of each writer. A replica has applied all writes up to them.
package typealias VersionVector = [UInt64: UInt64]

extension VersionVector {
    func covers(_ dot: Dot) -> Bool { dot.sequence <= self[dot.writer] ?? 0 }
    func covers(_ other: VersionVector) -> Bool { other.allSatisfy { $0.value <= self[$0.key] ?? 0 } }
}

/// A write that no later write has replaced.
package struct Cell: Hashable, Sendable {
    enum Content: Hashable, Sendable {
        case text(String)
        case element(String)
        /// The sum of all that the cell's writer has added.
        case total(Int64)
    }

    let dot: Dot
    /// Hybrid time: the writer's wall clock in milliseconds, but later than the cells that it had of the key.
    let time: Int64
    let content: Content
}

/// A write on its way to other replicas.
package struct Update: Sendable {
    let dot: Dot
    let key: BucketKey
    /// The writes that must be applied first.
    package var dependencies: [Dot]
    let replaces: [Dot]
    /// `nil` for a removal.
    let cell: Cell?
}

/// The state of a replica, without the contents that the receiver has.
package struct MapState: Sendable {
    let version: VersionVector
    let heads: [Dot]
    /// Cells that the receiver has applied, and that still exist.
    let kept: [Dot]
    let cells: [BucketKey: [Cell]]
}

package enum ConvergentMessage: Sendable {
    case update(Update)
    /// A hash of the sender's version vector.
    case heartbeat(UInt64)
    case pull(VersionVector)
    case state(MapState)
}

extension Dot: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(writer: reader.read(), sequence: reader.read())
    }
    package func write(to bytes: inout [UInt8]) { bytes.append(fields: writer, sequence) }
}

extension Cell: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        dot = try reader.read()
        time = try reader.read()
        switch try reader.byte() {
        case 1: content = .text(try reader.read())
        case 2: content = .element(try reader.read())
        case 3: content = .total(try reader.read())
        default: throw .invalid("kind of value")
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.append(fields: dot, time)
        switch content {
        case .text(let text): bytes.append(tag: 1, fields: text)
        case .element(let text): bytes.append(tag: 2, fields: text)
        case .total(let total): bytes.append(tag: 3, fields: total)
        }
    }
}

extension ConvergentMessage: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.byte() {
        case 1:
            self = try .update(
                Update(
                    dot: reader.read(), key: reader.read(), dependencies: reader.read(), replaces: reader.read(),
                    cell: reader.read()))
        case 2: self = try .heartbeat(reader.read())
        case 3: self = try .pull(reader.read())
        case 4:
            self = try .state(
                MapState(version: reader.read(), heads: reader.read(), kept: reader.read(), cells: reader.read()))
        default: throw .invalid("kind of message")
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .update(let update):
            bytes.append(tag: 1, fields: update.dot, update.key, update.dependencies, update.replaces, update.cell)
        case .heartbeat(let hash): bytes.append(tag: 2, fields: hash)
        case .pull(let version): bytes.append(tag: 3, fields: version)
        case .state(let state): bytes.append(tag: 4, fields: state.version, state.heads, state.kept, state.cells)
        }
    }
}
