// Pure.

// Each has one event during a filling, so that its messages can be counted.
extension PlantScenario {
    package static let singleEvents =
        (1...2).flatMap {
            [plannedReboot(boards: $0), lateNetwork(boards: $0), routerReboot(boards: $0), wifiOutage(boards: $0)]
        }
        + [
            outage("lost-board", .board(0, .powerCut), for: 200),
            outage("pulled-cable", .board(0, .cableOut), for: 210), unpluggedPump,
        ]

    private static func wifiOutage(boards: Int) -> PlantScenario {
        outage("wifi-outage-\(boards)", .noWiFi, for: 200, boards: boards)
    }

    /// The other pump fills the tank twice meanwhile.
    package static var unpluggedPump: PlantScenario { outage("unplugged-pump", .deviceOff(.pump2), for: 540) }

    private static func routerReboot(boards: Int) -> PlantScenario {
        outage("router-reboot-\(boards)", .noNetwork, for: 90, boards: boards)
    }

    package static func plannedReboot(boards: Int) -> PlantScenario {
        outage("planned-reboot-\(boards)", .board(0, .stopped), for: 40, boards: boards)
    }

    /// After a power cut, the network returns a minute after the boards.
    private static func lateNetwork(boards: Int) -> PlantScenario {
        duringFilling("late-network-\(boards)", boards: boards) { scenario in
            scenario.during(.noNetwork) { scenario in
                scenario.during(.blackout) { $0.wait(60) }
                scenario.wait(60)
            }
        }
    }

    private static func outage(_ name: String, _ fault: PlantFault, for seconds: Int, boards: Int = 2) -> PlantScenario
    {
        duringFilling(name, boards: boards) { scenario in scenario.during(fault) { $0.wait(seconds) } }
    }

    private static func duringFilling(_ name: String, boards: Int, _ event: (inout PlantScenario) -> Void)
        -> PlantScenario
    {
        var scenario = PlantScenario(name, .pumpHouse, boards: boards)
        scenario.add(.set(ExampleSite.tank, 35))
        scenario.wait(100)
        event(&scenario)
        scenario.wait(180)
        return scenario
    }
}
