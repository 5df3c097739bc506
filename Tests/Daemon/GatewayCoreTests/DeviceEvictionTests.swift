import Environment
import GatewayCore
import Model
import Testing

struct DeviceEvictionTests {
    private let start = MonotonicInstant(nanoseconds: 0)

    private func device(
        _ name: String, _ lastHeard: DeviceEviction.LastHeard, series: Int = 1, isInTable: Bool = true
    ) -> DeviceEviction.Candidate {
        var candidate = DeviceEviction.Candidate(DeviceID(name), isInTable: isInTable)
        candidate.lastHeard = lastHeard
        candidate.seriesCount = series
        return candidate
    }

    /// `a` has been silent longest, and `d` was heard last.
    private var table: [DeviceEviction.Candidate] {
        [
            device("d", .inThisRun(start)), device("c", .inEarlierRun(UnixTime(.max))),
            device("b", .inEarlierRun(UnixTime(5))), device("a", .never),
        ]
    }

    private func plan(
        _ table: [DeviceEviction.Candidate], limit: Int, series: Int = 100, protected: Set<String> = []
    ) -> String {
        var eviction = DeviceEviction(deviceLimit: limit)
        let plan = eviction.plan(for: table, seriesLimit: series, now: start) { protected.contains($0.rawValue) }
        return plan.evicted.sorted().map(\.rawValue).joined() + (plan.canEvict ? "" : " stuck")
    }

    @Test func `only a full table evicts, and the longest silent device first`() {
        #expect([5, 4, 3].map { plan(table, limit: $0) } == ["", "", "a"])
        #expect(plan(table, limit: 5, series: 2) == "ab")
    }

    @Test func `a protected device stays, and a full table of them is stuck`() {
        #expect(plan(table, limit: 3, protected: ["a"]) == "b stuck")
        #expect(plan(table, limit: 5, protected: ["a", "b", "c", "d"]) == "")
    }

    @Test func `a device in use stays, unless it is retired`() {
        var table = table
        #expect(plan(table, limit: 1) == "ab stuck")
        table[3].isSendingRegularly = true
        #expect(plan(table, limit: 1) == "b stuck")
        table[0].isRetired = true
        #expect(plan(table, limit: 1) == "bd stuck")
    }

    @Test func `a device that has sent several readings today outlasts names that were heard once`() {
        var table = table
        table[3].hasRepeatedLately = true
        #expect(plan(table, limit: 3) == "b")
    }

    @Test func `old readings without a device go once the table is full`() {
        let rest = [device("x", .never, isInTable: false), device("z", .inThisRun(start), isInTable: false)]
        #expect(plan(table + rest, limit: 5) == "")
        #expect(plan(table + rest, limit: 4) == "x")
        #expect(plan(table + rest, limit: 3) == "ax")
    }

    @Test func `after a burst there is one eviction a minute`() {
        var eviction = DeviceEviction(deviceLimit: 1, burst: 1)
        let counts = [0, 30, 61].map { seconds in
            eviction.plan(for: table, now: start.advanced(by: .seconds(seconds))) { _ in false }.evicted.count
        }
        #expect(counts == [1, 0, 1])
    }
}
