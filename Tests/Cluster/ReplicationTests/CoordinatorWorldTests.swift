import Environment
import Model
import Testing

@testable import Replication

@Suite struct CoordinatorWorldTests {
    /// Runs a minute of faults and then the recovery. Expects one uploader per log after 30 s, and in the end all
    /// readings at every sink, their proofs at every gateway, and no more claims.
    private func history(_ seed: UInt64, partitions: Bool) -> CoordinatorWorld {
        var world = CoordinatorWorld(seed: seed, nodes: 2 + Int(seed % 3))
        for _ in 0..<1200 {
            world.injectFault(partitions: partitions)
            world.advance(addsReadings: true)
        }
        world.heal()
        for step in 0..<800 {
            world.advance(addsReadings: true)
            if step > 600, let key = world.contested.first { world.fail("two uploaders of \(key)") }
        }
        for _ in 0..<2000 { world.advance(addsReadings: false) }
        let claims = world.claims
        for _ in 0..<400 { world.advance(addsReadings: false) }
        if world.claims != claims { world.fail("\(world.claims - claims) claims with nothing to do") }
        for log in world.logs.values.sorted() {
            for sink in world.sinks.indices {
                let missing = world.missing(sink, log)
                if !missing.isEmpty { world.fail("\(missing) of \(log) is not at sink \(sink)") }
            }
        }
        return world
    }

    @Test(arguments: [4, 7, 9, 22, 33] as [UInt64])
    func handOverWithoutPartitionsRepeatsAtMostFourChunks(_ seed: UInt64) {
        let world = history(seed, partitions: false)
        #expect(world.failures.isEmpty, "seed \(seed)")
        for log in world.logs.values.sorted() {
            for sink in world.sinks {
                let key = UploadKey(sink: sink, log: log)
                let bound = 4 * CoordinatorWorld.chunk * (world.handOffs[key] ?? 0)
                #expect(world.duplicates(key) <= bound, "seed \(seed), \(key.log)")
            }
        }
    }

    @Test(arguments: [20, 23, 104, 115] as [UInt64])
    func afterPartitionsAllReadingsArriveWithOneUploaderPerLog(_ seed: UInt64) {
        let world = history(seed, partitions: true)
        #expect(world.failures.isEmpty, "seed \(seed)")
    }

    @Test func sameSeedGivesTheSameHistory() {
        func trace(_ seed: UInt64) -> [UInt64] {
            var world = CoordinatorWorld(seed: seed, nodes: 3)
            for _ in 0..<600 {
                world.injectFault(partitions: true)
                world.advance(addsReadings: true)
            }
            return [UInt64(world.claims), world.random.next()]
        }
        #expect(trace(3) == trace(3))
    }
}
