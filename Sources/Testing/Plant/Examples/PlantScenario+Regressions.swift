// Pure.

extension PlantScenario {
    /// Each is what remains of a random history that has found a fault.
    static let regressions = [
        staleReport, returningBoard, addedControl, revivedRun, failedSummary, movedFault, formerLoad,
    ]

    /// A board starts without the time. Its own last reading has the load, and its copy of a later one has not.
    package static var formerLoad: PlantScenario {
        var scenario = PlantScenario("former-load", boards: 2)
        scenario.wait(5)
        scenario.during(.board(1, .powerCut)) { $0.wait(18) }
        scenario.wait(61)
        scenario.during(.noNetwork) { scenario in
            scenario.wait(34)
            scenario.add(.load(isOn: true))
            scenario.wait(36)
        }
        scenario.wait(36)
        scenario.add(.load(isOn: false))
        scenario.wait(48)
        for board in 0..<scenario.boards {
            scenario.add(.begin(.board(board, .powerCut)), .begin(.board(board, .noClock)))
            scenario.wait(5)
            scenario.add(.end(.board(board, .powerCut)))
        }
        scenario.wait(11)
        scenario.add(.end(.board(0, .noClock)))
        scenario.wait(41)
        return scenario
    }

    /// A board is deaf while its peer ends a run. The next run needs all of its time.
    package static var revivedRun: PlantScenario {
        var scenario = PlantScenario("revived-run", boards: 2)
        scenario.wait(148)
        scenario.during(.board(1, .deaf)) { $0.wait(51) }
        scenario.wait(7)
        scenario.add(.set(Plant.tank.sensor, 0))
        scenario.wait(114)
        return scenario
    }

    /// A board that has not heard the well for minutes returns just after its peer has started a pump.
    private static var returningBoard: PlantScenario {
        var scenario = PlantScenario("returning-board", .pumpHouse, boards: 2)
        for board in 0..<scenario.boards {
            scenario.add(.set(ExampleSite.tank, 90))
            scenario.wait(40)
            scenario.during(.board(board, .deaf)) { scenario in
                scenario.wait(140)
                scenario.add(.set(ExampleSite.tank, 10))
                scenario.wait(12)
            }
            scenario.wait(30)
        }
        return scenario
    }

    /// One board gets the control of two needed pumps, while another still switches them without it.
    private static var addedControl: PlantScenario {
        var scenario = PlantScenario("added-control", .pumpHouse, boards: 3)
        for _ in 0..<3 {
            scenario.add(.set(ExampleSite.tank, 0))
            scenario.order(.edit(.withoutRules), thenWait: 70)
            scenario.order(.edit(.original), thenWait: 40)
        }
        return scenario
    }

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

    /// An alarm begins and ends without an uplink, and each board in turn fails to send the message about both.
    private static var failedSummary: PlantScenario {
        var scenario = PlantScenario("failed-summary", .greenhouse, boards: 3)
        scenario.wait(30)
        scenario.during(.noUplink) { scenario in
            scenario.add(.set(.named("cistern/level"), 10))
            scenario.wait(80)
            scenario.add(.set(.named("cistern/level"), 60))
            scenario.wait(100)
        }
        scenario.wait(120)
        return scenario
    }

    /// The board with all duties passes on a relay whose control has a dead probe, and still sends the heartbeat.
    private static var movedFault: PlantScenario {
        var scenario = PlantScenario("moved-fault", boards: 2)
        scenario.wait(10)
        scenario.during(.board(1, .stopped)) { $0.wait(20) }
        scenario.wait(90)
        scenario.add(.begin(.deadProbe("air")))
        scenario.wait(107)
        scenario.during(.deviceOff(.heater)) { $0.wait(40) }
        return scenario
    }
}
