import Model
import Testing

@Suite struct ResendScheduleTests {
    private var schedule = ResendSchedule<String>(interval: .seconds(10))

    private mutating func due(at seconds: Int, among peers: [String] = ["a", "b"]) -> [String] {
        schedule.setPeers(peers)
        schedule.beginRoundIfDue(now: .seconds(seconds))
        return schedule.takeDue()
    }

    @Test mutating func `a peer gets the state when it appears, after a change, and in each round`() {
        #expect(due(at: 0, among: ["a"]) == ["a"])
        #expect(due(at: 1) == ["b"])
        #expect(due(at: 2) == [])
        schedule.markChanged()
        #expect(due(at: 3) == ["a", "b"])
        #expect(due(at: 4, among: ["b"]) == [])
        #expect(due(at: 5) == ["a"])
        schedule.markDue("b")
        #expect(due(at: 9) == ["b"])
        #expect(due(at: 10) == ["a", "b"])
    }
}
