import Environment
import Model
import RingLog
import Testing

@testable import GatewayCore

@Suite("Wear of the flash")
struct WearTests {
    @Test("Wear adds up over restarts, up to the last stored record")
    func outlivesProcesses() throws {
        let bench = try Bench()
        var written = 0
        var commits = 0
        var zeros = 0
        for _ in 0..<3 {
            for _ in 0..<20 {
                bench.submit(bench.readings(4))
                bench.advance(by: .seconds(60))
            }
            bench.deliver()
            bench.step(.stopping)
            zeros += bench.core.ring.zeroBytes
            written += bench.core.ring.bytesWritten - bench.core.ring.zeroBytes
            commits += bench.core.ring.commits
            let wear = bench.core.wear(now: bench.now)
            // The record does not include its own commit, nor later ones.
            #expect(Int(wear.bytes) <= written && Int(wear.bytes) >= written * 9 / 10)
            #expect(Int(wear.syncs) <= commits && Int(wear.syncs) >= commits * 9 / 10)
            try bench.restart(on: bench.disk)
            #expect(bench.core.wear(now: bench.now).bytes > 0)
        }
        #expect(bench.core.wear(now: bench.now).seconds >= 3500 && zeros > 0)
    }

    @Test("The daily rate and the life of the card are shown after ten minutes")
    func tellsYears() {
        var wear = Wear()
        wear.bytes = 1 << 30
        wear.seconds = 300
        #expect(wear.bytesPerDay == nil && wear.years(endurance: 20_000_000_000_000) == nil)
        wear.seconds = 86_400
        #expect(wear.bytesPerDay == Double(1 << 30))
        let years = wear.years(endurance: 20_000_000_000_000) ?? 0
        #expect(abs(years - 51) < 0.1)
        #expect(Wear(wear.record) == wear)
        #expect(Wear(wear.record + [0]) == nil && Wear([1]) == nil)
    }
}
