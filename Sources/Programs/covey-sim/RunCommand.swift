import ArgumentParser
import Simulator

struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "run", abstract: "Runs the histories of many seeds.")

    @Option(help: "The first and the last seed: 1..100.")
    var seeds: SeedRange

    @Option(help: "Histories to simulate at the same time.")
    var jobs = 1

    @Flag(help: "Start no more histories after the first failure.")
    var stop = false

    @Flag(help: "Print one JSON object at the end and nothing else.")
    var json = false

    @OptionGroup var site: SiteArguments

    func run() async throws {
        let options = try site.options()
        let clock = ContinuousClock()
        let start = clock.now
        var tally = Tally()
        let progress = Progress(total: seeds.count, isQuiet: json)
        await seeds.run(jobs: jobs) {
            History.run(seed: $0, options: options)
        } report: { _, history in
            tally.add(history)
            progress.show(history, tally, elapsed: seconds(clock.now - start), options: options)
            return stop && !tally.failed.isEmpty ? .stop : .proceed
        }
        let elapsed = seconds(clock.now - start)
        json ? printJSON(tally, elapsed, options) : printSummary(tally, elapsed)
        if !tally.failed.isEmpty { throw ExitCode(1) }
    }

    private func seconds(_ duration: Duration) -> Double {
        Double(duration.components.seconds) + Double(duration.components.attoseconds) / 1e18
    }
}
