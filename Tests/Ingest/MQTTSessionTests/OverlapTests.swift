import Environment
import Testing

@testable import MQTTSession

@Suite("Copies of messages")
struct OverlapTests {
    @Test("one copy per message counts with overlapping filters, also if the broker refused the first filter")
    func copies() {
        var filters = OverlappingFilters(["site/+/temp", "site/freezer/temp", "site/freezer/#", "load/+", "other"])
        let identifiers = ["site/+/temp", "site/freezer/#", "site/freezer/temp"].map(OverlappingFilters.identifier)
        #expect(filters.contains("site/+/temp") && filters.contains("site/freezer/temp") && !filters.contains("load/+"))
        func counted(_ topic: String) -> [Bool] {
            identifiers.map { !filters.isFurtherCopy(topic: topic, identifiers: [$0]) }
        }
        #expect(counted("site/freezer/temp") == [true, false, false])
        #expect(!filters.isFurtherCopy(topic: "site/freezer/door", identifiers: [identifiers[1]]))
        #expect(!filters.isFurtherCopy(topic: "site/freezer/temp", identifiers: identifiers), "one copy for all")
        #expect(!filters.isFurtherCopy(topic: "site/freezer/temp", identifiers: [99]), "of an earlier configuration")
        filters.setRefused("site/+/temp", true)
        #expect(counted("site/freezer/temp") == [true, true, false])
        #expect(OverlappingFilters(["a/b", "a/c", "b/#"]).isEmpty)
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
