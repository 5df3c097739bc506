import ArgumentParser
import Console
import Gateway
import GatewaySetup
import Glibc
import Posix

/// The root command. `covey run` is the daemon; the other commands query a daemon or read files.
struct Covey: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "covey",
        abstract:
            "An IoT gateway that reads sensors, raises alarms, switches relays and uploads readings, with failover between boards.",
        discussion: """
            Examples:
              sudo covey init                      set up this board, and find sensors
              sudo covey web                       print a sign-in link for the web UI
              covey latest 'tank*'                 show the newest values of these devices
              covey query meter --since yesterday --until today --every 1d
              covey override pump on --for 10min   run a pump by hand
              sudo covey backup /root/site.backup  back up this gateway and its site

            Exit codes: 0 success, 1 failure or a problem found, 2 invalid request, 3 no gateway answers.
            """,
        version: programVersion,
        groupedSubcommands: [
            CommandGroup(
                name: "Setup",
                subcommands: [
                    InitCommand.self, EditCommand.self, CheckCommand.self, WebCommand.self, ModbusCommand.self,
                    BoardSetupCommand.self,
                ]),
            CommandGroup(
                name: "Health",
                subcommands: [
                    StatusCommand.self, DoctorCommand.self, DevicesCommand.self, UploadsCommand.self, TopCommand.self,
                ]),
            CommandGroup(
                name: "Readings",
                subcommands: [
                    LatestCommand.self, TailCommand.self, QueryCommand.self, PlotCommand.self, ReportCommand.self,
                ]),
            CommandGroup(
                name: "Alarm and relay",
                subcommands: [
                    AlarmsCommand.self, NotifyCommand.self, RelaysCommand.self, OverrideCommand.self,
                    DeviceCommand.self,
                    StateCommand.self,
                ]),
            CommandGroup(
                name: "Site and cluster",
                subcommands: [
                    SiteCommand.self, InviteCommand.self, PeersCommand.self, JoinCommand.self, LeaveCommand.self,
                    ForgetCommand.self, KeyCommand.self,
                ]),
            CommandGroup(
                name: "Maintenance",
                subcommands: [
                    BackupCommand.self, RestoreCommand.self, RingCommand.self, ReferenceCommand.self,
                    VersionCommand.self,
                ]),
            CommandGroup(name: "Service", subcommands: [RunCommand.self, OutputsCommand.self]),
        ])
}

@main
enum Program {
    static func main() async {
        // Must come before any other thread allocates memory.
        ProcessMemory.shareOneHeap()
        do {
            if let complaint = CommandSuggestion.errorMessage(Array(CommandLine.arguments.dropFirst())) {
                throw Failure(.usage, complaint)
            }
            var command = try Covey.parseAsRoot(
                NegativeNumbers.escaped(StateCommand.splittingKey(in: Array(CommandLine.arguments.dropFirst()))))
            if var waiting = command as? any AsyncParsableCommand {
                try await waiting.run()
            } else {
                try command.run()
            }
        } catch {
            end(with: error)
        }
    }

    /// Prints the error, or the help that was asked for, and exits with the documented code.
    private static func end(with error: any Error) -> Never {
        if error is BrokenPipe { exit(0) }
        if let failure = error as? Failure {
            printMessage(failure.message)
            exit(failure.code.rawValue)
        }
        let code = Covey.exitCode(for: error)
        let message = Covey.fullMessage(for: error)
        if code.isSuccess {
            let output = Output()
            if !message.isEmpty { try? output.write(message + "\n") }
            try? output.flush()
        } else if !message.isEmpty {
            writeError(message.replacing("Error: ", with: "covey: ", maxReplacements: 1) + "\n")
        }
        // The parser's own code for invalid arguments is 64; the documented one is 2.
        exit(code == .validationFailure ? Failure.Code.usage.rawValue : code.rawValue)
    }
}
