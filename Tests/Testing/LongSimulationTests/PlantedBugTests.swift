import SiteSimulator
import StateSimulator
import Testing

@Suite struct PlantedStateBugTests {
    /// `covey-sim planted --state` prints the first seed for each bug.
    @Test(arguments: PlantedStateBug.allCases) func plantedBugsAreDetected(bug: PlantedStateBug) {
        let first: [PlantedStateBug: UInt64] = [
            .promiseNotSynced: 152, .voterWithLostDiskKeepsVoting: 3, .tombstoneCollectedEarly: 13,
        ]
        #expect(bug.detect(seeds: (first[bug] ?? 1)...4000) != nil)
    }
}

@Suite struct PlantedSiteBugTests {
    @Test(arguments: SiteSimulation.PlantedBug.allCases)
    func `a planted bug is detected`(bug: SiteSimulation.PlantedBug) {
        #expect((1...100).contains { SiteSimulation.run(seed: $0, bug: bug).violation != nil })
    }
}
