import DiskSimulator
import Environment
import LogFormat
import Model
import RingLog
import Testing

struct BlockCacheTests {
    /// A ring with 30 commits of 100 readings, of all kinds of values. With `isMerged`, most are in cold blocks.
    private func filled(isMerged: Bool) throws -> (rig: Rig, log: LogID) {
        let rig = try Rig(segments: 12)
        for commit in 0..<30 {
            rig.uptime += 1_000_000
            try rig.append(
                (0..<100).map { index in
                    let values: [Value] = [.number(Double(commit) / 4), .flag(commit % 2 == 0), .text("t\(commit)")]
                    return reading(
                        "d\((index + commit) % 120)", values[(index + commit) % 3], at: rig.uptime + Int64(index),
                        trusted: commit > 3, quality: index == 7 ? .stale : .good,
                        deviceTime: index % 5 == 0 ? UnixTime(rig.uptime) : nil)
                })
            rig.commitAll(maintain: isMerged)
        }
        return (rig, try #require(rig.ring.currentLog))
    }

    private func read(_ range: Range<Int>, of log: LogID, _ rig: Rig, _ cache: inout BlockCache) -> ReadResult {
        let offsets = Offset(UInt64(range.lowerBound))..<Offset(UInt64(range.upperBound))
        return rig.ring.readPlan(log: log, range: offsets, limit: .max).perform(on: rig.disk, cache: &cache)
    }

    @Test(arguments: [false, true], [0, 30_000, BlockCache.standardBytes])
    func `reads give the stored readings, and the cache keeps its limit`(isMerged: Bool, bytes: Int) throws {
        let (rig, log) = try filled(isMerged: isMerged)
        var cache = BlockCache(bytes: bytes)
        var random = SeededRandom(seed: 5)
        for _ in 0..<100 {
            let first = Int.random(in: 0..<2850, using: &random)
            let range = first..<first + Int.random(in: 1...150, using: &random)
            let found = read(range, of: log, rig, &cache).readings
            #expect(found.map(\.reading) == Array(rig.present[range]))
            #expect(found.map { Int($0.offset.rawValue) } == Array(range))
            #expect(cache.bytes <= bytes)
        }
        #expect((cache.hits > 0) == (bytes > 0))
    }

    @Test func `the standard cache holds the largest cold block, with thousands of series`() {
        let series = 5000 * MemoryLayout<Series>.stride
        #expect(DecodedBlock.minBytes(readings: ColdBuilder.maxRows) + series <= BlockCache.standardBytes)
    }

    @Test func `damage to a cached block is found`() throws {
        let (rig, log) = try filled(isMerged: false)
        var cache = BlockCache()
        for _ in 0..<2 { #expect(read(0..<10, of: log, rig, &cache).readings.count == 10) }
        #expect(cache.hits == 1)
        for position in stride(from: Geometry.headerBytes, to: smallGeometry.segmentBytes, by: Geometry.unit) {
            rig.disk.flip(at: position + BlockHeader.bytes, mask: 1)
        }
        let result = read(0..<10, of: log, rig, &cache)
        #expect(result.readings.isEmpty)
        #expect(result.damage.map(\.range) == [Offset(0)..<Offset(10)])
    }

    @Test func `of two readers that take turns one keeps its block, until it no longer reads`() throws {
        let (rig, log) = try filled(isMerged: false)
        var cache = BlockCache()
        _ = read(0..<1, of: log, rig, &cache)
        cache = BlockCache(bytes: cache.bytes * 3 / 2)
        for index in 0..<20 {
            _ = read(index..<index + 1, of: log, rig, &cache)
            _ = read(100 + index..<101 + index, of: log, rig, &cache)
        }
        #expect(cache.hits == 19)
        for index in 120..<140 { _ = read(index..<index + 1, of: log, rig, &cache) }
        #expect(cache.hits > 29)
    }
}
