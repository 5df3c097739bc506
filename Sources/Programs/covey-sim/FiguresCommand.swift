import ArgumentParser
import Simulator

struct FiguresCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "figures", abstract: "Measures clusters of several sizes in simulated time, and prints a table.")

    @Option(help: "Cluster sizes, separated by commas.")
    var gateways = "3,10,32,64,200,1000"

    @Option(help: "The random seed.")
    var seed: UInt64 = 1

    @Flag(help: "Print one JSON object for each size instead of the table.")
    var json = false

    @Flag(help: "Print progress to standard error.")
    var verbose = false

    func run() throws {
        let sizes = gateways.split(separator: ",").compactMap { Int($0) }
        guard !sizes.isEmpty, sizes.allSatisfy({ (2...4000).contains($0) }) else {
            throw ValidationError("sizes must be numbers from 2 to 4000, separated by commas")
        }
        if !json { print(FigureText.head) }
        for size in sizes {
            var plan = FigurePlan(gateways: size)
            plan.seed = seed
            let clock = ContinuousClock()
            let start = clock.now
            let row = Figures.measure(gateways: size, plan: plan) { text in
                if verbose { printError("\(size): \(text)\n") }
            }
            let passed = clock.now - start
            let elapsed = Double(passed.components.seconds) + Double(passed.components.attoseconds) / 1e18
            print(json ? FigureText.json(row, elapsed) : FigureText.line(row, elapsed))
        }
    }
}
