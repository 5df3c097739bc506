import SharedState
import StateSimulator
import Testing

@Suite struct SimulationTests {
    @Test(arguments: ShippedModel.allCases, Simulation.Store.allCases)
    func historiesKeepTheGuaranteesOfTheirModel(model: ShippedModel, store: Simulation.Store) {
        #expect(model.simulation(store: store).firstViolation(seeds: 1...3) == nil)
    }

    @Test(arguments: ShippedModel.allCases) func oneSeedGivesOneHistory(model: ShippedModel) {
        var simulation = model.simulation(store: .disk)
        simulation.duration = .seconds(15)
        let runs = (0..<2).map { _ in simulation.run(seed: 7).history.operations }
        #expect(
            runs[0].count > 20 && runs[0].map(\.time) == runs[1].map(\.time)
                && runs[0].map(\.result) == runs[1].map(\.result))
    }

    /// One operation after the other: `w1` writes 1, `r1` reads 1, `-` is no value, and `?` an unknown outcome.
    @Test(arguments: [
        ("w1 r1 w2 r2", true), ("w1 w2 r1", false), ("r1 w1?", false), ("w1 w2? r1 r2", true), ("w1 w2? r2 r1", false),
        ("w-? w1 r-", true), ("w-? w1 r- w2 r-", false), ("w-? w-? w1 r- w2 r-", true), ("w1? r1 w2 r1", false),
    ])
    func anUnknownWriteTakesEffectAtMostOnce(steps: String, isLinearizable: Bool) {
        var history = StateHistory()
        for (index, step) in steps.split(separator: " ").enumerated() {
            let text = String(step.dropFirst().prefix(1))
            let entry = text == "-" ? nil : StateEntry(key: "k", value: .text(text), revision: text)
            let request = StateRequest(step.first == "r" ? .get : entry == nil ? .delete : .put(text), "k")
            let result: StateResult =
                step.last == "?" ? .failure(StateError(.unknown, "")) : .success(StateResponse(entry))
            history.operations.append(
                .init(
                    session: 0, replica: "a", request: request, time: .seconds(index) ... .seconds(index),
                    result: result))
        }
        #expect((StateProperty.linearizability.violation(history) == nil) == isLinearizable)
    }
}
