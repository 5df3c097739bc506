import ArgumentParser
import PlantSimulator

struct CaseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "case", abstract: "Runs files of Tests/Cases, and prints what their owner would find wrong.")

    @Argument(help: "The files of the cases.")
    var files: [String]

    @Option(name: .customLong("run"), help: "Only this way to run them. Repeat it for several.")
    var variants: [Variant] = []

    @Flag(help: "Print every message, input of the rules, switching and notification.")
    var trace: Bool = false

    func run() throws {
        var hasFailed = false
        for story in try files.map(Case.init(path:)) {
            for variant in story.variants where variants.isEmpty || variants.contains(variant) {
                let findings = story.run(variant, tracer: trace ? { print($0) } : nil).findings
                print(story.name, variant.rawValue, findings.isEmpty ? "passes" : "FAILS")
                for finding in findings { print("    " + finding) }
                hasFailed = hasFailed || !findings.isEmpty
            }
        }
        if hasFailed { throw ExitCode.failure }
    }
}

extension Variant: ExpressibleByArgument {}
