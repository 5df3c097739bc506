import Plant
import Simulator
import Testing

@Suite struct PlantHistoryTests {
    @Test(arguments: PlantScenario.all.map(\.name))
    func `a scripted scenario keeps all properties`(name: String) throws {
        let scenario = try #require(PlantScenario.all.first { $0.name == name })
        for seed in 1...UInt64(3) { #expect(PlantHistory.run(scenario, seed: seed).faults == [], "seed \(seed)") }
    }

    @Test(arguments: [0, 1, 2, 3, 4, 5, 7, 20, 31] as [UInt64])
    func `random faults keep all properties`(seed: UInt64) {
        let scenario = PlantHistory.scenario(seed: seed)
        #expect(PlantHistory.run(scenario, seed: seed).faults == [])
    }

    @Test func `a former holder does not accuse a relay that waits for its minimum time`() {
        var scenario = PlantScenario("wandering-duty", boards: 4)
        scenario.example = .coldStore
        scenario.wait(150)
        for board in 0...1 { scenario.during(.board(board, .powerCut)) { $0.wait(5) } }
        for board in 2...3 {
            scenario.add(.begin(.board(board, .powerCut)))
            scenario.wait(5)
        }
        scenario.wait(100)
        #expect(PlantHistory.run(scenario, seed: 59).faults == [])
    }

    @Test(arguments: PlantBug.allCases)
    func `a planted bug breaks its property`(bug: PlantBug) { #expect(bug.detect(seeds: 1...10) != nil) }

    @Test func `each property has a planted bug`() {
        #expect(Set(PlantBug.allCases.map(\.property)) == Set(PlantProperty.allCases))
    }

    @Test func `one seed is one history`() {
        #expect(PlantHistory.run(.fullTank, seed: 3).trace == PlantHistory.run(.fullTank, seed: 3).trace)
    }
}
