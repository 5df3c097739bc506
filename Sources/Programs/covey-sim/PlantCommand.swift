import ArgumentParser
import Plant
import Simulator

struct PlantCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plant",
        abstract: "Runs tanks, heaters, a meter, a phone and the example sites with gateways that fail.")

    @Option(help: "The first and the last seed: 1..100.")
    var seeds: SeedRange

    @Option(
        help:
            "One of \(PlantScenario.all.map(\.name).joined(separator: ", ")). Otherwise each seed draws its faults."
    )
    var scenario: String?

    @Option(help: "The length of random faults.")
    var minutes = 10

    @Flag(help: "Print every fault, reading, takeover, switching and notification.")
    var trace = false

    func run() throws {
        let scripted = PlantScenario.all.first { $0.name == scenario }
        if let scenario, scripted == nil { throw ValidationError("there is no scenario \(scenario)") }
        var exemptions = Exemptions()
        var failed = 0
        for seed in seeds.first...seeds.last {
            let drawn = scripted ?? PlantHistory.scenario(seed: seed, minutes: minutes)
            let history = PlantHistory.run(drawn, seed: seed, tracer: trace ? { print($0) } : nil)
            exemptions.add(history.judge.exemptions)
            guard let fault = history.faults.first else { continue }
            failed += 1
            let options = scenario.map { "--scenario \($0)" } ?? "--minutes \(minutes)"
            print("seed \(seed), \(drawn.name): \(fault)\n  covey-sim plant --seeds \(seed) \(options) --trace")
        }
        print("\(seeds.count) histories, \(failed) failed. Exempted: \(exemptions)")
        if failed > 0 { throw ExitCode(1) }
    }
}
