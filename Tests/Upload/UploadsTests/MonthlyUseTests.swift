import Model
import Testing

@testable import Uploads

@Suite struct MonthlyUseTests {
    @Test func `the bytes of a month outlast a restart without a clock, and a new month begins with none`() {
        let april = UnixTime(1_775_001_600_000)
        var use = MonthlyUse(saved: "2026-03 700")
        use.update(meter: 100, at: nil)
        #expect(use.text == "2026-03 800")
        #expect(use.isLow(budget: ByteCount(1000)))
        use.update(meter: 130, at: april)
        #expect(use.text == "2026-04 30")
        #expect(!use.isLow(budget: ByteCount(1000)))
    }
}
