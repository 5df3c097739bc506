import ArgumentParser
import Console
import APIClient
import Glibc

struct TailCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tail", abstract: "Print readings as the gateways store them.")

    @Argument(
        help: "Patterns for DEVICE/METRIC or for DEVICE: * matches any text, ? one character. Default: all.",
        completion: Completion.series)
    var globs: [String] = []

    @OptionGroup var options: ListOptions

    private var daemon: DaemonOptions { options.daemon }

    /// A stream has no end, so its JSON is one object per line.
    private var format: ReadingFormat {
        switch options.format {
        case .table: .table
        case .json, .jsonl: .jsonLines
        case .csv: .csv
        }
    }

    func run() throws {
        endOnSignal()
        var hasBegun = false
        var printer = ReadingPrinter(
            format, to: Output(), terminal: .current, labels: StateLabels(asking: daemon.client))
        do {
            try reportUnknownPatterns()
            try daemon.client.lines(
                target("/v1/tail", globs: globs),
                begin: {
                    hasBegun = true
                    try printer.begin()
                    Progress.begin("waiting for the first reading; Ctrl-C ends it", isDelayed: false)
                },
                line: { line in
                    Progress.end()
                    try printer.consume(line)
                }, pause: { try printer.flush() })
        } catch let failure as Failure {
            Progress.end()
            try printer.flush()
            if let reported = printer.notes.failure { throw reported }
            throw hasBegun && failure.code == .noDaemon ? Failure(.noDaemon, Self.brokenOff) : failure
        }
        Progress.end()
        throw printer.notes.failure ?? Failure(.noDaemon, "the gateway ended the stream; did it stop?")
    }

    private static let brokenOff =
        "connection closed by the gateway: it stopped, or this command did not read for too long"

    /// Reports patterns without a match. They are no error, because a matching device may still appear, but a mistyped
    /// pattern would wait for ever.
    private func reportUnknownPatterns() throws {
        guard !globs.isEmpty else { return }
        for complaint in try KnownNames(daemon.client).messagesForUnmatched(about: globs) { printMessage(complaint) }
    }
}
