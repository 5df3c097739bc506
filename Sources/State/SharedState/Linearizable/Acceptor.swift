// Pure.
package import Model

/// The durable votes of one replica. Its answers wait for its records, as all messages do by default.
///
/// | record | content |
/// |---|---|
/// | `epoch` | ``Epoch`` |
/// | `seal` | ``Seal``, during a vote on the next epoch |
/// | `k/KEY` | ``Slot`` |
/// | `ceiling` | a counter above those of all promised ballots |
///
/// Promises are stored in advance, for all keys at once: after a restart, every ballot below the ceiling is refused.
/// So a write costs one sync and not two.
struct Acceptor: Sendable {
    /// Proposers keep the bucket's limit by what they have learned, which may lag. This one bounds snapshots.
    private static let byteLimit = StateLimits.bucketBytes * 5 / 4
    private static let ceilingStep: UInt64 = 1 << 16

    private(set) var epoch = Epoch()
    private(set) var slots: [BucketKey: Slot] = [:]
    private(set) var seal: Seal?
    /// Counts the records that this store has written. An old image has a lower count than peers have seen.
    private(set) var writeCount: UInt64 = 0
    /// See ``Slot/isNewTombstone``.
    private(set) var tombstones = 0
    private var bytes = 0
    private var ceiling: UInt64 = 0
    /// The ceiling of earlier runs.
    private var floor = Ballot.lowest

    mutating func load(_ records: [BucketKey: [UInt8]]) throws(FormatError) {
        for (name, record) in records.sortedByKey {
            if let key = name.removingPrefix("k/") {
                replace(key, by: try open(record) as Slot)
            } else if name == "epoch" {
                epoch = try open(record)
            } else if name == "ceiling" {
                ceiling = try open(record)
                floor.counter = ceiling
            } else if name == "seal" {
                seal = try open(record) as Seal
            }
        }
    }

    subscript(key: BucketKey) -> Slot { slots[key] ?? Slot(register: Register(revision: epoch.baseRevision)) }

    var highestRevision: UInt64 { slots.values.reduce(epoch.baseRevision) { max($0, $1.register.revision) } }

    /// The lowest ballot that the key accepts.
    func promise(for key: BucketKey) -> Ballot { max(floor, slots[key]?.promised ?? floor) }

    /// Returns the answer to a proposal, if there is one.
    mutating func vote(on proposal: PaxosMessage.Body, as voter: UInt64, in context: inout ReplicaContext)
        -> PaxosMessage.Body?
    {
        switch proposal {
        case .prepareEpoch(let ballot):
            var next = seal ?? Seal(promised: ballot)
            guard ballot >= next.promised else { return .refused(nil, ballot, promised: next.promised) }
            next.promised = ballot
            if seal?.promised != ballot { store(next, as: "seal", in: &context) }
            seal = next
            return .sealed(voter: voter, next, slots)
        case .acceptEpoch(let ballot, let snapshot):
            if let seal, ballot < seal.promised { return .refused(nil, ballot, promised: seal.promised) }
            let next = Seal(promised: ballot, accepted: ballot, successor: snapshot)
            if seal?.accepted != ballot { store(next, as: "seal", in: &context) }
            seal = next
            return .acceptedEpoch(voter: voter, ballot)
        case _ where seal != nil || !epoch.hasVoter(voter): return nil
        case .read(let key, let ballot): return .slot(key, ballot, self[key])
        case .prepare(let key, let ballot):
            var slot = self[key]
            guard ballot >= promise(for: key) else { return .refused(key, ballot, promised: promise(for: key)) }
            slot.promised = ballot
            replace(key, by: slot)
            if ballot.counter >= ceiling {
                ceiling = ballot.counter &+ Self.ceilingStep
                store(ceiling, as: "ceiling", in: &context)
            }
            return .slot(key, ballot, slot)
        case .accept(let key, let ballot, let register):
            let slot = self[key]
            guard ballot >= promise(for: key) else { return .refused(key, ballot, promised: promise(for: key)) }
            let growth = StateLimits.size(key, register.value) - StateLimits.size(key, slot.register.value)
            if growth > 0, bytes + growth > Self.byteLimit { return nil }
            set(key, to: Slot(promised: ballot, accepted: ballot, register: register), in: &context)
            return .accepted(key, ballot)
        default: return nil
        }
    }

    /// Enters another epoch. The slots may contain votes of the sender: copying them is as safe as receiving the
    /// proposals.
    mutating func install(_ snapshot: Snapshot, in context: inout ReplicaContext) {
        for key in Set(slots.keys).union(snapshot.slots.keys).sorted() {
            set(key, to: snapshot.slots[key], in: &context)
        }
        epoch = snapshot.epoch
        seal = nil
        context.write(nil, for: "seal")
        store(epoch, as: "epoch", in: &context)
    }

    private mutating func set(_ key: BucketKey, to slot: Slot?, in context: inout ReplicaContext) {
        guard slots[key] != slot else { return }
        replace(key, by: slot)
        if let slot { store(slot, as: "k/\(key)", in: &context) } else { context.write(nil, for: "k/\(key)") }
    }

    private mutating func replace(_ key: BucketKey, by slot: Slot?) {
        let old = slots[key]
        if let old, old.isNewTombstone { tombstones -= 1 }
        if let slot, slot.isNewTombstone { tombstones += 1 }
        bytes += StateLimits.size(key, slot?.register.value) - StateLimits.size(key, old?.register.value)
        slots[key] = slot
    }

    private mutating func store(_ content: some WireCodable, as name: BucketKey, in context: inout ReplicaContext) {
        writeCount += 1
        context.write(AcceptorRecord(writeCount: writeCount, content: content).encoded, for: name)
    }

    private mutating func open<Content: WireCodable>(_ bytes: [UInt8]) throws(FormatError) -> Content {
        let record = try AcceptorRecord<Content>(encoded: bytes)
        writeCount = max(writeCount, record.writeCount)
        return record.content
    }
}

/// Each record carries the count, which saves a second record in every commit.
package struct AcceptorRecord<Content: WireCodable> {
    let writeCount: UInt64
    package var content: Content
}

extension AcceptorRecord: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(writeCount: reader.read(), content: reader.read())
    }
    package func write(to bytes: inout [UInt8]) { bytes.append(fields: writeCount, content) }
}
