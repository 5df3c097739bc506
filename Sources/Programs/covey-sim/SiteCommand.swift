import ArgumentParser
import SiteSimulator

struct SiteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "site", abstract: "Checks histories of duties and site files.")

    @Option(help: "The first and the last seed: 1..100.")
    var seeds: SeedRange

    @Flag(help: "Print every fault and takeover.")
    var trace = false

    @Option(help: "A bug to plant, as listed by `covey-sim planted`.")
    var bug: SiteSimulation.PlantedBug?

    func run() throws {
        var takeovers = 0
        var failed = 0
        for seed in seeds.first...seeds.last {
            let outcome = SiteSimulation.run(seed: seed, bug: bug, trace: trace ? { print($0) } : nil)
            takeovers += outcome.takeovers
            guard let violation = outcome.violation else { continue }
            failed += 1
            print("\(violation)\n  covey-sim site --seeds \(seed) --trace")
        }
        print("\(seeds.count) histories with \(takeovers) takeovers, \(failed) failed")
        if failed > 0 { throw ExitCode(1) }
    }
}

extension SiteSimulation.PlantedBug: ExpressibleByArgument {}
