import ArgumentParser
import CommandSimulator
import Simulator
import SiteSimulator
import StateSimulator

struct PlantedCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "planted", abstract: "Plants every known bug, and prints the property that detects it.")

    @Option(
        help:
            "Seeds to try for each bug. Histories of sites and shared state are short, and get 10 and 100 times as many."
    )
    var seeds: UInt64 = 40

    @Flag(help: "Plant only the bugs of shared state and commands.")
    var state = false

    func run() throws {
        var escaped = 0
        func report(_ bug: String, _ detection: String?) {
            if detection == nil { escaped += 1 }
            print(bug + String(repeating: " ", count: max(1, 30 - bug.count)) + (detection ?? "NOT DETECTED"))
        }
        for bug in PlantedBug.allCases where !state {
            let caught = PlantedHunt.run(bug, seeds: 1...seeds)
            report(bug.rawValue, caught.map { "\($0.property.name) after \($0.tries) seeds (seed \($0.seed))" })
        }
        for bug in PlantedStateBug.allCases {
            report(bug.rawValue, bug.detect(seeds: 1...100 * seeds).map { "\($0.property) (seed \($0.seed))" })
        }
        for bug in CommandSimulation.PlantedBug.allCases {
            report(
                bug.rawValue, (1...seeds).lazy.compactMap { CommandSimulation.run(seed: $0, bug: bug).violation }.first)
        }
        for bug in SiteSimulation.PlantedBug.allCases where !state {
            report(
                bug.rawValue,
                (1...10 * seeds).lazy.compactMap { SiteSimulation.run(seed: $0, bug: bug).violation }.first)
        }
        for bug in PlantBug.allCases where !state { report(bug.rawValue, bug.detect(seeds: 1...seeds)) }
        if escaped > 0 { throw ExitCode(1) }
    }
}
