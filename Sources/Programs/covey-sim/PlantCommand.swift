import ArgumentParser
import Glibc
import Plant
import Simulator

struct PlantCommand: AsyncParsableCommand {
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

    @Option(help: "A folder that gets the inputs and outputs of the rules, in one file for each history.")
    var record: String?

    @Option(help: "Histories to simulate at the same time.")
    var jobs = 1

    @Flag(inversion: .prefixedNo, help: "Shrink the first failure, and print it as a scripted scenario.")
    var shrink = true

    @Flag(help: "Fail if a check could never have failed. That needs some hundred seeds.")
    var everyCheck = false

    private var scripted: PlantScenario? { PlantScenario.all.first { $0.name == scenario } }

    func validate() throws {
        if let scenario, scripted == nil { throw ValidationError("there is no scenario \(scenario)") }
    }

    func run() async throws {
        var exemptions = Exemptions()
        var chances = Chances()
        var allowances = Allowances()
        var failures: [(seed: UInt64, history: PlantHistory)] = []
        let start = ContinuousClock.now
        await seeds.run(jobs: trace ? 1 : jobs) { seed in
            history(of: seed)
        } report: { seed, history in
            exemptions.add(history.judge.exemptions)
            chances.add(history.judge.chances)
            allowances.add(history.judge.allowances)
            if !history.faults.isEmpty {
                failures.append((seed, history))
                printFailure(history, seed: seed)
            }
            let done = Int(seed - seeds.first) + 1
            if done.isMultiple(of: 25) {
                let seconds = start.duration(to: .now).components.seconds
                printError("\(done)/\(seeds.count) histories in \(seconds) s, \(failures.count) failed\n")
            }
            return .proceed
        }
        print("How often each check could have failed:\n\(chances)")
        print("What the checks have allowed:\n\(allowances)")
        print("\(seeds.count) histories, \(failures.count) failed. Exempted: \(exemptions)")
        let idle = everyCheck ? chances.idleChecks : []
        if !idle.isEmpty { print("Idle checks: " + idle.map(\.rawValue).joined(separator: "; ")) }
        if shrink, !trace, let (seed, history) = failures.first {
            print("Seed \(seed) shrinks to:")
            fflush(nil)
            print(history.shrink(scenario(of: seed), seed: seed).script)
        }
        if !failures.isEmpty || !idle.isEmpty { throw ExitCode(1) }
    }

    private func history(of seed: UInt64) -> PlantHistory {
        let recording = record == nil ? nil : RuleRecording()
        let history = PlantHistory.run(
            scenario(of: seed), seed: seed, recording: recording, tracer: trace ? { print($0) } : nil)
        if let record, let recording { write(recording.text, to: "\(record)/\(scenario ?? "random")-\(seed).txt") }
        return history
    }

    private func write(_ text: String, to path: String) {
        guard let file = fopen(path, "w"), fputs(text, file) >= 0, fclose(file) == 0 else {
            printError("cannot write \(path): \(String(cString: strerror(errno)))\n")
            Glibc.exit(1)
        }
    }

    private func scenario(of seed: UInt64) -> PlantScenario {
        scripted ?? PlantHistory.scenario(seed: seed, minutes: minutes)
    }

    private func printFailure(_ history: PlantHistory, seed: UInt64) {
        for fault in history.faults { print("seed \(seed), \(scenario(of: seed).name): \(fault)") }
        let options = scenario.map { "--scenario \($0)" } ?? "--minutes \(minutes)"
        print("  covey-sim plant --seeds \(seed) \(options) --trace")
        fflush(nil)
    }
}
