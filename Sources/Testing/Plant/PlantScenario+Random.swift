// Pure.
import Environment

extension PlantScenario {
    /// Faults of all kinds, one or two at a time, while the weather and the load change. One seed gives one scenario.
    ///
    /// - Parameter isSimulated: `true` adds what the drill cannot do: outages of the uplink, overrides and times of
    ///   turmoil.
    package static func random(
        seed: UInt64, boards: Int, length: Duration, example: ExampleSite? = nil, isSimulated: Bool = false
    ) -> PlantScenario {
        var scenario = PlantScenario("\(example?.rawValue ?? "random")-\(boards)", boards: boards)
        scenario.example = example
        var dice = Dice(generator: SeededRandom(seed: seed), example: example)
        // Each sensor has reported before the first fault.
        scenario.wait(5)
        while scenario.length < length {
            let special = isSimulated ? dice.roll(0...11) : nil
            if special == 0, boards > 1 {
                scenario.addTurmoil(&dice)
                continue
            }
            if special == 1 { scenario.add(dice.override(boards: boards)) }
            if example != nil, dice.roll(0...7) == 0 {
                scenario.withoutBoards { $0.passTime(100...180, &dice) }
                scenario.passTime(20...100, &dice)
            }
            let first = special == 2 ? .noUplink : dice.fault(boards: boards)
            let second = dice.fault(boards: boards)
            scenario.during(first) { scenario in
                if dice.roll(0...3) == 0, first.mayOverlap(second) {
                    scenario.during(second) { $0.passTime(3...40, &dice) }
                }
                scenario.passTime(dice.pick([3...20, 20...120]), &dice)
            }
            scenario.passTime(20...100, &dice)
        }
        // Longer than any property waits.
        scenario.wait(example == nil ? 120 : 300)
        return scenario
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
            case 3: toggled = [dice.pick([.board(board, .frozen), .noUplink, .deviceOff(dice.relays[0])])]
            case 4: add(dice.override(boards: boards))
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

    /// Waits for a random number of seconds. A bed, the load or the supply changes in that time.
    private mutating func passTime(_ range: ClosedRange<Int>, _ dice: inout Dice) {
        let seconds = dice.roll(range)
        let before = dice.roll(0...seconds)
        wait(before)
        if example == nil {
            add(dice.pick([.load(isOn: dice.pick([true, false])), .set(dice.pick(Plant.beds), dice.pick([-3, 10]))]))
        } else {
            changeExample(&dice)
        }
        wait(seconds - before)
    }

    /// The supply jumps beyond one of its limits, or the water comes or goes.
    private mutating func changeExample(_ dice: inout Dice) {
        guard let example else { return }
        if let source = example.relays.compactMap({ ExampleSite.needs(of: $0).source }).first, dice.roll(0...1) == 0 {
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
    let example: ExampleSite?

    var relays: [PlantDevice] { example?.relays ?? [.pump, .heater] }

    mutating func roll(_ range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(generator.next() % UInt64(range.count))
    }

    mutating func pick<Choice>(_ choices: [Choice]) -> Choice { choices[roll(0...choices.count - 1)] }

    mutating func override(boards: Int) -> PlantEvent {
        .override(pick(relays), isOn: pick([true, false]), board: roll(0...boards - 1))
    }

    mutating func fault(boards: Int) -> PlantFault {
        switch roll(0...9) {
        case 0 where example == .pumpHouse: .brokenPump(pick(relays))
        case 0, 1: .deviceOff(pick(example?.relays ?? PlantDevice.onNetwork))
        case 2: .deadProbe(pick(example?.sensors ?? Plant.sensors).name)
        case 3: .blackout
        default: .board(roll(0...boards - 1), pick(BoardFault.allCases))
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
