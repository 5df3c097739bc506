// Pure.

/// Makes the voters of a bare majority witnesses for each other.
///
/// If only `a` and `b` have a write, and `a` returns with an earlier backup, only `b` can notice that. So each vote
/// carries a receipt, the count of its voter's store. The proposer passes the receipts on to the voters, which store
/// them in ``PeerStarts``. That is needless once all voters have the write, so the receipts first wait for the late
/// votes.
///
/// The answer to the client does not wait for this, which would double the time of a write. If the witness loses its
/// power within that round trip, the loss of this one write goes unnoticed.
struct Receipts: Sendable {
    /// A chosen register that some voters have not confirmed.
    private struct Choice: Sendable {
        let key: BucketKey
        let ballot: Ballot
        let receipts: [UInt64: Start]
        let due: Duration
        var missing: [String]
    }

    /// The shortest wait for late votes. Passing receipts on costs each voter a sync.
    private static let grace = Duration.milliseconds(10)

    private var choices: [Choice] = []

    /// Notes that a register was chosen with `ballot`, in a round that took `roundTime`.
    mutating func add(
        _ receipts: [UInt64: Start], for key: BucketKey, ballot: Ballot, missing: [String], roundTime: Duration,
        in context: inout ReplicaContext
    ) {
        guard !missing.isEmpty, !receipts.isEmpty else { return }
        // A round that had to be repeated says nothing about the time of a vote.
        let due = context.now + min(max(roundTime, Self.grace), Self.grace * 10)
        choices.append(Choice(key: key, ballot: ballot, receipts: receipts, due: due, missing: missing))
        context.wake(at: due)
    }

    /// Notes that `voter` has accepted `ballot`, and so has all that was chosen up to it.
    mutating func confirm(_ ballot: Ballot, for key: BucketKey, by voter: String) {
        for index in choices.indices where choices[index].key == key && choices[index].ballot <= ballot {
            choices[index].missing.removeAll { $0 == voter }
        }
        choices.removeAll { $0.missing.isEmpty }
    }

    /// Removes all waiting receipts, for a message to the voters.
    mutating func removeAll() -> [UInt64: Start] {
        defer { choices = [] }
        return choices.reduce(into: [:]) { all, choice in
            all.merge(choice.receipts) { ($0.number, $0.writeCount) < ($1.number, $1.writeCount) ? $1 : $0 }
        }
    }

    /// Sends the receipts in a message of their own if no proposal has carried them in time.
    mutating func tick(in epoch: Epoch, _ context: inout ReplicaContext) {
        guard let due = choices.map(\.due).min() else { return }
        guard due <= context.now else { return context.wake(at: due) }
        context.send(.chosen([:]), with: Trailer(receipts: removeAll()), in: epoch, to: epoch.names, immediately: true)
    }
}
