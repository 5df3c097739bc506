import Environment
import Model
import RingLog
import Simulator
import Uploads
import Testing

@testable import GatewayCore

@Suite("Downsampling before eviction")
struct DownsamplingTests {
    private static func bench() throws -> Bench {
        var settings = GatewayCore.Settings()
        settings.downsampleWindow = .seconds(60)
        return try Bench(segments: 12, settings: settings)
    }

    /// `count` readings of a sensor, one a second.
    private func fill(_ bench: Bench, seconds: Int) {
        for _ in 0..<seconds / 20 {
            bench.submit(bench.noise(40, of: "a") + bench.noise(40, of: "b"))
            bench.advance(by: .seconds(20))
        }
    }

    /// The number of readings that `stored` replace.
    private func meant(_ stored: [StoredReading]) -> Int {
        stored.reduce(0) { sum, stored in
            let metric = stored.reading.series.metric
            guard stored.reading.series.isDownsampled else { return sum + 1 }
            guard metric.hasSuffix(".count"), case .number(let count) = stored.reading.value else { return sum }
            return sum + Int(count)
        }
    }

    @Test(
        "A full ring replaces its oldest readings with windows, which are counted and uploaded once"
    )
    func full() throws {
        let bench = try Self.bench()
        var given = 0
        while bench.core.maintenance.downsampling?.segments ?? 0 < 3 {
            fill(bench, seconds: 200)
            given += 800
            try #require(given < 400_000)
        }
        let downsampling = try #require(bench.core.maintenance.downsampling)
        #expect(downsampling.taken > 10 * downsampling.given && downsampling.given > 0)
        let held = bench.held()
        #expect(meant(held) == given)
        #expect(held.count < given)
        for stored in held where stored.reading.series.metric.hasSuffix(".mean") {
            guard case .number(let mean) = stored.reading.value else { continue }
            #expect(mean > 0 && mean < 1)
        }
        #expect(bench.core.isBalanced)
        #expect(bench.core.ledger.total.received == UInt64(given + downsampling.given))
        // They are of the past, so they are not shown as the newest ones.
        #expect(bench.core.latest.readings(matching: []).map(\.reading.series.metric) == ["t", "t"])
        #expect(!bench.stored.contains { $0.reading.series.isDownsampled })

        var came: Set<Key> = []
        for _ in 0..<40 where bench.core.sinks[0].machine.counts.pending > 0 {
            came.formUnion(bench.deliver().map(Key.init))
            while !bench.sends.isEmpty { came.formUnion(bench.deliver().map(Key.init)) }
            bench.advance(by: .seconds(10))
        }
        let counts = bench.core.sinks[0].machine.counts
        #expect(counts.pending == 0)
        #expect(came.isSuperset(of: held.map(Key.init)))
        #expect(counts.uploaded == UInt64(came.count))
        #expect(bench.core.isBalanced)
    }

    @Test("Downsampling continues when the ring is full of windows, and evicts the oldest")
    func long() throws {
        let bench = try Self.bench()
        for _ in 0..<6 { fill(bench, seconds: 4000) }
        #expect(bench.core.maintenance.downsampling?.segments ?? 0 > 5)
        #expect(bench.core.isBalanced)
        let held = bench.held()
        let raw = held.filter { !$0.reading.series.isDownsampled }
        // The remaining readings cover far more than the ring has room for.
        #expect(meant(held) > 3 * raw.count)
    }

    @Test("A restart during downsampling finds all readings or their windows, and continues")
    func restart() throws {
        let bench = try Self.bench()
        var given = 0
        while bench.core.maintenance.downsampling?.job == nil {
            bench.holdsWrites = true
            bench.submit(bench.noise(80))
            given += 80
            while !bench.writes.isEmpty, bench.core.maintenance.downsampling?.job == nil { bench.write() }
            bench.advance(by: .seconds(1))
            try #require(given < 400_000)
        }
        // The power fails while the windows are being written.
        try bench.restart(on: bench.disk)
        bench.holdsWrites = false
        #expect(meant(bench.held()) >= given - 80 * 2)
        #expect(bench.core.isBalanced)
        fill(bench, seconds: 4000)
        #expect(bench.core.maintenance.downsampling?.segments ?? 0 > 0)
        #expect(bench.core.isBalanced)
    }

    @Test("Uploaded readings are not downsampled")
    func uploaded() throws {
        let bench = try Self.bench()
        for _ in 0..<1000 {
            bench.submit(bench.noise(80))
            bench.advance(by: .seconds(5))
            while !bench.sends.isEmpty { bench.deliver() }
        }
        #expect(bench.core.ring.statistics.evictedPending == 0)
        #expect(bench.core.maintenance.downsampling?.segments == 0)
    }

    @Test("The part of the ring with pending readings is updated within seconds")
    func pressure() throws {
        let bench = try Bench(segments: 12)
        #expect(bench.core.maintenance.pendingPercent == 0)
        var seen: [Int] = []
        while bench.core.ring.statistics.evictedPending == 0 {
            fill(bench, seconds: 200)
            seen.append(bench.core.maintenance.pendingPercent)
        }
        #expect(seen.first ?? 100 < 50 && seen.last ?? 0 == 100, "\(seen)")
        // Merging frees a segment from time to time.
        #expect(zip(seen, seen.dropFirst()).allSatisfy { $1 >= $0 - 15 }, "\(seen)")
        while !bench.sends.isEmpty || bench.core.sinks[0].machine.counts.pending > 0 {
            bench.deliver()
            bench.advance(by: .seconds(1))
        }
        bench.submit(bench.noise(1))
        bench.advance(by: .seconds(10))
        bench.submit(bench.noise(1))
        #expect(bench.core.maintenance.pendingPercent < 30)
    }
}
