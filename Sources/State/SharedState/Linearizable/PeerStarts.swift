// Pure.
import Model

/// The latest start that this replica has seen of each other one. Its record is `starts`.
struct PeerStarts: Sendable {
    /// Beyond this many, only the present voters are kept.
    private static let limit = 128

    private var latest: [UInt64: Start] = [:]
    private var stored: [UInt64: Start] = [:]

    mutating func load(_ records: [BucketKey: [UInt8]]) throws(FormatError) {
        if let record = records["starts"] { latest = try [UInt64: Start](encoded: record) }
        stored = latest
    }

    /// Stores the ``Receipts`` of the other voters.
    mutating func add(_ receipts: [UInt64: Start], own: UInt64, in epoch: Epoch, _ context: inout ReplicaContext) {
        guard !receipts.isEmpty, epoch.hasVoter(own) else { return }
        for (voter, receipt) in receipts.sortedByKey where voter != own && epoch.hasVoter(voter) {
            // Another run must pass the check of its hello first.
            let known = latest[voter] ?? receipt
            if known.run == receipt.run, known.writeCount <= receipt.writeCount { latest[voter] = receipt }
        }
        store(in: &context)
    }

    /// Writes the record if it has changed.
    mutating func store(in context: inout ReplicaContext) {
        guard stored != latest else { return }
        stored = latest
        context.write(latest.encoded, for: "starts")
    }

    mutating func check(_ hello: Hello, in epoch: Epoch, _ context: inout ReplicaContext) -> Verdict? {
        guard let first = hello.starts.first, let current = hello.starts.last else { return nil }
        let known = latest[hello.voter]
        if let known, known.run == current.run {
            // Not stored here, which would write to the card with every heartbeat.
            latest[hello.voter]?.writeCount = max(known.writeCount, current.writeCount)
        } else if let known, known.number >= first.number,
            !hello.starts.contains(where: { $0.run == known.run && $0.writeCount >= known.writeCount })
        {
            return Verdict(voter: hello.voter, run: current.run, isStale: true)
        } else if epoch.hasVoter(hello.voter) || hello.epoch.hasVoter(hello.voter) {
            if latest.count >= Self.limit { latest = latest.filter { epoch.hasVoter($0.key) } }
            latest[hello.voter] = current
            store(in: &context)
        }
        return Verdict(voter: hello.voter, run: current.run, isStale: false)
    }
}
