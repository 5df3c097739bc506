import Testing

@testable import Plant

@Suite struct JudgeTests {
    @Test(arguments: PlantScenario.scripted.map(\.name))
    func `an ideal gateway passes the scripted scenarios`(name: String) throws {
        let scenario = try #require(PlantScenario.scripted.first { $0.name == name })
        #expect(IdealGateway(scenario).judge.violations.map(\.description) == [])
    }

    @Test(arguments: 1...3)
    func `an ideal gateway passes random scenarios`(boards: Int) {
        for seed in 1...UInt64(6) {
            let scenario = PlantScenario.random(seed: seed, boards: boards, length: .seconds(1800))
            #expect(IdealGateway(scenario).judge.violations.map(\.description) == [], "seed \(seed)")
        }
    }

    @Test(arguments: IdealGateway.Mistake.allCases)
    func `each mistake violates its property and no other`(mistake: IdealGateway.Mistake) {
        let deadProbe = PlantFault.deadProbe(Plant.tank.sensor.name)
        let (scenario, property): (PlantScenario, PlantProperty) =
            switch mistake {
            case .relayNotRestored: (Self.lasting(.deviceOff(.pump), seconds: 8, thenSeconds: 80), .noHarm)
            case .relayOnWithoutSensor: (Self.lasting(deadProbe), .noHarm)
            case .startOnOldReading: (.fullTank, .noNeedlessSwitching)
            case .noHysteresis: (Self.lasting(.deviceOff(.meter), seconds: 900), .noNeedlessSwitching)
            case .powerHeldWithoutMeter: (Self.lasting(.deviceOff(.meter), seconds: 60), .trueTotals)
            case .energyOfAbsentBoardLost: (Self.lasting(.board(0, .powerCut), seconds: 60), .trueTotals)
            case .frostAfterSilenceNotNotified: (.returningProbe, .phoneIsRight)
            case .silenceOfAbsentBoardNotified: (.idleLoad, .phoneIsRight)
            case .powerCutCountsAsRun: (.longBlackout, .noHarm)
            case .alwaysOK: (Self.lasting(deadProbe), .noFalseOK)
            case .holdPausedByDeadRelay: (.openHatch, .phoneIsRight)
            case .secondFailureNotNotified: (.thirdFailure, .phoneIsRight)
            }
        #expect(IdealGateway(scenario).judge.violations.isEmpty)
        #expect(Set(IdealGateway(scenario, mistake: mistake).judge.violations.map(\.property)) == [property])
    }

    @Test(arguments: [(200, true), (317, false), (400, true)])
    func `each board may report its isolation only if the network returns at its first attempt`(
        seconds: Int, isTooMuch: Bool
    ) {
        var judge = Judge(PlantScenario("outage", boards: 2))
        _ = judge.apply(.begin(.noNetwork))
        for _ in 0..<seconds { _ = judge.advance(by: .seconds(1)) }
        _ = judge.apply(.end(.noNetwork))
        for text in ["FAULT: of g0", "FAULT: of g1", "fault ended: of both"] { judge.see(.message(text)) }
        #expect(judge.violations.contains { $0.property == .fewMessages } == isTooMuch)
    }

    @Test func `a second trip needs a message of its own`() {
        var judge = Judge(PlantScenario("two-trips", .coldStore, boards: 1))
        func countMissedTrips(messages: [String]) -> Int {
            judge.apply(.order(.reset(.compressor), board: 0))
            judge.see(.message("fault ended: relay compressor has tripped"))
            for _ in 0..<40 { _ = judge.advance(by: .seconds(1)) }
            judge.see(.switched(.compressor, isOn: true))
            for text in messages { judge.see(.message(text)) }
            for _ in 0..<200 { _ = judge.advance(by: .seconds(1)) }
            return judge.violations.count { $0.check == .missedTrip }
        }
        judge.apply(.begin(.overloaded(.compressor)))
        #expect(countMissedTrips(messages: ["FAULT: relay compressor has tripped"]) == 0)
        let renamed = "fault ended: relay new-compressor has tripped. Still wrong: relay compressor has tripped"
        #expect(countMissedTrips(messages: [renamed]) == 0)
        #expect(countMissedTrips(messages: []) == 1)
    }

    @Test func `each check reports what it has allowed`() {
        let report = IdealGateway(.openHatch).judge.allowances.description
        #expect(report.contains("the phone lacks a due alarm: 30 s; it applies for"))
        #expect(report.hasSuffix("1 faults have caused 2 messages, besides alarms."))
    }

    @Test func `a relay without power is exempt from harm, but not from being reported`() {
        let judge = IdealGateway(Self.lasting(.deviceOff(.pump)), mistake: .alwaysOK).judge
        #expect(judge.violations.map(\.property) == [.noFalseOK])
        #expect(judge.exemptions.description.contains("a relay has no power: 75.0 %"))
    }

    @Test func `random scenarios have every kind of fault, and end without any`() {
        let events = (1...UInt64(40)).flatMap {
            PlantScenario.random(seed: $0, boards: 2, length: .seconds(1800), isSimulated: true).events
        }
        var plant = Plant(PlantScenario("empty", boards: 2))
        var seen: Set<PlantFault> = []
        for (_, event) in events {
            plant.apply(event)
            seen.formUnion(plant.faults)
        }
        #expect(plant.faults.isEmpty)
        #expect(seen.isSuperset(of: PlantDevice.onNetwork.map(PlantFault.deviceOff) + [.blackout]))
        #expect(BoardFault.allCases.allSatisfy { !seen.isDisjoint(with: [.board(0, $0), .board(1, $0)]) })
    }

    @Test(arguments: [(60, 0), (150, 1)])
    func `a check counts only if the fault outlasts its allowance`(seconds: Int, chances: Int) {
        let judge = IdealGateway(Self.lasting(.deadProbe(Plant.tank.sensor.name), seconds: seconds)).judge
        #expect(judge.chances[.withoutSensor] == chances)
        #expect(judge.chances.idleChecks.contains(.withoutSensor) == (chances == 0))
    }

    @Test func `a failure shrinks to its cause, and is printed as a scenario`() {
        var scenario = PlantScenario.random(seed: 1, boards: 3, length: .seconds(300))
        scenario.during(.deadProbe(Plant.tank.sensor.name)) { $0.wait(150) }
        let small = scenario.shrunk { candidate in
            IdealGateway(candidate, mistake: .alwaysOK).judge.violations.first { $0.text.hasSuffix("tank is dead") }?
                .time
        }
        let lines = small.script.split(separator: "\n").filter { !$0.hasPrefix("scenario.wait") }
        #expect(
            lines == [
                #"var scenario = PlantScenario("random-3", boards: 1)"#, #"scenario.add(.begin(.deadProbe("tank")))"#,
            ])
    }

    /// The fault begins while the pump and the load run.
    private static func lasting(_ fault: PlantFault, seconds: Int = 150, thenSeconds: Int = 30) -> PlantScenario {
        var scenario = PlantScenario("one fault", boards: 2)
        scenario.add(.set(Plant.tank.sensor, 0), .load(isOn: true))
        scenario.wait(20)
        scenario.during(fault) { $0.wait(seconds) }
        scenario.wait(thenSeconds)
        return scenario
    }
}
