import ArgumentParser
import Console
import ControlClient
import Model

struct LatestCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "latest", abstract: "The newest reading of each series, and the trend of its last values.")

    @Argument(
        help: "Patterns for DEVICE/METRIC or for DEVICE: * matches any text, ? one character. Default: all.",
        completion: Completion.series)
    var globs: [String] = []

    @OptionGroup var daemon: DaemonOptions

    @Flag(help: "Print one JSON array of readings.")
    var json = false

    @Flag(help: "With --json: include the last values of each series, oldest first, as \"history\".")
    var history = false

    func validate() throws {
        if history, !json { throw ValidationError("--history needs --json; the table shows it as TREND") }
    }

    func run() throws {
        Progress.begin("waiting for the daemon")
        defer { Progress.end() }
        let output = Output()
        let bytes = try ask(withHistory: !json || history)
        guard let readings = JSONValue(bytes)?.elements else {
            throw Failure(.noDaemon, "the program at this socket is not a covey daemon")
        }
        if json {
            try output.write(bytes)
            try output.write("\n")
        } else if !readings.isEmpty {
            for line in ListText.latest(readings, now: .now).lines(.current) { try output.line(line) }
        }
        try output.flush()
        try reportUnknownPatterns(hasReadings: !readings.isEmpty)
    }

    /// Daemons of the previous version do not support `history`. They are asked again without it.
    private func ask(withHistory: Bool) throws -> [UInt8] {
        guard withHistory else { return try daemon.client.get(target("/v1/latest", globs: globs)) }
        let most = [(name: "history", value: String(Limits.historyValues))]
        do {
            return try daemon.client.get(target("/v1/latest", globs: globs, most))
        } catch let failure as Failure where failure.code == .usage && failure.message.contains("\"history\"") {
            return try ask(withHistory: false)
        }
    }

    /// If no pattern has a result, a mistyped one is an error. Otherwise it is a remark.
    private func reportUnknownPatterns(hasReadings: Bool) throws {
        let complaints = globs.isEmpty ? [] : try KnownNames(daemon.client).messagesForUnmatched(about: globs)
        if !complaints.isEmpty, !hasReadings { throw Failure(.usage, complaints.joined(separator: "; ")) }
        complaints.forEach(printMessage)
        if !json, !hasReadings { printMessage("no readings yet") }
    }
}
