// Pure.
import Environment

extension PlantScenario {
    /// Faults of all kinds, one or two at a time, while the weather and the load change. One seed gives one scenario.
    package static func random(seed: UInt64, boards: Int, length: Duration) -> PlantScenario {
        var scenario = PlantScenario("random-\(boards)", boards: boards)
        var dice = Dice(generator: SeededRandom(seed: seed))
        // Each sensor has reported before the first fault.
        scenario.wait(5)
        while scenario.length < length {
            let first = dice.fault(boards: boards)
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
        scenario.wait(120)
        return scenario
    }

    /// Waits for a random number of seconds. A bed or the load changes in that time.
    private mutating func passTime(_ range: ClosedRange<Int>, _ dice: inout Dice) {
        let seconds = dice.roll(range)
        let before = dice.roll(0...seconds)
        wait(before)
        add(dice.pick([.load(isOn: dice.pick([true, false])), .set(dice.pick(Plant.beds), dice.pick([-3, 10]))]))
        wait(seconds - before)
    }
}

/// The algorithms of the standard library may change with its version, and with them the scenario of a seed.
private struct Dice {
    var generator: SeededRandom

    mutating func roll(_ range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(generator.next() % UInt64(range.count))
    }

    mutating func pick<Choice>(_ choices: [Choice]) -> Choice { choices[roll(0...choices.count - 1)] }

    mutating func fault(boards: Int) -> PlantFault {
        switch roll(0...9) {
        case 0, 1: .deviceOff(pick(PlantDevice.allCases))
        case 2: .deadProbe(pick(Plant.sensors).name)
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
