import Environment
import Model
import Testing

@testable import Membership

@Suite("Syncs")
struct SyncTests {
    private let peers = (1...3).map { Peer(UInt64($0)) }

    /// A member that has just sent a periodic sync, its partner, and the sequence number.
    private func asking() throws -> (rig: Rig, partner: Peer, sequence: UInt64) {
        var rig = Rig(peers)
        rig.machine.nextPushPullAt = rig.now
        rig.step(.tick)
        let sent = try #require(rig.syncs(.datagram).first)
        let partner = try #require(peers.first { $0.address == sent.to })
        guard case .sync(let sequence, rig.machine.digest) = sent.message else {
            throw MissingDigest()
        }
        return (rig, partner, sequence)
    }

    private struct MissingDigest: Error {}

    @Test("A periodic sync is sent by datagram, and by stream if there is no answer")
    func streamSecond() throws {
        var (rig, partner, sequence) = try asking()
        #expect(rig.syncs(.frame).isEmpty)
        rig.pass(rig.machine.settings.probeTimeout - .milliseconds(1))
        #expect(rig.syncs(.frame).isEmpty)
        rig.pass(.milliseconds(1))
        let repeated = try #require(rig.syncs(.frame).first)
        #expect(repeated.to == partner.address)
        #expect(repeated.message == .sync(sequence: sequence, digest: rig.machine.digest))
        rig.pass(.seconds(5))
        #expect(rig.syncs(.frame).count == 1, "it is repeated once")
    }

    @Test("An answered sync is not repeated by stream", arguments: [true, false])
    func answered(isSame: Bool) throws {
        var (rig, partner, sequence) = try asking()
        if isSame {
            rig.receive(.same(sequence: sequence), from: partner)
        } else {
            let records = [partner.record(.alive, 1)]
            rig.receive(
                .state(sequence: sequence, isLast: true, wantsAnswer: false, records), from: partner, by: .frame)
        }
        rig.pass(.seconds(2))
        #expect(rig.syncs(.frame).isEmpty)
    }

    @Test("The answer to another sync does not count")
    func lateAnswer() throws {
        var (rig, partner, sequence) = try asking()
        rig.receive(.same(sequence: sequence - 1), from: partner)
        rig.pass(.seconds(1))
        #expect(rig.syncs(.frame).count == 1)
    }

    @Test("A member with the same state answers by the same transport, and opens no stream")
    func sameWay() {
        var rig = Rig(peers)
        rig.receive(.sync(sequence: 5, digest: rig.machine.digest), from: peers[0], by: .datagram)
        #expect(rig.messages(.datagram) == [.same(sequence: 5)])
        #expect(rig.messages(.frame).isEmpty)
    }

    @Test("A member with another state sends all of it by stream, after either kind of sync")
    func statesByStream() {
        var rig = Rig(peers)
        rig.receive(.sync(sequence: 5, digest: 0), from: peers[0], by: .datagram)
        #expect(rig.messages(.datagram).isEmpty)
        #expect(rig.messages(.frame).flatMap(\.records).count == peers.count + 1)
    }

    @Test("32 idle members open no stream")
    func noStreamsAtRest() throws {
        var cluster = Cluster(seed: 3)
        cluster.addMany(32)
        _ = try #require(
            cluster.run(upTo: 120) { cluster in cluster.nodes.allSatisfy { $0.machine.presentMembers == 32 } })
        cluster.run(seconds: 60)
        let before = cluster.frameBytes
        cluster.run(seconds: 180)
        #expect(cluster.frameBytes == before)
    }

    @Test("A periodic sync delivers missed news, even if half of all datagrams are lost")
    func missedNewsArrive() throws {
        var cluster = Cluster(seed: 4)
        cluster.addMany(8)
        _ = try #require(
            cluster.run(upTo: 60) { cluster in cluster.nodes.allSatisfy { $0.machine.presentMembers == 8 } })
        cluster.run(seconds: 60)
        // The member has raised its incarnation, and no other member has received that.
        cluster.nodes[7].machine.raiseIncarnationSilently()
        cluster.loss = 0.5
        let node = cluster.nodes[7].machine.identity.node
        let raised = cluster.nodes[7].machine.incarnation
        let time = cluster.run(upTo: 180) { cluster in
            cluster.nodes[..<7].allSatisfy { $0.machine.member(node)?.incarnation == raised }
        }
        #expect(time != nil)
    }
}

extension Rig {
    fileprivate func syncs(_ way: Transport) -> [Sent] {
        sent.filter { sent in
            guard sent.way == way, case .sync = sent.message else { return false }
            return true
        }
    }
}

extension Membership {
    /// Like a refutation of which every rumour was lost.
    fileprivate mutating func raiseIncarnationSilently() {
        digest &-= Self.mix(identity.node, identity.start, incarnation, .alive)
        incarnation = incarnation.next
        digest &+= Self.mix(identity.node, identity.start, incarnation, .alive)
    }
}
