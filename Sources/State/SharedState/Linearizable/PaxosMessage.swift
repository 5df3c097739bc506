// Pure.
import Model

/// A message of ``Linearizable``.
struct PaxosMessage: Sendable {
    enum Body: Sendable {
        // For one key. The ballot of a read only matches answers to it.
        case read(BucketKey, Ballot)
        case prepare(BucketKey, Ballot)
        /// Answers a read or a prepare.
        case slot(BucketKey, Ballot, Slot)
        case accept(BucketKey, Ballot, Register)
        case accepted(BucketKey, Ballot)
        /// Without a key it refuses a proposal for the next epoch.
        case refused(BucketKey?, Ballot, promised: Ballot)
        case chosen([BucketKey: Register])

        // For the next epoch.
        case prepareEpoch(Ballot)
        case sealed(voter: UInt64, Seal, [BucketKey: Slot])
        case acceptEpoch(Ballot, Snapshot)
        case acceptedEpoch(voter: UInt64, Ballot)

        // Between replicas in any epochs.
        case hello(Hello)
        case fetch
        case install(voter: UInt64, Snapshot)
    }

    /// The ``Epoch/id`` of the sender.
    let epoch: UInt64
    let body: Body
    var trailer = Trailer()
}

/// Optional fields after the body of a message. Replicas of version 0.1 neither send nor read them.
struct Trailer: Hashable, Sendable {
    /// How far the stores of voters have come, by their ids. See ``Receipts``.
    var receipts: [UInt64: Start] = [:]
    /// New revisions must be above this, see ``VoterIdentity/revisionFloor(above:in:)``. Proposals and votes pass it
    /// on, as an old register that the doubtful voter has made chosen may be written again without that voter.
    var revisionFloor: UInt64 = 0
}

/// The heartbeat of a replica.
struct Hello: Sendable {
    let epoch: Epoch
    let voter: UInt64
    let starts: [Start]
    /// The result of checking the receiver's latest hello.
    let verdict: Verdict?
    let isVoting: Bool
    /// A hash of the chosen registers that the sender has.
    let digest: UInt64
    let wantsReply: Bool
}

extension ReplicaContext {
    mutating func send(
        _ body: PaxosMessage.Body, with trailer: Trailer = Trailer(), in epoch: Epoch, to peers: [String],
        immediately: Bool = false
    ) {
        guard !peers.isEmpty else { return }
        let message = PaxosMessage(epoch: epoch.id, body: body, trailer: trailer).encoded
        for peer in peers { send(message, to: peer, immediately: immediately) }
    }
}

extension Hello: WireCodable {
    init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(
            epoch: reader.read(), voter: reader.read(), starts: reader.read(), verdict: reader.read(),
            isVoting: reader.read(), digest: reader.read(), wantsReply: reader.read())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.append(fields: epoch, voter, starts, verdict, isVoting, digest, wantsReply)
    }
}

extension PaxosMessage: WireCodable {
    init(from reader: inout ByteReader) throws(FormatError) {
        epoch = try reader.read()
        switch try reader.byte() {
        case 1: body = try .read(reader.read(), reader.read())
        case 2: body = try .prepare(reader.read(), reader.read())
        case 3: body = try .slot(reader.read(), reader.read(), reader.read())
        case 4: body = try .accept(reader.read(), reader.read(), reader.read())
        case 5: body = try .accepted(reader.read(), reader.read())
        case 6: body = try .refused(reader.read(), reader.read(), promised: reader.read())
        case 7: body = try .chosen(reader.read())
        case 8: body = try .prepareEpoch(reader.read())
        case 9: body = try .sealed(voter: reader.read(), reader.read(), reader.read())
        case 10: body = try .acceptEpoch(reader.read(), reader.read())
        case 11: body = try .acceptedEpoch(voter: reader.read(), reader.read())
        case 12: body = try .hello(reader.read())
        case 13: body = .fetch
        case 14: body = try .install(voter: reader.read(), reader.read())
        default: throw .invalid("kind of message")
        }
        if !reader.isAtEnd { trailer = try Trailer(receipts: reader.read(), revisionFloor: reader.read()) }
    }

    func write(to bytes: inout [UInt8]) {
        epoch.write(to: &bytes)
        switch body {
        case .read(let key, let ballot): bytes.append(tag: 1, fields: key, ballot)
        case .prepare(let key, let ballot): bytes.append(tag: 2, fields: key, ballot)
        case .slot(let key, let ballot, let slot): bytes.append(tag: 3, fields: key, ballot, slot)
        case .accept(let key, let ballot, let register): bytes.append(tag: 4, fields: key, ballot, register)
        case .accepted(let key, let ballot): bytes.append(tag: 5, fields: key, ballot)
        case .refused(let key, let ballot, let promised): bytes.append(tag: 6, fields: key, ballot, promised)
        case .chosen(let registers): bytes.append(tag: 7, fields: registers)
        case .prepareEpoch(let ballot): bytes.append(tag: 8, fields: ballot)
        case .sealed(let voter, let seal, let slots): bytes.append(tag: 9, fields: voter, seal, slots)
        case .acceptEpoch(let ballot, let snapshot): bytes.append(tag: 10, fields: ballot, snapshot)
        case .acceptedEpoch(let voter, let ballot): bytes.append(tag: 11, fields: voter, ballot)
        case .hello(let hello): bytes.append(tag: 12, fields: hello)
        case .fetch: bytes.append(13)
        case .install(let voter, let snapshot): bytes.append(tag: 14, fields: voter, snapshot)
        }
        if trailer != Trailer() { bytes.append(fields: trailer.receipts, trailer.revisionFloor) }
    }
}
