// Pure.
package import Model

/// Orders the proposals for one register.
package struct Ballot: Hashable, Comparable, Sendable {
    var counter: UInt64 = 0
    /// The ``ReplicaContext/run`` of the proposer, which tells both replicas and their starts apart.
    var run: UInt64 = 0
    /// Counts the proposer's writes after one prepare. No other ballot lies between two steps, so a voter that accepts
    /// one step has promised the next, and a further write takes one round trip.
    var step: UInt64 = 0

    package static let lowest = Ballot()

    package static func < (left: Ballot, right: Ballot) -> Bool {
        (left.counter, left.run, left.step) < (right.counter, right.run, right.step)
    }
}

/// The value of one key.
package struct Register: Hashable, Sendable {
    struct Write: Hashable, Sendable {
        let id: UInt64
        /// The ``ReplicaContext/run`` of its proposer.
        let proposer: UInt64
        let revision: UInt64
        /// A hash of the value, if the write has an idempotency key. Version 0.1 stored none.
        var fingerprint: UInt64?
    }

    /// For clients that repeat a write.
    private static let recentWrites = 8
    /// Older writes that are the latest of their proposers, which may not know yet that they succeeded.
    private static let olderWrites = 6

    /// `nil` for a tombstone.
    package var value: String?
    /// Grows with each write, mostly by one.
    var revision: UInt64
    /// The oldest first.
    var writes: [Write] = []
    /// The highest revision of a write that is no longer listed, although its proposer may still wait for it.
    var forgotten: UInt64 = 0

    func entry(_ key: BucketKey) -> StateEntry? {
        value.map { StateEntry(key: key, value: .text($0), revision: String(revision)) }
    }

    /// The register after a request, and the answer once that register is chosen.
    ///
    /// - Parameter attempted: The lowest revision with which this write was proposed before. Another proposer may
    ///   have completed that proposal.
    /// - Parameter floor: A new revision is higher than this.
    func applying(
        _ request: StateRequest, write: UInt64, proposer: UInt64, attempted: UInt64?, above floor: UInt64
    ) -> (Register, StateResult) {
        guard request.isWrite else { return (self, .success(StateResponse(entry(request.key)))) }
        let text: String? = if case .put(let text) = request.operation { text } else { nil }
        let fingerprint = request.idempotencyKey.map { _ in (text.map { "put " + $0 } ?? "delete").stableHash }
        let namesakes = writes.filter { $0.id == write }
        let applied = namesakes.first { earlier in
            earlier.fingerprint.map { $0 == fingerprint } ?? (earlier.revision != revision || value == text)
        }
        if let applied {
            let then = Register(value: text, revision: applied.revision)
            return (self, .success(StateResponse(then.entry(request.key))))
        }
        if let attempted, attempted <= forgotten {
            return (
                self,
                .failure(StateError(.unknown, "other writes of the key overtook this one, which may have been applied"))
            )
        }
        guard namesakes.isEmpty else {
            let reason = "the idempotency key was used for a write of another value: use a new one for each write"
            return (self, .failure(StateError(.invalid, reason)))
        }
        if let condition = request.condition, condition != (value == nil ? .absent : .revision(String(revision))) {
            return (
                self,
                .failure(
                    StateError(
                        .conflict, value == nil ? "the key has no value" : "the key exists, with revision \(revision)"))
            )
        }
        var next = self
        next.set(
            text,
            by: Write(id: write, proposer: proposer, revision: max(revision, floor) &+ 1, fingerprint: fingerprint))
        return (next, .success(StateResponse(next.entry(request.key))))
    }

    private mutating func set(_ text: String?, by write: Write) {
        (value, revision) = (text, write.revision)
        let all = writes + [write]
        var older = all.dropLast(Self.recentWrites).filter { old in all.last { $0.proposer == old.proposer } == old }
        if older.count > Self.olderWrites { forgotten = older.removeFirst().revision }
        writes = older + all.suffix(Self.recentWrites)
    }
}

/// A voter's state for one key.
package struct Slot: Hashable, Sendable {
    package var promised = Ballot.lowest
    /// The lowest ballot for a register with which the epoch began.
    package var accepted = Ballot.lowest
    package var register: Register

    /// `true` for a slot without a value that was used in the present epoch.
    var isNewTombstone: Bool { register.value == nil && promised != .lowest }
}

extension Ballot: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(counter: reader.read(), run: reader.read(), step: reader.read())
    }
    package func write(to bytes: inout [UInt8]) { bytes.append(fields: counter, run, step) }
}

/// A register inside a message cannot get further fields, as version 0.1 must read it. So a fingerprint is encoded as a
/// copy of its write with the fingerprint for an id. These copies come first, so that version 0.1 forgets them first.
extension Register: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(value: reader.read(), revision: reader.read(), forgotten: reader.read())
        for _ in 0..<(try reader.varint()) {
            var write = try Write(
                id: reader.fixed(UInt64.self), proposer: reader.fixed(UInt64.self),
                revision: revision &- reader.varint())
            if let copy = writes.firstIndex(where: { $0.revision == write.revision }) {
                write.fingerprint = writes.remove(at: copy).id
            }
            writes.append(write)
        }
    }

    package func write(to bytes: inout [UInt8]) {
        let copies = writes.compactMap { write in
            write.fingerprint.map { Write(id: $0, proposer: write.proposer, revision: write.revision) }
        }
        bytes.append(fields: value, revision, forgotten, UInt64(copies.count + writes.count))
        for write in copies + writes {
            bytes.append(fixed: write.id)
            bytes.append(fixed: write.proposer)
            bytes.append(varint: revision &- write.revision)
        }
    }
}

extension Slot: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(promised: reader.read(), accepted: reader.read(), register: reader.read())
    }
    package func write(to bytes: inout [UInt8]) { bytes.append(fields: promised, accepted, register) }
}
