import DiskSimulator
import Environment
import Model
import Replication
import RingLog
import Seeds
import Testing
import Uploads

@testable import GatewayCore

extension ClusterBench {
    /// Gateways that have found each other, and do not reach the sink.
    fileprivate static func inOutage(
        gateways: Int = 2, acks: Int = 1, segmentsOf: [Int: Int] = [:], retention: RingOptions.Retention = .dropOldest
    ) throws -> ClusterBench {
        let cluster = try ClusterBench(
            gateways: gateways, acks: acks, segments: 8, segmentsOf: segmentsOf, retention: retention)
        cluster.reachesSink = []
        cluster.run(seconds: 12)
        return cluster
    }

    /// Stores 60 long strings a second. Some 30 seconds fill a ring of 8 segments.
    fileprivate func load(_ index: Int, seconds: Int) {
        for _ in 0..<seconds {
            feed(index, 60, bytes: 200)
            run(seconds: 1)
        }
    }

    fileprivate func destroy(_ index: Int) {
        kill(index)
        run(seconds: 60)
        for other in boxes.indices { step(.forget(Self.node(index)), other) }
        run(seconds: 30)
    }

    fileprivate func endOutage() {
        reachesSink = Set(boxes.indices)
        run(seconds: 300)
    }

    fileprivate var received: Int { sent.values.reduce(0) { $0 + Set($1).count } }

    fileprivate var countedAsLost: Int {
        boxes.compactMap { $0.core?.uploadCounts(at: 0) }.reduce(0) { $0 + Int($1.evictedTotal) }
    }

    fileprivate func lateReadings(_ index: Int) -> UInt64? { core(index).cluster?.replicator.lateReadings(now: now) }
}

/// The invariants of space and copies, while the sink is gone.
struct LongOutageTests {
    @Test func `a full ring has a peer's newest readings within two seconds`() throws {
        let cluster = try ClusterBench.inOutage(segmentsOf: [0: 32])
        cluster.load(0, seconds: 90)
        cluster.run(seconds: 1)
        let log = try #require(cluster.log(0))
        #expect(cluster.core(1).ring.statistics.evictedCopies > 0)
        #expect(cluster.core(1).ring.ranges(of: log).last?.upperBound == Offset(5400))
        cluster.run(seconds: 20)
        #expect(cluster.core(0).cluster?.replicator.underReplicated == UnderReplication())
    }

    @Test func `the old backlog of a large peer does not displace newer readings`() throws {
        let cluster = try ClusterBench.inOutage(segmentsOf: [0: 32])
        cluster.kill(1)
        cluster.load(0, seconds: 90)
        cluster.unheard = [0: 1, 1: 0]
        try cluster.start(1)
        cluster.load(1, seconds: 8)
        cluster.unheard = [:]
        cluster.run(seconds: 120)
        #expect(try cluster.held(#require(cluster.log(1)), by: 1) == 480)
        #expect(try cluster.core(1).ring.ranges(of: #require(cluster.log(0))).last?.upperBound == Offset(5400))
    }

    @Test func `a source waits only once for a peer whose card hangs`() throws {
        let cluster = try ClusterBench.inOutage(acks: 2)
        cluster.hungDisks = [1]
        let first = cluster.feed(0, 5)
        cluster.run(seconds: 9)
        #expect(cluster.boxes[0].settled.isEmpty)
        cluster.run(seconds: 2)
        let second = cluster.feed(0, 5)
        cluster.run(seconds: 0.1)
        #expect(cluster.boxes[0].settled == [first, second])
        #expect(cluster.lateReadings(0) == 5)

        cluster.hungDisks = []
        cluster.run(seconds: 15)
        #expect(cluster.lateReadings(0) == 0)
        cluster.hungDisks = [1]
        cluster.feed(0, 5)
        cluster.run(seconds: 5)
        #expect(cluster.boxes[0].settled == [first, second])
    }

    @Test func `a peer that rejects copies stops no source`() throws {
        let cluster = try ClusterBench.inOutage(acks: 2, segmentsOf: [0: 32], retention: .rejectNew)
        cluster.load(0, seconds: 60)
        #expect(cluster.boxes[0].settled.count == 60)
        #expect(cluster.core(0).cluster?.replicator.stalledPeers == [ClusterBench.node(1)])
    }

    @Test(arguments: [false, true])
    func `the survivor counts the lost readings of a forgotten gateway`(restarts: Bool) throws {
        let cluster = try ClusterBench.inOutage()
        cluster.load(0, seconds: 20)
        cluster.run(seconds: 3)
        cluster.destroy(0)
        cluster.load(1, seconds: 60)
        if restarts {
            cluster.kill(1)
            try cluster.start(1)
        }
        cluster.endOutage()
        #expect(cluster.core(1).uploadCounts(at: 0)[.evicted(reason: GatewayCore.lostWithPeerReason)] == 1200)
        #expect(cluster.received + cluster.countedAsLost == 4800)
    }

    @Test func `readings that only a peer still holds are pending, and then uploaded`() throws {
        let cluster = try ClusterBench.inOutage(segmentsOf: [1: 32])
        cluster.load(0, seconds: 90)
        cluster.run(seconds: 10)
        #expect(cluster.core(0).ring.statistics.evictedPending > 0)
        #expect(cluster.core(0).uploadCounts(at: 0).pending == 5400 && cluster.countedAsLost == 0)
        cluster.endOutage()
        #expect(cluster.received == 5400 && cluster.countedAsLost == 0)
        #expect(cluster.core(0).uploadCounts(at: 0).uploaded == 5400)
    }

    @Test(arguments: seeds(1...8))
    func `the count is exact when wrapped rings get a sink, one after the other`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        func draw<Choice>(_ choices: Choice...) -> Choice { choices.randomElement(using: &random)! }
        let cluster = try ClusterBench(gateways: 2, segments: 8, segmentsOf: [1: draw(8, 10, 16)], lacksSink: [0, 1])
        cluster.reachesSink = draw([], [], [0, 1])
        cluster.run(seconds: 12)
        var stored = 0
        func load(seconds: Int) {
            for _ in 0..<seconds {
                cluster.feed(1, 30, bytes: 200)
                cluster.load(0, seconds: 1)
                stored += 90
            }
        }
        load(seconds: 50)
        cluster.run(seconds: 3)
        for index in draw([0, 1], [1, 0]) {
            try cluster.addSink(index, restarts: draw(true, false))
            cluster.run(seconds: draw(1, 10, 30))
            load(seconds: draw(0, 3, 15))
            cluster.run(seconds: 3)
        }
        if let index = draw(nil, 0, 1) {
            cluster.kill(index)
            try cluster.start(index)
        }
        cluster.endOutage()
        #expect(cluster.received + cluster.countedAsLost == stored)
        #expect((0...1).map { cluster.core($0).uploadCounts(at: 0).pending } == [0, 0])
    }

    @Test func `rules get the readings that a full ring rejects`() throws {
        let bench = try Bench(segments: 8, retention: .rejectNew)
        var submitted = 0
        while bench.notStored.isEmpty, submitted < 1_000_000 {
            bench.step(.submitted(Submission(entries: [Entry(bench.noise(100))], window: .zero)))
            bench.advance(by: .seconds(1))
            submitted += 100
        }
        #expect(bench.notStored.count == 100)
        #expect(bench.observed.count == submitted - 100)
    }

    @Test func `a ring that rejects readings for days answers its sources, and keeps their count`() throws {
        let bench = try Bench(segments: 8, retention: .rejectNew)
        for ticket: UInt64 in 1...3000 {
            bench.submit(bench.noise(100), ticket: ticket)
            bench.advance(by: .seconds(120))
        }
        #expect(bench.acknowledged.count == 3000)
        try bench.restart(on: bench.disk.afterKill())
        let counts = bench.core.ledger.total
        #expect(counts.stored == UInt64(bench.held().count) && counts.stored + counts.dropped["ring-full"] == 300_000)
    }
}
