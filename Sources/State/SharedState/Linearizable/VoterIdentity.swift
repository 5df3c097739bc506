// Pure.
import Model

/// One start of a voter.
struct Start: Hashable, Sendable {
    let number: UInt64
    let run: UInt64
    /// The ``Acceptor/writeCount`` that this run reached.
    var writeCount: UInt64
}

/// A peer's judgement of one run of a voter.
struct Verdict: Hashable, Sendable {
    let voter: UInt64
    let run: UInt64
    /// The peer has seen a start or a write that the voter's store lacks.
    let isStale: Bool
}

/// Keeps a replica from voting with a store that has forgotten votes. Its record is `voter`.
///
/// | store at the start | result |
/// |---|---|
/// | empty, or written under another name | a new id, which must be voted into the next epoch |
/// | a peer has seen more of it | the same |
/// | all other voters confirm it | it votes |
/// | only a majority confirms it | it votes after ``grace``; if another peer objects later, a loss is reported |
///
/// After such a loss, replicas may have learned different registers under one revision. The replica then proposes an
/// epoch that counts as a recovery, with which all of them start again from the voters' registers.
struct VoterIdentity: Sendable {
    private static let grace = Duration.seconds(3)
    /// A peer that has missed more starts than these cannot object.
    private static let rememberedStarts = 8

    private(set) var id: UInt64 = 0
    private(set) var isConfirmed = false
    /// A loss was reported, and the epoch that recovers from it has not begun.
    private(set) var needsRecovery = false
    /// The highest ``revisionFloor(above:in:)`` of this run.
    private(set) var highestFloor: UInt64 = 0
    private var starts: [Start] = []
    /// The store has voted since all voters last confirmed it.
    private var isUnverified = false
    private var confirmations: Set<String> = []
    private var graceEnd: Duration?
    /// The ``revisionFloor(above:in:)`` of this epoch.
    private var floor: UInt64?

    mutating func start(from records: [BucketKey: [UInt8]], writeCount: UInt64, in context: inout ReplicaContext)
        throws(FormatError)
    {
        guard let record = records["voter"] else { return renew(in: &context) }
        var reader = ByteReader(record, 0..<record.count)
        guard try String(from: &reader) == context.name else { return renew(in: &context) }
        (id, starts, isUnverified) = try (reader.read(), reader.read(), reader.read())
        if !reader.isAtEnd { needsRecovery = try reader.read() }
        let next = Start(number: (starts.last?.number ?? 0) &+ 1, run: context.run, writeCount: writeCount)
        starts = (history(writeCount: writeCount) + [next]).suffix(Self.rememberedStarts)
        store(in: &context)
    }

    /// The latest starts, with the present count in the last one.
    func history(writeCount: UInt64) -> [Start] {
        starts.dropLast() + starts.suffix(1).map { Start(number: $0.number, run: $0.run, writeCount: writeCount) }
    }

    /// The receipt for a vote, see ``Receipts``.
    func receipt(writeCount: UInt64) -> [UInt64: Start] {
        starts.last.map { [id: Start(number: $0.number, run: $0.run, writeCount: writeCount)] } ?? [:]
    }

    /// While the store may be an old copy, new revisions skip those that it may have forgotten. Otherwise 0.
    mutating func revisionFloor(above highest: @autoclosure () -> UInt64, in context: inout ReplicaContext) -> UInt64 {
        guard isUnverified else { return 0 }
        let chosen = floor ?? context.unusedRevision(above: max(highest(), highestFloor))
        floor = chosen
        highestFloor = max(highestFloor, chosen)
        return chosen
    }

    mutating func enterEpoch(afterLoss: Bool, in context: inout ReplicaContext) {
        // The epoch may be a witness's, and lack the writes that have used the floor.
        floor = nil
        guard afterLoss, needsRecovery else { return }
        needsRecovery = false
        store(in: &context)
    }

    func isConfirmed(by peer: String) -> Bool { confirmations.contains(peer) }

    mutating func receive(_ verdict: Verdict, from peer: String, in context: inout ReplicaContext) {
        guard verdict.voter == id, verdict.run == context.run else { return }
        guard verdict.isStale else {
            confirmations.insert(peer)
            return
        }
        if isConfirmed || isUnverified {
            context.reportLoss("\(context.name) has voted with an old copy of its store while \(peer) was away")
            needsRecovery = true
        }
        renew(in: &context)
    }

    mutating func confirm(in epoch: Epoch, _ context: inout ReplicaContext) {
        guard epoch.exists, !isConfirmed || isUnverified else { return }
        let count = epoch.voters.keys.count { $0 == context.name || confirmations.contains($0) }
        guard count >= epoch.majority else { return }
        let isPartial = count < epoch.voters.count
        let end = graceEnd ?? context.now + Self.grace
        graceEnd = end
        if isPartial, context.now < end { return context.wake(at: end) }
        isConfirmed = true
        guard isUnverified != isPartial else { return }
        isUnverified = isPartial
        store(in: &context)
    }

    private mutating func renew(in context: inout ReplicaContext) {
        let old = self
        self = VoterIdentity()
        needsRecovery = old.needsRecovery
        highestFloor = old.highestFloor
        (id, isConfirmed, starts) = (context.nextRandom(), true, [Start(number: 1, run: context.run, writeCount: 0)])
        store(in: &context)
    }

    private func store(in context: inout ReplicaContext) {
        var record: [UInt8] = []
        record.append(fields: context.name, id, starts, isUnverified, needsRecovery)
        context.write(record, for: "voter")
    }
}

extension Start: WireCodable {
    init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(number: reader.read(), run: reader.read(), writeCount: reader.read())
    }
    func write(to bytes: inout [UInt8]) { bytes.append(fields: number, run, writeCount) }
}

extension Verdict: WireCodable {
    init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(voter: reader.read(), run: reader.read(), isStale: reader.read())
    }
    func write(to bytes: inout [UInt8]) { bytes.append(fields: voter, run, isStale) }
}
