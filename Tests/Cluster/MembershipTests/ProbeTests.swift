import Environment
import Model
import Testing

@testable import Membership

@Suite struct ProbeTests {
    let peers = (1...6).map { Peer(UInt64($0)) }

    private func peer(_ node: NodeID) throws -> Peer { try #require(peers.first { $0.node == node }) }

    @Test func everyMemberIsProbedOnceInEachRound() throws {
        var rig = Rig(peers)
        var asked: [NodeID] = []
        for _ in 0..<12 {
            let (sequence, node) = rig.nextProbe()
            asked.append(node)
            rig.receive(.ack(sequence: sequence, piggyback: [], []), from: try peer(node))
        }
        #expect(Set(asked.prefix(6)).count == 6)
        #expect(Set(asked.suffix(6)).count == 6)
        #expect(rig.machine.members.allSatisfy { $0.state == .alive })
    }

    @Test func pingWithoutRumoursHasAtMost60BytesWithItsPiggyback() {
        var rig = Rig(peers)
        rig.machine.piggyback = Array(repeating: 7, count: 16)
        _ = rig.nextProbe()
        let ping = rig.sent.last { $0.message.pingSequence != nil }
        #expect(ping.map { $0.bytes.count <= 60 } == true)
    }

    @Test func indirectProbeStartsAfterHalfASecondWithThreeHelpersAndAStream() throws {
        var rig = Rig(peers)
        let (sequence, node) = rig.nextProbe()
        rig.forgetSent()
        rig.pass(.milliseconds(499))
        #expect(rig.sent.isEmpty)
        rig.pass(.milliseconds(1))
        #expect(rig.messages(.datagram).filter(\.isPingRequest).count == 3)
        #expect(rig.messages(.frame).compactMap(\.pingSequence) == [sequence])
        #expect(rig.sent.last { $0.way == .frame }?.to == (try peer(node)).address)
    }

    @Test(arguments: [Transport.datagram, .frame])
    func ackByEitherTransportEndsTheProbe(way: Transport) throws {
        var rig = Rig(peers)
        rig.machine.localHealth = 1
        let (sequence, node) = rig.nextProbe()
        rig.pass(.milliseconds(1200))
        rig.receive(.ack(sequence: sequence, piggyback: [], []), from: try peer(node), by: way)
        #expect(rig.machine.probe == nil)
        #expect(rig.machine.localHealth == 0)
        rig.pass(.milliseconds(700))
        #expect(rig.machine.member(node)?.state == .alive)
    }

    @Test func relayedAckCountsToo() throws {
        var rig = Rig(peers)
        let (sequence, node) = rig.nextProbe()
        rig.pass(.milliseconds(600))
        let helper = try #require(peers.first { $0.node != node })
        rig.receive(.relayedAck(sequence: sequence, start: try peer(node).start), from: helper)
        #expect(rig.machine.probe == nil)
    }

    @Test func otherAnswersDoNotEndTheProbe() throws {
        var rig = Rig(peers)
        let (sequence, node) = rig.nextProbe()
        let asked = try peer(node)
        let other = try #require(peers.first { $0.node != node })
        var earlier = asked
        earlier.start = StartID(4)
        rig.receive(.ack(sequence: sequence - 1, piggyback: [1], []), from: asked)
        rig.receive(.ack(sequence: sequence, piggyback: [1], []), from: other)
        rig.receive(.ack(sequence: sequence, piggyback: [1], []), from: earlier)
        rig.receive(.ack(sequence: sequence, piggyback: [1], []), from: asked, for: StartID(5))
        rig.receive(.relayedAck(sequence: sequence, start: asked.start), from: other)  // no helper was asked yet
        #expect(rig.machine.probe?.sequence == sequence)
        #expect(rig.machine.counts.stale == 5)
        #expect(!rig.others.contains { if case .piggyback = $0 { true } else { false } })
    }

    @Test func silentMemberIsSuspectedAndInformedByBothTransports() throws {
        var rig = Rig(peers)
        let (_, node) = rig.nextProbe()
        let address = try peer(node).address
        rig.pass(.milliseconds(999))
        rig.forgetSent()
        rig.pass(.milliseconds(1))
        #expect(rig.machine.member(node)?.state == .suspect)
        #expect(rig.changes.map(\.state) == [.suspect])
        for way in [Transport.datagram, .frame] {
            let told = rig.sent.filter {
                $0.way == way && $0.to == address && $0.message.pingSequence != nil
                    && $0.message.records.contains { $0.node == node && $0.state == .suspect }
            }
            #expect(told.count == 1, "\(way)")
        }
    }

    @Test(arguments: [0, 1, 2, 3])
    func onlyMissingNacksWorsenLocalHealth(nacks: Int) throws {
        var rig = Rig(peers)
        let (sequence, _) = rig.nextProbe()
        rig.pass(.milliseconds(600))
        let helpers = rig.sent.filter(\.message.isPingRequest).map(\.to)
        for address in helpers.prefix(nacks) {
            rig.receive(.nack(sequence: sequence), from: try #require(peers.first { $0.address == address }))
        }
        rig.pass(.milliseconds(400))
        #expect(rig.machine.localHealth == 3 - nacks)
    }

    @Test func localHealthStretchesProbesAndStopsAtEight() throws {
        var rig = Rig(Array(peers.prefix(1)))
        rig.machine.localHealth = 8
        _ = rig.nextProbe()
        rig.forgetSent()
        rig.pass(.milliseconds(4499))
        #expect(rig.messages(.frame).compactMap(\.pingSequence).isEmpty)
        rig.pass(.milliseconds(1))
        #expect(rig.messages(.frame).compactMap(\.pingSequence).count == 1)
        #expect(rig.machine.member(peers[0].node)?.state == .alive)
        rig.pass(.milliseconds(4500))
        #expect(rig.machine.member(peers[0].node)?.state == .suspect)
        #expect(rig.machine.localHealth == 8)
    }

    @Test func helperForwardsTheAckOrSendsANackInTime() throws {
        var rig = Rig(peers)
        rig.forgetSent()
        let origin = peers[0]
        let target = peers[1]
        let request = Message.pingRequest(
            sequence: 4711, node: target.node, start: target.start, address: target.address, [])
        rig.receive(request, from: origin)
        let ping = try #require(rig.sent.first { $0.to == target.address }?.message.pingSequence)
        rig.receive(.ack(sequence: ping, piggyback: [], []), from: target)
        #expect(rig.sent.last?.message == .relayedAck(sequence: 4711, start: target.start))
        #expect(rig.sent.last?.to == origin.address)
        rig.forgetSent()
        rig.receive(request, from: origin)
        rig.pass(.milliseconds(399))
        #expect(!rig.sent.contains { $0.message.isNack })
        rig.pass(.milliseconds(1))
        #expect(rig.sent.filter { $0.message == .nack(sequence: 4711) }.map(\.to) == [origin.address])
        rig.pass(.seconds(3))
        #expect(rig.machine.relays.isEmpty)
    }

    @Test func pingsForOthersAreLimited() {
        var rig = Rig(peers)
        rig.forgetSent()
        for number in 0..<200 {
            rig.receive(
                .pingRequest(
                    sequence: UInt64(number), node: peers[1].node, start: peers[1].start, address: peers[1].address,
                    []),
                from: peers[0])
        }
        #expect(rig.sent.filter { $0.message.pingSequence != nil }.count == MembershipLimits.relays)
    }

    @Test func requestForAnEarlierRunOfTheHelperIsIgnored() {
        var rig = Rig(peers)
        let request = Message.pingRequest(
            sequence: 1, node: peers[1].node, start: peers[1].start, address: peers[1].address, [])
        rig.receive(request, from: peers[0], for: StartID(5))
        #expect(rig.sent.isEmpty)
        #expect(rig.machine.counts.stale == 1)
    }

    @Test func nackBeforeAnyRequestDoesNotCount() {
        var rig = Rig(peers)
        let (sequence, _) = rig.nextProbe()
        rig.receive(.nack(sequence: sequence), from: peers[0])
        #expect(rig.machine.counts.stale == 1)
        rig.pass(.seconds(1))
        #expect(rig.machine.localHealth == 3)
    }

    @Test func ackUsesTheTransportOfThePing() {
        var rig = Rig(peers)
        for way in [Transport.datagram, .frame] {
            rig.forgetSent()
            rig.receive(.ping(sequence: 9, piggyback: [3], []), from: peers[2], by: way)
            #expect(rig.messages(way).contains { $0.isAck })
            #expect(rig.others == [.piggyback([3], from: peers[2].node)])
        }
    }

    @Test func deadMemberIsInformedByTheAck() {
        var rig = Rig(peers)
        rig.receive(.rumours([peers[2].record(.dead)]), from: peers[0])
        rig.forgetSent()
        rig.receive(.ping(sequence: 9, piggyback: [], []), from: peers[2])
        let told = rig.sent.first { $0.message.isAck }?.message.records.first
        #expect(told?.node == peers[2].node)
        #expect(told?.state == .dead)
    }

    @Test func pausedProcessAccusesNobody() {
        var rig = Rig(peers)
        _ = rig.nextProbe()
        rig.receive(.rumours([peers[5].record(.suspect, by: peers[0])]), from: peers[0])
        rig.forgetSent()
        rig.now = rig.now.advanced(by: .seconds(600))
        rig.step(.tick)
        #expect(rig.machine.counts.failedProbes == 0)
        #expect(rig.machine.localHealth == 1)
        #expect(rig.machine.member(peers[5].node)?.state == .suspect)
        #expect(rig.changes.isEmpty)
    }

    @Test func deadMembersArePingedAndReturnByRefuting() {
        var rig = Rig(Array(peers.prefix(2)))
        rig.receive(.rumours([peers[1].record(.dead)]), from: peers[0])
        rig.forgetSent()
        rig.pass(.seconds(20))
        let asked = rig.sent.filter { $0.to == peers[1].address && $0.message.pingSequence != nil }
        #expect((2...9).contains(asked.count))
        #expect(asked.allSatisfy { $0.message.records.contains { $0.node == peers[1].node && $0.state == .dead } })
        rig.forgetSent()
        rig.receive(.ack(sequence: 0, piggyback: [], [peers[1].record(.alive, 2)]), from: peers[1])
        #expect(rig.changes.map(\.state) == [.alive])
        // A sync starts at once, as both sides may have missed news.
        #expect(rig.messages(.frame).contains { if case .sync = $0 { true } else { false } })
        // A member that gets the return only by gossip starts no sync.
        rig.pass(.seconds(2))
        rig.receive(.rumours([peers[1].record(.dead, 2)]), from: peers[0])
        rig.forgetSent()
        rig.receive(.rumours([peers[1].record(.alive, 3)]), from: peers[0])
        #expect(rig.changes.map(\.state) == [.alive])
        #expect(!rig.messages(.frame).contains { if case .sync = $0 { true } else { false } })
    }
}
