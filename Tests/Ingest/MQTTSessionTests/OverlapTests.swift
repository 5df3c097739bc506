import Environment
import Testing

@testable import MQTTSession

@Suite("Copies of messages")
struct OverlapTests {
    private static let (exact, below, any) = ("site/freezer/temp", "site/freezer/#", "site/+/temp")
    private var filters = OverlappingFilters()

    /// For each copy of a message, given by its filters, whether it counts.
    private mutating func counted(
        _ copies: [String]..., topic: String = exact, qos: UInt8 = 1, isRetained: Bool = false
    ) -> [Bool] {
        copies.map { copy in
            filters.admit(
                .init(
                    topic: topic, messageID: 1, qos: qos, isRetained: isRetained,
                    identifiers: copy.map(OverlappingFilters.identifier)))
        }
    }

    @Test("one copy per message counts with overlapping filters, also if the broker refused the first filter")
    mutating func copies() {
        let all = [Self.any, Self.exact, Self.below]
        filters.expectCopies(for: all)
        filters.change(to: all + ["load/+", "other"])
        #expect(filters.contains(Self.any) && filters.contains(Self.exact) && !filters.contains("load/+"))
        #expect(counted([Self.any], [Self.below], [Self.exact]) == [false, false, true])
        #expect(counted([Self.below], topic: "site/freezer/door") == [true])
        #expect(counted(all) == [true], "one copy for all")
        #expect(counted(["former"]) == [true], "of an earlier configuration")
        filters.setRefused(Self.exact, true)
        #expect(counted([Self.below], [Self.any]) == [true, false])
        filters.change(to: ["a/b", "a/c", "b/#"])
        #expect(["a/b", "a/c", "b/#"].filter(filters.contains).isEmpty)
    }

    @Test("a message that was queued before a filter was added counts without a copy for that filter")
    mutating func addedFilter() {
        filters.expectCopies(for: [Self.any])
        filters.change(to: [Self.any, Self.exact])
        #expect(counted([Self.exact], [Self.any], isRetained: true) == [true, false])
        #expect(counted([Self.exact], [Self.any], qos: 0) == [true, false])
        #expect(counted([Self.any]) == [true])
        #expect(counted([Self.exact], [Self.any]) == [true, false])
    }

    @Test("messages that the broker queued are distinguished from live ones")
    func backlog() {
        func at(_ milliseconds: Int64) -> MonotonicInstant { MonotonicInstant(nanoseconds: milliseconds * 1_000_000) }
        func queued(_ times: [Int64], away: Duration? = .seconds(600), present: Bool = true) -> [Bool] {
            var watch = BacklogWatch()
            watch.connected(sessionPresent: present, away: away, now: at(0))
            return times.map { time in watch.isQueued(now: at(time)) { .milliseconds(5) } }
        }
        #expect(queued([1, 1, 2, 2, 3]) == [true, true, true, true, true])
        #expect(queued([1, 1, 2, 500, 501]) == [true, true, true, false, false], "a pause before the fourth")
        #expect(queued([300]) == [false])
        #expect(queued([1, 2], present: false) == [false, false])
        #expect(queued([1, 1, 250, 251], away: .milliseconds(200)) == [true, true, false, false])
        #expect(queued((1...10).map { $0 * 5 }).last == false, "evenly spaced, as devices send")
        let interrupted = [1, 1, 1] + Array(repeating: 60 as Int64, count: 20)
        #expect(!queued(interrupted).contains(false), "the gateway or the broker has waited for a processor")
    }
}
