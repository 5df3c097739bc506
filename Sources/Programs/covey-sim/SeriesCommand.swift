import ArgumentParser
import PlantSimulator

struct SeriesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "series", abstract: "Checks the states of series after random failures of devices and boards.")

    @Argument(help: "The property to check.")
    var property: StateProperty

    @Option(help: "The first and the last seed: 1..100.")
    var seeds: SeedRange

    @Flag(help: "Print every message, input of the rules, switching and notification.")
    var trace: Bool = false

    func run() throws {
        var failures = 0
        for seed in seeds.first...seeds.last {
            let violations = property.violations(seed: seed, tracer: trace ? { print($0) } : nil)
            guard !violations.isEmpty else { continue }
            print("seed \(seed): \(violations.joined(separator: "; "))")
            failures += 1
        }
        print("\(failures) of \(seeds.count) histories break it")
        if failures > 0 { throw ExitCode.failure }
    }
}

extension StateProperty: ExpressibleByArgument {}
