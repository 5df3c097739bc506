// Pure.

extension PlantScenario {
    /// Each is what remains of a random history that has found a fault.
    static let regressions = [staleReport]

    /// A gateway freezes with an unread report of on, and its peer stops the pump meanwhile.
    private static var staleReport: PlantScenario {
        var scenario = PlantScenario("stale-report", .pumpHouse, boards: 2)
        for board in [1, 0] {
            scenario.add(.set(ExampleSite.tank, 10))
            scenario.wait(71)
            scenario.during(.board(board, .noClock)) { scenario in
                scenario.during(.board(1 - board, .frozen)) { $0.wait(24) }
                scenario.wait(20)
            }
        }
        return scenario
    }
}
