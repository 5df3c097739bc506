import APIDocuments
import ArgumentParser
import Catalogue
import Console
import HTTPAPI
import APIClient
import Gateway
import Model
import RingTools
import Settings
import Statistics

struct QueryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query",
        abstract: "Print the history of all gateways, or its averages and consumption.",
        discussion: """
            Times are durations back from now (1h, "1 month"), days and times of day ("yesterday 14:00", tuesday), or \
            ISO times (2026-11-21T08:15), in local time unless they name a zone. Without --since the range begins with \
            the oldest reading held.
            """)

    @OptionGroup var range: RangeOptions

    @Option(
        help: ArgumentHelp(
            "Only readings of this gateway, by name or by the start of its node id. Can be repeated.",
            valueName: "name"))
    var gateway: [String] = []

    @Option(help: ArgumentHelp("At most n readings, the newest of the range.", valueName: "n"))
    var limit: Int?

    @Option(
        help: ArgumentHelp(
            "Print one line per series and window of this length (5min, 1h, 1d, \"1 month\") instead of the readings.",
            valueName: "duration"))
    var every: String?

    @Option(
        help: ArgumentHelp(
            "With --every: values to print per window, separated by commas. These consider how long each value lasted, including the value from before the window: average, lowest, highest, increase, time_on, starts, time_above, time_below, known. These use only the readings inside the window, with equal weights: count, min, max, mean, first, last. Default: what suits each series in a terminal, and otherwise mean,min,max,count.",
            valueName: "list"))
    var aggregate: String?

    @Option(parsing: .unconditional, help: ArgumentHelp("With --every: the limit of time_above.", valueName: "number"))
    var above: Double?

    @Option(parsing: .unconditional, help: ArgumentHelp("With --every: the limit of time_below.", valueName: "number"))
    var below: Double?

    @Option(
        name: .customLong("format"),
        help: ArgumentHelp(
            "table, json (one array), jsonl (one object per line), csv (for programs), spreadsheet (CSV for your "
                + "locale, in local time), or line (InfluxDB line protocol)."),
        completion: .list(ReadingFormat.allValueStrings))
    var givenFormat = ReadingFormat.table

    @Flag(help: .hidden)
    var json = false

    var format: ReadingFormat { json ? .json : givenFormat }

    @Option(
        help: ArgumentHelp(
            "With --format spreadsheet: the language of the spreadsheet, such as de, en or de_CH. "
                + "Default: LC_ALL, LC_NUMERIC or LANG.", valueName: "name"))
    var locale: String?

    @Flag(
        help:
            "With --format spreadsheet: one column for each series. With --every it has the mean, and a meter's consumption gets a second column."
    )
    var wide = false

    @Option(
        help: ArgumentHelp("Read the ring of a stopped gateway directly from its data_dir.", valueName: "dir"),
        completion: .directory)
    var dataDir: String?

    @OptionGroup var daemon: DaemonOptions

    func validate() throws {
        if json, givenFormat != .table, givenFormat != .json {
            throw ValidationError("use --json or --format, not both")
        }
        if let limit, limit < 1 { throw ValidationError("--limit must be 1 or more") }
        if dataDir != nil, !gateway.isEmpty {
            throw ValidationError("--data-dir reads only that gateway's readings: leave out --gateway")
        }
        if dataDir != nil, daemon.socket != nil {
            throw ValidationError("--data-dir reads the file directly: leave out --socket")
        }
        if every != nil, limit != nil {
            throw ValidationError("--limit cannot be combined with --every: narrow the range with --since")
        }
        if aggregate != nil, every == nil { throw ValidationError("--aggregate needs --every") }
        for case (let name, let limit?) in [("--above", above), ("--below", below)] {
            if every == nil { throw ValidationError("\(name) needs --every") }
            if !limit.isFinite { throw ValidationError("\(name) must be a number") }
        }
        if format != .spreadsheet, wide || locale != nil {
            throw ValidationError("\(wide ? "--wide" : "--locale") needs --format spreadsheet")
        }
    }

    func run() throws {
        let now = UnixTime.now
        var request = try range.request(now: now, limit: limit, gateways: gateway)
        let windows = try windowQuery(for: request, now: now)
        // Days of a zone without a name are computed here.
        if let every, let windows, case let zone = ZoneFiles.localName,
            zone != nil || !windows.windows.areLocalDays, dataDir == nil
        {
            request.windows = WindowRequest(
                .every(every, zone: zone), aggregates: windows.choice.text, above: above, below: below)
        }
        let query = ReadingQuery(
            request: request, windows: windows, isForPerson: format == .table || format == .spreadsheet)
        let output = Output()
        let aggregates = if case .listed(let list) = windows?.choice { list } else { Aggregate.usual }
        let sheet = try format == .spreadsheet ? spreadsheet(windows?.windows, aggregates, to: output) : nil
        let file = dataDir.map(RingFile.init(directory:))
        let source = { try file.map { try StoppedRing($0) as any ReadingSource } ?? daemon.client }
        let labels = StateLabels(asking: file == nil ? daemon.client : nil)
        if let windows {
            let printer = WindowPrinter(
                windows, format, to: output, sheet: sheet, terminal: .current, now: now, labels: labels)
            try query.run(source, printer, now)
        } else {
            let printer = ReadingPrinter(format, to: output, sheet: sheet, terminal: .current, now: now, labels: labels)
            try query.run(source, printer, now)
            if file == nil { printCorrections(within: request) }
        }
    }

    /// Names the corrections that call some of the requested readings wrong.
    private func printCorrections(within request: QueryRequest) {
        let all: [CorrectionDocument] = (try? daemon.client.document("/v1/corrections")) ?? []
        for correction in all where ["leave-out", "unit"].contains(correction.action) {
            let series = Series(device: DeviceID(correction.device), metric: correction.metric)
            guard request.globs.isEmpty || request.globs.contains(where: { $0.matches(series) }),
                correction.until > request.since ?? correction.since,
                correction.since < request.until ?? correction.until
            else { continue }
            let text = "\(series): by correction \(correction.id), \(correction.text)"
            printMessage(printable(text + "; they are listed here as they were stored"))
        }
    }

    private func windowQuery(for request: QueryRequest, now: UnixTime) throws(Failure) -> WindowQuery? {
        guard let every else { return nil }
        let limits = ValueLimits(above: above, below: below)
        let windows: TimeWindows
        var choice: AggregateChoice
        do {
            windows = try TimeWindows(every, zone: ZoneFiles.local)
            choice = try AggregateChoice(aggregate, limits: limits)
        } catch { throw Failure(.usage, printable(error.message)) }
        switch (choice, format) {
        case (.standard, .table): choice = .automatic
        case (.listed, _), (_, .json), (_, .jsonLines), (_, .table), (.standard, .spreadsheet): break
        case (.standard, _): choice = .listed(Aggregate.usual)
        case (.automatic, _):
            throw Failure(.usage, "a file needs the same columns for all series: list them in --aggregate")
        }
        return WindowQuery(windows, choice, limits: limits, since: request.since, until: request.until, now: now)
    }

    private func spreadsheet(_ windows: TimeWindows?, _ aggregates: [Aggregate], to output: Output) throws
        -> SpreadsheetWriter
    {
        // The C library takes an unknown zone for UTC, and the file names none. Rules such as CET-1CEST have a digit
        // before any slash.
        if let zone = environment("TZ").map({ String($0.trimmingPrefix(":")) }), zone.first?.isLetter == true,
            zone != "UTC",
            !zone.prefix(while: { $0 != "/" }).contains(where: \.isNumber), ZoneFiles.named(zone) == nil
        {
            throw Failure(
                .usage, "TZ names the unknown time zone \"\(cut(zone, to: 40))\"; write one such as Europe/Berlin")
        }
        if let windows, wide, windows.length % 1000 != 0 {
            throw Failure(.usage, "--wide has times in whole seconds: write --every 1s or longer")
        }
        return SpreadsheetWriter(
            try SpreadsheetLocale.chosen(option: locale), to: output, isWide: wide,
            aggregates: windows == nil ? nil : aggregates,
            hasDefaultColumns: aggregate == nil && above == nil && below == nil)
    }
}

/// The range and the patterns that `query` and `ring export` have in common.
struct RangeOptions: ParsableArguments {
    @Argument(
        help: "Patterns for DEVICE/METRIC or for DEVICE: * matches any text, ? one character. Default: all.",
        completion: Completion.series)
    var globs: [String] = []

    @Option(help: ArgumentHelp("Start of the range, inclusive.", valueName: "time"))
    var since: String?

    @Option(help: ArgumentHelp("End of the range, exclusive.", valueName: "time"))
    var until: String?

    func request(now: UnixTime, limit: Int? = nil, gateways: [String] = []) throws -> QueryRequest {
        let since = try since.map { try UnixTime.moment($0, now: now) }
        let until = try until.map { try UnixTime.moment($0, now: now) }
        if let since, since == until {
            // Noon of the next day, because a day may have 25 hours.
            let next = LocalTime(UnixTime(since.rawValue &+ 36 * 3_600_000)).full.prefix(10)
            let isMidnight = LocalTime(since).full.hasSuffix("00:00:00")
            throw Failure(
                .usage,
                "the range is empty, as it ends before --until (\(LocalTime(since).full))"
                    + (isMidnight ? "; for that whole day write --until \(next)" : ""))
        }
        if let since, let until, since > until {
            let times = [since, until].map { LocalTime($0).full }
            throw Failure(.usage, "--since (\(times[0])) is not before --until (\(times[1])); are they swapped?")
        }
        if let since, since > now {
            throw Failure(.usage, "--since (\(LocalTime(since).full)) is in the future")
        }
        return QueryRequest(globs: globs.map(Glob.init), since: since, until: until, limit: limit, gateways: gateways)
    }
}
