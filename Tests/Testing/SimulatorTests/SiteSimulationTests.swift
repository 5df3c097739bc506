import SiteSimulator
import Testing

@Suite struct SiteSimulationTests {
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `a history keeps all properties`(seed: UInt64) {
        #expect(SiteSimulation.run(seed: seed).violation == nil)
    }

    @Test(
        arguments: [
            // All boards lose their power within a second after the heater went on.
            950_000_059, 950_000_127,
            // One part of a partition tells of a fault that the other has just ended.
            982_000_183,
            // A gateway starts without its peers, and repeats an alarm that has ended meanwhile.
            982_000_432,
            // The parts of a partition switch the heater in opposite ways, and the wrong one is the last.
            983_000_212, 983_000_265,
            // A gateway that starts without its peers switches the fan off, and the holder takes that for a person's wish.
            983_003_769,
        ] as [UInt64])
    func `seeds that once failed keep all properties`(seed: UInt64) {
        #expect(SiteSimulation.run(seed: seed).violation == nil)
    }

    @Test func `one seed is one history`() {
        var traces: [[String]] = [[], []]
        for run in traces.indices { _ = SiteSimulation.run(seed: 3) { traces[run].append($0) } }
        #expect(traces[0].count > 20 && traces[0] == traces[1])
    }

    @Test(arguments: SiteSimulation.PlantedBug.allCases)
    func `a planted bug is detected`(bug: SiteSimulation.PlantedBug) {
        #expect((1...100).contains { SiteSimulation.run(seed: $0, bug: bug).violation != nil })
    }
}
