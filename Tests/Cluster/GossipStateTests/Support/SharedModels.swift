import Environment
import Model

@testable import GossipState

// Models with several writers for each key. The gateway has none, but they test the rules for entries of all kinds.
extension Eventual {
    /// Last writer wins, by hybrid logical clock.
    static let register: any SpaceModel = LastWriterRegister()
    /// Observed-remove: a removal ends the additions that its writer had received.
    static let set: any SpaceModel = ObservedRemoveSet()
    /// The sum of what all writers have added and subtracted.
    static let counter: any SpaceModel = SignedCounter()
}

struct LastWriterRegister: SpaceModel {
    let name = "eventual register"
    let isSingleWriter = false

    func write(_ change: StateChange, over cells: [StateCell], by writer: WriterID, at time: () -> HybridTime)
        throws(GossipError) -> StateWrite?
    {
        switch change {
        case .put(let value):
            guard value.count <= GossipLimits.valueBytes else { throw .valueLength(value.count) }
            var body: [UInt8] = []
            body.reserveCapacity(8 + value.count)
            body.append(fixed: time().rawValue)
            return StateWrite(body + value)
        case .remove:
            guard cells.contains(where: { !$0.isDead }) else { return nil }
            var body: [UInt8] = []
            body.append(fixed: time().rawValue)
            return StateWrite(body, isRemoval: true)
        case .insert, .discard, .add: throw .unsupportedChange
        }
    }

    func supersedes(_ cell: StateCell, _ other: StateCell) -> Bool {
        guard let ours = time(of: cell.body), let theirs = time(of: other.body) else { return false }
        return ours == theirs ? other.writer < cell.writer : theirs < ours
    }

    func read(_ rows: ArraySlice<StateRow>) -> StateValue? {
        guard let cell = rows.first?.cells.first(where: { !$0.isDead && $0.body.count >= 8 }) else { return nil }
        return .bytes(Array(cell.body[8...]))
    }

    func time(of body: [UInt8]) -> HybridTime? {
        guard body.count >= 8 else { return nil }
        var time: UInt64 = 0
        for index in 0..<8 { time |= UInt64(body[index]) << (8 * index) }
        return HybridTime(time)
    }
}

struct SignedCounter: SpaceModel {
    let name = "eventual counter"
    let isSingleWriter = false

    func write(_ change: StateChange, over cells: [StateCell], by writer: WriterID, at time: () -> HybridTime)
        throws(GossipError) -> StateWrite?
    {
        guard case .add(let amount) = change else { throw .unsupportedChange }
        if amount == 0 { return nil }
        var (up, down) = cells.first { $0.writer == writer }.flatMap { Self.totals($0.body) } ?? (0, 0)
        let limit = UInt64(Int64.max)
        if amount > 0 { up += UInt64(amount) } else { down += amount.magnitude }
        guard up <= limit, down <= limit else { throw .overflow }
        var body: [UInt8] = []
        body.append(varint: up)
        body.append(varint: down)
        return StateWrite(body)
    }

    /// Wraps around if all writers together exceed 63 bits, in the same way on all members.
    func read(_ rows: ArraySlice<StateRow>) -> StateValue? {
        guard let row = rows.first else { return nil }
        var sum: Int64?
        for cell in row.cells where !cell.isDead {
            guard let (up, down) = Self.totals(cell.body) else { continue }
            sum = (sum ?? 0) &+ Int64(bitPattern: up &- down)
        }
        return sum.map(StateValue.count(_:))
    }

    /// Each at most `Int64.max`.
    private static func totals(_ body: [UInt8]) -> (up: UInt64, down: UInt64)? {
        var reader = ByteReader(body, 0..<body.count)
        guard let up = try? reader.varint(), let down = try? reader.varint(), up | down <= UInt64(Int64.max) else {
            return nil
        }
        return (up, down)
    }
}

/// Each element has a row. A body lists the additions of other writers that this writer has ended; the writer's later
/// entries include them.
struct ObservedRemoveSet: SpaceModel {
    let name = "eventual set"
    let isSingleWriter = false

    func write(_ change: StateChange, over cells: [StateCell], by writer: WriterID, at time: () -> HybridTime)
        throws(GossipError) -> StateWrite?
    {
        var covers = cells.first { $0.writer == writer }.map { Self.covers($0.body) } ?? []
        switch change {
        case .insert:
            return StateWrite(Self.body(covers))
        case .discard:
            guard cells.contains(where: { !$0.isDead }) else { return nil }
            for cell in cells where cell.writer != writer {
                covers.removeAll { $0.writer == cell.writer.tag }
                covers.append(Dot(writer: cell.writer.tag, version: cell.version))
            }
            guard covers.count <= GossipLimits.covers else { throw .contended }
            return StateWrite(Self.body(covers), isRemoval: true)
        case .put, .remove, .add: throw .unsupportedChange
        }
    }

    func supersedes(_ cell: StateCell, _ other: StateCell) -> Bool {
        guard cell.body.count > 1 else { return false }
        let tag = other.writer.tag
        return Self.covers(cell.body).contains { $0.writer == tag && other.version <= $0.version }
    }

    func read(_ rows: ArraySlice<StateRow>) -> StateValue? {
        let elements = rows.filter { $0.cells.contains { !$0.isDead } }.map(\.element)
        return elements.isEmpty ? nil : .elements(elements)
    }

    func awaited(by cell: StateCell) -> [Dot] { Self.covers(cell.body) }

    private static func body(_ covers: [Dot]) -> [UInt8] {
        var body: [UInt8] = []
        body.append(varint: UInt64(covers.count))
        for dot in covers {
            body.append(fixed: dot.writer)
            body.append(varint: dot.version)
        }
        return body
    }

    /// Empty for invalid bodies, which no member writes.
    private static func covers(_ body: [UInt8]) -> [Dot] {
        var reader = ByteReader(body, 0..<body.count)
        guard let count = try? reader.count(limit: GossipLimits.covers, "covers") else { return [] }
        var covers: [Dot] = []
        covers.reserveCapacity(count)
        for _ in 0..<count {
            guard let writer = try? reader.fixed(UInt64.self), let version = try? reader.varint() else { return [] }
            covers.append(Dot(writer: writer, version: version))
        }
        return covers
    }
}
