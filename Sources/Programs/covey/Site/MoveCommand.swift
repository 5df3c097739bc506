import ArgumentParser
import Commissioning

extension SiteCommand {
    struct Move: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "move",
            abstract: "Move this board's entries to the site file, so that they survive the board.",
            discussion: """
                Devices, alarms, notifiers, controls and uploads move with their comments and passwords. Entries stay \
                in covey.toml if they need this board's hardware, files, programs or a loopback address, and so do \
                rules that switch its outputs. The previous covey.toml is kept as covey.toml.old.
                """)

        @Option(help: "The gateway's configuration.", completion: .file(extensions: ["toml"]))
        var config: String = ServiceCommand.configuration

        @OptionGroup var daemon: DaemonOptions

        func run() throws {
            let path = absolutePath(config)
            try SetupFile(path: path).checkWritable()
            let hasMoved = try SiteMove(path: path, client: daemon.client(ofConfiguration: path)).run()
            if !hasMoved { try SetupReport().say("nothing can move to the site file") }
        }
    }
}
