import Seeds
import SiteSimulator
import Testing

@Suite struct SiteSimulationTests {
    @Test(arguments: seeds(1...20))
    func `a history keeps all properties`(seed: UInt64) {
        #expect(SiteSimulation.run(seed: seed).violation == nil)
    }

    @Test func `one seed is one history`() {
        var traces: [[String]] = [[], []]
        for run in traces.indices { _ = SiteSimulation.run(seed: 3) { traces[run].append($0) } }
        #expect(traces[0].count > 20 && traces[0] == traces[1])
    }
}
