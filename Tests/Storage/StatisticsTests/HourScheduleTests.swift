import KeyValue
import Model
import RingLog
import Statistics
import Testing

@Suite struct HourScheduleTests {
    @Test(arguments: [
        (mebibytes: 1024, readings: 100, seconds: 60), (1024, 5000, 15), (1024, 20_000, 0), (16, 100, 60),
        (16, 5000, 0),
    ])
    func `only a large ring lets batches gather`(mebibytes: Int, readings: UInt64, seconds: Int) {
        var schedule = HourSchedule(ringBytes: mebibytes << 20, now: .zero)
        schedule.summarized(now: .zero)
        var backlog = OffsetRanges()
        backlog.insert(Offset(0)..<Offset(readings))
        schedule.observe([], backlog: [LogID(1): backlog], hours: HourStore(MemoryStore()), alive: [], now: .zero)
        #expect(schedule.deadline == .seconds(seconds))
        #expect((0...60).first { schedule.shouldSummarize(now: .seconds($0)) } == seconds)
    }
}
