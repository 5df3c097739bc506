import Environment
import Model
import Testing

@testable import Membership

@Suite struct JoinTests {
    let seed = Peer(1)

    @Test func silentSeedsAreTriedForEverAfterLongerAndLongerPauses() {
        var rig = Rig(seeds: [seed.address, Rig.address])
        var attempts: [Int64] = []
        for _ in 0..<3600 {
            rig.pass(.seconds(1))
            if !rig.sent.isEmpty { attempts.append(rig.now.nanoseconds / 1_000_000_000) }
            #expect(rig.sent.allSatisfy { $0.to == seed.address && $0.way == .frame })
            rig.forgetSent()
        }
        let pauses = zip(attempts.dropFirst(), attempts).map { $0 - $1 }
        #expect(pauses[0] <= 3)
        #expect(pauses.suffix(20).allSatisfy { (24...37).contains($0) })
        #expect(attempts.count > 100)
    }

    @Test func `a search is sent only while members are missing`() {
        let broadcast = PeerAddress("10.1.0.255:8472")!
        var rig = Rig()
        for (state, count) in [(MemberState.alive, 0), (.dead, 1)] {
            rig.receive(
                .rumours([seed.record(state, by: state == .dead ? Peer(2) : nil), Peer(2).record()]), from: Peer(2))
            rig.step(.search(broadcast))
            #expect(rig.sent.count { $0.to == broadcast && $0.way == .datagram } == count)
        }
    }

    @Test func pausesBetweenAttemptsVaryBy20Percent() {
        let pauses = (1...200).map { seed in
            let rig = Rig(seed: UInt64(seed), seeds: [self.seed.address])
            return rig.now.duration(to: rig.machine.nextJoinAt)
        }
        #expect(pauses.allSatisfy { (.milliseconds(800)...(.milliseconds(1200))).contains($0) })
        #expect(pauses.contains { $0 < .milliseconds(820) } && pauses.contains { $0 > .milliseconds(1180) })
    }

    @Test func seedIsNotContactedWhileItsMemberIsPresent() throws {
        var rig = Rig(seeds: [PeerAddress("seed.example:8472")!])
        rig.pass(.seconds(5))
        guard case .state(let sequence, _, let wantsAnswer, let records)? = rig.sent.last?.message else {
            Issue.record("no state was sent")
            return
        }
        #expect(wantsAnswer)
        #expect(records.map(\.node) == [Rig.node])
        rig.receive(
            .state(sequence: sequence, isLast: true, wantsAnswer: false, [seed.record()]), from: seed, by: .frame)
        #expect(rig.changes.map(\.node) == [seed.node])
        rig.forgetSent()
        rig.pass(.milliseconds(400))
        for _ in 0..<120 {
            rig.pass(.milliseconds(500))
            if let probe = rig.machine.probe {
                rig.receive(.ack(sequence: probe.sequence, piggyback: [], []), from: seed)
            }
        }
        #expect(!rig.sent.contains { $0.to.text.hasPrefix("seed") })
        rig.receive(.rumours([seed.record(.dead)]), from: seed)
        rig.pass(.seconds(60))
        #expect(rig.sent.contains { $0.to.text.hasPrefix("seed") })
    }

    @Test func requestOfAnotherGatewayIsNotTakenForTheAnswerOfASeed() {
        var rig = Rig(seeds: [seed.address])
        let other = Peer(2)
        for sequence: UInt64 in 1...3 {
            rig.receive(
                .state(sequence: sequence, isLast: true, wantsAnswer: true, [other.record()]), from: other, by: .frame)
        }
        rig.forgetSent()
        rig.pass(.seconds(2))
        #expect(rig.machine.seedNode(at: seed.address) == nil)
        #expect(rig.sent.contains { $0.to == seed.address })
    }

    @Test func seedThatIsThisGatewayIsTriedOnce() {
        var rig = Rig(seeds: [PeerAddress("us.example:8472")!])
        rig.pass(.seconds(4))
        guard let own = rig.sent.last else {
            Issue.record("nothing was sent")
            return
        }
        rig.step(.frame(own.bytes, from: Rig.address))
        rig.forgetSent()
        rig.pass(.seconds(300))
        #expect(rig.sent.isEmpty)
        #expect(rig.machine.members.isEmpty)
    }

    @Test func pingOfAnUnknownMemberStartsASync() {
        var rig = Rig()
        rig.receive(.ping(sequence: 1, piggyback: [1], []), from: seed, for: StartID(5))
        let answer = rig.messages(.datagram).first
        // The ping was for an earlier run, so the ack contains this one.
        #expect(answer?.isAck == true && answer?.records.first?.node == Rig.node)
        #expect(rig.messages(.frame).count == 1)
        #expect(rig.machine.members.isEmpty)
        rig.receive(.ping(sequence: 1, piggyback: [1], []), from: seed, for: StartID(5))
        #expect(rig.messages(.frame).count == 1, "once a second at most")
    }

    @Test func unreachableSyncPartnerIsReplacedSoon() throws {
        var rig = Rig((1...3).map { Peer(UInt64($0)) })
        for peer in (1...3).map({ Peer(UInt64($0)) }) {
            rig.receive(.rumours([peer.record(.alive, 2)]), from: peer)
        }
        rig.machine.nextPushPullAt = rig.now
        rig.forgetSent()
        rig.step(.tick)
        let partner = try #require(rig.sent.first { if case .sync = $0.message { true } else { false } }).to
        rig.forgetSent()
        rig.step(.unreachable(partner))
        rig.pass(.seconds(1))
        #expect(rig.messages(.datagram).contains { if case .sync = $0 { true } else { false } })
    }

    @Test func leaveOfASingleGatewayEndsAtOnce() {
        var rig = Rig()
        rig.step(.leave)
        #expect(rig.others == [.left])
        rig.forgetSent()
        rig.receive(.ping(sequence: 1, piggyback: [], []), from: seed)
        #expect(rig.sent.isEmpty)
    }

    @Test func leavingMemberAnnouncesItAndRefutesNothing() {
        var rig = Rig((1...5).map { Peer(UInt64($0)) })
        rig.step(.leave)
        #expect(rig.messages(.frame).count == MembershipLimits.leaveNotices)
        #expect(rig.sent.allSatisfy { $0.message.records.contains { $0.node == Rig.node && $0.state == .left } })
        var accused = rig.machine.ownRecord(rig.now)
        accused.state = .dead
        rig.receive(.rumours([accused]), from: Peer(1))
        #expect(rig.machine.incarnation == Incarnation(1))
        rig.pass(.seconds(2))
        #expect(rig.others.filter { $0 == .left }.count == 1)
    }
}
