import ArgumentParser
import Console
import ControlAPI
import ControlClient
import History
import Model
import Settings
import RingTools

struct QueryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query",
        abstract: "Stored readings of a time range, oldest first, or aggregates per time window.",
        discussion: """
            Times are durations back from now (1h, "1 month"), days and times of day ("yesterday 14:00", tuesday), \
            or ISO times (2026-11-21T08:15), in local time unless they name a zone. Without --since the range begins with the oldest reading held.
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
            "Print one line per series and window of this length (5min, 1h, 1d) instead of the readings.",
            valueName: "duration"))
    var every: String?

    @Option(
        help: ArgumentHelp(
            "With --every: values to print per window, separated by commas: count, min, max, mean, first, last "
                + "(default: mean,min,max,count). The mean of flags is the share that was true.",
            valueName: "list"))
    var aggregate: String?

    @Option(
        help: ArgumentHelp(
            "table, json (one array), jsonl (one object per line), csv (for programs), spreadsheet (CSV for your "
                + "locale, in local time), or line (InfluxDB line protocol)."),
        completion: .list(ReadingFormat.allValueStrings))
    var format = ReadingFormat.table

    @Option(
        help: ArgumentHelp(
            "With --format spreadsheet: the language of the spreadsheet, such as de, en or de_CH. "
                + "Default: LC_ALL, LC_NUMERIC or LANG.", valueName: "name"))
    var locale: String?

    @Flag(help: "With --format spreadsheet: one column for each series. With --every it has the mean.")
    var wide = false

    @Option(
        help: ArgumentHelp("Read the ring of a stopped gateway in its data_dir, without a daemon.", valueName: "dir"),
        completion: .directory)
    var dataDir: String?

    @OptionGroup var daemon: DaemonOptions

    func validate() throws {
        if let limit, limit < 1 { throw ValidationError("--limit must be 1 or more") }
        if dataDir != nil, !gateway.isEmpty {
            throw ValidationError("--data-dir reads only that gateway's readings: leave out --gateway")
        }
        if dataDir != nil, daemon.socket != nil {
            throw ValidationError("--data-dir uses no daemon: leave out --socket")
        }
        if every != nil, limit != nil {
            throw ValidationError("--limit cannot be combined with --every: narrow the range with --since")
        }
        if aggregate != nil, every == nil { throw ValidationError("--aggregate needs --every") }
        if format != .spreadsheet, wide || locale != nil {
            throw ValidationError("\(wide ? "--wide" : "--locale") needs --format spreadsheet")
        }
    }

    func run() throws {
        let now = Milliseconds.now
        let (windows, aggregates) = try windowsAndAggregates()
        var request = try range.request(now: now, limit: limit, gateways: gateway)
        // Days of a zone without a name are computed here.
        if let every, let windows, case let zone = windows.areLocalDays ? SystemZone.name : nil,
            zone != nil || !windows.areLocalDays
        {
            request.windows = .every(every, aggregates: aggregates.map(\.rawValue).joined(separator: ","), zone: zone)
        }
        let query = ReadingQuery(request: request, isForPerson: format == .table || format == .spreadsheet)
        let output = Output()
        let sheet = try format == .spreadsheet ? spreadsheet(windows, aggregates, to: output) : nil
        let file = dataDir.map(RingFile.init(directory:))
        let source = { try file.map { try StoppedRing($0) as any ReadingSource } ?? daemon.client }
        if let windows {
            try query.run(
                source,
                WindowPrinter(windows, aggregates, format, to: output, sheet: sheet, terminal: .current, now: now), now)
        } else {
            try query.run(source, ReadingPrinter(format, to: output, sheet: sheet, terminal: .current, now: now), now)
        }
    }

    private func windowsAndAggregates() throws(Failure) -> (TimeWindows?, [Aggregate]) {
        do throws(WindowError) {
            let windows = try every.map { (text) throws(WindowError) in try TimeWindows(text, zone: SystemZone()) }
            // A text has no mean, so its column has the last value.
            return (windows, try aggregate.map(Aggregate.list) ?? (wide ? [.mean, .last] : Aggregate.usual))
        } catch { throw Failure(.usage, printable(error.message)) }
    }

    private func spreadsheet(_ windows: TimeWindows?, _ aggregates: [Aggregate], to output: Output) throws
        -> SpreadsheetWriter
    {
        // The C library takes an unknown zone for UTC, and the file names none. Rules such as CET-1CEST have a digit before any slash.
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
            aggregates: windows == nil ? nil : aggregates, mergesAggregates: aggregate == nil)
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

    func request(now: Milliseconds, limit: Int? = nil, gateways: [String] = []) throws -> QueryRequest {
        let since = try since.map { try Milliseconds.moment($0, now: now) }
        let until = try until.map { try Milliseconds.moment($0, now: now) }
        if let since, since == until {
            // Noon of the next day, because a day may have 25 hours.
            let next = LocalTime(Milliseconds(since.rawValue &+ 36 * 3_600_000)).full.prefix(10)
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

/// Reads the requested readings from any source and passes them on as they arrive.
struct ReadingQuery {
    let request: QueryRequest
    /// `true` if an empty result is reported in words.
    let isForPerson: Bool

    func run(
        _ open: () throws -> any ReadingSource, _ consumer: some ReadingConsumer, _ now: Milliseconds
    ) throws {
        var consumer = consumer
        defer { Progress.end() }
        do {
            let source = try open()
            try source.read(request, begin: { try consumer.begin() }) { line in
                try consumer.consume(line)
                Progress.update { source.progress(consumer, request, now: now) }
            }
            Progress.end()
            try consumer.end()
            if consumer.count == 0, consumer.notes.failure == nil {
                try reportNoMatch(source, isWhole: !consumer.notes.wasNoted)
            }
        } catch let failure as Failure {
            Progress.end()
            // Readings that arrived before the failure stay valid: the JSON array is closed, then the failure is
            // reported.
            try consumer.end()
            throw consumer.notes.failure ?? failure
        }
        if let failure = consumer.notes.failure { throw failure }
    }

    /// Reports an empty result. It is an error only if the request could not match anything, else a valid answer.
    ///
    /// - Parameter isWhole: `true` if all gateways that may have readings were asked.
    private func reportNoMatch(_ source: any ReadingSource, isWhole: Bool) throws {
        let globs = request.globs.map(\.pattern)
        let complaints = try source.names().messagesForUnmatched(about: globs)
        // This gateway does not know the names of devices that only other gateways have. A name is certainly wrong only
        // if they were searched, too, over all of time.
        let isAlone = try source.isAlone()
        let isCertain = isAlone || (isWhole && request.since == nil && request.until == nil)
        if isCertain, !complaints.isEmpty, complaints.count == globs.count {
            throw Failure(.usage, complaints.joined(separator: "; "))
        }
        if isAlone, let until = request.until, let oldest = try source.oldest(), until <= oldest {
            throw Failure(
                .usage,
                "--until (\(LocalTime(until).full)) is before the oldest reading held (\(LocalTime(oldest).full))")
        }
        if isForPerson {
            printMessage(request.since == nil && request.until == nil ? "no readings" : "no readings in that time")
        }
        complaints.forEach(printMessage)
    }
}

/// The source of a query's readings: a daemon, or the ring file of a stopped gateway.
protocol ReadingSource {
    /// Calls `begin` once there is an answer, then `line` with the JSON of each reading, oldest first, and of each note
    /// about the stream.
    func read(_ request: QueryRequest, begin: () throws -> Void, _ line: (ArraySlice<UInt8>) throws -> Void) throws
    /// Devices and series that may be queried.
    func names() throws -> KnownNames
    /// `true` if there are no other gateways that may have readings.
    func isAlone() throws -> Bool
    /// The time of the oldest reading held; `nil` if there is none or it is unknown.
    func oldest() throws -> Milliseconds?
    /// The progress of a query, in words.
    func progress(_ printer: any ReadingConsumer, _ request: QueryRequest, now: Milliseconds) -> String
}

extension DaemonClient: ReadingSource {
    func read(_ request: QueryRequest, begin: () throws -> Void, _ line: (ArraySlice<UInt8>) throws -> Void) throws {
        Progress.begin("waiting for the daemon")
        var hasBegun = false
        do {
            try lines(
                request.target,
                begin: {
                    hasBegun = true
                    try begin()
                }, line: line)
        } catch let failure as Failure where failure.code == .usage && !hasBegun && request.windows != nil {
            // An older gateway knows no windows. They are then computed from its readings.
            var plain = request
            plain.windows = nil
            try lines(plain.target, begin: begin, line: line)
        }
    }

    func names() throws -> KnownNames { try KnownNames(self) }

    func isAlone() throws -> Bool { try document("/v1/peers").elements.isEmpty }

    func oldest() throws -> Milliseconds? {
        try document("/v1/status")["ring"]?["oldest_t"]?.integer.map(Milliseconds.init)
    }

    func progress(_ printer: any ReadingConsumer, _ request: QueryRequest, now: Milliseconds) -> String {
        var text = "\(grouped(printer.count)) readings"
        guard let reached = printer.reached else { return text }
        text += ", at \(LocalTime(reached).brief(now: now))"
        guard let since = request.since else { return text }
        let span = (request.until ?? now).rawValue - since.rawValue
        let part = Double(reached.rawValue - since.rawValue) / Double(max(span, 1))
        return text + " (\(Int(min(max(part, 0), 1) * 100)) %)"
    }
}

extension QueryRequest {
    /// The request target that asks a daemon for this query.
    var target: String {
        var others: [(name: String, value: String)] = []
        if let since { others.append(("since", String(since.rawValue))) }
        if let until { others.append(("until", String(until.rawValue))) }
        if let limit { others.append(("limit", String(limit))) }
        others += gateways.map { ("gateway", $0) }
        if case .every(let length, let aggregates, let zone) = windows {
            for case (let name, let value?) in [("every", length), ("aggregate", aggregates), ("time_zone", zone)] {
                others.append((name, value))
            }
        }
        return ControlClient.target("/v1/query", globs: globs.map(\.pattern), others)
    }
}
