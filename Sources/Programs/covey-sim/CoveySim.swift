import ArgumentParser

@main
struct CoveySim: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "covey-sim",
        abstract: "Simulates whole sites of gateways. One seed gives one history.",
        subcommands: [
            RunCommand.self, ReplayCommand.self, ShrinkCommand.self, PlantedCommand.self, FiguresCommand.self,
            PowerLossCommand.self, StateCommand.self, SiteCommand.self, PlantCommand.self, CaseCommand.self,
            SeriesCommand.self,
        ])
}
