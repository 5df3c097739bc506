import Plant
import Simulator
import Testing

extension PlantHistoryTests {
    @Test(arguments: PlantScenario.all.map { $0.name })
    func `a scripted scenario keeps all properties`(name: String) throws {
        let scenario = try #require(PlantScenario.all.first { $0.name == name })
        for seed in 1...UInt64(3) { #expect(PlantHistory.run(scenario, seed: seed).faults == [], "seed \(seed)") }
    }

    @Test(arguments: [0, 1, 2, 3, 4, 5, 7, 9, 19, 20, 31] as [UInt64])
    func `random faults keep all properties`(seed: UInt64) {
        let scenario = PlantHistory.scenario(seed: seed)
        #expect(PlantHistory.run(scenario, seed: seed).faults == [])
    }

    @Test func `a board that was deaf does not accuse its peer when it hears again`() {
        var scenario = PlantScenario("late-accusation", boards: 2)
        scenario.example = .greenhouse
        scenario.wait(82)
        scenario.add(.begin(.board(1, .filtered)))
        scenario.wait(383)
        scenario.add(.end(.board(1, .filtered)))
        scenario.wait(30)
        #expect(PlantHistory.run(scenario, seed: 13_500_070).faults == [])
    }

    @Test func `a relay that returns just after the first attempt of a new holder is switched at once`() {
        var scenario = PlantScenario("crossed-attempt", boards: 2)
        scenario.wait(5)
        scenario.add(.set(.named("tank"), 0.0))
        scenario.wait(23)
        scenario.during(.deviceOff(.heater)) { $0.wait(297) }
        scenario.wait(33)
        #expect(PlantHistory.run(scenario, seed: 14_200_252).faults == [])
    }

    @Test func `a full tank that is emptied before its pump stops begins a new run`() {
        #expect(PlantHistory.run(PlantHistory.scenario(seed: 14_300_175), seed: 14_300_175).faults == [])
    }

    @Test func `a board that returns while a sensor is offline does not end its alarm with an old reading`() {
        var scenario = PlantScenario("outdated-return", boards: 3)
        scenario.hasSite = false
        scenario.relayDelay = 1000
        scenario.startTime = 64486
        scenario.yard = .withoutSleeps
        scenario.wait(44)
        scenario.add(.begin(.noUplink))
        scenario.add(.set(.named("bed-2"), -3.0))
        scenario.wait(214)
        scenario.add(.set(.named("bed-6"), -3.0))
        scenario.wait(10)
        scenario.add(.end(.noUplink))
        scenario.wait(34)
        scenario.add(.load(isOn: true))
        scenario.add(.set(.named("inverter/hot"), 1.0))
        scenario.wait(9)
        scenario.add(.begin(.board(0, .stopped)))
        scenario.wait(40)
        scenario.add(.set(.named("bed-2"), 10.0))
        scenario.wait(52)
        scenario.add(.end(.board(0, .stopped)))
        scenario.wait(71)
        #expect(PlantHistory.run(scenario, seed: 364).faults == [])
    }

    @Test func `the end of one fault of a pump does not hide another that the message repeats`() {
        #expect(PlantHistory.run(PlantHistory.scenario(seed: 722), seed: 722).faults == [])
    }

    @Test func `a relay that returns switched off is not taken for stuck`() {
        var scenario = PlantScenario("returning-heater", boards: 4)
        scenario.wait(302)
        scenario.add(.begin(.deviceOff(.heater)))
        scenario.wait(326)
        scenario.add(.end(.deviceOff(.heater)))
        scenario.wait(1)
        scenario.add(.order(.override(.heater, isOn: false, seconds: 120), board: 0))
        scenario.wait(89)
        #expect(PlantHistory.run(scenario, seed: 13_500_245).faults == [])
    }

    @Test func `a board that was deaf does not extend the run that its peer has continued`() {
        var scenario = PlantScenario("extended-run", boards: 2)
        scenario.wait(122)
        scenario.add(.set(.named("tank"), 0))
        scenario.wait(217)
        scenario.during(.board(1, .filtered)) { scenario in
            scenario.add(.set(.named("tank"), 0))
            scenario.wait(90)
        }
        scenario.wait(72)
        #expect(PlantHistory.run(scenario, seed: 10_100_187).faults == [])
    }

    @Test func `a board that was deaf reports no conflict with an alarm that is over`() {
        var scenario = PlantScenario("outdated-conflict", boards: 3)
        scenario.wait(15)
        scenario.during(.deviceOff(.heater)) { $0.wait(350) }
        scenario.wait(48)
        scenario.add(.load(isOn: true))
        scenario.wait(23)
        scenario.during(.board(2, .deaf)) { $0.wait(98) }
        scenario.wait(51)
        #expect(PlantHistory.run(scenario, seed: 88372).faults == [])
    }

    @Test func `an alarm that a returning board withholds is not cleared on the phone`() {
        var scenario = PlantScenario("withheld-alarm", boards: 3)
        scenario.yard = .withSleeps
        scenario.wait(9)
        scenario.add(.set(.named("hatch/open"), 1))
        scenario.wait(107)
        scenario.during(.board(0, .filtered)) { $0.wait(19) }
        scenario.add(.order(.acknowledge, board: 2))
        scenario.wait(61)
        #expect(PlantHistory.run(scenario, seed: 10_100_222).faults == [])
    }

    @Test func `an alarm that is acknowledged without a network still reaches the phone`() {
        var scenario = PlantScenario("acknowledged-offline", boards: 2)
        scenario.yard = .withSleeps
        scenario.wait(5)
        scenario.during(.board(0, .cableOut)) { $0.wait(51) }
        scenario.wait(15)
        scenario.add(.set(.named("inverter/hot"), 1))
        scenario.wait(17)
        scenario.during(.noNetwork) { scenario in
            scenario.wait(24)
            scenario.add(.order(.acknowledge, board: 1))
            scenario.wait(7)
        }
        scenario.wait(131)
        #expect(PlantHistory.run(scenario, seed: 10_200_111).faults == [])
    }

    /// The heater's power returns at the very moment of a handover.
    @Test func `no heartbeat says ok while the peer of a faulty relay has not noticed it`() {
        #expect(PlantHistory.run(PlantHistory.scenario(seed: 10_200_050), seed: 10_200_050).faults == [])
    }

    @Test func `a dead polled relay is notified while its duty wanders`() {
        var scenario = PlantScenario("wandering-heater", boards: 2)
        scenario.example = .greenhouse
        scenario.wait(5)
        for probe in ["probe-1", "probe-2"] { scenario.add(.set(.named(probe + "/temperature"), 0)) }
        scenario.wait(114)
        scenario.add(.begin(.deviceOff(.heater)))
        scenario.wait(180)
        #expect(PlantHistory.run(scenario, seed: 10_100_339).faults == [])
    }

    @Test func `the phone may tell that an interlock blocks an override`() {
        var scenario = PlantScenario("blocked-override", boards: 2)
        scenario.example = .greenhouse
        scenario.wait(20)
        scenario.add(.order(.override(.drip, isOn: true, seconds: 150), board: 0))
        scenario.wait(10)
        scenario.add(.order(.override(.mist, isOn: true, seconds: 120), board: 1))
        scenario.wait(180)
        #expect(PlantHistory.run(scenario, seed: 88559).faults == [])
    }

    @Test func `a second end from a partition does not hold back the next alarm`() {
        var scenario = PlantScenario("second-end", boards: 3)
        scenario.example = .coldStore
        scenario.startTime = 66120
        scenario.yard = .withSleeps
        scenario.wait(7)
        scenario.add(.set(.named("hatch/open"), 1))
        scenario.wait(119)
        scenario.during(.board(0, .cableOut)) { scenario in
            scenario.during(.board(2, .mute)) { $0.wait(8) }
            scenario.wait(9)
            scenario.add(.set(.named("hatch/open"), 0))
            scenario.wait(1)
        }
        scenario.wait(18)
        scenario.add(.set(.named("hatch/open"), 1))
        scenario.wait(180)
        #expect(PlantHistory.run(scenario, seed: 10_400_384).faults == [])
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

    @Test func `no pump starts while the removal of its control spreads`() {
        var scenario = PlantScenario("spreading-removal", boards: 3)
        (scenario.example, scenario.relayDelay) = (.pumpHouse, 1000)
        scenario.wait(543)
        scenario.add(.set(.named("tank/level"), 0))
        scenario.wait(23)
        scenario.add(.order(.edit(.withoutRules), board: 1))
        scenario.wait(32)
        #expect(PlantHistory.run(scenario, seed: 2350).faults == [])
    }

    @Test(arguments: [0, 1]) func `no standby pump starts while both pumps are removed`(board: Int) {
        var scenario = PlantScenario("removed-standby", boards: 2)
        (scenario.example, scenario.relayDelay) = (.pumpHouse, 1000)
        scenario.wait(67)
        scenario.add(.set(.named("tank/level"), 0))
        scenario.wait(42)
        scenario.add(.set(.named("tank/level"), 0))
        scenario.wait(30)
        scenario.add(.order(.edit(.withoutRelays), board: board))
        scenario.wait(70)
        #expect(PlantHistory.run(scenario, seed: 1701).faults == [])
    }

    @Test func `a pump may stop early when the last gateway fails while another boots without the time`() {
        var scenario = PlantScenario("overlapping-boots", boards: 2)
        (scenario.example, scenario.relayDelay) = (.pumpHouse, 1000)
        scenario.wait(5)
        scenario.add(.set(.named("tank/level"), 0))
        scenario.wait(43)
        for board in 0...1 {
            scenario.during(.board(board, .powerCut)) { scenario in
                scenario.add(.begin(.board(board, .noClock)))
                scenario.wait(5)
            }
        }
        scenario.wait(20)
        #expect(PlantHistory.run(scenario, seed: 1771).faults == [])
    }

    @Test func `the former name of a relay is no absent device`() {
        var scenario = PlantScenario("renamed-beside-dead", boards: 1)
        scenario.example = .coldStore
        scenario.wait(6)
        scenario.add(.begin(.deviceOff(.defrost)))
        scenario.wait(6)
        scenario.add(.order(.edit(.renamedRelays), board: 0))
        scenario.wait(130)
        #expect(PlantHistory.run(scenario, seed: 2073).faults == [])
    }

    @Test(arguments: [1, 2]) func `a sensor that no rule reads any more is no absent device`(boards: Int) {
        var scenario = PlantScenario("unread-beside-dead", boards: boards)
        scenario.example = .greenhouse
        scenario.wait(100)
        scenario.add(.begin(.deadProbe("probe-1/temperature")))
        scenario.wait(76)
        scenario.add(.order(.edit(.withoutRelays), board: 0))
        scenario.wait(120)
        #expect(PlantHistory.run(scenario, seed: 1437).faults == [])
    }

    @Test func `a restarted holder keeps the virtual IP from a board that receives only ARP`() {
        var scenario = PlantScenario("restart-beside-filtered", boards: 2)
        scenario.wait(16)
        scenario.during(.board(1, .filtered)) { scenario in
            scenario.wait(160)
            scenario.during(.board(0, .stopped)) { $0.wait(2) }
            scenario.wait(120)
        }
        #expect(PlantHistory.run(scenario, seed: 1441).faults == [])
    }

    @Test(arguments: [327, 331]) func `a board may report that it is cut off just as its network returns`(seconds: Int)
    {
        var scenario = PlantScenario("crossing-report", boards: 4)
        scenario.example = .pumpHouse
        scenario.wait(5)
        scenario.during(.board(3, .filtered)) { $0.wait(seconds) }
        scenario.wait(30)
        #expect(PlantHistory.run(scenario, seed: 1631).faults == [])
    }

    @Test func `a waiting alarm arrives soon after its board can send again`() {
        var scenario = PlantScenario("retry-while-mute", boards: 1)
        scenario.wait(9)
        scenario.during(.noUplink) { scenario in
            scenario.add(.set(.named("bed-4"), -3))
            scenario.wait(136)
        }
        scenario.wait(28)
        scenario.during(.board(0, .mute)) { $0.wait(50) }
        scenario.wait(70)
        #expect(PlantHistory.run(scenario, seed: 188_124).faults == [])
    }

    @Test func `an outage absorbs a fault that has ended before`() {
        var scenario = PlantScenario("absorbed-again", boards: 1)
        scenario.example = .coldStore
        scenario.wait(5)
        scenario.during(.deadProbe("probe-2/temperature")) { $0.wait(261) }
        scenario.wait(8)
        scenario.during(.noWiFi) { $0.wait(229) }
        scenario.wait(48)
        #expect(PlantHistory.run(scenario, seed: 2106).faults == [])
    }

    @Test func `a board that returns does not say that it is cut off`() {
        var scenario = PlantScenario("long-cut", boards: 2)
        (scenario.example, scenario.startTime) = (.coldStore, 8091)
        scenario.wait(12)
        scenario.during(.board(1, .filtered)) { $0.wait(347) }
        scenario.wait(51)
        #expect(PlantHistory.run(scenario, seed: 2326).faults == [])
    }

    @Test(arguments: PlantBug.allCases)
    func `a planted bug breaks its property`(bug: PlantBug) { #expect(bug.detect(seeds: 1...10) != nil) }
}
