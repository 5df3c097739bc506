import Environment
import Model
import Testing

@Suite struct SaturationTests {
    @Test(arguments: [9_223_372_037, 64_000_000_000, Int64.max])
    func `durations and instants beyond 292 years saturate`(seconds: Int64) {
        let latest = MonotonicInstant(nanoseconds: 5).advanced(by: .seconds(seconds))
        let earliest = MonotonicInstant(nanoseconds: -5).advanced(by: .seconds(-seconds))
        #expect(latest.nanoseconds == Int64.max)
        #expect(earliest.nanoseconds == Int64.min)
        #expect(earliest.duration(to: latest).nanoseconds == Int64.max)
    }
}
