import APIDocuments
import ArgumentParser
import Console
import APIClient
import Devices
import Model

struct LatestCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "latest", abstract: "Show the newest value of each series of all gateways.")

    @Argument(
        help: "Patterns for DEVICE/METRIC or for DEVICE: * matches any text, ? one character. Default: all.",
        completion: Completion.series)
    var globs: [String] = []

    @OptionGroup var options: ListOptions

    private var daemon: DaemonOptions { options.daemon }
    private var json: Bool { options.format == .json || options.format == .jsonl }

    @Flag(help: "With --format json: include the last values of each series, oldest first, as \"history\".")
    var history = false

    func validate() throws {
        if history, !json { throw ValidationError("--history needs --json; the table shows it as TREND") }
    }

    func run() throws {
        Progress.begin("waiting for the gateway")
        defer { Progress.end() }
        let output = Output()
        let trend = options.format == .table || history ? [(name: "history", value: String(Limits.historyValues))] : []
        let bytes = try daemon.client.get(target("/v1/latest", globs: globs, trend))
        guard let readings = JSONValue(bytes)?.elements else {
            throw Failure(.noDaemon, "the program at this socket is not a covey gateway")
        }
        switch options.format {
        case .json: try output.write(bytes + [0x0A])
        case .jsonl: for reading in readings { try output.write(reading.payload + [0x0A]) }
        case .csv:
            try output.line(QueryCSV.readingHeader)
            var csv = QueryCSV()
            for row in readings.compactMap(ReadingRow.init) { try output.record(row.csv(with: &csv)) }
        case .table:
            let table = ListText.latest(readings, now: .now, labels: StateLabels(asking: daemon.client))
            for line in readings.isEmpty ? [] : table.lines(.current) { try output.line(line) }
        }
        try output.flush()
        try reportUnknownPatterns(beside: readings)
    }

    /// If no pattern has a result, a mistyped one is an error. Otherwise it is a remark.
    private func reportUnknownPatterns(beside readings: [JSONValue]) throws {
        let hasReadings = !readings.isEmpty
        // All names of a large site cost far more than the answer.
        let unanswered = globs.filter { pattern in
            !readings.lazy.compactMap(ReadingRow.init).compactMap(\.series).contains(where: Glob(pattern).matches)
        }
        let complaints = unanswered.isEmpty ? [] : try KnownNames(daemon.client).messagesForUnmatched(about: unanswered)
        if !complaints.isEmpty, !hasReadings { throw Failure(.usage, complaints.joined(separator: "; ")) }
        complaints.forEach(printMessage)
        if !json, !hasReadings { printMessage("no readings yet") }
    }
}
