import Environment
import GossipState
import Membership
import Model
import RingLog
import Uploads
import Testing

@testable import GatewayCore

/// Every start of a gateway begins a log, and a ring keeps logs for years. Gossip has room for a limited number.
@Suite struct ManyLogsTests {
    @Test("A gateway with more logs than gossip has room for copies its newest readings to its peer")
    func copiesTheNewestLog() throws {
        let cluster = try ClusterBench(gateways: 2) { $1.gossip.ownEntriesPerSpace = 64 }
        cluster.run(seconds: 10)
        for _ in 0..<100 {
            cluster.feed(0, 1)
            while cluster.boxes[0].core?.ring.closeCurrentLog() == false { cluster.run(seconds: 0.01) }
        }
        cluster.run(seconds: 5)
        cluster.kill(0)
        try cluster.start(0)
        #expect(cluster.core(0).ring.logs.count > 64)
        cluster.run(seconds: 60)
        cluster.feed(0, 20)
        cluster.run(seconds: 10)
        let log = try #require(cluster.log(0))
        #expect(cluster.held(log, by: 1) == 20)
        #expect(cluster.core(0).cluster?.ignored.entries.contains { $0.reason == "no room to publish" } == false)
    }

    @Test("A gateway that restarts announces its copies of readings that no sink has before others")
    func announcesPendingCopies() throws {
        let cluster = try ClusterBench(gateways: 2) { $1.gossip.ownEntriesPerSpace = 64 }
        cluster.run(seconds: 10)
        for number in 0..<55 {
            if number == 20 { cluster.reachesSink = [] }
            cluster.feed(0, 1)
            cluster.run(seconds: 3)
            while cluster.boxes[0].core?.ring.closeCurrentLog() == false { cluster.run(seconds: 0.01) }
        }
        cluster.run(seconds: 60)
        cluster.kill(1)
        try cluster.start(1)
        let core = cluster.core(1)
        let unannounced = try #require(core.cluster?.unannouncedLogs)
        #expect(!unannounced.isEmpty)
        let logs = core.ring.copies.filter { copy in copy.name.map(unannounced.contains) ?? false }
        #expect(logs.count == unannounced.count)
        #expect(logs.allSatisfy { core.sinks[0].machine.counts($0.log).pending == 0 })
    }

    @Test("Gossip has room for every member")
    func roomForMembers() {
        #expect(GossipSettings().maxPeers >= MembershipLimits.members)
        #expect(GossipSettings().maxWriters >= 2 * MembershipLimits.members)
    }
}
