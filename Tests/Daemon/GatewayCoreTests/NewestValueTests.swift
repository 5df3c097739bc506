import DiskSimulator
import Environment
import LogFormat
import Model
import RingLog
import Simulator
import Testing

@testable import GatewayCore

@Suite struct NewestValueTests {
    private func timestamp(_ second: Int64, board: Int, isTrusted: Bool = true) -> Timestamp {
        Timestamp(
            boot: BootID(high: 9, low: UInt64(board)), uptime: Microseconds(second * 1_000_000),
            wallOffset: Microseconds(isTrusted ? 1_790_000_000_000_000 : 0), isTrusted: isTrusted)
    }

    private func store(_ value: Double, at timestamp: Timestamp, on board: Int, in cluster: ClusterBench) {
        let reading = Reading(
            series: Series(device: DeviceID("pv"), metric: "power"), timestamp: timestamp, value: .number(value))
        cluster.step(.submitted(Submission(entries: [Entry([reading])], window: .zero)), board)
        cluster.run(seconds: 10)
    }

    /// For each gateway.
    private func shown(in cluster: ClusterBench, isOfSite: Bool = true) -> [[String]] {
        (0..<3).map(cluster.core).map { core in
            core.newestValues(
                among: core.latest.allEntries + core.copiedLatest.allEntries,
                owners: core.owners(node: ClusterBench.node(0), name: ""), isOfSite: { _, _ in isOfSite }
            ).map { "\(Int($0.reading.value.asNumber ?? 0))" + ($0.endedAt == nil ? "" : " ended") }.sorted()
        }
    }

    @Test(arguments: ["power", nil]) func `a value ends on all gateways, until its next reading`(metric: String?) throws
    {
        let cluster = try ClusterBench(gateways: 3)
        cluster.run(seconds: 10)
        store(3600, at: timestamp(10, board: 0), on: 0, in: cluster)
        cluster.step(.valuesEnded([ValueEnd(of: DeviceID("pv"), metric: metric, at: timestamp(20, board: 1))]), 1)
        cluster.run(seconds: 5)
        #expect(shown(in: cluster) == Array(repeating: ["3600 ended"], count: 3))
        #expect(shown(in: cluster, isOfSite: false) == Array(repeating: ["3600"], count: 3), "that is another device")
        store(10, at: timestamp(30, board: 2), on: 2, in: cluster)
        #expect(shown(in: cluster) == Array(repeating: ["10"], count: 3))
    }

    @Test func `the usual interval of a copied series leaves out an outage`() throws {
        let cluster = try ClusterBench(gateways: 3)
        cluster.run(seconds: 10)
        for second: Int64 in [0, 60, 960, 1020, 1080] {
            store(1, at: timestamp(second, board: 0), on: 0, in: cluster)
        }
        #expect(cluster.core(1).copiedLatest.allEntries.map(\.interval) == [.seconds(60)])
    }

    @Test func `a board without the time has the newest value if it has stored the last one`() throws {
        let cluster = try ClusterBench(gateways: 3)
        cluster.run(seconds: 10)
        store(1, at: timestamp(10, board: 0), on: 0, in: cluster)
        store(2, at: timestamp(20, board: 1, isTrusted: false), on: 1, in: cluster)
        cluster.run(seconds: 60)
        #expect(shown(in: cluster) == Array(repeating: ["2"], count: 3))
    }

    @Test func `without a disk and an uplink, the rules get each reading at once, and once`() throws {
        let bench = try Bench()
        bench.disk.refuse(.readOnly)
        for _ in 0..<30 {
            bench.submit(bench.readings(1))
            bench.advance(by: .seconds(1))
        }
        try #require(bench.core.isMemoryOnly)
        #expect(bench.observed.count == 30 && bench.stored.isEmpty)
        for _ in 0..<10 {
            _ = bench.deliver()
            bench.advance(by: .seconds(10))
        }
        #expect(bench.observed == bench.stored)
    }

    @Test func `values are compared with those of peers only some seconds after a pause or a return`() {
        var schedule = RetainedSchedule()
        var now = Duration.zero
        func unsettledSeconds(peers: [String], connections: UInt64 = 1) -> Int {
            (0..<30).count { _ in
                now += .seconds(1)
                return !schedule.step(presentPeers: peers, hasKnownPeers: true, connections: connections, now: now)
            }
        }
        #expect(unsettledSeconds(peers: ["south"]) == 15)
        #expect(unsettledSeconds(peers: ["south"], connections: 2) == 0)
        now += .seconds(10)
        #expect(unsettledSeconds(peers: ["south"], connections: 2) == 15)
        #expect(unsettledSeconds(peers: [], connections: 2) == 15)
        #expect(unsettledSeconds(peers: [], connections: 3) == 15, "its peers may be about to appear")
    }
}
