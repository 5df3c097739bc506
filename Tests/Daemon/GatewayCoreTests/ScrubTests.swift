import DiskSimulator
import Environment
import LogFormat
import Model
import RingLog
import Simulator
import Uploads
import Testing

@testable import GatewayCore

@Suite("Scrubbing")
struct ScrubTests {
    /// Changes a bit in some of the used units, but in no segment header.
    private func spoil(_ disk: SimulatedDisk, every units: Int) {
        let contents = disk.contents
        for unit in stride(from: 1, to: disk.size / Geometry.unit, by: units) where unit % 16 > 0 {
            let start = unit * Geometry.unit
            if contents[start..<start + Geometry.unit].contains(where: { $0 != 0 }) {
                disk.flip(at: start + 99, mask: 0x10)
            }
        }
    }

    @Test("A scrub reads every segment once in each interval, and finds no damage in an intact ring")
    func passes() throws {
        var settings = GatewayCore.Settings()
        settings.scrubInterval = .seconds(120)
        let bench = try Bench(segments: 12, settings: settings)
        for _ in 0..<40 {
            bench.submit(bench.noise(200))
            bench.advance(by: .milliseconds(1500))
        }
        bench.deliver()
        let before = try #require(bench.core.maintenance.scrub)
        bench.advance(by: .seconds(240))
        let after = try #require(bench.core.maintenance.scrub)
        #expect(after.passes == before.passes + 2)
        #expect(after.segmentsRead > before.segmentsRead && after.bytesRead > before.bytesRead)
        #expect(after.damaged == 0 && bench.core.ring.statistics.damaged == 0)
    }

    @Test("Without a cluster, damaged readings become a gap and are counted at the sinks")
    func alone() throws {
        var settings = GatewayCore.Settings()
        settings.scrubInterval = .seconds(60)
        let bench = try Bench(segments: 12, settings: settings)
        try bench.restart(on: bench.disk)
        for _ in 0..<40 { bench.submit(bench.noise(100)) }
        // No earlier read is under way.
        bench.deliver(.unavailable(reason: "cut off", retryAfter: .seconds(300)))
        spoil(bench.disk, every: 2)
        bench.advance(by: .seconds(130))
        #expect(bench.core.ring.statistics.lost > 0)
        var came = 0
        for _ in 0..<40 {
            came += bench.deliver().count
            bench.advance(by: .seconds(10))
        }
        #expect(bench.core.isBalanced)
        let counts = bench.core.sinks[0].machine.counts
        #expect(counts.pending == 0 && counts.uploaded == UInt64(came) && counts.damaged == UInt64(4000 - came))
        // Readings that were uploaded before are lost in the ring only.
        #expect(counts.damaged > 0 && counts.damaged <= UInt64(bench.core.ring.statistics.lost))
        #expect(bench.core.maintenance.scrub?.damaged ?? 0 > 0)
    }

    @Test("Without a scrub interval, nothing is read")
    func off() throws {
        var settings = GatewayCore.Settings()
        settings.scrubInterval = .zero
        let bench = try Bench(settings: settings)
        bench.submit(bench.readings(10))
        bench.advance(by: .seconds(3600))
        #expect(bench.core.maintenance.scrub == nil)
    }

    /// Three gateways with all readings of the first one, whose disk then loses some.
    private func damagedCluster(reachesSink: Bool) throws -> (cluster: ClusterBench, log: LogID, lost: Int) {
        let cluster = try ClusterBench(gateways: 3)
        if !reachesSink { cluster.reachesSink = [] }
        cluster.run(seconds: 10)
        for _ in 0..<30 {
            cluster.feed(0, 20, bytes: 40)
            cluster.run(seconds: 1)
        }
        cluster.run(seconds: 5)
        let log = try #require(cluster.log(0))
        for index in 0..<3 { #expect(cluster.held(log, by: index) == 600) }
        spoil(cluster.boxes[0].disk, every: 7)
        let plans = cluster.core(0).ring.scrubPlans
        let damage = plans.flatMap { $0.perform(on: cluster.boxes[0].disk).damage }.filter { $0.log == log }
        cluster.step(.damageFound(damage), 0)
        let lost = cluster.core(0).ring.statistics.lost
        #expect(lost > 0 && cluster.held(log, by: 0) == 600 - lost)
        return (cluster, log, lost)
    }

    @Test("Damaged readings are restored from a peer and uploaded once")
    func comesBack() throws {
        let (cluster, log, lost) = try damagedCluster(reachesSink: false)
        #expect(cluster.core(0).sinks[0].machine.counts.damaged == UInt64(lost))
        cluster.run(seconds: 20)
        #expect(cluster.held(log, by: 0) == 600)
        #expect(cluster.core(0).ring.statistics.lost == 0)
        #expect(cluster.core(0).sinks[0].machine.counts.damaged == 0)
        #expect(cluster.core(0).isBalanced)
        cluster.reachesSink = [0, 1, 2]
        cluster.run(seconds: 60)
        #expect(cluster.sent[log]?.sorted() == Array(0..<600), "each once")
        #expect(cluster.core(0).sinks[0].machine.counts.uploaded == 600)
        cluster.kill(0)
        try cluster.start(0)
        cluster.run(seconds: 30)
        #expect(cluster.held(log, by: 0) == 600 && cluster.core(0).isBalanced)
        #expect(cluster.core(0).sinks[0].machine.counts.uploaded == 600)
        #expect(cluster.sent[log]?.count == 600, "nor again after a start")
    }

    @Test("Damaged readings that were uploaded before are restored and not sent again")
    func sentBefore() throws {
        let (cluster, log, _) = try damagedCluster(reachesSink: true)
        cluster.run(seconds: 20)
        #expect(cluster.core(0).ring.statistics.lost == 0)
        #expect(cluster.sent[log]?.sorted() == Array(0..<600))
        #expect(cluster.core(0).isBalanced && cluster.core(0).sinks[0].machine.counts.damaged == 0)
    }
}
