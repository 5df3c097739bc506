import ArgumentParser
import CommandSimulator
import Model
import StateSimulator

struct StateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "state",
        abstract: "Checks histories of shared state, for every model and store, and of device commands.")

    @Option(help: "The first and the last seed: 1..100.")
    var seeds: SeedRange

    @Option(help: "Run only the rows whose names contain this, such as causal, linearizable/disk or commands.")
    var only = ""

    @Flag(help: "Print every fault and every result of shared state.")
    var trace = false

    private typealias Row = (name: String, run: (UInt64) -> (Int, violation: String?))

    private var rows: [Row] {
        var rows: [Row] = []
        for model in ShippedModel.allCases {
            for store in Simulation.Store.allCases {
                let run = { (seed: UInt64) in
                    let outcome = model.simulation(store: store).run(seed: seed, trace: trace ? { print($0) } : nil)
                    return (outcome.history.operations.count, violation: outcome.violation?.description)
                }
                rows.append(("\(model)/\(store)", run))
            }
        }
        return rows + [("commands", { CommandSimulation.run(seed: $0) })]
    }

    func run() throws {
        let selected = rows.filter { only.isEmpty || $0.name.contains(only) }
        guard !selected.isEmpty else {
            throw ValidationError("--only matches none of " + rows.map(\.name).joined(separator: ", "))
        }
        if selected.map(check).contains(false) { throw ExitCode(1) }
    }

    private func check(_ row: Row) -> Bool {
        var operations = 0
        var failed = 0
        let time = ContinuousClock().measure {
            for seed in seeds.first...seeds.last {
                let (count, violation) = row.run(seed)
                operations += count
                guard let violation else { continue }
                failed += 1
                print("\(row.name): \(violation)\n  covey-sim state --only \(row.name) --seeds \(seed) --trace")
            }
        }
        let rates = [seeds.count, operations].map { Int(Double($0) * 60 / time.inSeconds) }
        print(
            "\(row.name): \(seeds.count) histories, \(failed) failed; per minute \(rates[0]) histories, \(rates[1]) operations"
        )
        return failed == 0
    }
}
