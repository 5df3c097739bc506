import DiskSimulator
import Environment
import LogFormat
import Membership
import Model
import RingLog
import Simulator
import Testing

@testable import GatewayCore

@Suite("Members after a restart")
struct SavedMemberTests {
    /// Gateways that have found each other, and have no seeds after a restart.
    private func joined(_ count: Int, forgetAfter: Duration? = nil) throws -> ClusterBench {
        let cluster = try ClusterBench(gateways: count, isSeeded: false) { _, setup in
            if let forgetAfter { setup.membership.forgetAfter = forgetAfter }
        }
        for index in 1..<count { cluster.tell(index, seed: 0) }
        cluster.run(seconds: 10)
        return cluster
    }

    @Test("Gateways on new cards find each other without waiting for their first reading")
    func firstStart() throws {
        let cluster = try ClusterBench(gateways: 2)
        cluster.run(seconds: 2)
        #expect(states(at: 1, in: cluster) == [.alive])
    }

    private func restart(_ index: Int, in cluster: ClusterBench) throws {
        cluster.kill(index)
        try cluster.start(index)
    }

    private func states(at index: Int, in cluster: ClusterBench) -> [MemberState] {
        cluster.core(index).peers.map(\.state)
    }

    @Test("A dead member stays dead, and is found again when it returns without knowing anybody")
    func staysDead() throws {
        let cluster = try joined(2)
        cluster.kill(1)
        cluster.run(seconds: 30)
        try restart(0, in: cluster)
        #expect(states(at: 0, in: cluster) == [.dead])
        #expect(cluster.core(0).peers.map(\.isAwaited) == [false])
        cluster.run(seconds: 60)
        cluster.boxes[1].disk = SimulatedDisk(size: 24 * 64 << 10)
        try cluster.start(1)
        cluster.run(seconds: 10)
        for index in 0..<2 { #expect(states(at: index, in: cluster) == [.alive]) }
    }

    @Test(
        "After a power cut of the site, only the gateway that stays away is reported, and no record changes for others")
    func wholeSite() throws {
        let cluster = try joined(3)
        func record() -> [UInt8]? {
            cluster.core(0).ring.state(StateKey(StateKind.savedMember, ClusterBench.node(1).description))
        }
        let before = try #require(record())
        for index in 0..<3 { cluster.kill(index) }
        cluster.reports = []
        try cluster.start(0)
        cluster.run(seconds: 15)
        #expect(record() == before)
        try cluster.start(1)
        cluster.run(seconds: 1)
        for index in 0..<2 { #expect(states(at: index, in: cluster) == [.alive, .dead]) }
        #expect(!cluster.reports.contains { $0.contains("is dead") })
        cluster.run(seconds: 40)
        let alarms = cluster.reports.filter { $0.contains("is dead") || $0.contains("does not answer") }
        #expect(alarms.count == 2 && alarms.allSatisfy { $0.contains("gateway 2 at g2 is dead") }, "\(alarms)")
        #expect(record() == before)
    }

    @Test("A restart makes no peer suspect a live member")
    func noSuspicion() throws {
        let cluster = try joined(4)
        try restart(0, in: cluster)
        cluster.run(seconds: 40)
        for index in 0..<4 {
            #expect(states(at: index, in: cluster) == [.alive, .alive, .alive])
            #expect(cluster.core(index).cluster?.membership.counts.suspicions == 0)
        }
    }

    @Test("A forgotten member is not brought back by a gateway that was away", arguments: [true, false])
    func forgotten(restartsFirst: Bool) throws {
        let cluster = try joined(3)
        cluster.kill(1)
        cluster.kill(2)
        cluster.run(seconds: 40)
        if restartsFirst { try restart(0, in: cluster) }
        cluster.run(seconds: 1)
        cluster.step(.forget(ClusterBench.node(2)), 0)
        cluster.run(seconds: 1)
        try restart(0, in: cluster)
        try cluster.start(1)
        cluster.run(seconds: 60)
        for index in 0..<2 { #expect(states(at: index, in: cluster) == [.alive]) }
    }

    @Test("A member that is forgotten before any peer has confirmed it is forgotten everywhere")
    func forgottenAlone() throws {
        let cluster = try joined(3)
        cluster.kill(2)
        cluster.run(seconds: 30)
        cluster.unheard = [0: 1, 1: 0]
        try restart(0, in: cluster)
        cluster.run(seconds: 1)
        cluster.step(.forget(ClusterBench.node(2)), 0)
        cluster.unheard = [:]
        cluster.run(seconds: 60)
        for index in 0..<2 { #expect(states(at: index, in: cluster) == [.alive]) }
    }

    @Test("A member that has left is not missed, also by a gateway that was away")
    func left() throws {
        let cluster = try joined(3)
        cluster.kill(1)
        cluster.step(.leave, 2)
        cluster.run(seconds: 5)
        try restart(0, in: cluster)
        try cluster.start(1)
        cluster.run(seconds: 60)
        for index in 0..<2 { #expect(states(at: index, in: cluster) == [.alive, .left]) }
    }

    @Test("The time until a dead member is forgotten continues across restarts, also without readings")
    func expires() throws {
        let cluster = try joined(2, forgetAfter: .seconds(3 * 3600))
        cluster.kill(1)
        for _ in 0..<2 {
            cluster.run(seconds: 4000)
            try restart(0, in: cluster)
            #expect(states(at: 0, in: cluster) == [.dead])
        }
        cluster.run(seconds: 4000)
        #expect(states(at: 0, in: cluster).isEmpty)
        #expect(GatewayCore.savedAddresses(in: cluster.core(0).ring).isEmpty)
    }

    @Test("A cloned card finds the cluster through its saved members, and gets its own node id")
    func clone() throws {
        let cluster = try joined(3)
        cluster.kill(2)
        cluster.boxes[2].disk = cluster.boxes[0].disk.afterKill()
        try cluster.start(2, as: ClusterBench.node(0))
        cluster.run(seconds: 60)
        #expect(cluster.core(0).identity?.node == ClusterBench.node(0))
        #expect(cluster.core(2).identity?.node != ClusterBench.node(0))
        for index in 0..<3 { #expect(states(at: index, in: cluster).sorted() == [.alive, .alive, .dead]) }
    }
}
