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
        abstract: "A gateway daemon for sensors: stores readings until they are uploaded.",
        discussion: """
            Exit codes: 0 success, 1 failure or a problem found, 2 invalid request, 3 no daemon answers.
            """,
        version: programVersion,
        subcommands: [
            RunCommand.self, CheckCommand.self, StatusCommand.self, InitCommand.self, DoctorCommand.self,
            WebCommand.self,
            BackupCommand.self, RestoreCommand.self, BoardSetupCommand.self,
            DevicesCommand.self, PeersCommand.self, UploadsCommand.self, QueryCommand.self, ReportCommand.self,
            RingCommand.self,
            LatestCommand.self, TailCommand.self, TopCommand.self, PlotCommand.self, StateCommand.self,
            AlarmsCommand.self, NotifyCommand.self, RelaysCommand.self, OverrideCommand.self, DeviceCommand.self,
            OutputsCommand.self, ModbusCommand.self,
            SiteCommand.self, InviteCommand.self, KeyCommand.self, JoinCommand.self, LeaveCommand.self,
            ForgetCommand.self, ReferenceCommand.self, VersionCommand.self,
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
            var command = try Covey.parseAsRoot(NegativeNumbers.escaped(Array(CommandLine.arguments.dropFirst())))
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
            try? output.write(message + "\n")
            try? output.flush()
        } else if !message.isEmpty {
            writeError(message + "\n")
        }
        // The parser's own code for invalid arguments is 64; the documented one is 2.
        exit(code == .validationFailure ? Failure.Code.usage.rawValue : code.rawValue)
    }
}
