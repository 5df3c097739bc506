import Plant
import Simulator
import Testing

@Suite struct PlantHistoryTests {
    @Test func `a board that was deaf does not revive a run that its peer has ended`() {
        #expect(PlantHistory.run(.revivedRun, seed: 88285).faults == [])
    }

    @Test func `each property has a planted bug`() {
        #expect(Set(PlantBug.allCases.map(\.property)) == Set(PlantProperty.allCases))
    }

    @Test func `one seed is one history`() {
        #expect(PlantHistory.run(.fullTank, seed: 3).trace == PlantHistory.run(.fullTank, seed: 3).trace)
    }
}
