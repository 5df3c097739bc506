// Pure.

// A fault of one board is repeated for each, as a scenario does not know which gateway has a duty.
extension PlantScenario {
    /// Each is the smallest case of one kind of fault.
    package static let scripted = [
        calm, powerCut, fullTank, relayReboot, grownSite, idleLoad, deadMeter, deadRelay, deafBoard, filteredBoard,
        frozenBoard,
        shortFrost, returningProbe, noTime, longBlackout, deadBoard, returningRelay,
    ]
    /// With those that need what only the simulator has.
    package static let all =
        scripted + examples + withOwner + singleEvents + regressions + unrelatedEvents + [
            deadUplink, unsentAlarm, lostState, shortDrain, unheardGap, renamedFault, twoCauses, deafNotifier, powerDip,
            waitingSilence,
            abandonedNursery,
        ]

    /// Nothing fails, so every property must hold with any gateway.
    package static var calm: PlantScenario {
        var scenario = PlantScenario("calm", boards: 3)
        scenario.add(.load(isOn: true), .set(Plant.beds[0], 0))
        scenario.wait(100)
        scenario.add(.load(isOn: false), .set(Plant.beds[0], 10))
        scenario.wait(140)
        return scenario
    }

    /// A board loses its power at the moment at which the tank becomes full.
    package static var powerCut: PlantScenario {
        var scenario = PlantScenario("power-cut", boards: 3)
        for board in 0..<scenario.boards {
            scenario.add(.set(Plant.tank.sensor, 5))
            scenario.wait(25)
            scenario.during(.board(board, .powerCut)) { scenario in
                scenario.add(.set(Plant.tank.sensor, 80))
                scenario.wait(25)
            }
            scenario.wait(25)
        }
        return scenario
    }

    /// The tank becomes full while a board has no cable for 15 s.
    package static var fullTank: PlantScenario {
        var scenario = PlantScenario("full-tank", boards: 3)
        for board in 0..<scenario.boards {
            scenario.add(.set(Plant.tank.sensor, 5))
            scenario.wait(15)
            scenario.during(.board(board, .cableOut)) { scenario in
                scenario.wait(10)
                scenario.add(.set(Plant.tank.sensor, 95))
                scenario.wait(5)
            }
            scenario.wait(50)
        }
        return scenario
    }

    /// The heater's relay loses its power while the room is cold: until polls fail to connect, and later for less than
    /// two polls.
    package static var relayReboot: PlantScenario {
        var scenario = PlantScenario("relay-reboot", boards: 3)
        for seconds in [25, 1] {
            scenario.add(.set(Plant.room.sensor, 11))
            scenario.wait(30)
            scenario.during(.deviceOff(.heater)) { $0.wait(seconds) }
            scenario.wait(90)
        }
        return scenario
    }

    /// One board with a frost alarm has grown into a site, and all beds freeze.
    package static var grownSite: PlantScenario {
        var scenario = PlantScenario("grown-site", boards: 3)
        scenario.alarmFile = .firstBoard
        scenario.wait(10)
        for bed in Plant.beds { scenario.add(.set(bed, -3)) }
        scenario.wait(100)
        return scenario
    }

    /// The load stops while a board has no cable for longer than a sensor may be silent.
    package static var idleLoad: PlantScenario {
        var scenario = PlantScenario("idle-load", boards: 2)
        for board in 0..<scenario.boards {
            scenario.add(.load(isOn: true))
            scenario.wait(15)
            scenario.during(.board(board, .cableOut)) { scenario in
                scenario.wait(2)
                scenario.add(.load(isOn: false))
                scenario.wait(80)
            }
            scenario.wait(30)
        }
        return scenario
    }

    /// The meter and its load lose their power for a minute.
    package static var deadMeter: PlantScenario {
        var scenario = PlantScenario("dead-meter", boards: 2)
        scenario.add(.load(isOn: true))
        scenario.wait(20)
        scenario.during(.deviceOff(.meter)) { $0.wait(60) }
        scenario.wait(20)
        return scenario
    }

    /// The pump has no power while the tank runs empty.
    package static var deadRelay: PlantScenario {
        var scenario = PlantScenario("dead-relay", boards: 3)
        scenario.during(.deviceOff(.pump)) { scenario in
            scenario.add(.set(Plant.tank.sensor, 20))
            scenario.wait(130)
        }
        scenario.wait(20)
        return scenario
    }

    /// The pump's relay is off when it loses its power, and is needed for longer than `max_on` before it returns.
    package static var returningRelay: PlantScenario {
        var scenario = PlantScenario("returning-relay", boards: 1)
        scenario.wait(10)
        scenario.during(.deviceOff(.pump)) { scenario in
            scenario.wait(10)
            scenario.add(.set(Plant.tank.sensor, 20))
            scenario.wait(140)
        }
        scenario.wait(90)
        return scenario
    }

    /// The board with the highest IP address can send but not receive, while the pump must stop.
    package static var deafBoard: PlantScenario {
        var scenario = PlantScenario("deaf-board", boards: 3)
        scenario.add(.set(Plant.tank.sensor, 5))
        scenario.wait(15)
        scenario.during(.board(2, .deaf)) { scenario in
            scenario.add(.set(Plant.tank.sensor, 65), .set(Plant.beds[0], -3))
            scenario.wait(120)
        }
        scenario.wait(20)
        return scenario
    }

    /// Each board in turn receives only ARP, while the pump must stop. One of them has the address.
    package static var filteredBoard: PlantScenario {
        var scenario = PlantScenario("filtered-board", boards: 2)
        for board in 0..<scenario.boards {
            scenario.add(.set(Plant.tank.sensor, 5))
            scenario.wait(25)
            scenario.during(.board(board, .filtered)) { scenario in
                scenario.add(.set(Plant.tank.sensor, 65))
                scenario.wait(90)
            }
            scenario.wait(15)
        }
        return scenario
    }

    /// Each gateway in turn is frozen, while the load runs and the total grows.
    package static var frozenBoard: PlantScenario {
        var scenario = PlantScenario("frozen-board", boards: 2)
        scenario.add(.load(isOn: true))
        for board in [0, 1, 0] {
            scenario.wait(25)
            scenario.during(.board(board, .frozen)) { $0.wait(45) }
        }
        scenario.wait(25)
        return scenario
    }

    /// A board loses its cable during a frost that is too short for the alarm, and does not learn of its end.
    package static var shortFrost: PlantScenario {
        var scenario = PlantScenario("short-frost", boards: 2)
        for board in 0..<scenario.boards {
            scenario.wait(25)
            scenario.add(.set(Plant.beds[0], -3))
            scenario.wait(2)
            scenario.during(.board(board, .cableOut)) { scenario in
                scenario.wait(4)
                scenario.add(.set(Plant.beds[0], 10))
                scenario.wait(95)
            }
        }
        scenario.wait(25)
        return scenario
    }

    /// A silent probe returns in a frost.
    package static var returningProbe: PlantScenario {
        var scenario = PlantScenario("returning-probe", boards: 1)
        let bed = Plant.beds[0]
        scenario.wait(10)
        scenario.during(.deadProbe(bed.name)) { scenario in
            scenario.wait(105)
            scenario.add(.set(bed, -5))
        }
        scenario.wait(100)
        return scenario
    }

    /// The only board starts without the time, and the room is very cold.
    package static var noTime: PlantScenario {
        var scenario = PlantScenario("no-time", boards: 1)
        scenario.during(.board(0, .noClock)) { scenario in
            scenario.add(.set(Plant.room.sensor, 0))
            scenario.wait(100)
        }
        return scenario
    }

    /// The site loses its power for longer than `max_on` while the pump runs, and a frost ends meanwhile.
    package static var longBlackout: PlantScenario {
        var scenario = PlantScenario("long-blackout", boards: 2)
        scenario.add(.set(Plant.beds[0], -3))
        scenario.wait(25)
        scenario.add(.set(Plant.tank.sensor, 20))
        scenario.wait(15)
        scenario.during(.blackout) { scenario in
            scenario.add(.set(Plant.beds[0], 10))
            scenario.wait(150)
        }
        scenario.wait(110)
        return scenario
    }

    /// A board is dead for minutes.
    package static var deadBoard: PlantScenario {
        var scenario = PlantScenario("dead-board", boards: 2)
        scenario.wait(10)
        scenario.during(.board(1, .powerCut)) { $0.wait(130) }
        scenario.wait(70)
        return scenario
    }

    /// A frost begins and ends while the phone is out of reach, and a board loses its power.
    package static var deadUplink: PlantScenario {
        var scenario = PlantScenario("dead-uplink", boards: 3)
        for board in 0..<scenario.boards {
            scenario.during(.noUplink) { scenario in
                scenario.add(.set(Plant.beds[board], -3))
                scenario.wait(90)
                scenario.add(.set(Plant.beds[board], 10))
                scenario.wait(5)
                scenario.add(.begin(.board(board, .powerCut)))
                scenario.wait(10)
            }
            scenario.wait(100)
            scenario.add(.end(.board(board, .powerCut)))
            scenario.wait(20)
        }
        return scenario
    }

    /// A frost begins and ends while the phone is out of reach, and then the whole site loses its power.
    package static var unsentAlarm: PlantScenario {
        var scenario = PlantScenario("unsent-alarm", boards: 2)
        scenario.during(.noUplink) { scenario in
            scenario.add(.set(Plant.beds[0], -3))
            scenario.wait(90)
            scenario.add(.set(Plant.beds[0], 10))
            scenario.wait(20)
            scenario.during(.blackout) { $0.wait(10) }
        }
        scenario.wait(100)
        return scenario
    }

    /// Each board in turn returns without its state, while the frost that it knew of ends.
    package static var lostState: PlantScenario {
        var scenario = PlantScenario("lost-state", boards: 2)
        for board in 0..<scenario.boards {
            scenario.add(.set(Plant.beds[0], -3), .load(isOn: true))
            scenario.wait(45)
            scenario.during(.board(board, .powerCut)) { scenario in
                scenario.add(.stateLost(board: board))
                scenario.wait(1)
            }
            scenario.add(.set(Plant.beds[0], 10))
            scenario.wait(80)
        }
        return scenario
    }

    /// The sump is empty before the minimum time of its pump is over.
    package static var shortDrain: PlantScenario {
        var scenario = PlantScenario("short-drain", boards: 1)
        scenario.add(.set(Plant.sump.sensor, 20))
        scenario.wait(5)
        scenario.add(.set(Plant.sump.sensor, 70))
        scenario.wait(60)
        return scenario
    }

    /// One board is deaf, and the other forgets the readings of that time. No sensor has been silent.
    package static var unheardGap: PlantScenario {
        var scenario = PlantScenario("unheard-gap", boards: 2)
        scenario.wait(35)
        scenario.during(.board(0, .deaf)) { scenario in
            scenario.during(.board(1, .readOnlyCard)) { $0.wait(47) }
            scenario.wait(10)
        }
        scenario.wait(20)
        return scenario
    }

    /// The board that notifies is deaf for a moment, just when the fault of a sleeping sensor is due. The message must
    /// not name the devices that only this board has lost.
    package static var deafNotifier: PlantScenario {
        var scenario = PlantScenario("deaf-notifier", boards: 3)
        scenario.hasSite = false
        scenario.yard = .withoutSleeps
        scenario.limitsMessages = false
        scenario.wait(51)
        scenario.add(.set(.named("bed-4"), -3))
        scenario.wait(36)
        scenario.during(.board(2, .deaf)) { $0.wait(16) }
        scenario.wait(30)
        return scenario
    }

    /// A relay without power is renamed just before its fault is due. That makes it no second device.
    package static var renamedFault: PlantScenario {
        var scenario = PlantScenario("renamed-fault", boards: 3)
        scenario.example = .coldStore
        scenario.wait(7)
        scenario.during(.blackout) { $0.wait(6) }
        scenario.wait(20)
        scenario.during(.deviceOff(.defrost)) { scenario in
            scenario.wait(91)
            scenario.add(.order(.edit(.renamedRelays), board: 2))
            scenario.wait(42)
        }
        scenario.wait(100)
        return scenario
    }

    /// One of two separated boards finds a frost, and the other a silence. Both notifications wait through a power cut.
    package static var twoCauses: PlantScenario {
        var scenario = PlantScenario("two-causes", boards: 2)
        scenario.wait(14)
        scenario.during(.separated(from: 0, to: 1)) { scenario in
            scenario.wait(7)
            scenario.during(.noUplink) { scenario in
                scenario.wait(13)
                for bed in Plant.beds { scenario.add(.set(bed, -3)) }
                scenario.wait(22)
                scenario.during(.board(1, .powerCut)) { scenario in
                    scenario.wait(19)
                    scenario.during(.board(0, .powerCut)) { _ in }
                }
            }
        }
        scenario.wait(100)
        return scenario
    }

    /// The relay of a running pump loses its power for an instant.
    package static var powerDip: PlantScenario {
        var scenario = PlantScenario("power-dip", boards: 1)
        scenario.add(.set(Plant.tank.sensor, 15))
        scenario.wait(10)
        scenario.during(.deviceOff(.pump)) { _ in }
        scenario.wait(100)
        return scenario
    }

    /// The only peer restarts while the fault of a dead probe waits for its `fault_delay`.
    package static var waitingSilence: PlantScenario {
        var scenario = PlantScenario("waiting-silence", .greenhouse, boards: 2)
        scenario.wait(6)
        scenario.add(.begin(.deadProbe("probe-1/temperature")))
        scenario.wait(158)
        scenario.during(.board(0, .stopped)) { $0.wait(5) }
        scenario.wait(107)
        return scenario
    }
}
