import Model
import Testing

@testable import SharedState

/// Messages and records of buckets.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct StateGoldenTests {
    private let ballot = Ballot(counter: 21, run: 22, step: 23)
    private let promised = Ballot(counter: 31, run: 32, step: 33)
    private let epoch = Epoch(id: 1, origin: 2, recoveries: 3, number: 4, voters: ["a": 5, "b": 6], baseRevision: 7)
    private let register = Register(value: "v", revision: 50, forgotten: 40)
    private let start = Start(number: 11, run: 12, writeCount: 13)
    private let dot = Dot(writer: 5, sequence: 6)
    private var slot: Slot { Slot(promised: promised, accepted: ballot, register: register) }
    private var cells: [Cell] {
        [Cell.Content.text("t"), .element("e"), .total(-4)].map { Cell(dot: dot, time: 1000, content: $0) }
    }

    private func check<Message: WireCodable>(
        _ message: Message, _ hex: String, at place: SourceLocation = #_sourceLocation
    ) throws {
        let bytes = golden(message.encoded, hex, at: place)
        #expect(try Message(encoded: bytes).encoded == bytes, sourceLocation: place)
    }

    @Test func `each kind of Paxos message`() throws {
        func message(_ body: PaxosMessage.Body) -> PaxosMessage { PaxosMessage(epoch: 300, body: body) }
        let snapshot = Snapshot(epoch: epoch, slots: ["k": slot])
        let seal = Seal(promised: promised, accepted: ballot, successor: snapshot)
        let hello = Hello(
            epoch: epoch, voter: 8, starts: [start], verdict: Verdict(voter: 9, run: 10, isStale: true),
            isVoting: false, digest: 14, wantsReply: true)
        try check(message(.read("k", ballot)), "ac0201016b151617")
        try check(message(.prepare("k", ballot)), "ac0202016b151617")
        try check(message(.slot("k", ballot, slot)), "ac0203016b1516171f2021151617010176322800")
        try check(message(.accept("k", ballot, register)), "ac0204016b151617010176322800")
        try check(message(.accepted("k", ballot)), "ac0205016b151617")
        try check(message(.refused("k", ballot, promised: promised)), "ac020601016b1516171f2021")
        try check(message(.chosen(["k": register])), "ac020701016b010176322800")
        try check(message(.prepareEpoch(ballot)), "ac0208151617")
        try check(
            message(.sealed(voter: 8, seal, ["l": slot])),
            """
            ac0209081f20211516170101020304020161050162060701016b1f202115161701017632280001016c1f202115161701\
            0176322800
            """)
        try check(
            message(.acceptEpoch(ballot, snapshot)),
            "ac020a15161701020304020161050162060701016b1f2021151617010176322800")
        try check(message(.acceptedEpoch(voter: 8, ballot)), "ac020b08151617")
        try check(message(.hello(hello)), "ac020c01020304020161050162060708010b0c0d01090a01000e01")
        try check(message(.fetch), "ac020d")
        try check(
            message(.install(voter: 8, snapshot)), "ac020e0801020304020161050162060701016b1f2021151617010176322800")
        try check(
            PaxosMessage(epoch: 300, body: .fetch, trailer: Trailer(receipts: [8: start], revisionFloor: 9)),
            "ac020d01080b0c0d09")
    }

    @Test func `a register with its writes`() throws {
        var written = register
        written.writes = [
            .init(id: 1, proposer: 2, revision: 44), .init(id: 3, proposer: 4, revision: 50, fingerprint: 5),
        ]
        golden(
            written.encoded,
            """
            010176322803050000000000000004000000000000000001000000000000000200000000000000060300000000000000\
            040000000000000000
            """)
        #expect(try Register(encoded: written.encoded) == written)
    }

    @Test func `the records of an acceptor`() throws {
        var acceptor = Acceptor()
        try acceptor.load([
            "epoch": golden(AcceptorRecord(writeCount: 8, content: epoch).encoded, "08010203040201610501620607"),
            "k/a": golden(AcceptorRecord(writeCount: 9, content: slot).encoded, "091f2021151617010176322800"),
            "seal": golden(
                AcceptorRecord(writeCount: 10, content: Seal(promised: promised)).encoded, "0a1f202100000000"),
            "ceiling": bytes("0bac02"),
        ])
        #expect(acceptor.epoch == epoch)
        #expect(acceptor.slots == ["a": slot])
        #expect(acceptor.seal?.promised == promised)
        #expect(acceptor.promise(for: "b").counter == 300)
        #expect(acceptor.writeCount == 11)
    }

    @Test func `the record of a voter`() throws {
        var context = ReplicaContext(name: "n", seed: 1)
        var voter = VoterIdentity()
        try voter.start(from: ["voter": bytes("016e08010b0c0d0001")], writeCount: 13, in: &context)
        #expect(voter.id == 8)
        #expect(voter.needsRecovery)
        let expected = try bytes("016e08020b0c0d0c\(context.run.encoded.hexText)0d0001")
        #expect(context.writes == ["voter": expected])
    }

    @Test func `each kind of convergent message`() throws {
        let first = [Dot(writer: 7, sequence: 8)]
        let second = [Dot(writer: 9, sequence: 10)]
        let update = Update(dot: dot, key: "k", dependencies: first, replaces: second, cell: cells[0])
        let state = MapState(version: [5: 6], heads: first, kept: second, cells: ["k": cells])
        try check(ConvergentMessage.update(update), "010506016b01070801090a010506d00f010174")
        try check(ConvergentMessage.heartbeat(300), "02ac02")
        try check(ConvergentMessage.pull([5: 6, 7: 8]), "030205060708")
        try check(
            ConvergentMessage.state(state), "0401050601070801090a01016b030506d00f0101740506d00f0201650506d00f0307")
    }

    @Test func `the records of a convergent bucket`() throws {
        var map = DottedMap(isCausal: true)
        try map.load([
            "k/a": golden(cells.encoded, "030506d00f0101740506d00f0201650506d00f0307"),
            "w/5": golden(dot.encoded, "0506"), "heads": golden([dot].encoded, "010506"),
        ])
        #expect(map.cells == ["a": cells])
        #expect(map.version == [5: 6])
        #expect(map.heads == [dot])
        // Peers compare this digest in their heartbeats.
        golden(map.versionDigest.encoded, "e9faa7d6f6f3dab6a701")
    }

    @Test func `the starts of peers`() throws {
        var context = ReplicaContext(name: "n", seed: 1)
        var starts = PeerStarts()
        try starts.load(["starts": bytes("0108010203")])
        starts.add([6: start], own: 5, in: epoch, &context)
        let expected = try bytes("02060b0c0d08010203")
        #expect(context.writes == ["starts": expected])
    }

    @Test func `the record of a writer`() throws {
        // The upper 28 bits come from the name of the replica.
        let id: UInt64 = 0x7EF6_7CE0_0000_0005
        let record = try bytes("85808080809c9ffb7e")
        var context = ReplicaContext(name: "n", seed: 1, peers: ["p"])
        var writer = WriterIdentity()
        try writer.load(["writer": record], name: "n")
        writer.record([id: 6], of: "p")
        let next = writer.nextDot(after: [id: 6], in: &context)
        #expect(next.writer == id)
        #expect(context.writes == ["writer": record])
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}

private func bytes(_ hex: String) throws -> [UInt8] { try #require([UInt8](hexText: hex)) }
