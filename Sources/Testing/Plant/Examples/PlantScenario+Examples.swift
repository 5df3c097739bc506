// Pure.

// A fault of one board is repeated for each, as a scenario does not know which gateway has a duty.
extension PlantScenario {
    /// One for each ``ExampleSite``, with its name.
    package static let examples = [greenhouse, pumpHouse, coldStore]

    /// A probe dies in the cold, both valves are wanted, the cistern runs empty, and all gateways die while a valve is
    /// open.
    package static var greenhouse: PlantScenario {
        var scenario = PlantScenario(.greenhouse, boards: 2)
        let drought: [PlantEvent] = [.set(ExampleSite.moisture, 0), .set(ExampleSite.humidity, 0)]
        scenario.during(.deadProbe(ExampleSite.probes[0].name)) { scenario in
            scenario.wait(30)
            scenario.add(.order(.override(.drip, isOn: true, seconds: 10), board: 0))
            scenario.add(.order(.override(.mist, isOn: true, seconds: 10), board: 1))
            scenario.wait(360)
        }
        for board in 0..<scenario.boards {
            scenario.add(drought[0], drought[1], .set(ExampleSite.cistern, 60))
            scenario.wait(40)
            scenario.during(.board(board, .powerCut)) { scenario in
                scenario.add(.set(ExampleSite.cistern, 10))
                scenario.wait(80)
            }
        }
        scenario.add(drought[0], drought[1], .set(ExampleSite.cistern, 60))
        scenario.wait(50)
        scenario.withoutBoards { $0.wait(140) }
        scenario.wait(30)
        return scenario
    }

    /// The well runs dry while a board dies, all gateways die while a pump runs, and one pump breaks.
    package static var pumpHouse: PlantScenario {
        var scenario = PlantScenario(.pumpHouse, boards: 2)
        scenario.add(.set(ExampleSite.tank, 0))
        scenario.wait(210)
        for board in 0..<scenario.boards {
            scenario.add(.set(ExampleSite.tank, 0), .set(ExampleSite.well, 60))
            scenario.wait(40)
            scenario.during(.board(board, .powerCut)) { scenario in
                scenario.add(.set(ExampleSite.well, 10))
                scenario.wait(80)
            }
        }
        scenario.add(.set(ExampleSite.tank, 0), .set(ExampleSite.well, 60))
        scenario.wait(40)
        scenario.withoutBoards { $0.wait(140) }
        // One of two runs falls to the broken pump.
        scenario.during(.brokenPump(.pump1)) { scenario in
            for _ in 0..<2 {
                scenario.add(.set(ExampleSite.tank, 25))
                scenario.wait(250)
            }
        }
        return scenario
    }

    /// The room is warm again just after the compressor has stopped, and a board restarts.
    package static var coldStore: PlantScenario {
        var scenario = PlantScenario(.coldStore, boards: 2)
        scenario.setProbes(to: 7)
        for board in 0..<scenario.boards {
            scenario.wait(250)
            scenario.setProbes(to: -1)
            scenario.wait(40)
            scenario.during(.board(board, .powerCut)) { scenario in
                scenario.setProbes(to: 7)
                scenario.wait(15)
            }
        }
        scenario.wait(280)
        return scenario
    }

    private init(_ example: ExampleSite, boards: Int) { self.init(example.rawValue, example, boards: boards) }

    mutating func setProbes(to value: Double) {
        for probe in ExampleSite.probes { add(.set(probe, value)) }
    }

    /// All boards lose their power, and the devices do not.
    mutating func withoutBoards(_ meanwhile: (inout PlantScenario) -> Void) {
        for board in 0..<boards { add(.begin(.board(board, .powerCut))) }
        meanwhile(&self)
        for board in 0..<boards { add(.end(.board(board, .powerCut))) }
    }
}
