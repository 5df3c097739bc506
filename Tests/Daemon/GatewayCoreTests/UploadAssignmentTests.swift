import Environment
import Membership
import Model
import RingLog
import Testing

@testable import GatewayCore

/// The gateways that upload each log, as shown to people.
@Suite struct UploadAssignmentTests {
    @Test("A survivor shows the dead gateway whose log it uploads, and the pending readings")
    func relayed() throws {
        let cluster = try ClusterBench.withBacklog()
        let log = try #require(cluster.log(0))
        cluster.kill(0)
        cluster.reachesSink = [1, 2]
        var seen: [Int: [UInt64]] = [:]
        // The steps are shorter than an upload, so that one comes before the first answer.
        for _ in 0..<15_000 {
            cluster.run(seconds: 0.004)
            for index in 1..<3 {
                for entry in assignments(cluster, index).relayed {
                    #expect(entry.gateway == LogOwners.Owner(node: ClusterBench.node(0), name: "gateway 0"))
                    #expect(entry.log == log)
                    seen[index, default: []].append(entry.pending)
                }
            }
        }
        #expect(seen.count == 1)
        let pending = try #require(seen.values.first)
        #expect(pending.first == 500)
        #expect(pending == pending.sorted(by: >))
        for index in 1..<3 { #expect(assignments(cluster, index).relayed.isEmpty) }
    }

    @Test("Receipts with wrong digests are logged and release nothing, so all readings are uploaded again")
    func wrongReceipts() throws {
        let cluster = try ClusterBench.withBacklog(wrongReceipts: [1])
        cluster.run(seconds: 5)
        let log = try #require(cluster.log(0))
        cluster.kill(0)
        cluster.reachesSink = [1]
        cluster.run(seconds: 60)
        #expect(Set(cluster.sent[log] ?? []) == Set(0..<500), "the one with the broken memory sends it")
        let alarms = cluster.reports.filter { $0.contains("gateway 2") && $0.contains("\(ClusterBench.node(1))") }
        #expect(!alarms.isEmpty && alarms.count <= 16, "\(cluster.reports)")
        #expect(cluster.held(log, by: 2) == 500)
        cluster.kill(1)
        cluster.sent = [:]
        cluster.reachesSink = [2]
        cluster.run(seconds: 60)
        #expect(Set(cluster.sent[log] ?? []) == Set(0..<500), "what nobody proved is sent by who has it")
    }

    @Test("A gateway that returns shows who uploads its log, or that it waits for its turn")
    func relayedBy() throws {
        let cluster = try ClusterBench.withBacklog()
        cluster.kill(0)
        cluster.run(seconds: 20)
        try cluster.start(0)
        cluster.run(seconds: 3)
        let reason = try #require(assignments(cluster, 0).reason)
        #expect(reason.hasPrefix("waits for its turn"))
        cluster.reachesSink = [0, 1, 2]
        cluster.run(seconds: 60)
        #expect(assignments(cluster, 0).reason == nil)
    }

    @Test("The reason has the sink's error, and there is none without pending readings")
    func unreachable() throws {
        let cluster = try ClusterBench(gateways: 1)
        cluster.run(seconds: 10)
        #expect(assignments(cluster, 0).reason == nil)
        cluster.reachesSink = []
        cluster.feed(0, 5)
        cluster.run(seconds: 60)
        let reason = try #require(assignments(cluster, 0).reason)
        #expect(reason.hasPrefix("the sink is unavailable: cut off"))
        cluster.reachesSink = [0]
        cluster.run(seconds: 60)
        #expect(assignments(cluster, 0).reason == nil)
    }

    @Test(
        "Without answers of the next in rank, an uploader pauses after four chunks, and continues after half a minute",
        arguments: [1, 2])
    func unheardSuccessor(peer: Int) throws {
        let cluster = try ClusterBench(gateways: 3)
        cluster.run(seconds: 10)
        cluster.unheard = [0: peer]
        func feed(_ batches: Int) throws -> Int {
            for _ in 0..<batches {
                cluster.feed(0, 8)
                cluster.run(seconds: 0.5)
            }
            return cluster.sent[try #require(cluster.log(0))]?.count ?? 0
        }
        let first = try feed(16)
        #expect(97...128 ~= first, "into the fourth chunk of 32")
        cluster.run(seconds: 35)
        #expect(try feed(32) == 384)
        for index in 0..<3 {
            #expect(cluster.core(index).cluster?.membership.members.map(\.state) == [.alive, .alive])
        }
        #expect(assignments(cluster, 0).reason == nil)
    }

    private func assignments(_ cluster: ClusterBench, _ index: Int) -> UploadAssignments {
        cluster.core(index).assignments(0, now: MonotonicInstant(nanoseconds: cluster.time))
    }
}
