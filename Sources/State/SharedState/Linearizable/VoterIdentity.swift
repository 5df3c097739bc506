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
struct VoterIdentity: Sendable {
    private static let grace = Duration.seconds(3)
    /// A peer that has missed more starts than these cannot object.
    private static let rememberedStarts = 8

    private(set) var id: UInt64 = 0
    private(set) var isConfirmed = false
    private var starts: [Start] = []
    /// The store has voted since all voters last confirmed it.
    private var isUnverified = false
    private var confirmations: Set<String> = []
    private var graceEnd: Duration?

    mutating func start(from records: [BucketKey: [UInt8]], writeCount: UInt64, in context: inout ReplicaContext)
        throws(FormatError)
    {
        guard let record = records["voter"] else { return renew(in: &context) }
        var reader = ByteReader(record, 0..<record.count)
        guard try String(from: &reader) == context.name else { return renew(in: &context) }
        (id, starts, isUnverified) = try (reader.read(), reader.read(), reader.read())
        let next = Start(number: (starts.last?.number ?? 0) &+ 1, run: context.run, writeCount: writeCount)
        starts = (history(writeCount: writeCount) + [next]).suffix(Self.rememberedStarts)
        store(in: &context)
    }

    /// The latest starts, with the present count in the last one.
    func history(writeCount: UInt64) -> [Start] {
        starts.dropLast() + starts.suffix(1).map { Start(number: $0.number, run: $0.run, writeCount: writeCount) }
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
        self = VoterIdentity()
        (id, isConfirmed, starts) = (context.nextRandom(), true, [Start(number: 1, run: context.run, writeCount: 0)])
        store(in: &context)
    }

    private func store(in context: inout ReplicaContext) {
        var record: [UInt8] = []
        record.append(fields: context.name, id, starts, isUnverified)
        context.write(record, for: "voter")
    }
}

/// The latest start that this replica has seen of each other one. Its record is `starts`.
struct PeerStarts: Sendable {
    /// Beyond this many, only the present voters are kept.
    private static let limit = 128

    private var latest: [UInt64: Start] = [:]

    mutating func load(_ records: [BucketKey: [UInt8]]) throws(FormatError) {
        if let record = records["starts"] { latest = try [UInt64: Start](encoded: record) }
    }

    mutating func check(_ hello: Hello, in epoch: Epoch, _ context: inout ReplicaContext) -> Verdict? {
        guard let first = hello.starts.first, let current = hello.starts.last else { return nil }
        let known = latest[hello.voter]
        if let known, known.run == current.run {
            // Not stored, which would write to the card with every heartbeat.
            latest[hello.voter]?.writeCount = max(known.writeCount, current.writeCount)
        } else if let known, known.number >= first.number,
            !hello.starts.contains(where: { $0.run == known.run && $0.writeCount >= known.writeCount })
        {
            return Verdict(voter: hello.voter, run: current.run, isStale: true)
        } else if epoch.hasVoter(hello.voter) || hello.epoch.hasVoter(hello.voter) {
            if latest.count >= Self.limit { latest = latest.filter { epoch.hasVoter($0.key) } }
            latest[hello.voter] = current
            context.write(latest.encoded, for: "starts")
        }
        return Verdict(voter: hello.voter, run: current.run, isStale: false)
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
