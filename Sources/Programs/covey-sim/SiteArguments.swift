import ArgumentParser
import Simulator

/// Options of a history besides its seed.
struct SiteArguments: ParsableArguments {
    @Option(help: "Number of gateways; by default the seed draws 1 to 9.")
    var gateways: Int?

    @Option(help: "Length of the fault phase in simulated minutes; by default the seed draws it.")
    var minutes: Int64?

    @Option(help: "The same in seconds.")
    var seconds: Int64?

    @Option(help: "Factor by which readings come more slowly than 50 a second per gateway.")
    var pace: Int64?

    @Option(help: "Only these kinds of faults, separated by commas, or none.")
    var only: String?

    @Option(help: "Exclude these kinds of faults, separated by commas.")
    var without: String?

    @Option(help: "Plant this bug.")
    var bug: String?

    @Flag(help: "Run all checks after every step. This is slower, and finds the exact step of a failure.")
    var everyStep = false

    func options() throws -> RunOptions {
        var options = RunOptions()
        if let gateways {
            guard (1...16).contains(gateways) else { throw ValidationError("a site has 1 to 16 gateways") }
            options.gateways = gateways
        }
        if let pace {
            guard (1...1000).contains(pace) else { throw ValidationError("a pace is 1 to 1000") }
            options.pace = pace
        }
        options.seconds = seconds ?? minutes.map { $0 * 60 }
        if let only { options.only = try faults(only) }
        if let without { options.without = try faults(without) }
        if let bug {
            guard let planted = PlantedBug(rawValue: bug) else { throw ValidationError("no such bug: \(bug)") }
            options.bug = planted
        }
        options.checksEveryStep = everyStep
        return options
    }

    private func faults(_ names: String) throws -> FaultSet {
        guard let set = FaultSet(names: names) else {
            let known = FaultKind.allCases.map(\.name).joined(separator: ", ")
            throw ValidationError("unknown kind of fault in \(names); known are \(known)")
        }
        return set
    }
}
