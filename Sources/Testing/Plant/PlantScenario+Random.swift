// Pure.
import Environment

extension PlantScenario {
    /// Faults of all kinds, one or two at a time, while the weather and the load change and the owner gives orders. One
    /// seed gives one scenario.
    ///
    /// - Parameter isSimulated: `true` adds what the drill cannot do: outages of the uplink, slow cards, times of
    ///   turmoil, gateways without a site, and the ``Yard``.
    package static func random(
        seed: UInt64, boards: Int, length: Duration, example: ExampleSite? = nil, isSimulated: Bool = false
    ) -> PlantScenario {
        var scenario = PlantScenario("\(example?.rawValue ?? "random")-\(boards)", boards: boards)
        scenario.example = example
        scenario.limitsMessages = false
        var dice = Dice(generator: SeededRandom(seed: seed), scenario: scenario, isSimulated: isSimulated)
        scenario.drawSettings(length: length, &dice)
        if isSimulated, boards > 1, example == nil, seed % 5 == 4 { scenario.hasSite = false }
        // Each sensor has reported before the first fault.
        scenario.wait(5)
        while scenario.length < length {
            switch dice.roll(0...24) {
            case 0 where isSimulated && boards > 1: scenario.addTurmoil(&dice)
            case 1 where example != nil: scenario.withoutBoards { $0.passTime(100...180, &dice) }
            case 2: scenario.addMaintenance(&dice)
            case 3, 4:
                let fault = dice.pick([
                    dice.fault(), dice.faultOfEquipment()[0], isSimulated ? .noUplink : dice.fault(),
                ])
                scenario.during(fault) { $0.addMaintenance(&dice, during: fault) }
            case 5, 6, 7: scenario.addLongFaults(dice.faultOfEquipment(), &dice)
            case 8, 9: scenario.addLongFaults([dice.fault()], &dice)
            case 10: scenario.addLongFaults((0..<boards).map { .board($0, .noClock) }, &dice)
            case 11, 12: scenario.addFailingDevices(&dice)
            case 13: scenario.addRestartDuringHold(&dice)
            default: scenario.addFault(&dice)
            }
            scenario.passTime(20...100, &dice)
        }
        // Longer than any property waits.
        scenario.wait(example == nil ? 120 : 300)
        return scenario
    }

    private mutating func drawSettings(length: Duration, _ dice: inout Dice) {
        hasSite = boards > 1 || !dice.isSimulated || dice.roll(0...1) == 0
        if dice.isSimulated { yard = dice.pick([.withSleeps, .withSleeps, .withoutSleeps]) }
        hasFactorySettings = dice.roll(0...1) == 0
        relayDelay = dice.pick([5, 300, 1000])
        timeZone = dice.pick(["UTC", "Europe/Berlin", "America/New_York", "Asia/Kathmandu", "Australia/Sydney"])
        // From Monday, 6 January 2025. These zones change their clocks on Sundays.
        startDay = 20_094 + 7 * dice.roll(0...50) + dice.roll(0...5)
        let hours = example == nil ? [PlantRules.day] : relays.compactMap { ExampleSite.needs(of: $0).hours }
        let edges = hours.flatMap(\.edges)
        if edges.isEmpty || dice.roll(0...3) == 0 {
            startTime = dice.roll(0...86_399)
        } else {
            startTime = max(0, dice.pick(edges) * 60 - dice.roll(0...Int(length.components.seconds)))
        }
    }

    private mutating func addFault(_ dice: inout Dice) {
        let first = dice.fault()
        let second = dice.fault()
        during(first) { scenario in
            if dice.roll(0...3) == 0, first.mayOverlap(second) {
                scenario.during(second) { $0.passTime(3...40, &dice) }
            }
            scenario.passTime(dice.pick([3...20, 20...120]), &dice)
        }
    }

    /// They begin while the equipment is needed, and can outlast every allowance of the checks.
    private mutating func addLongFaults(_ faults: [PlantFault], _ dice: inout Dice) {
        addDemand()
        wait(dice.roll(5...80))
        func add(_ faults: ArraySlice<PlantFault>, to scenario: inout PlantScenario) {
            if let fault = faults.first { return scenario.during(fault) { add(faults.dropFirst(), to: &$0) } }
            if scenario.example == nil { scenario.add(.set(dice.pick(Plant.beds), -3)) }
            scenario.wait(dice.roll(200...350))
            scenario.passTime(3...60, &dice)
        }
        add(faults[...], to: &self)
        for case .overloaded(let relay) in faults { self.add(dice.order(.reset(relay))) }
    }

    /// Up to three devices fail one after the other, while the hatch is open.
    private mutating func addFailingDevices(_ dice: inout Dice) {
        var candidates: [PlantFault] = (example?.sensors ?? Plant.sensors).map { .deadProbe($0.name) }
        candidates += relays.map(PlantFault.deviceOff)
        var faults: [PlantFault] = []
        openHatch(&dice)
        for _ in 0...dice.roll(0...2) {
            let fault = candidates.remove(at: dice.roll(0...candidates.count - 1))
            faults.append(fault)
            add(.begin(fault))
            wait(dice.pick([0, dice.roll(1...120)]))
        }
        wait(dice.roll(200...350))
        for fault in faults {
            add(.end(fault))
            wait(dice.pick([0, dice.roll(1...120)]))
        }
    }

    /// All gateways stop or lose their power while the hatch is open.
    private mutating func addRestartDuringHold(_ dice: inout Dice) {
        let faults: [PlantFault] = (0..<boards).map { .board($0, dice.pick([.stopped, .powerCut])) }
        openHatch(&dice)
        for fault in faults { add(.begin(fault)) }
        wait(dice.roll(1...60))
        for fault in faults { add(.end(fault)) }
        wait(dice.roll(150...300))
    }

    /// The hatch is used, and then left open.
    private mutating func openHatch(_ dice: inout Dice) {
        guard yard != nil else { return }
        for value in [0.0, 1, 0, 1, 0, 1] {
            add(.set(Yard.hatch, value))
            wait(dice.roll(5...20))
        }
    }

    /// The owner works on the plant while its equipment is needed, and may hold a relay off for that.
    private mutating func addMaintenance(_ dice: inout Dice, during fault: PlantFault? = nil) {
        addDemand()
        wait(dice.roll(30...170))
        let relay = dice.pick(relays)
        let isHeld = dice.roll(0...1) == 0
        if isHeld { add(dice.order(.override(relay, isOn: false, seconds: 600))) }
        for _ in 0...dice.roll(0...2) {
            if isHeld { wait(dice.roll(5...110)) }
            let restart = dice.pick([PlantFault.board(dice.board(), .stopped), .noNetwork])
            switch dice.roll(0...3) {
            case 0 where example != nil, 1 where example != nil:
                add(dice.order(.edit(dice.pick(Array(Edition.allCases.dropFirst())))))
                wait(dice.roll(15...130))
                add(dice.order(.edit(.original)))
            case 2 where fault?.mayOverlap(restart) != false:
                during(restart) { $0.wait(dice.roll(restart == .noNetwork ? 20...55 : 0...5)) }
            default: add(dice.order(.command(relay, isOn: true)))
            }
            wait(dice.roll(15...40))
        }
        if isHeld { add(dice.order(.endOverride(relay))) }
    }

    /// The tank is empty, or the room far from its temperature.
    private mutating func addDemand() {
        guard let supply = example?.supply else { return add(.set(Plant.tank.sensor, 0)) }
        let value = supply.isRaised ? max(0, supply.limits.lowerBound - 30) : supply.limits.upperBound + 8
        for probe in supply.probes { add(.set(probe, value)) }
        if let source = example?.source { add(.set(source, 60)) }
    }

    /// A minute in which gateways are separated in changing ways, while faults overlap and all quantities jump. Then
    /// all is repaired.
    private mutating func addTurmoil(_ dice: inout Dice) {
        var faults: [PlantFault] = [.separated(from: 0, to: 1)]
        add(.begin(faults[0]))
        for _ in 0..<20 {
            wait(dice.roll(0...6))
            let board = dice.roll(0...boards - 1)
            let other = (board + dice.roll(1...boards - 1)) % boards
            var toggled: [PlantFault] = []
            switch dice.roll(0...8) {
            case 0, 1: toggled = [.board(board, .powerCut)]
            case 2: toggled = [.separated(from: board, to: other), .separated(from: other, to: board)]
            case 3: toggled = [dice.pick([.board(board, .frozen), .noUplink, .deviceOff(relays[0])])]
            case 4: add(dice.anyOrder())
            case _ where example != nil: changeExample(&dice)
            case 5: add(.set(Plant.tank.sensor, dice.pick([20, 80])), .set(Plant.room.sensor, dice.pick([14, 20])))
            default: add(.set(dice.pick(Array(Plant.beds.prefix(2))), dice.pick([-3, 10])))
            }
            for fault in toggled where fault != faults[0] && faults.allSatisfy({ $0 == fault || $0.mayOverlap(fault) })
            {
                if let place = faults.firstIndex(of: fault) {
                    add(.end(faults.remove(at: place)))
                } else {
                    faults.append(fault)
                    add(.begin(fault))
                }
            }
        }
        for fault in faults.reversed() { add(.end(fault)) }
        wait(130)
    }

    /// Waits for a random number of seconds. A bed, the load or the supply changes in that time, and the owner may
    /// give an order.
    private mutating func passTime(_ range: ClosedRange<Int>, _ dice: inout Dice) {
        let seconds = dice.roll(range)
        let before = dice.roll(0...seconds)
        wait(before)
        if example == nil {
            add(dice.pick([.load(isOn: dice.pick([true, false])), .set(dice.pick(Plant.beds), dice.pick([-3, 10]))]))
        } else {
            changeExample(&dice)
        }
        if yard != nil { add(.set(dice.pick(Yard.sensors), dice.pick([0, 1]))) }
        if dice.roll(0...3) == 0 { add(dice.anyOrder()) }
        wait(seconds - before)
    }

    /// The supply jumps beyond one of its limits, or the water comes or goes.
    private mutating func changeExample(_ dice: inout Dice) {
        guard let example else { return }
        if let source = example.source, dice.roll(0...1) == 0 {
            return add(.set(source, dice.pick([10, 60, 60])))
        }
        let limits = example.supply.limits
        let margin = (limits.upperBound - limits.lowerBound) / 2
        let value = dice.pick([limits.lowerBound - margin, limits.upperBound + margin])
        for probe in example.supply.probes { add(.set(probe, value)) }
    }
}

/// The algorithms of the standard library may change with its version, and with them the scenario of a seed.
private struct Dice {
    var generator: SeededRandom
    let scenario: PlantScenario
    let isSimulated: Bool

    mutating func roll(_ range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(generator.next() % UInt64(range.count))
    }

    mutating func pick<Choice>(_ choices: [Choice]) -> Choice { choices[roll(0...choices.count - 1)] }

    mutating func board() -> Int { roll(0...scenario.boards - 1) }

    mutating func order(_ order: Order) -> PlantEvent { .order(order, board: board()) }

    mutating func anyOrder() -> PlantEvent {
        let relay = pick(scenario.relays)
        let isOn = pick([true, false])
        switch roll(0...5) {
        case 0: return order(.acknowledge)
        case 1 where scenario.example != nil: return order(.adjust(isOn: isOn))
        case 1, 2: return order(.command(relay, isOn: isOn))
        default: return order(.override(relay, isOn: isOn, seconds: pick([10, 10, 120])))
        }
    }

    /// What the rules exist for. Several faults take all probes or pumps.
    mutating func faultOfEquipment() -> [PlantFault] {
        guard let example = scenario.example else {
            let loop = pick(Plant.loops)
            return [pick([.deadProbe(loop.sensor.name), .deviceOff(loop.relay)] + (isSimulated ? [.noUplink] : []))]
        }
        var choices = [example.supply.probes.map { PlantFault.deadProbe($0.name) }]
        choices.append(example.relays.filter(\.usesMQTT).map(PlantFault.overloaded))
        if let source = example.source { choices.append([.deadProbe(source.name)]) }
        if example == .pumpHouse { choices.append(example.relays.map(PlantFault.brokenPump)) }
        return pick(choices)
    }

    mutating func fault() -> PlantFault {
        let example = scenario.example
        return switch roll(0...15) {
        case 0 where example == .pumpHouse: .brokenPump(pick(scenario.relays))
        case 0, 1: .deviceOff(pick(example?.relays ?? PlantDevice.onNetwork))
        case 2, 3: .deadProbe(pick(example?.sensors ?? Plant.sensors).name)
        case 4: .blackout
        case 5: .noNetwork
        case 6 where isSimulated: .noUplink
        case 7 where example != nil: .overloaded(pick(scenario.relays.filter(\.usesMQTT)))
        case 7: .board(board(), .powerCut)
        case 8: .noWiFi
        default: .board(board(), pick(BoardFault.allCases.filter { isSimulated || $0 != .slowCard }))
        }
    }
}

extension PlantFault {
    /// Two faults of one board would end each other, as some of them include a restart.
    fileprivate func mayOverlap(_ other: PlantFault) -> Bool {
        if case .board(let board, _) = self, case .board(board, _) = other { return false }
        return self != other
    }
}
