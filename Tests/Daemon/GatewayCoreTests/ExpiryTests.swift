import DiskSimulator
import Environment
import LogFormat
import Model
import RingLog
import Simulator
import Uploads
import Testing

@testable import GatewayCore

@Suite("Expiry")
struct ExpiryTests {
    /// The limit that expires all readings until now.
    private func limit(_ bench: Bench) -> UnixTime {
        UnixTime((1_763_700_000_000_000 + bench.now.nanoseconds / 1000) / 1000)
    }

    private func fill(_ bench: Bench, rounds: Int) {
        for _ in 0..<rounds {
            bench.submit(bench.noise(200, of: "a"))
            bench.advance(by: .seconds(20))
        }
    }

    private func uploadAll(_ bench: Bench) {
        for _ in 0..<200 where bench.core.sinks[0].machine.counts.pending > 0 {
            bench.deliver()
            bench.advance(by: .seconds(10))
        }
    }

    @Test("Uploaded readings expire, both equations hold, and the expiry survives a crash")
    func uploaded() throws {
        let bench = try Bench()
        fill(bench, rounds: 70)
        uploadAll(bench)
        let log = try #require(bench.core.ring.currentLog)
        let counts = bench.core.sinks[0].machine.counts
        #expect(counts.pending == 0 && bench.core.ring.gaps(of: log).isEmpty)
        bench.step(.expire(before: limit(bench)))
        let gaps = bench.core.ring.gaps(of: log)
        #expect(gaps.count == 1 && gaps.first?.reason == .uploaded && gaps.first?.range.lowerBound == .zero)
        #expect(bench.core.ring.statistics.expired == gaps.first.map { Int($0.range.upperBound.rawValue) })
        #expect(bench.core.sinks[0].machine.counts == counts && bench.core.isBalanced)
        // Waits for the commit of the small records.
        bench.advance(by: .seconds(10))
        try bench.restart(on: bench.disk.afterPowerCut { _ in false })
        #expect(bench.core.ring.gaps(of: log) == gaps && bench.core.isBalanced)
    }

    @Test("Pending readings expire only after their upload")
    func pending() throws {
        let bench = try Bench()
        fill(bench, rounds: 70)
        let log = try #require(bench.core.ring.currentLog)
        bench.step(.expire(before: limit(bench)))
        #expect(bench.core.ring.gaps(of: log).isEmpty && bench.core.ring.statistics.expired == 0)
        uploadAll(bench)
        bench.step(.expire(before: limit(bench)))
        #expect(bench.core.ring.statistics.expired > 0 && bench.core.isBalanced)
    }
}
